package lock_test

import (
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// TestLockDelayAfterExpiry checks that no waiter gets the lock during the lock-delay after its holder's
// session has expired.
func TestLockDelayAfterExpiry(t *testing.T) {
	t.Parallel()
	checkLockDelay(t)
}

func TestTimedLockDelayEndsOnTime(t *testing.T) {
	if late := checkLockDelay(t); late > time.Second {
		t.Errorf("the waiter got the lock %v after the end of the lock-delay", late)
	}
}

// checkLockDelay lets a holder with a lock-delay expire. It returns how long after the lock-delay the waiter got the lock.
func checkLockDelay(t *testing.T) (late time.Duration) {
	t.Helper()
	m := membertest.StartOne(t)
	const delay = 1500 * time.Millisecond
	s := session(t, m)
	h := acquire(t, m, lock.Request{Name: "delayed", Session: s, LockDelay: delay})
	events, err := m.Locks.Subscribe("delayed", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer events.Close()
	next := func(kind lock.EventKind, token lock.Token) time.Time {
		t.Helper()
		e, err := events.Next(patient(t))
		if err != nil || e.Kind != kind || e.Token != token {
			t.Fatalf("event %+v, %v; want %s of %d", e, err, kind, token)
		}
		return e.Time
	}
	waiter := enqueue(t, m, lock.Request{Name: "delayed", Session: session(t, m)})
	next(lock.EventWaiting, waiter.Token)
	expireSoon(t, m, s)
	lostAt := next(lock.EventLost, h.Token) // its session gets no keepalives
	q := queue(t, m, "delayed")
	if c := q.Contenders[0]; q.Total != 2 || c.State != lock.Delayed || c.DelayedUntil.Before(lostAt.Add(delay)) || q.Contenders[1].State != lock.Waiting {
		t.Errorf("queue %+v", q)
	}
	if _, err := m.Locks.Acquire(patient(t), lock.Request{Name: "delayed"}, 0); !errors.Is(err, lock.ErrHeld) {
		t.Errorf("acquire during the lock-delay: %v", err)
	}
	_, err = m.Locks.Release(patient(t), lock.Release{Name: "delayed", Session: s, Token: h.Token})
	wantHoldLost(t, err, h.Token, "expired", "")
	if _, err := m.Locks.Await(patient(t), h.Ticket, 0); !errors.Is(err, lock.ErrHoldLost) {
		t.Errorf("ticket of the expired hold: %v", err)
	}
	lasted := next(lock.EventAcquired, waiter.Token).Sub(lostAt)
	if lasted < delay {
		t.Errorf("lock-delay lasted %v; want %v", lasted, delay)
	}
	if got, err := m.Locks.Await(patient(t), waiter.Ticket, forever); err != nil || got.State != lock.Held {
		t.Errorf("the waiter: %+v, %v", got, err)
	}
	return lasted - delay
}

// TestListsShowTheReadersBesideALockDelay follows a lock with three readers, of which the first expires.
func TestListsShowTheReadersBesideALockDelay(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	var holds []lock.Hold
	for range 3 {
		holds = append(holds, acquire(t, m, lock.Request{Name: "read", Session: session(t, m), Mode: lock.ModeRead, LockDelay: time.Minute}))
	}
	want := func(readers int, holder lock.Token, state lock.State) {
		t.Helper()
		page, err := m.Locks.List(patient(t), "read", "", 1, lock.Read{})
		if err != nil || len(page.Locks) != 1 {
			t.Fatalf("list %+v, %v", page, err)
		}
		if q := page.Locks[0]; q.Readers != readers || q.Contenders[0].Token != holder || q.Contenders[0].State != state {
			t.Errorf("list %+v; want %d readers, and token %d %s", q, readers, holder, state)
		}
	}
	release := func(token lock.Token) {
		t.Helper()
		if _, err := m.Locks.Release(patient(t), lock.Release{Name: "read", Force: true, Token: token}); err != nil {
			t.Fatal(err)
		}
	}
	want(3, holds[0].Token, lock.Held)
	expireSoon(t, m, holds[0].Session)
	quorumtest.Eventually(t, "the lock-delay has started", func() bool { return queue(t, m, "read").Contenders[0].State == lock.Delayed })
	want(2, holds[1].Token, lock.Held)
	release(holds[1].Token)
	release(holds[2].Token)
	want(0, holds[0].Token, lock.Delayed)
	last := acquire(t, m, lock.Request{Name: "read", Session: session(t, m), Mode: lock.ModeRead})
	release(holds[0].Token)
	want(1, last.Token, lock.Held)
}

// TestForcedReleaseEndsLockDelay releases a lock by force during its lock-delay.
func TestForcedReleaseEndsLockDelay(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := session(t, m)
	h := acquire(t, m, lock.Request{Name: "forced", Session: s, LockDelay: time.Minute})
	waiter := enqueue(t, m, lock.Request{Name: "forced", Session: session(t, m)})
	expireSoon(t, m, s)
	quorumtest.Eventually(t, "the lock-delay has started", func() bool { return queue(t, m, "forced").Contenders[0].State == lock.Delayed })
	if _, err := m.Locks.Release(patient(t), lock.Release{Name: "forced", Force: true, Token: h.Token}); err != nil {
		t.Fatal(err)
	}
	if got, err := m.Locks.Await(patient(t), waiter.Ticket, forever); err != nil || got.State != lock.Held {
		t.Errorf("the waiter: %+v, %v", got, err)
	}
}

func TestNoLockDelayWithoutExpiry(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	for _, end := range []string{"released", "closed", "forced"} {
		s := session(t, m)
		h := acquire(t, m, lock.Request{Name: "d/" + end, Session: s, LockDelay: time.Minute})
		var err error
		switch end {
		case "released":
			_, err = m.Locks.Release(patient(t), lock.Release{Name: h.Name, Session: s})
		case "closed":
			_, err = m.Sessions.Close(patient(t), s, znode.Owner{})
		case "forced":
			_, err = m.Locks.Release(patient(t), lock.Release{Name: h.Name, Force: true, Reason: "r"})
		}
		if err != nil {
			t.Fatalf("%s: %v", end, err)
		}
		acquire(t, m, lock.Request{Name: h.Name})
	}
	_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "d", LockDelay: 2 * time.Minute}, 0)
	if e, ok := errors.AsType[*lease.InputError](err); !ok || e.Field != "lock_delay" {
		t.Errorf("lock-delay above the maximum: %v", err)
	}
}
