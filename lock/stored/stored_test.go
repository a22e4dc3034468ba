package stored

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/lock/jobindex"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

type fixture struct {
	*Names
	t      *testing.T
	member *membertest.Member
}

func newFixture(t *testing.T) fixture {
	t.Helper()
	late := &lateIndex{}
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Observers = []store.Observer{late} })
	late.jobs.Store(jobindex.New(m.Store))
	return fixture{&Names{Store: m.Store, Locks: m.Locks, Jobs: late.jobs.Load()}, t, m}
}

// A lateIndex passes changes to an index of jobs, which can only be created after the store.
type lateIndex struct {
	store.ChangeFunc // for the other methods of an observer
	jobs             atomic.Pointer[jobindex.Index]
}

func (l *lateIndex) Changed(t *znode.Tree, revision int64, c *znode.Change, e *znode.Effect) {
	if jobs := l.jobs.Load(); jobs != nil {
		jobs.Changed(t, revision, c, e)
	}
}

func (f fixture) must(_ any, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// create creates persistent znodes with the same data.
func (f fixture) create(data string, names ...string) {
	f.t.Helper()
	for part := range slices.Chunk(names, 500) {
		var ops []znode.Op
		for _, name := range part {
			ops = append(ops, znode.Op{Kind: znode.OpCreate, Path: "/" + name, Data: []byte(data), ACL: znode.OpenACL, Parents: true})
		}
		f.must(f.commit(f.t.Context(), ops))
	}
}

// names reads all pages of a list.
func (f fixture) names(q Query, list func(Query) (Page, error)) (names []string, pages int) {
	f.t.Helper()
	for {
		page, err := list(q)
		if err != nil || len(page.Entries) > q.Limit {
			f.t.Fatalf("%+v: %d entries, error %v", q, len(page.Entries), err)
		}
		for _, e := range page.Entries {
			names = append(names, e.Name+":"+e.Kind)
		}
		pages++
		if q.After = page.Next; q.After == "" {
			return names, pages
		}
	}
}

func (f fixture) list(q Query) (Page, error) { return f.List(f.t.Context(), q, store.Read{}) }

func TestPagesHaveEachNameOfAPrefixOnce(t *testing.T) {
	f := newFixture(t)
	parts := []string{"a", "a-", "ab", "a0000000002", "b0000000001", "a-lock-0000000001", "b", "a?%", "é"}
	var all []string
	for _, a := range parts {
		all = append(all, a)
		for _, b := range parts {
			all = append(all, a+"/"+b)
			for _, c := range parts {
				all = append(all, a+"/"+b+"/"+c)
			}
		}
	}
	f.create("x", all...)
	for _, prefix := range []string{"", "a", "a/", "a-", "a0", "ab/a", "b/b0", "b/a-/", "c", "c/d", "a//", "zoo", "zookeeper/"} {
		var want []string
		for _, name := range all {
			if strings.HasPrefix(name, prefix) {
				want = append(want, name+":value")
			}
		}
		slices.Sort(want)
		for _, limit := range []int{1, 7, 1000} {
			got, _ := f.names(Query{Prefix: prefix, Limit: limit}, f.list)
			slices.Sort(got)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("prefix %q, limit %d (-want +got):\n%s", prefix, limit, diff)
			}
		}
	}

	// A page continues after a name that is gone.
	f.must(f.Delete(t.Context(), "b/b/ab"))
	got, _ := f.names(Query{Prefix: "b/b/", After: "b/b/ab", Limit: 9}, f.list)
	if !slices.Equal(got, []string{"b/b/b:value", "b/b/é:value"}) {
		t.Errorf("after a deleted name: %q", got)
	}
}

func TestPageReadsALimitedPartOfTheTree(t *testing.T) {
	f := newFixture(t)
	var names []string
	for i := range znodesPerPage + 1 {
		names = append(names, fmt.Sprint("big/n", i))
	}
	f.create("x", append(names, "big/z")...)
	if got, pages := f.names(Query{Prefix: "big/z", Limit: 9}, f.list); len(got) != 1 || pages != 1 {
		t.Errorf("got %q in %d pages; want one name, without a read of its siblings", got, pages)
	}
	if _, pages := f.names(Query{Limit: 9}, func(q Query) (Page, error) { return f.Prunable(t.Context(), q, 0) }); pages != 2 {
		t.Errorf("a search without a result took %d pages; want 2", pages)
	}
}

func TestDeletionFailsIfAClientArrivesFirst(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	acquire := func(name string) { f.must(f.Locks.Enqueue(ctx, lock.Request{Name: name, TTL: time.Hour})) }
	for _, c := range []struct {
		name, data string
		arrive     func()
	}{
		{"pool/limit", "\x00\x00\x00\x02", func() {
			f.must(f.Locks.EnqueuePermits(ctx, lock.PermitRequest{Request: lock.Request{Name: "pool", TTL: time.Hour}}))
		}},
		{"job/not-before", "1", func() { acquire("job") }},
		{"kazoo", "", func() { acquire("kazoo") }},
		{"start/ready", "", func() {
			f.must(f.member.Barriers.Enter(ctx, barrier.Entry{Name: "start", Count: 1, TTL: time.Hour}, time.Minute))
		}},
	} {
		f.create(c.data, c.name)
		f.must(f.Delete(ctx, c.name)) // without the client
		f.create(c.data, c.name)
		var ops []znode.Op
		var err error
		f.Store.View(func(tree *znode.Tree, _ int64) { ops, err = planDelete(tree, "/"+c.name, nil, time.Now()) })
		f.must(nil, err)
		c.arrive()
		if _, err := f.commit(ctx, ops); !errors.Is(err, ErrInUse) {
			t.Errorf("%s: the deletion returned %v; want ErrInUse", c.name, err)
		}
		if page, err := f.list(Query{Prefix: c.name, Limit: 9}); err != nil || len(page.Entries) != 1 || !page.Entries[0].InUse {
			t.Errorf("%s: the list has %+v, error %v; want the name, in use", c.name, page.Entries, err)
		}
	}
}

// The member may have missed a use.
func TestSemaphoreCountsAsUsedWhenTheTreeIsLoaded(t *testing.T) {
	f := newFixture(t)
	f.create("\x00\x00\x00\x02", "pool/limit")
	written, err := f.leaderTime(t.Context())
	for now := written; err == nil && !now.After(written); {
		now, err = f.leaderTime(t.Context())
	}
	f.must(nil, err)
	f.Store.View(f.Locks.Rebuilt)
	p := &pruning{Names: f.Names, now: written, since: written, deletions: map[Entry]deletion{}}
	if page, err := f.walk(t.Context(), Query{Limit: 9}, znode.Operator, p.describe); err != nil || len(page.Entries) > 0 {
		t.Errorf("prunable: %+v, error %v; want nothing", page.Entries, err)
	}
}

func TestPruneDeletesOnlyOldJobsAndIdleSemaphores(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	f.create(fmt.Sprint(time.Now().UnixMilli()), "done/not-before", "held/not-before", "rerun/not-before")
	f.create(fmt.Sprint(time.Now().Add(time.Hour).UnixMilli()), "gap/not-before")
	f.create("20260101", "certificate/not-before")
	f.create("1000", "rate/limit", "done/own")
	f.create("", "kazoo", "start/ready", "certificate/last-check")
	f.create("\x00\x00\x00\x02", "idle/limit", "used/limit")
	f.must(f.Locks.Enqueue(ctx, lock.Request{Name: "held", TTL: time.Hour}))

	// Only the last use of the semaphore, and a job's last check, are younger than this time.
	var since time.Time
	for start := time.Now().Add(time.Millisecond); !since.After(start); {
		since, _ = f.leaderTime(ctx)
	}
	for now := since; now.Equal(since); {
		now, _ = f.leaderTime(ctx)
	}
	hold, err := f.Locks.EnqueuePermits(ctx, lock.PermitRequest{Request: lock.Request{Name: "used"}})
	f.must(nil, err)
	f.must(f.Locks.Leave(ctx, hold.Ticket))
	f.create("", "rerun/last-check")
	p := &pruning{Names: f.Names, now: since, since: since, deletions: map[Entry]deletion{}}
	got, _ := f.names(Query{Limit: 9}, func(q Query) (Page, error) { return f.walk(ctx, q, znode.Operator, p.describe) })
	if want := []string{"done:job", "idle:semaphore"}; !slices.Equal(got, want) {
		t.Errorf("prunable: %q; want %q", got, want)
	}

	got, _ = f.names(Query{Limit: 1}, func(q Query) (Page, error) { return f.Prune(ctx, q, 0) })
	if want := []string{"done:job", "idle:semaphore", "rerun:job", "used:semaphore"}; !slices.Equal(got, want) {
		t.Errorf("pruned: %q; want %q", got, want)
	}
	got, _ = f.names(Query{Limit: 9}, f.list)
	want := []string{
		"certificate/last-check:job", "certificate/not-before:job", "done/own:value", "gap/not-before:job", "held/not-before:job",
		"kazoo:empty", "rate/limit:value", "start/ready:double_barrier",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("remaining names (-want +got):\n%s", diff)
	}
}

// prunableAt returns the names that would be pruned after the time later, with the minimum age.
func (f fixture) prunableAt(later, age time.Duration) []string {
	now := time.Now().Add(later)
	p := &pruning{Names: f.Names, now: now, since: now.Add(-age), deletions: map[Entry]deletion{}}
	names, _ := f.names(Query{Limit: 9}, func(q Query) (Page, error) { return f.walk(f.t.Context(), q, znode.Operator, p.describe) })
	return names
}

func TestPruneSparesAnExpectedJobUntilItIsLongOverdue(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	f := newFixture(t)
	f.create(string(job.EncodeExpect(90*day)), "quarterly/expect")
	for later, want := range map[time.Duration]int{89 * day: 0, 119 * day: 0, 121 * day: 1} {
		if got := f.prunableAt(later, 30*day); len(got) != want {
			t.Errorf("prunable after %d days: %q; want %d names", later/day, got, want)
		}
	}
}

func TestPruneSparesTheConfigurationOfZooKeeperApplications(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	for dir, kind := range map[string]znode.Kind{"kazoo": znode.Persistent, "curator": znode.Container, "java": znode.Container} {
		f.must(f.commit(t.Context(), []znode.Op{{Kind: znode.OpCreate, Path: "/" + dir, Node: kind, ACL: znode.OpenACL}}))
		f.create("\x00\x00\x01\xf4", dir+"/limit")
		f.create(fmt.Sprint(time.Now().UnixMilli()), dir+"/not-before")
	}
	f.create(`{"token":7,"start_ms":1000,"result":"succeeded"}`, "java/last-run")
	if got := f.prunableAt(time.Hour, 0); !slices.Equal(got, []string{"java:job"}) {
		t.Errorf("prunable: %q; want only the job with a recorded run", got)
	}
}

func TestDeleteTakesTheNameOfAJobOrSemaphore(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ctx := t.Context()
	f.create("1", "done/not-before", "held/not-before", "both/not-before", "busy/not-before")
	f.create(string(job.EncodeExpect(time.Hour)), "done/expect")
	f.create(fmt.Sprint(time.Now().Add(time.Hour).UnixMilli()), "gap/not-before")
	f.create("\x00\x00\x00\x02", "idle/limit", "both/limit", "busy/limit", "gap/limit")
	f.create("1000", "rate/limit", "done/own")
	hidden := []znode.ACL{{Perms: znode.PermAll, Scheme: "digest", ID: "ann:x"}}
	f.must(f.commit(ctx, []znode.Op{
		{Kind: znode.OpCreate, Path: "/secret-job/not-before", Data: []byte("1"), ACL: hidden, Parents: true},
		{Kind: znode.OpCreate, Path: "/secret-pool/limit", Data: []byte{0, 0, 0, 2}, ACL: hidden, Parents: true},
	}))
	f.must(f.Locks.Enqueue(ctx, lock.Request{Name: "held", TTL: time.Hour}))
	f.must(f.Locks.EnqueuePermits(ctx, lock.PermitRequest{Request: lock.Request{Name: "busy", TTL: time.Hour}}))
	for name, want := range map[string]error{
		"done": nil, "idle": nil, "both": nil, "held": ErrInUse, "gap": ErrInUse, "busy": ErrInUse,
		"rate": data.ErrNotFound, "secret-job": znode.ErrNoAuth, "secret-pool": znode.ErrNoAuth,
	} {
		if _, err := f.Delete(ctx, name); !errors.Is(err, want) {
			t.Errorf("Delete(%q) = %v; want %v", name, err, want)
		}
	}
	got, _ := f.names(Query{Limit: 9}, f.list)
	want := []string{
		"busy/limit:semaphore", "busy/not-before:job", "done/own:value", "gap/limit:semaphore", "gap/not-before:job",
		"held/not-before:job", "rate/limit:value", "secret-job/not-before:protected", "secret-pool/limit:protected",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("remaining names (-want +got):\n%s", diff)
	}
}

func TestDirectoryWithAnACLOutlastsItsJobAndIsListed(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.create("1", "shared/not-before")
	f.must(f.commit(t.Context(), []znode.Op{{Kind: znode.OpSetACL, Path: "/shared", ACL: znode.OpenACL, Version: -1}}))
	for _, want := range []int{1, 0} { // the first deletes the job, and the second the directory
		f.must(f.Delete(t.Context(), "shared"))
		if got, _ := f.names(Query{Limit: 9}, f.list); len(got) != want {
			t.Fatalf("the names are %q; want %d", got, want)
		}
	}
}
