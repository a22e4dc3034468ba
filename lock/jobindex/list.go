package jobindex

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
)

// troubledMark ends a Page.Next that lies among the troubled jobs. No name ends with it.
const troubledMark = "/"

// A Page is a part of a list of jobs.
type Page struct {
	Jobs            []*Job
	Next            string // the value of Query.After for the following page; empty: this is the last
	Total, Troubled int    // of the jobs on all pages; only the first page of [Index.List] has them
	Revision        int64
}

// List returns the jobs that match q and that the client in ctx may read: first those that are troubled at the time now,
// then the others, each in the order of their names. q.Owner is compared with the host of the last run, and q.Kinds is
// ignored. A job that changes its group between two pages can be missing, or appear twice.
func (x *Index) List(ctx context.Context, q *lock.Query, now time.Time, fresh store.Read) (page Page, err error) {
	// collect reads only as far as the page needs, except that the first page counts all jobs.
	collect := func(troubled bool, after string, counts bool) (found []*Job) {
		page.Revision, err = x.scan(ctx, q, after, fresh, func(j *Job) bool {
			inGroup := j.Troubled(now) == troubled
			if inGroup && len(found) <= q.Limit {
				found = append(found, j)
			}
			if counts {
				page.Total++
				if inGroup {
					page.Troubled++
				}
			}
			return counts || len(found) <= q.Limit
		})
		return found
	}
	var troubled, others []*Job
	after, amongTroubled := strings.CutSuffix(q.After, troubledMark)
	if amongTroubled || after == "" {
		troubled, after = collect(true, after, q.After == ""), ""
	}
	if err == nil && len(troubled) <= q.Limit {
		others = collect(false, after, false)
	}
	page.fill(slices.Concat(troubled, others), q.Limit)
	if page.Next != "" && len(troubled) >= q.Limit {
		page.Next += troubledMark
	}
	return page, err
}

// Search is List in the order of the names alone.
func (x *Index) Search(ctx context.Context, q *lock.Query, fresh store.Read) (page Page, err error) {
	var found []*Job
	page.Revision, err = x.scan(ctx, q, q.After, fresh, func(j *Job) bool {
		found = append(found, j)
		return len(found) <= q.Limit
	})
	page.fill(found, q.Limit)
	return page, err
}

func (p *Page) fill(jobs []*Job, limit int) {
	p.Jobs = jobs
	if len(jobs) > limit {
		p.Jobs, p.Next = jobs[:limit], jobs[limit-1].Name
	}
}

// scan calls visit for the matching jobs whose names are greater than after, until it returns false. It locks neither the
// tree nor the index meanwhile. It returns the tree's revision.
func (x *Index) scan(ctx context.Context, q *lock.Query, after string, fresh store.Read, visit func(*Job) bool) (int64, error) {
	if err := x.store.WaitFresh(ctx, fresh); err != nil {
		return 0, err
	}
	auth, isAdmin := access.Credentials(ctx), false
	var jobs *jobSet
	var revision int64
	x.store.View(func(t *znode.Tree, r int64) {
		jobs, revision = x.snapshot(), r
		isAdmin = auth != nil && t.RoleFor(auth, "/") == znode.Admin // passes every ACL, as at the leader
	})
	forbids := func(acl []znode.ACL) bool { return !isAdmin && !znode.Permits(acl, auth, znode.PermRead) }
	prefix, host := q.Prefix, strings.ToLower(q.Owner)
	if q.Name != "" {
		prefix = q.Name
	}
	jobs.Ascend(max(prefix, after+"\x00"), func(name string, j *Job) bool {
		switch {
		case !strings.HasPrefix(name, prefix), q.Name != "" && name != q.Name:
			return false
		case j.goneAt != 0, !q.MatchesName(name), host != "" && !strings.Contains(strings.ToLower(j.host), host),
			slices.ContainsFunc(j.acls, forbids), q.MayRead != nil && !q.MayRead(name):
			return true
		}
		return visit(j)
	})
	return revision, nil
}
