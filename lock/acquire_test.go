package lock_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestTimedWaitEndsOnTime(t *testing.T) {
	m := membertest.StartOne(t)
	const wait = 100 * time.Millisecond
	s := session(t, m)
	acquire(t, m, lock.Request{Name: "a", Session: session(t, m)})
	for _, r := range []lock.Request{{Name: "a"}, {Name: "a", Session: s}, {Name: "a", Session: s, RequestID: "r"}} {
		begun := time.Now()
		_, err := m.Locks.Acquire(patient(t), r, wait)
		is(t, "after the wait", err, lock.ErrHeld)
		if took := time.Since(begun); took > wait+time.Second {
			t.Errorf("a wait of %v took %v", wait, took)
		}
	}
}

func TestAcquire(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)

	t.Run("the hold matches the queue's entry", func(t *testing.T) {
		before := time.Now()
		r := lock.Request{
			Name: "orders/42", TTL: 10 * time.Second, Owner: "me", Reason: "because",
			Metadata: map[string]string{"k": "v"}, Labels: map[string]string{"host": "h"}, Protocol: "rest",
		}
		h := acquire(t, m, r)
		if !h.OneShot || h.TTL != 10*time.Second || h.Session == 0 || h.Revision == 0 || h.Position != 0 {
			t.Errorf("hold %+v", h)
		}
		if d := h.Deadline.Sub(before); d < 9*time.Second || time.Until(h.Deadline) > r.TTL {
			t.Errorf("deadline in %v", d)
		}
		q := queue(t, m, "orders/42")
		if q.Total != 1 || len(q.Contenders) != 1 {
			t.Fatalf("queue %+v", q)
		}
		if diff := cmp.Diff(h.Contender, q.Contenders[0]); diff != "" {
			t.Errorf("hold and queue (-hold +queue):\n%s", diff)
		}
		c := q.Contenders[0]
		if c.Owner != "me" || c.Reason != "because" || c.Metadata["k"] != "v" || c.Protocol != "rest" || c.Since.IsZero() || c.Enqueued.IsZero() {
			t.Errorf("contender %+v", c)
		}
		release(t, m, lock.Release{Name: "orders/42", Session: h.Session})
		if _, _, ok := m.Sessions.GetLocal(h.Session); ok {
			t.Error("the one-shot session outlives its hold")
		}
	})
	t.Run("without a wait it fails at once", func(t *testing.T) {
		h := acquire(t, m, lock.Request{Name: "try", Owner: "first"})
		_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "try"}, 0)
		e, ok := errors.AsType[*lock.HeldError](err)
		if !ok || !errors.Is(err, lock.ErrHeld) || e.Holder.Token != h.Token || e.Holder.Owner != "first" || e.Position != 1 {
			t.Errorf("without a wait: %v", err)
		}
		if n := queue(t, m, "try").Total; n != 1 {
			t.Errorf("%d contenders after an acquire without a wait", n)
		}
	})
	t.Run("it leaves the queue when the wait runs out", func(t *testing.T) {
		s := session(t, m)
		h := acquire(t, m, lock.Request{Name: "deadline"})
		for _, r := range []lock.Request{{Name: "deadline"}, {Name: "deadline", Session: s}, {Name: "deadline", Session: s, RequestID: "r"}} {
			begun := time.Now()
			_, err := m.Locks.Acquire(patient(t), r, 100*time.Millisecond)
			is(t, "after the wait", err, lock.ErrHeld)
			if took := time.Since(begun); took < 100*time.Millisecond {
				t.Errorf("waited %v", took)
			}
			if n := queue(t, m, "deadline").Total; n != 1 {
				t.Errorf("%d contenders after the wait", n)
			}
		}
		release(t, m, lock.Release{Name: "deadline", Session: h.Session})
	})
	t.Run("a session cannot hold a lock twice", func(t *testing.T) {
		s := session(t, m)
		acquire(t, m, lock.Request{Name: "twice", Session: s})
		_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "twice", Session: s}, 0)
		is(t, "second acquire", err, lock.ErrHeld)
	})
	t.Run("invalid names are rejected", func(t *testing.T) {
		for _, name := range []string{"", "/a", "a/", "a//b", "a/../b", ".", "zookeeper", "zookeeper/x", "a\x00b", "a\xffb"} {
			_, err := m.Locks.Acquire(patient(t), lock.Request{Name: name}, 0)
			if e, ok := errors.AsType[*lease.InputError](err); !ok || e.Field != "name" {
				t.Errorf("%q: %v", name, err)
			}
		}
		if _, err := m.Locks.Acquire(patient(t), lock.Request{Name: "a", Owner: "\xff"}, 0); err == nil {
			t.Error("an owner that is not UTF-8 was accepted")
		}
	})
	t.Run("a closed session gets no lock", func(t *testing.T) {
		s := session(t, m)
		if _, err := m.Sessions.Close(patient(t), s, znode.Owner{}); err != nil {
			t.Fatal(err)
		}
		for _, wait := range []time.Duration{0, forever} {
			_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "over", Session: s}, wait)
			is(t, "acquire", err, lease.ErrLost)
		}
	})
	t.Run("an older generation is rejected", func(t *testing.T) {
		s := session(t, m)
		for g := range int64(2) {
			if _, err := m.Sessions.Move(patient(t), s, znode.Owner{Member: m.Quorum.ID(), Generation: g + 1}, 0); err != nil {
				t.Fatal(err)
			}
		}
		_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "gen", Session: s, Generation: 1}, 0)
		is(t, "acquire with an older generation", err, znode.ErrSessionMoved)
		acquire(t, m, lock.Request{Name: "gen", Session: s, Generation: 2})
		_, err = m.Locks.Release(patient(t), lock.Release{Name: "gen", Session: s, Generation: 1})
		is(t, "release with an older generation", err, znode.ErrSessionMoved)
		release(t, m, lock.Release{Name: "gen", Session: s, Generation: 2})
	})
}

// TestWaitersGetTheLockInOrder queues waiters at all members, and releases the lock at each turn.
func TestWaitersGetTheLockInOrder(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	const waiters = 60
	first := acquire(t, members[0], lock.Request{Name: "line"})
	var mu sync.Mutex
	var order []int
	last := first.Token
	var wg sync.WaitGroup
	for i := range waiters {
		m := members[i%3]
		wg.Go(func() {
			h, err := m.Locks.Acquire(patient(t), lock.Request{Name: "line"}, forever)
			if err != nil {
				t.Errorf("waiter %d: %v", i, err)
				return
			}
			mu.Lock()
			order = append(order, i)
			if h.Token <= last || h.State != lock.Held {
				t.Errorf("waiter %d: token %d after %d, %s", i, h.Token, last, h.State)
			}
			last = h.Token
			mu.Unlock()
			release(t, m, lock.Release{Name: "line", Session: h.Session, Token: h.Token})
		})
		waitForQueueLength(t, members[0], "line", i+2)
	}
	q := queue(t, members[1], "line")
	for i, c := range q.Contenders {
		if c.Position != i || (c.State == lock.Held) != (i == 0) || i > 0 && c.Token <= q.Contenders[i-1].Token {
			t.Errorf("contender %d: %+v", i, c)
		}
	}
	release(t, members[2], lock.Release{Name: "line", Session: first.Session})
	wg.Wait()
	for i := range order {
		if order[i] != i {
			t.Fatalf("waiters got the lock in the order %v", order)
		}
	}
	waitForQueueLength(t, members[0], "line", 0)
}

func TestFullQueueRejectsWaiters(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.MaxWaiters = 3 })
	for range 3 {
		enqueue(t, m, lock.Request{Name: "full"})
	}
	_, err := m.Locks.Enqueue(patient(t), lock.Request{Name: "full"})
	is(t, "enqueue", err, lock.ErrTooManyWaiters)
	_, err = m.Locks.Acquire(patient(t), lock.Request{Name: "full"}, time.Second)
	is(t, "acquire", err, lock.ErrTooManyWaiters)
	_, err = m.Locks.Acquire(patient(t), lock.Request{Name: "full"}, 0)
	is(t, "acquire without a wait", err, lock.ErrHeld)
}

func TestRequestRejectsALongQueue(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	acquire(t, m, lock.Request{Name: "busy"})
	_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "busy", MaxQueue: 1}, time.Second)
	is(t, "acquire behind a holder with MaxQueue 1", err, lock.ErrTooManyWaiters)
	if h := enqueue(t, m, lock.Request{Name: "busy", MaxQueue: 2}); h.Position != 1 {
		t.Errorf("enqueue behind a holder with MaxQueue 2: %+v; want position 1", h)
	}
}

// TestFullQueueAcceptsRequestsOfItsContenders checks that a full queue accepts the requests that add no waiter.
func TestFullQueueAcceptsRequestsOfItsContenders(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.MaxWaiters = 3 })
	s := session(t, m)
	requests := []lock.Request{
		{Name: "full", Session: s, Owner: "me", Reentrant: true, RequestID: "holder"},
		{Name: "full", Session: s, RequestID: "waiter"},
		{Name: "full", TTL: longTTL, RequestID: "one-shot"},
	}
	for _, again := range []bool{false, true} {
		for _, r := range requests {
			if h := enqueue(t, m, r); h.Repeated != again {
				t.Errorf("enqueue %q: %+v; want repeated %v", r.RequestID, h, again)
			}
		}
	}
	reentrant := lock.Request{Name: "full", Session: s, Owner: "me", Reentrant: true}
	if h, err := m.Locks.Acquire(patient(t), reentrant, time.Second); err != nil || h.Count != 2 {
		t.Errorf("second acquire of the holder: %+v, %v; want count 2", h, err)
	}
	reentrant.Owner = "other"
	_, err := m.Locks.Acquire(patient(t), reentrant, time.Second)
	is(t, "acquire of another owner", err, lock.ErrTooManyWaiters)

	for _, again := range []bool{false, true} {
		for i := range 4 { // a holder and three waiters
			r := lock.PermitRequest{Request: lock.Request{Name: "permits", TTL: longTTL, RequestID: fmt.Sprint(i)}, Limit: 1}
			if h, err := m.Locks.EnqueuePermits(patient(t), r); err != nil || h.Repeated != again {
				t.Errorf("request %d for a permit: %+v, %v; want repeated %v", i, h, err, again)
			}
		}
	}
	_, err = m.Locks.EnqueuePermits(patient(t), lock.PermitRequest{Request: lock.Request{Name: "permits", TTL: longTTL}, Limit: 1})
	is(t, "another request for a permit", err, lock.ErrTooManyWaiters)
}

// TestWaitEndsWithItsSession ends a waiter's session by expiry and by a close.
func TestWaitEndsWithItsSession(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	acquire(t, m, lock.Request{Name: "w", TTL: time.Hour})
	for i, cause := range []lease.Cause{lease.Expired, lease.Closed} {
		id := session(t, m)
		ctx := patient(t)
		got := make(chan error, 2)
		go func() {
			_, err := m.Locks.Acquire(ctx, lock.Request{Name: "w", Session: id}, forever)
			got <- err
		}()
		waitForQueueLength(t, m, "w", 2)
		ticket := enqueue(t, m, lock.Request{Name: "w", Session: id, RequestID: fmt.Sprint(i)}).Ticket
		waits := make(chan struct{})
		go func() {
			_, err := m.Locks.AwaitNotify(ctx, ticket, forever, true, func(string) { close(waits) })
			got <- err
		}()
		select {
		case <-waits: // a ticket whose session has ended before is only unknown
		case err := <-got:
			t.Fatalf("a wait has ended too early: %v", err)
		}
		if cause == lease.Expired {
			expireSoon(t, m, id)
		} else if _, err := m.Sessions.Close(patient(t), id, znode.Owner{}); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			err := <-got
			e, ok := errors.AsType[*lease.LostError](err)
			if !ok || e.Cause != cause || e.ID != id {
				t.Errorf("waiter of an ended session: %v; want cause %s", err, cause)
			}
		}
		waitForQueueLength(t, m, "w", 1)
	}
}
