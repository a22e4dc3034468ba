package barrier_test

import (
	"context"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A request can be repeated at a barrier that is full.
func TestEnterIsRepeatableAtAFullBarrier(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Barrier.MaxParticipants = 2 })
	id := session(t, m)
	waits, done := enter(t, m, barrier.Entry{Name: "b", Count: 2, ID: "one", Session: id}, forever)
	membertest.Receive(t, "the wait of the first participant", waits)
	last := barrier.Entry{Name: "b", Count: 2, ID: "two", Session: id}
	for _, repeated := range []bool{false, true} {
		if p, err := m.Barriers.Enter(patient(t), last, 0); err != nil || !p.Open || p.Repeated != repeated {
			t.Errorf("the last participant: %+v, %v; want Repeated = %v", p, err, repeated)
		}
	}
	if e := membertest.Receive(t, "the entry of the first participant", done); e.err != nil {
		t.Error(e.err)
	}
	_, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 2, ID: "three", Session: id}, 0)
	is(t, "a third participant", err, barrier.ErrTooManyParticipants)
}

// A repeated Enter uses the one-shot session of the first one, so it needs no other.
func TestEnterIsRepeatableAtTheSessionLimit(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lease.MaxSessions = 1 })
	for _, repeated := range []bool{false, true} {
		p, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 1, ID: "me", TTL: time.Minute}, 0)
		if err != nil || p.Repeated != repeated {
			t.Errorf("Enter: %+v, %v; want Repeated = %v", p, err, repeated)
		}
	}
	_, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 1, ID: "other"}, 0)
	is(t, "Enter with a second session", err, lease.ErrTooManySessions)
}

// A client attaches its session again while Enter waits, so it does not receive the result, and does not
// know its participant's name. The participant must not stay, because the others would wait for it to
// leave.
func TestEnterWithdrawsAfterTheSessionHasMoved(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	id := session(t, m)
	attached, err := m.Sessions.Attach(ctx, id, 1, 0, znode.Origin{})
	if err != nil {
		t.Fatal(err)
	}
	waits, done := enter(t, m, barrier.Entry{Name: "b", Count: 2, Session: id, Generation: attached.Session.Owner.Generation}, forever)
	membertest.Receive(t, "the wait of Enter", waits)
	if _, err := m.Sessions.Attach(ctx, id, 1, 0, znode.Origin{}); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Barriers.Enter(ctx, barrier.Entry{Name: "b", Count: 2, ID: "last", TTL: time.Hour}, 0); err != nil {
		t.Fatal(err)
	}
	is(t, "Enter over the old attachment", membertest.Receive(t, "its result", done).err, znode.ErrSessionMoved)
	awaitParticipants(t, m, "b", 1)
}

// The context of Leave ends while it waits. The participant leaves, and the others stay.
func TestLeaveWhoseContextEndsStillLeaves(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	waits, done := enter(t, m, barrier.Entry{Name: "b", Count: 2, ID: "a", Session: session(t, m)}, forever)
	membertest.Receive(t, "the wait of Enter", waits)
	p, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 2, ID: "b", TTL: time.Hour}, 0)
	if err != nil {
		t.Fatal(err)
	}
	if e := membertest.Receive(t, "the entry of the other participant", done); e.err != nil {
		t.Fatal(e.err)
	}
	ctx, cancel := context.WithCancel(patient(t))
	defer cancel()
	_, err = m.Barriers.Leave(ctx, barrier.Exit{Name: "b", ID: "b", Session: p.Session, OnWait: cancel}, forever)
	is(t, "Leave after its context has ended", err, context.Canceled)
	awaitParticipants(t, m, "b", 1)
	quorumtest.Eventually(t, "the end of the one-shot session", func() bool {
		_, _, ok := m.Sessions.GetLocal(p.Session)
		return !ok
	})
}

func TestLimitOfParticipantsHoldsForConcurrentRequests(t *testing.T) {
	t.Parallel()
	const limit, callers = 5, 100
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Barrier.MaxParticipants = limit })
	s, errs := session(t, m), make(chan error, callers)
	for range callers {
		go func() {
			_, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: limit, Session: s}, forever)
			errs <- err
		}()
	}
	entered := 0
	for range callers {
		if err := <-errs; err == nil {
			entered++
		} else {
			is(t, "Enter", err, barrier.ErrTooManyParticipants)
		}
	}
	if entered != limit {
		t.Errorf("%d participants have entered; want %d", entered, limit)
	}
}
