package store_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// Neither the leader nor a follower may let a request that exceeds a transaction affect others that are
// sent at the same time.
func TestTooLargeRequestsDoNotAffectOthers(t *testing.T) {
	members := membertest.Start(t, 3)
	leader, follower := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	for _, m := range []*membertest.Member{leader, follower} {
		for _, size := range []int{40 << 20, 32<<20 - 300} { // bytes: above and just below quorum.MaxTxnBytes
			name := fmt.Sprintf("%s %d", m.Name(), size)
			var wg sync.WaitGroup
			for i := range 8 {
				wg.Go(func() { mustDo(t, m, createSequential(fmt.Sprintf("/others/%d-", i))) })
			}
			wg.Go(func() { mustReject(t, m, filled("/large", size), znode.ErrTooLarge) })
			for i := range 8 {
				wg.Go(func() { mustDo(t, m, createSequential(fmt.Sprintf("/others/%d-", i))) })
			}
			wg.Wait()
			if _, ok := dataAt(m, "/large"); ok {
				t.Errorf("%s: the znode was created", name)
			}
		}
	}
	// The parents that a request creates can make it too large. Only the log detects that.
	part := "/" + strings.Repeat("x", 16<<10-2)
	for _, m := range []*membertest.Member{leader, follower} {
		var wg sync.WaitGroup
		for i := range 20 {
			wg.Go(func() { mustDo(t, m, createSequential(fmt.Sprintf("/others/%d-", i))) })
			if i == 10 {
				wg.Go(func() { mustReject(t, m, create(strings.Repeat(part, 64)), znode.ErrTooLarge) })
			}
		}
		wg.Wait()
	}
	// Many requests that fit one by one are too large for one message.
	var wg sync.WaitGroup
	const many = 36 // together more than quorum.MaxTxnBytes
	for i := range many {
		wg.Go(func() { mustDo(t, follower, filled(fmt.Sprintf("/mib/%d", i), 1<<20)) })
	}
	wg.Wait()
	if n := len(children(follower, "/mib")); n != many {
		t.Errorf("%d znodes of 1 MiB; want %d", n, many)
	}
	for i := range many {
		mustDo(t, leader, remove(fmt.Sprintf("/mib/%d", i)))
	}
	membertest.CheckSameTrees(t, members...)
}

// A checkpoint must also write znodes that nearly fill a transaction. A znode must not grow beyond that.
func TestCheckpointWritesTheLargestZnodes(t *testing.T) { // not parallel: it keeps the processors busy
	m := membertest.StartOne(t, func(c *membertest.Config) {
		c.Store.CheckpointEvery = time.Hour
		// etcd waits for a commit for 5 s plus two election timeouts. If a slow machine needs longer for the largest
		// transaction, the leader starts the checkpoint again and again.
		c.Quorum.Election = 50 * time.Second
	})
	const kib, mib = 1 << 10, 1 << 20
	for i := range 100 {
		mustDo(t, m, filled(fmt.Sprintf("/small/%d", i), 5*kib))
	}
	mustDo(t, m, filled("/growing", 16*mib-kib))
	longACL := []znode.ACL{{Perms: znode.PermAll, Scheme: "digest", ID: strings.Repeat("x", 16*mib-kib) + ":hash"}}
	mustReject(t, m, &znode.Request{Ops: []znode.Op{{Kind: znode.OpSetACL, Path: "/growing", ACL: longACL, Version: -1}}}, znode.ErrTooLarge)
	large := create("/large")
	large.Auth = []znode.Credential{{Scheme: "digest", ID: strings.Repeat("x", 8*mib-kib) + ":hash"}}
	large.Ops[0].ACL = nil
	for perms := range znode.Perm(4) { // the leader replaces each "auth" by the long identity
		large.Ops[0].ACL = append(large.Ops[0].ACL, znode.ACL{Perms: perms + 1, Scheme: "auth"})
	}
	mustDo(t, m, large) // now the log is long enough for a checkpoint
	quorumtest.Eventually(t, "a complete checkpoint", func() bool { return m.Store.LogBytes() == 0 })
	m.Restart()
	if n := len(children(m, "/")); n != 4 {
		t.Errorf("%d znodes after a restart; want 4", n)
	}
}

// While the disk is full, requests that grow the tree are rejected and others are applied.
func TestFullDiskRejectsOnlyGrowth(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	mustDo(t, m, open(5, time.Minute))
	mustDo(t, m, filled("/a", 10))
	mustDo(t, m, create("/b"))
	m.Restart(func(c *membertest.Config) { c.Store.MinFreeDisk = 1 << 62 })
	quorumtest.Eventually(t, "a full disk", m.Store.DiskFull)
	awaitServing(t, m)
	mustReject(t, m, create("/c"), znode.ErrFull)
	mustReject(t, m, open(6, time.Minute), znode.ErrFull)
	mustReject(t, m, set("/a", "eleven bytes"), znode.ErrFull)
	mustDo(t, m, set("/a", "less"))
	mustDo(t, m, remove("/b"))
	mustDo(t, m, closeSession(5))
	m.Restart(func(c *membertest.Config) { c.Store.MinFreeDisk = 1 })
	mustDo(t, m, create("/c"))
}

func TestFullDatabaseRejectsCreates(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.MaxDatabase = 1 << 20 })
	mustDo(t, m, filled("/large", 1<<20))
	mustReject(t, m, create("/more"), znode.ErrDataLimit)
	m.Restart()
	quorumtest.Eventually(t, "the report of full storage", m.Store.DiskFull)
	mustReject(t, m, create("/more"), znode.ErrDataLimit)
	mustDo(t, m, remove("/large"))
	mustDo(t, m, create("/more"))
}

// The history is a hundred times as large as the limit.
func TestHistoryDoesNotCountAgainstTheLimit(t *testing.T) {
	t.Parallel()
	const size = 60 << 10
	members := membertest.Start(t, 3, func(c *membertest.Config) { c.Store.MaxDatabase = 2 * size })
	m := members[0]
	for range 200 {
		mustDo(t, m, filled("/value", size))
		mustDo(t, m, remove("/value"))
	}
	mustDo(t, m, filled("/value", size))
	want := m.Store.StoredBytes()
	for _, m := range members {
		m.Restart()
		mustDo(t, m, create("/lock"))
		mustDo(t, m, remove("/lock"))
		if got := m.Store.StoredBytes(); got != want {
			t.Errorf("%s stores %d bytes after its restart; want %d", m.Name(), got, want)
		}
	}
}

func TestEmptyContainersDoNotFillTheStorage(t *testing.T) {
	t.Parallel()
	const limit = 4 << 10
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.MaxDatabase, c.Store.ContainerCheck = limit, time.Hour })
	for i := range 100 {
		path := fmt.Sprintf("/jobs/%d/holder", i)
		mustDo(t, m, create(path))
		mustDo(t, m, remove(path))
		if i%10 == 9 {
			quorumtest.Eventually(t, "the removal of empty containers", func() bool { return m.Store.StoredBytes() <= limit/2 })
		}
	}
}

func TestTooManyRequestsInFlightAreRejected(t *testing.T) {
	t.Parallel()
	const limit = 16
	members := membertest.Start(t, 3, func(c *membertest.Config) { c.Store.MaxInFlight = limit })
	m := membertest.WaitFollower(t, members...)
	for _, x := range members {
		awaitServing(t, x)
	}
	membertest.Isolate(m) // the leader evaluates its requests, but the answers do not arrive
	var wg sync.WaitGroup
	for i := range limit {
		wg.Go(func() { mustDo(t, m, create(fmt.Sprintf("/busy/%d", i))) })
	}
	quorumtest.Eventually(t, "all requests to be in flight", func() bool { return m.Store.Outstanding() == limit })
	if _, err := m.Store.Do(t.Context(), create("/one-more")); !errors.Is(err, store.ErrBusy) {
		t.Errorf("over the limit: %v; want ErrBusy", err)
	}
	if err := m.Store.Start(create("/one-more"), func(znode.Outcome, error) { t.Error("done was called after an error") }); !errors.Is(err, store.ErrBusy) {
		t.Errorf("over the limit: %v; want ErrBusy", err)
	}
	membertest.Heal(m)
	wg.Wait()
	mustDo(t, m, create("/room-again"))
	if _, ok := dataAt(m, "/one-more"); ok {
		t.Error("a request that was rejected as busy was applied")
	}
}

func TestRequestsFailWhenTheStoreCloses(t *testing.T) {
	t.Parallel()
	// The isolated member forwards the request only while it knows the leader, that is, for one election timeout.
	members := membertest.Start(t, 3, func(c *membertest.Config) { c.Quorum.Election = 5 * time.Second })
	m := membertest.WaitFollower(t, members...)
	awaitServing(t, m)
	membertest.Isolate(m)
	errs := make(chan error, 1)
	go func() {
		_, err := m.Store.Do(t.Context(), create("/open"))
		errs <- err
	}()
	quorumtest.Eventually(t, "the request to reach the leader", func() bool { _, ok := dataAt(membertest.WaitLeader(t, without(members, m)...), "/open"); return ok })
	m.Store.Close()
	if err := <-errs; !errors.Is(err, store.ErrUncertain) {
		t.Errorf("a request in flight: %v; want ErrUncertain", err)
	}
	if _, err := m.Store.Do(t.Context(), create("/closed")); !errors.Is(err, store.ErrClosed) {
		t.Errorf("after Close: %v; want ErrClosed", err)
	}
	if err := m.Store.WaitRevision(t.Context(), 1<<40); !errors.Is(err, store.ErrClosed) {
		t.Errorf("WaitRevision after Close: %v; want ErrClosed", err)
	}
}

func without(members []*membertest.Member, m *membertest.Member) (rest []*membertest.Member) {
	for _, x := range members {
		if x != m {
			rest = append(rest, x)
		}
	}
	return rest
}
