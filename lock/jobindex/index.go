// Package jobindex keeps a member's list of scheduled jobs, finds those that have failed or are overdue, and deletes jobs.
//
// The [Index] follows the changes of the tree. It keeps the jobs in the order of the next time at which their state changes
// without a write, so an idle member visits no job.
//
// Programs may not import this package, because its exported names change freely.
package jobindex

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/model/sorted"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
)

// jobsPerStep is the number of jobs after which advance unlocks the index, because the apply loop waits meanwhile.
const jobsPerStep = 250

// A jobSet has jobs in the order of their names.
type jobSet = sorted.Map[*Job]

// An Index has the jobs in one member's tree. It must be one of the store's observers. Its methods are safe for concurrent
// use.
type Index struct {
	store      *store.Store
	leaderTime atomic.Int64        // of the last change in the log
	running    map[string]struct{} // paths of the jobs that run; only the observer's methods use it

	mu                   sync.Mutex // guards the fields below
	now                  int64      // the time for which the sets are right
	all                  jobSet     // also has deleted jobs, for rememberGone
	failed, overdue, due jobSet
	timers               *sorted.Set[*Job]
}

// New returns an empty index for the tree of st.
func New(st *store.Store) *Index {
	byWake := func(a, b *Job) bool { return a.wake < b.wake || a.wake == b.wake && a.Name < b.Name }
	return &Index{
		store: st, running: map[string]struct{}{}, now: time.Now().UnixMilli(),
		timers: sorted.NewSet(byWake),
	}
}

// Get returns the job called name, or nil. It checks no rights.
func (x *Index) Get(name string) *Job {
	if j := x.get(name); j != nil && j.goneAt == 0 {
		return j
	}
	return nil
}

// Changed implements [store.Observer].
func (x *Index) Changed(t *znode.Tree, _ int64, c *znode.Change, e *znode.Effect) {
	if c.Last {
		x.leaderTime.Store(c.Time)
	}
	if e.Node == nil {
		return
	}
	dir, isValue := jobOf(c.Path)
	if isValue {
		x.update(t, dir, c.Time)
	} else if c.Kind == znode.Deleted || c.Kind == znode.DelayStarted {
		if _, runs := x.running[dir]; runs {
			x.update(t, dir, c.Time)
		}
	}
	if c.Kind == znode.ACLSet && x.get(c.Path[1:]) != nil {
		x.update(t, c.Path, c.Time)
	}
}

// jobOf returns the parent of path, and whether path has the name of a job's value.
func jobOf(path string) (dir string, isValue bool) {
	i := max(0, strings.LastIndexByte(path, '/'))
	for _, suffix := range suffixes() {
		if i > 0 && path[i:] == suffix {
			_, err := lock.Path(path[1:i])
			return path[:i], err == nil
		}
	}
	return path[:i], false
}

// Applied implements [store.Observer].
func (*Index) Applied(*znode.Tree, int64) {}

// Rebuilt implements [store.Observer]. Jobs that the index knows keep their earlier failures.
func (x *Index) Rebuilt(t *znode.Tree, _ int64) {
	paths := map[string]struct{}{}
	x.snapshot().Scan(func(name string, j *Job) bool {
		if j.goneAt == 0 || len(j.values) > 0 {
			paths["/"+name] = struct{}{}
		}
		return true
	})
	for n := range t.All() {
		if dir, isValue := jobOf(n.Path()); isValue {
			paths[dir] = struct{}{}
		}
	}
	now := time.Now().UnixMilli()
	for path := range paths {
		x.update(t, path, now)
	}
}

// update reads the job at path again, after a change at the time now.
func (x *Index) update(t *znode.Tree, path string, now int64) {
	path = strings.Clone(path) // the path of a change may keep its whole batch in memory
	x.mu.Lock()
	defer x.mu.Unlock()
	before, _ := x.all.Get(path[1:])
	j := read(t, path, before, now)
	if before != nil {
		x.unfile(before)
	}
	delete(x.running, path)
	if j == nil {
		x.all.Delete(path[1:])
		return
	}
	if j.running != 0 {
		x.running[path] = struct{}{}
	}
	x.all.Set(j.Name, j)
	x.file(j)
}

// file adds j to the sets that it belongs to at x.now, and sets its timer. The caller holds x.mu.
func (x *Index) file(j *Job) {
	failing, punctual, forgettable := j.failing(), j.punctual(), j.forgettable()
	if failing.contains(x.now) {
		x.failed.Set(j.Name, j)
	}
	if !punctual.contains(x.now) {
		x.overdue.Set(j.Name, j)
	}
	if forgettable.contains(x.now) {
		x.due.Set(j.Name, j)
	}
	j.wake = min(failing.next(x.now), punctual.next(x.now), forgettable.next(x.now))
	if len(j.values) == 0 {
		j.wake = j.goneAt + rememberGone
	}
	if j.wake != never {
		x.timers.Insert(j)
	}
}

// unfile undoes file. The caller holds x.mu.
func (x *Index) unfile(j *Job) {
	x.failed.Delete(j.Name)
	x.overdue.Delete(j.Name)
	x.due.Delete(j.Name)
	x.timers.Delete(j)
}

// advance makes the sets right for the time now. Only one goroutine may call it.
func (x *Index) advance(now int64) {
	x.mu.Lock()
	setBack := now < x.now
	x.now = now
	x.mu.Unlock()
	if setBack { // timers that have fired must be set again
		x.snapshot().Scan(func(_ string, j *Job) bool {
			x.refile(j, 0)
			return true
		})
	}
	for more := true; more; {
		more = x.fireTimers()
	}
}

// fireTimers handles up to jobsPerStep timers, and reports whether more may be due.
func (x *Index) fireTimers() (more bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for range jobsPerStep {
		j, ok := x.timers.At(0)
		if !ok || j.wake > x.now {
			return false
		}
		x.unfile(j)
		if len(j.values) == 0 {
			x.all.Delete(j.Name)
		} else {
			x.file(j)
		}
	}
	return true
}

// refile files j again, unless it was replaced. The next attempt to forget it waits until retryAt.
func (x *Index) refile(j *Job, retryAt int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if current, _ := x.all.Get(j.Name); current == j {
		x.unfile(j)
		j.retryAt = retryAt
		x.file(j)
	}
}

func (x *Index) get(name string) *Job {
	x.mu.Lock()
	defer x.mu.Unlock()
	j, _ := x.all.Get(name)
	return j
}

// snapshot returns all jobs in constant time. Later changes copy the parts of the set that they touch.
func (x *Index) snapshot() *jobSet {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.all.Copy()
}

// maxExamples is the number of jobs from which a notice chooses those that it names.
const maxExamples = 16

// Troubles returns the failed and the overdue jobs, as of the last step of [Index.Run]. All readers of a notice get the
// same text, so jobs that an ACL hides are only counted.
func (x *Index) Troubles() (failed, overdue notice.Jobs) {
	x.mu.Lock()
	defer x.mu.Unlock()
	describe := func(set *jobSet) notice.Jobs {
		return notice.Jobs{Count: set.Len(), First: names(slices.DeleteFunc(first(set, maxExamples), (*Job).hidden))}
	}
	return describe(&x.failed), describe(&x.overdue)
}

func first(set *jobSet, limit int) (list []*Job) {
	set.Scan(func(_ string, j *Job) bool {
		list = append(list, j)
		return len(list) < limit
	})
	return list
}

func names(jobs []*Job) (list []string) {
	for _, j := range jobs {
		list = append(list, j.Name)
	}
	return list
}
