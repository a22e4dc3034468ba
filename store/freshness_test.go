package store

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/rule"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/store/record"
	"github.com/lockkeeper/lockkeeper/store/replication"
	"github.com/lockkeeper/lockkeeper/znode"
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
