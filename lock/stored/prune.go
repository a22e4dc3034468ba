package stored

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock/jobindex"
)

const (
	// parallelDeletes is the number of deletions that Prune has in progress, so that they share commits.
	parallelDeletes = 64
	// maxGapDelay is the longest time from the end of a gap to its write. A number in a value "not-before" that is far
	// lower is no sign of a job: it may be configuration, such as a date or a time in seconds.
	maxGapDelay = time.Hour
)

// A deletion deletes a job or a semaphore in one request, unless it has changed or come into use.
type deletion func(context.Context) error

// isSpared reports whether a deletion has failed only because its job or semaphore must stay.
func isSpared(err error) bool {
	reasons := []error{ErrInUse, jobindex.ErrInUse, jobindex.ErrGap, jobindex.ErrChanged, znode.ErrNoAuth}
	return slices.ContainsFunc(reasons, func(reason error) bool { return errors.Is(err, reason) })
}

// A pruning collects the jobs and semaphores that have been unchanged since a time.
type pruning struct {
	*Names
	auth       []znode.Credential
	now, since time.Time
	deletions  map[Entry]deletion
}

// Prunable returns a page of the jobs and idle semaphores that have been unchanged for age, by the leader's clock. The
// entries have the names of the jobs and semaphores, not those of their znodes.
func (s *Names) Prunable(ctx context.Context, q Query, age time.Duration) (Page, error) {
	page, _, err := s.findPrunable(ctx, q, age)
	return page, err
}

// Prune deletes the entries of Prunable, each in one request, and returns those that it has deleted. It spares an entry that
// has changed or come into use since it was read, or that an ACL protects. After an error, some may be deleted.
func (s *Names) Prune(ctx context.Context, q Query, age time.Duration) (Page, error) {
	page, deletions, err := s.findPrunable(ctx, q, age)
	if err != nil {
		return Page{}, err
	}
	found := page.Entries
	spared := make([]bool, len(found))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelDeletes)
	for i, e := range found {
		group.Go(func() error {
			err := deletions[e](ctx)
			spared[i] = isSpared(err)
			if spared[i] {
				return nil
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return Page{}, err
	}
	page.Entries, page.Revision = nil, s.Store.Revision()
	for i, e := range found {
		if !spared[i] {
			page.Entries = append(page.Entries, e)
		}
	}
	return page, nil
}

func (s *Names) findPrunable(ctx context.Context, q Query, age time.Duration) (Page, map[Entry]deletion, error) {
	now, err := s.leaderTime(ctx)
	if err != nil {
		return Page{}, nil, err
	}
	p := &pruning{Names: s, auth: access.Credentials(ctx), now: now, since: now.Add(-age), deletions: map[Entry]deletion{}}
	page, err := s.walk(ctx, q, znode.Operator, p.describe)
	return page, p.deletions, err
}

func (p *pruning) describe(t *znode.Tree, dir *znode.Node, readable bool) (found []Entry) {
	if !readable || dir.NumChildren() == 0 {
		return nil
	}
	add := func(kind string, remove deletion, changed time.Time) {
		if remove != nil && !changed.After(p.since) {
			e := Entry{Name: dir.Path()[1:], Kind: kind, Modified: changed}
			found, p.deletions[e] = append(found, e), remove
		}
	}
	remove, changed := p.planJob(t, dir)
	add(kindJob, remove, changed)
	remove, changed = p.planSemaphore(t, dir)
	add(kindSemaphore, remove, changed)
	return found
}

// planJob returns the deletion of the job at dir, and the time of its last change. The deletion is nil if there is no job,
// or if it must stay.
func (p *pruning) planJob(t *znode.Tree, dir *znode.Node) (deletion, time.Time) {
	j := p.Jobs.Get(dir.Path()[1:])
	if j == nil || dir.QueueLen() > 0 || p.isExpected(j) {
		return nil, time.Time{}
	}
	certain := false
	for suffix, n := range jobValues(t, dir.Path()) {
		if !mayRead(t, n, p.auth) || n.NumChildren() > 0 || hasRunningGap(n, p.now) {
			return nil, time.Time{}
		}
		end, _ := job.ParseNotBefore(n.Data())
		recent := end > n.Stat().Mtime-maxGapDelay.Milliseconds()
		certain = certain || suffix == job.LastRun || suffix == job.Expect || recent && isImplicit(dir)
	}
	if !certain {
		return nil, time.Time{}
	}
	changed, _ := j.Changed()
	return func(ctx context.Context) error { return p.Jobs.Delete(ctx, j) }, changed
}

// isExpected reports whether j's expectation protects it. A punctual job is in service, however seldom it runs. An overdue
// job's age counts from the start of its notice, so that a regular clean-up does not hide a missed run.
func (p *pruning) isExpected(j *jobindex.Job) bool {
	return j.Expect != 0 && (!j.Overdue(p.now) || !j.Overdue(p.since))
}

// isImplicit reports whether the leader has created dir as a missing parent. ZooKeeper clients create their parents
// themselves, also as containers, and a znode such as "limit" below those may be an application's configuration.
func isImplicit(dir *znode.Node) bool {
	return dir.IsDirectory() && dir.TTL() != znode.ClientContainerTTL
}

// planSemaphore is planJob for a semaphore.
func (p *pruning) planSemaphore(t *znode.Tree, dir *znode.Node) (deletion, time.Time) {
	limit, ok := t.Get(znode.SemaphoreLimit(dir.Path()))
	if !ok || !isImplicit(dir) || kindOf(limit) != kindSemaphore {
		return nil, time.Time{}
	}
	ops, err := planDelete(t, limit.Path(), p.auth, p.now)
	if err != nil {
		return nil, time.Time{}
	}
	path := dir.Path()
	used := p.Locks.SemaphoreUsed(path)
	return func(ctx context.Context) error {
		if p.Locks.SemaphoreUsed(path) != used {
			return ErrInUse
		}
		_, err := p.commit(ctx, ops)
		return err
	}, time.UnixMilli(max(limit.Stat().Mtime, used))
}
