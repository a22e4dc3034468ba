package election_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func observe(t testing.TB, m *membertest.Member) *election.Observer {
	t.Helper()
	o, err := m.Elections.Observe("n")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.Close)
	return o
}

func TestObserverReportsEachChange(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	o := observe(t, m)
	if now := next(t, o); now.State != election.NoLeader {
		t.Errorf("without candidates: %+v", now)
	}
	a, b := session(t, m), session(t, m)
	first := lead(t, m, candidate("n", a, "a", 1))
	if now := next(t, o); now.State != election.HasLeader || now.Leader.Token != first.Token || now.Leader.Value != "a" || now.HandOverCandidate.Token != 0 {
		t.Errorf("with a leader: %+v", now)
	}
	enqueue(t, m, candidate("n", b, "equal", 1))
	if _, err := m.Elections.Proclaim(patient(t), election.Proclamation{Name: "n", Session: a, Token: first.Token, Value: "new"}); err != nil {
		t.Fatal(err)
	}
	if now := next(t, o); now.Leader.Value != "new" || now.HandOverCandidate.Token != 0 {
		t.Errorf("with a new value: %+v", now)
	}
	higher := enqueue(t, m, candidate("n", b, "higher", 2))
	if now := next(t, o); now.HandOverCandidate.Token != higher.Token || now.HandOverCandidate.Priority != 2 || now.Leader.Token != first.Token {
		t.Errorf("with a candidate of higher priority: %+v", now)
	}
	if _, err := handOver(t, m, a, first.Token, higher.Token); err != nil {
		t.Fatal(err)
	}
	if now := next(t, o); now.State != election.HasLeader || now.Leader.Value != "higher" || now.HandOverCandidate.Token != 0 {
		t.Errorf("after a hand-over: %+v", now)
	}
	short, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if now, err := o.Next(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("without a change: %+v, %v", now, err)
	}
	o.Close()
	if _, err := o.Next(t.Context()); !errors.Is(err, lock.ErrSubscriptionEnded) {
		t.Errorf("after Close: %v", err)
	}
}

func TestObserverReportsUnknownWithoutAQuorum(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		c.Election = election.Config{StaleAfter: time.Second, CheckInterval: 100 * time.Millisecond}
	})
	m := members[0]
	o := observe(t, m)
	first := lead(t, m, candidate("n", session(t, m), "a", 0))
	for now := next(t, o); now.State != election.HasLeader; now = next(t, o) {
		if now.State == election.Unknown {
			t.Log("the first observation is Unknown")
		}
	}
	members[1].Close()
	members[2].Close()
	if now := next(t, o); now.State != election.Unknown || now.Leader.Token != 0 {
		t.Errorf("without a quorum: %+v", now)
	}
	var wg sync.WaitGroup
	for _, stopped := range members[1:] {
		wg.Go(func() { stopped.Restart() })
	}
	wg.Wait()
	if now := next(t, o); now.State != election.HasLeader || now.Leader.Token != first.Token {
		t.Errorf("with the quorum back: %+v", now)
	}
}

func TestNumberOfObserversIsLimited(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Election.MaxObservers = 1 })
	o := observe(t, m)
	if _, err := m.Elections.Observe("x"); !errors.Is(err, lock.ErrTooManySubscribers) {
		t.Errorf("one observer above the limit: %v", err)
	}
	o.Close()
	o.Close()
	observe(t, m)
	if _, err := m.Elections.Observe("/x"); err == nil {
		t.Error("Observe accepted the name /x")
	}
}

func TestExpiredHolderInItsLockDelayIsNoLeader(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	membertest.SubmitAsZooKeeper(t, m, 0, znode.Op{
		Kind: znode.OpCreate, Path: "/e/_c_00000000-0000-4000-8000-000000000000-lock-0000000000",
		ACL: znode.OpenACL, Node: znode.TTL, TTL: znode.MaxTTL, Parents: true,
	})
	o, err := m.Elections.Observe("e")
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	seen := next(t, o)
	for seen.State == election.Unknown {
		seen = next(t, o)
	}
	if seen.State != election.NoLeader {
		t.Errorf("got %+v; want no leader", seen)
	}
}
