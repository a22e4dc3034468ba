package membertest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// Isolate drops the raft messages between m and the other members, except snapshots, until Heal is called. The gRPC
// streams on which members forward requests stay open, so requests still reach a leader that is cut off.
func Isolate(m *Member) {
	for _, o := range m.others {
		m.Quorum.PausePeer(o.Quorum.ID())
		o.Quorum.PausePeer(m.Quorum.ID())
	}
}

// Heal undoes Isolate.
func Heal(m *Member) {
	for _, o := range m.others {
		m.Quorum.ResumePeer(o.Quorum.ID())
		o.Quorum.ResumePeer(m.Quorum.ID())
	}
}

// WaitLeader waits until all of the members agree that one of them is the leader, and returns it.
func WaitLeader(tb testing.TB, members ...*Member) *Member {
	tb.Helper()
	list := make([]*quorum.Member, len(members))
	for i, m := range members {
		list[i] = m.Quorum
	}
	leader := quorumtest.WaitLeader(tb, list...)
	for _, m := range members {
		if m.Quorum == leader {
			return m
		}
	}
	panic("quorumtest.WaitLeader returned a member that is not in the list")
}

// WaitFollower waits for a leader and returns one of the other members.
func WaitFollower(tb testing.TB, members ...*Member) *Member {
	tb.Helper()
	leader := WaitLeader(tb, members...)
	for _, m := range members {
		if m != leader {
			return m
		}
	}
	tb.Fatal("there is no follower: the cluster has one member")
	return nil
}

// MoveLeader transfers leadership to the next member in the list and returns that member. It returns nil if
// there is no leader or the transfer fails, which is normal while another transfer runs.
func MoveLeader(ctx context.Context, members []*Member) *Member {
	for i, m := range members {
		if m.Quorum.IsLeader() {
			next := members[(i+1)%len(members)]
			short, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			if m.Quorum.MoveLeader(short, next.Quorum.ID()) == nil {
				return next
			}
			return nil
		}
	}
	return nil
}

// CheckSameTrees waits until the znode trees of all members have the same revision, and fails the test if the trees
// differ then.
func CheckSameTrees(tb testing.TB, members ...*Member) {
	tb.Helper()
	var diff string
	quorumtest.Eventually(tb, "all members have the same revision", func() bool {
		for _, m := range members[1:] {
			if m.Store.Revision() != members[0].Store.Revision() {
				return false // without copying the trees
			}
		}
		first, revision := treeStats(members[0])
		for _, m := range members[1:] {
			other, at := treeStats(m)
			if at != revision {
				return false
			}
			if diff = diffTrees(first, other); diff != "" {
				diff = members[0].Name() + " and " + m.Name() + " at the same revision: " + diff
				return true
			}
		}
		return true
	})
	if diff != "" {
		tb.Fatal(diff)
	}
}

// treeStats returns the Stat of each znode in a member's tree by path, and the tree's revision.
func treeStats(m *Member) (nodes map[string]znode.Stat, revision int64) {
	nodes = map[string]znode.Stat{}
	m.Store.View(func(t *znode.Tree, at int64) {
		revision = at
		for n := range t.All() {
			nodes[n.Path()] = n.Stat()
		}
	})
	return nodes, revision
}

// diffTrees returns the first difference between two trees, or "".
func diffTrees(a, b map[string]znode.Stat) string {
	for path, stat := range a {
		if other, ok := b[path]; !ok || other != stat {
			return path + " differs"
		}
	}
	if len(a) != len(b) {
		return "one has more znodes than the other"
	}
	return ""
}

// ForceLogGap writes thousands of times through m, to keys outside Lockkeeper's prefix, and waits until etcd has
// compacted its log. A member that was cut off during the writes finds a gap in the log when it returns. Start the
// members with a small KeepRevisions and a short CompactEvery.
func ForceLogGap(tb testing.TB, m *Member) {
	tb.Helper()
	// Raft keeps 2,000 entries for a slow follower (catchUpEntries in package quorum). Etcd drops older ones after every
	// 100 entries.
	const writers, each = 32, 85
	ctx := Context(tb, 4*quorumtest.WaitTimeout)
	var wg sync.WaitGroup
	for w := range writers {
		txn := quorum.Txn{Ops: []quorum.Op{{Key: fmt.Sprintf("foreign/%d", w)}}}
		wg.Go(func() {
			for done := 0; done < each && ctx.Err() == nil; {
				if r, err := m.Quorum.Txn(ctx, txn); err == nil && r.Committed {
					done++ // a write that fails during an election is repeated
				}
			}
		})
	}
	wg.Wait()
	if ctx.Err() != nil {
		tb.Fatal("writing the entries took too long: this machine is too slow")
	}
	at := m.Quorum.Revision() // at-1000 is the revision of one of these writes
	quorumtest.Eventually(tb, "etcd compacts its log", func() bool { return m.Quorum.CompactedRevision() > at-1000 })
}

// MoveLeaderInBackground transfers leadership n times, and lets each new leader commit a few batches. The returned
// context ends after the last transfer. On a slow machine it ends earlier: after d, once a fifth of the transfers
// is done. The function wait blocks until then and returns the number of transfers. It fails the test if there were
// fewer.
func MoveLeaderInBackground(tb testing.TB, members []*Member, n int, d time.Duration) (moving context.Context, wait func() int) {
	atLeast := n / 5
	ctx, stop := context.WithTimeout(tb.Context(), quorumtest.WaitTimeout)
	var wg sync.WaitGroup
	moves, end := 0, time.Now().Add(d)
	wg.Go(func() {
		defer stop()
		for ctx.Err() == nil && (moves < atLeast || moves < n && time.Now().Before(end)) {
			time.Sleep(30 * time.Millisecond)
			leader := MoveLeader(ctx, members)
			if leader == nil {
				continue
			}
			moves++
			for range 3 { // only for the delay, which grows with the machine's load
				_, _ = leader.Store.Do(ctx, checkRoot())
			}
		}
	})
	return ctx, func() int {
		tb.Helper()
		wg.Wait()
		if moves < atLeast {
			tb.Errorf("leadership moved only %d times; want at least %d", moves, atLeast)
		}
		return moves
	}
}

// checkRoot returns a request that succeeds and changes nothing.
func checkRoot() *znode.Request {
	return &znode.Request{Ops: []znode.Op{{Kind: znode.OpCheck, Path: "/", Version: -1}}}
}

// RunWhileLeaderMoves runs concurrent callers during [MoveLeaderInBackground] with n and d. Each caller uses one member
// and calls do in a loop with i = 0, 1, 2, … until the transfers are over or do returns false. RunWhileLeaderMoves
// waits for all callers and returns the number of transfers.
func RunWhileLeaderMoves(tb testing.TB, members []*Member, callers, n int, d time.Duration, do func(caller, i int, m *Member) bool) (moves int) {
	tb.Helper()
	moving, wait := MoveLeaderInBackground(tb, members, n, d)
	var wg sync.WaitGroup
	for caller := range callers {
		wg.Go(func() {
			for i := 0; moving.Err() == nil && do(caller, i, members[caller%len(members)]); i++ {
			}
		})
	}
	wg.Wait()
	return wait()
}

// Stall blocks a member's apply loop, which applies the log to its tree, until resume is called or the test ends.
// Meanwhile Store.mu is locked: the old tree can be read, but the member sends, receives and evaluates nothing, and
// calls such as Store.Do return only after resume, even if their context ends. Make such calls in another goroutine.
func Stall(t testing.TB, m *Member) (resume func()) {
	t.Helper()
	stalled, release := make(chan struct{}), make(chan struct{})
	err := m.Store.Start(checkRoot(), func(znode.Outcome, error) { // runs in the apply loop
		close(stalled)
		<-release
	})
	if err != nil {
		t.Fatal(err)
	}
	<-stalled
	resume = sync.OnceFunc(func() { close(release) })
	t.Cleanup(resume)
	return resume
}

// MoveUnseen attaches a session to a connection with this generation, by a request that stays in m's inbox for now. The
// next request at m follows it into the log, although m's tree has not shown the move to that request's caller.
func MoveUnseen(tb testing.TB, m *Member, id znode.SessionID, generation int64) {
	tb.Helper()
	move := znode.Op{Kind: znode.OpAttachSession, Session: znode.Session{ID: id, Owner: znode.Owner{Member: 1, Generation: generation}}}
	if _, err := m.Store.Begin(tb.Context(), &znode.Request{Ops: []znode.Op{move}}, func() {}); err != nil {
		tb.Fatal(err)
	}
}

// OnWait returns a context that calls f whenever a call begins to wait. If f resumes a member after [Stall], a call that
// does not wait for that member's tree sees the old one.
func OnWait(ctx context.Context, f func()) context.Context { return waitContext{ctx, f} }

type waitContext struct {
	context.Context
	onWait func()
}

func (c waitContext) Done() <-chan struct{} {
	c.onWait()
	return c.Context.Done()
}
