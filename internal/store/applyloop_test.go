package store

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/deadline"
	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// newLeaderWithoutLoops returns the store of an only voter. Unlike Open, it loads no tree and starts no goroutine.
func newLeaderWithoutLoops(t *testing.T, observers ...Observer) *Store {
	t.Helper()
	return newStoreWithoutLoops(t, quorumtest.StartOne(t), observers...)
}

// newStoreWithoutLoops is like newLeaderWithoutLoops, for any member.
func newStoreWithoutLoops(t *testing.T, q *quorum.Member, observers ...Observer) *Store {
	t.Helper()
	s := New(Config{})
	s.q, s.replica = q, replication.NewReplica(observers...)
	s.self = s.q.ID()
	s.forwarder = replication.NewForwarder(s.self, 1, rule.All)
	s.writer = replication.NewWriter(replication.WriterConfig{
		Self: s.self, Replica: s.replica, Tracker: deadline.New(rule.All), NewIdentity: newIdentity, WallClock: wallClock,
		CheckpointEvery: time.Hour,
	})
	t.Cleanup(s.Close)
	return s
}

func TestMemberDoesNotLeadWithATreeThatItDoesNotTrust(t *testing.T) {
	t.Parallel()
	s := newLeaderWithoutLoops(t)
	if s.updateLeadership(1); s.writer.Leading() {
		t.Error("the member leads before its data is confirmed")
	}
	close(s.trusted)
	if s.updateLeadership(1); !s.writer.Leading() {
		t.Error("the member does not lead afterwards")
	}
}

// A loadObserver is called whenever a tree has been loaded.
type loadObserver func()

func (loadObserver) Changed(*znode.Tree, int64, *znode.Change, *znode.Effect) {}
func (loadObserver) Applied(*znode.Tree, int64)                               {}
func (f loadObserver) Rebuilt(*znode.Tree, int64)                             { f() }

func TestLeaderTakesOverAndCatchesUpAgainAfterItsWatchHasEnded(t *testing.T) {
	t.Parallel()
	var s *Store
	var caughtUpAtLoad atomic.Bool
	s = newLeaderWithoutLoops(t, loadObserver(func() { caughtUpAtLoad.Store(s.CaughtUp()) }))
	watch, err := s.loadTree(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.catchUp.begin()()
	s.wg.Go(func() { s.applyLoop(watch, false) })
	awaitEpochAfter := func(epoch uint64) {
		quorumtest.Eventually(t, "the leader serves in a new epoch", func() (serves bool) {
			s.event(func(now time.Duration) {
				s.writer.Tick(now)
				serves = s.writer.Serving() && s.Epoch() > epoch
			})
			return serves
		})
	}
	awaitEpochAfter(0)
	epoch := s.Epoch()
	watch.Close()
	awaitEpochAfter(epoch)
	if caughtUpAtLoad.Load() {
		t.Error("the new tree counts as caught up as soon as it is loaded")
	}
	quorumtest.Eventually(t, "the new tree catches up", s.CaughtUp)
}

func TestChangeIsNotSkippedUnlessTheDataIsConfirmed(t *testing.T) {
	t.Parallel()
	s := New(Config{})
	s.q = quorumtest.StartThree(t)[0]
	skipped := &misfit{epoch: 1, err: errors.New("the znode exists")}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.confirmMisfit(ended, skipped, replication.Position{}); err == nil {
		t.Error("the change is skipped although no other member has answered")
	}
	if err := s.confirmMisfit(t.Context(), skipped, replication.Position{}); err != nil {
		t.Errorf("with the answers of the others: %v", err)
	}
}
