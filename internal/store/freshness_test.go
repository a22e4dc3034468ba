package store

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/internal/store/replication"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestFollowerWithAnOldTreeConfirmsNoKeepAlive(t *testing.T) {
	const stream, synced = 1, time.Hour
	for age, want := range map[time.Duration]bool{0: true, DefaultStallLimit: true, DefaultStallLimit + 1: false} {
		s, confirmed := New(Config{}), false
		s.parts.OnConfirmed = func(znode.SessionID, time.Duration) { confirmed = true }
		s.syncedAt.Store(int64(synced))
		s.forwarder = replication.NewForwarder(1, 1, rule.All)
		s.forwarder.StreamOpened(stream)
		s.forwarder.StreamWelcomed(stream, record.Welcome{Epoch: 1})
		s.forwarder.KeepAlive(1)
		sent, _ := s.forwarder.NextMessage(synced+age, true, 1)
		s.handleMessage(synced+age, stream, &record.Message{Kind: record.ConfirmKind, Confirm: record.Confirm{Round: sent.KeepAlive.Round}})
		if confirmed != want {
			t.Errorf("a keepalive %v after the last Sync is confirmed: %v; want %v", age, confirmed, want)
		}
	}
}

func TestSyncOfAnEarlierTreeDoesNotVouchForTheNext(t *testing.T) {
	var c catchUp
	earlier, later := c.begin(), c.begin()
	if earlier(); isClosed(c.reached()) {
		t.Fatal("the new tree counts as caught up")
	}
	if later(); !isClosed(c.reached()) {
		t.Error("the new tree does not catch up")
	}
}

func TestSyncWaitsUntilTheDataIsConfirmed(t *testing.T) {
	t.Parallel()
	s := New(Config{})
	s.q = quorumtest.StartOne(t)
	s.revisions.reach(math.MaxInt64)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := s.Sync(ctx); !errors.Is(err, ErrUnavailable) {
		t.Errorf("before the data is confirmed, Sync = %v; want %v", err, ErrUnavailable)
	}
	close(s.trusted)
	if err := s.Sync(t.Context()); err != nil {
		t.Errorf("afterwards, Sync = %v", err)
	}
}

func TestTreeIsAsRecentAsTheStartOfTheLastCompletedSync(t *testing.T) {
	t.Parallel()
	s := New(Config{})
	s.q = quorumtest.StartOne(t)
	close(s.trusted)
	s.wg.Go(s.syncLoop)
	defer s.Close()
	awaitSync := func() int64 {
		var awaited []int64
		quorumtest.Eventually(t, "a Sync waits for the tree", func() bool {
			s.revisions.mu.Lock()
			defer s.revisions.mu.Unlock()
			awaited = slices.Collect(maps.Values(s.revisions.waiting))
			return len(awaited) > 0
		})
		return awaited[0]
	}
	revision, beforeWrite := awaitSync(), clock.Boot()
	if _, err := s.q.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{{Key: "a"}}}); err != nil {
		t.Fatal(err)
	}
	s.revisions.reach(revision)
	awaitSync()
	synced := s.SyncedAt()
	if synced == 0 || synced > beforeWrite {
		t.Errorf("SyncedAt = %v; want a time up to %v, because the tree lacks a later write", synced, beforeWrite)
	}
	if s.Close(); s.SyncedAt() != synced {
		t.Errorf("a Sync that has failed has moved SyncedAt from %v to %v", synced, s.SyncedAt())
	}
}
