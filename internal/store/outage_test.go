package store_test

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The test disconnects all members from each other. Requests that were sent fail with ErrUncertain,
// others with ErrUnavailable. After the outage all members agree.
func TestErrorsWithoutQuorumSayWhetherRequestsWereSent(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	var leader *membertest.Member
	late := make(chan error, 1)
	// The old leader still believes that it leads, so it sends the requests. On a busy machine, it can lose its leadership
	// before, or not send them in time. Then the test heals the network and tries again.
	for attempt := 1; ; attempt++ {
		leader = membertest.WaitLeader(t, members...)
		for _, m := range members {
			awaitServing(t, m)
		}
		for _, m := range members {
			membertest.Isolate(m)
		}
		_, sentErr := leader.Store.Do(contextFor(t, 100*time.Millisecond), create(fmt.Sprint("/sent", attempt)))
		_, lateErr := leader.Store.DoWithCleanup(contextFor(t, 100*time.Millisecond), create(fmt.Sprint("/late", attempt)), func(o znode.Outcome, err error) {
			if err == nil && o.Code != znode.OK {
				err = o.Code
			}
			late <- err
		})
		if errors.Is(lateErr, store.ErrUncertain) {
			if !errors.Is(sentErr, store.ErrUncertain) || errors.Is(sentErr, store.ErrUnavailable) {
				t.Errorf("a request that was sent: %v; want ErrUncertain", sentErr)
			}
			break
		}
		if !errors.Is(lateErr, store.ErrUnavailable) || attempt == 20 {
			t.Fatalf("DoWithCleanup = %v; want ErrUncertain", lateErr)
		}
		for _, m := range members {
			membertest.Heal(m)
		}
	}
	// Without a leader, members send nothing.
	quorumtest.Eventually(t, "no member to lead", func() bool {
		for _, m := range members {
			if m.Quorum.Leader() != 0 {
				return false
			}
		}
		return true
	})
	var unsent []string
	for i, m := range members {
		requests := 0
		quorumtest.Eventually(t, "a member to know that it has no leader", func() bool {
			requests++
			path := fmt.Sprintf("/unsent%d-%d", i, requests)
			_, err := m.Store.Do(contextFor(t, 100*time.Millisecond), create(path))
			if errors.Is(err, store.ErrUnavailable) {
				unsent = append(unsent, path)
				return true
			}
			if !errors.Is(err, store.ErrUncertain) {
				t.Errorf("a request without a quorum: %v; want ErrUnavailable or ErrUncertain", err)
			}
			return false
		})
		if err := m.Store.Sync(contextFor(t, 100*time.Millisecond)); !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("Sync = %v; want ErrUnavailable", err)
		}
	}
	for _, m := range members {
		membertest.Heal(m)
	}
	for _, m := range members {
		awaitServing(t, m)
	}
	if err := <-late; err != nil {
		t.Errorf("outcome passed to cleanup: %v", err)
	}
	membertest.CheckSameTrees(t, members...)
	for _, path := range unsent {
		if _, ok := dataAt(leader, path); ok {
			t.Errorf("%s exists although its request was reported as not sent", path)
		}
	}
	if late := children(leader, "/"); !slices.ContainsFunc(late, func(name string) bool { return strings.HasPrefix(name, "late") }) {
		t.Errorf("the root has %q; want a znode late…, whose request succeeded", late)
	}
}

// The test disconnects the leader from its peers. Requests of its own clients wait, and are applied
// once after the connection is back.
func TestRequestsOfADisconnectedLeaderAreAppliedOnce(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader := membertest.WaitLeader(t, members...)
	awaitServing(t, leader)
	membertest.Isolate(leader)
	ctx := membertest.Context(t, quorumtest.WaitTimeout)
	var wg sync.WaitGroup
	for i := range 20 {
		wg.Go(func() {
			if out, err := leader.Store.Do(ctx, createSequential("/cut/n")); err != nil || out.Code != znode.OK {
				t.Errorf("request %d: %v, %v", i, out.Code, err)
			}
		})
	}
	var rest []*membertest.Member
	for _, m := range members {
		if m != leader {
			rest = append(rest, m)
		}
	}
	quorumtest.Eventually(t, "another leader", func() bool {
		return rest[0].Quorum.IsLeader() || rest[1].Quorum.IsLeader()
	})
	for _, m := range rest {
		mustDo(t, m, createSequential("/cut/n"))
	}
	membertest.Heal(leader)
	wg.Wait()
	membertest.CheckSameTrees(t, members...)
	if n := len(children(rest[0], "/cut")); n != 22 {
		t.Errorf("%d znodes; want 22", n)
	}
}

// The test compacts the log past a disconnected member. The leader's snapshot arrives while that member defragments
// its database. The defragmentation must not replace the snapshot with a copy of the old database.
func TestMemberReloadsItsTreeAfterAGapInTheLog(t *testing.T) {
	t.Parallel()
	defrag := quorumtest.NewDefragPause()
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		c.Quorum.CompactEvery, c.Quorum.KeepRevisions = 200*time.Millisecond, 10
		c.Quorum.Logger = slog.New(defrag)
	})
	for _, m := range members {
		awaitServing(t, m)
	}
	// A disconnected member can still forward a request to the leader over its stream, unless the leader has taken
	// over again: then try it once more. The outcome is in the part of the log that the member will never see.
	var leader, cut *membertest.Member
	uncertain := make(chan error, 1)
	for try, arrived := 0, false; !arrived; try++ {
		leader, cut = membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
		membertest.Isolate(cut)
		path := fmt.Sprintf("/lost-in-the-gap-%d", try)
		go func() {
			_, err := cut.Store.Do(t.Context(), create(path))
			uncertain <- err
		}()
		for wait := time.Now().Add(10 * time.Second); !arrived && time.Now().Before(wait); time.Sleep(10 * time.Millisecond) {
			_, arrived = dataAt(leader, path)
		}
		if !arrived {
			membertest.Heal(cut)
			<-uncertain
		}
	}
	mustDo(t, leader, create("/a/b"))
	mustDo(t, leader, remove("/a/b"))
	mustDo(t, leader, create("/a/c"))
	finishDefrag := defrag.Start(t, cut.Quorum)
	membertest.ForceLogGap(t, leader)
	membertest.Heal(cut)
	quorumtest.Eventually(t, "the leader's snapshot arrives", defrag.SnapshotArrived)
	finishDefrag()

	if err := <-uncertain; !errors.Is(err, store.ErrUncertain) {
		t.Errorf("the request whose outcome is in the gap: %v; want ErrUncertain", err)
	}
	awaitServing(t, cut)
	if cut.Reloads() == 0 {
		t.Error("the member did not report the gap")
	}
	if n := metric(t, cut, differencesMetric); n != 0 {
		t.Errorf("%s = %v after a gap; want 0", differencesMetric, n)
	}
	membertest.CheckSameTrees(t, members...)
	mustDo(t, cut, create("/a/d"))
	membertest.CheckSameTrees(t, members...)

	cut.Restart() // a running member keeps its database open, so only a start shows which file is on the disk
	if _, ok := dataAt(cut, "/a/c"); !ok {
		t.Fatal("after a restart, the member lacks a znode of the leader's snapshot")
	}
	awaitServing(t, cut)
	membertest.CheckSameTrees(t, members...)
}

func TestDataSurvivesRestarts(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	mustDo(t, members[0], &znode.Request{Ops: []znode.Op{{Kind: znode.OpOpenSession, Session: znode.Session{
		ID: 77, TTL: time.Minute, Labels: map[string]string{"who": "me"},
	}}}})
	mustDo(t, members[1], &znode.Request{Session: 77, Ops: []znode.Op{{Kind: znode.OpCreate, Path: "/e", Node: znode.Ephemeral, ACL: znode.OpenACL}}})
	mustDo(t, members[2], &znode.Request{Ops: []znode.Op{{Kind: znode.OpFence, Path: "f", Czxid: 12345}}})
	for i := range 20 {
		mustDo(t, members[i%3], createSequential("/n/x"))
	}
	membertest.CheckSameTrees(t, members...)
	before, _ := members[0].Store.Epoch(), 0
	identity := members[0].Store.Identity()
	names := fmt.Sprint(children(members[0], "/n"))

	for range 2 {
		membertest.RestartAll(t, members)
		for _, m := range members {
			awaitServing(t, m)
		}
		membertest.CheckSameTrees(t, members...)
		if got := fmt.Sprint(children(members[0], "/n")); got != names {
			t.Errorf("children %s; want %s", got, names)
		}
		if now := members[0].Store.Epoch(); now <= before {
			t.Errorf("epoch %d after %d; want a greater one", now, before)
		} else {
			before = now
		}
		if members[0].Store.Identity() != identity {
			t.Error("the identity has changed")
		}
		members[1].Store.View(func(tree *znode.Tree, _ int64) {
			if s, ok := tree.Session(77); !ok || s.Labels["who"] != "me" || tree.NumEphemerals(77) != 1 {
				t.Errorf("session = %+v, %v; want its label and one ephemeral", s, ok)
			}
			if f, _ := tree.Fence("f"); f != 12345 {
				t.Errorf("fence = %d; want 12345", f)
			}
		})
	}
	out := mustDo(t, members[0], createSequential("/n/x"))
	if seq := sequenceOf(t, out.Results[0].Path); seq != 20 {
		t.Errorf("the next sequence number is %d; want 20", seq)
	}
}
