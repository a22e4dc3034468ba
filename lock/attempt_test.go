package lock_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestSessionForgetsItsOldestEndedRequests(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := session(t, m)
	end := func(i int) {
		_, err := m.Locks.Release(patient(t), lock.Release{Name: "a", Session: s, RequestID: fmt.Sprint(i)})
		is(t, "a release before the acquire", err, lock.ErrNotHeld)
	}
	end(0)
	var wg sync.WaitGroup
	for i := range znode.MaxEnded {
		wg.Go(func() { end(1 + i) })
	}
	wg.Wait()
	_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "a", Session: s, RequestID: "1", Attempt: 1}, 0)
	is(t, "an attempt of a remembered request", err, znode.ErrRequestEnded)
	acquire(t, m, lock.Request{Name: "a", Session: s, RequestID: "0", Attempt: 1})
}

func TestNormalCycleEndsNoRequest(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := session(t, m)
	release(t, m, lock.Release{Name: "a", Session: s, Token: acquire(t, m, lock.Request{Name: "a", Session: s, RequestID: "1", Attempt: 1}).Token})
	acquire(t, m, lock.Request{Name: "a", Session: s, RequestID: "2"})
	release(t, m, lock.Release{Name: "a", Session: s, RequestID: "2"})
	m.Store.View(func(tree *znode.Tree, _ int64) {
		if record, _ := tree.Session(s); len(record.Ended) > 0 {
			t.Errorf("the session remembers %d requests", len(record.Ended))
		}
	})
	_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "a", Session: s, Attempt: 1}, 0)
	membertest.CheckInputError(t, err, "attempt")
}

func TestTimeOutLeavesTheWaiterOfAnotherAttempt(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	holder := acquire(t, m, lock.Request{Name: "a"})
	r := lock.Request{Name: "a", Session: session(t, m), RequestID: "q", Attempt: 2}
	granted := make(chan error, 1)
	go func(r lock.Request) {
		_, err := m.Locks.Acquire(patient(t), r, forever)
		granted <- err
	}(r)
	waitForQueueLength(t, m, "a", 2)
	r.Attempt = 1
	_, err := m.Locks.Acquire(patient(t), r, time.Millisecond)
	is(t, "the late attempt", err, store.ErrUncertain)

	// A client that has a ticket knows that it keeps its place.
	polls := lock.Request{Name: "a", Session: session(t, m), RequestID: "q"}
	enqueue(t, m, polls)
	_, err = m.Locks.Acquire(patient(t), polls, 0)
	is(t, "an acquire with the id of an enqueue", err, lock.ErrHeld)
	release(t, m, lock.Release{Name: "a", Session: holder.Session})
	is(t, "the newest attempt", <-granted, nil)
	waitForQueueLength(t, m, "a", 2)
}

func TestLimitOfSessionsHoldsForConcurrentRequests(t *testing.T) {
	t.Parallel()
	const limit = 5
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lease.MaxSessions = limit })
	var opened atomic.Int32
	var wg sync.WaitGroup
	for i := range 200 {
		wg.Go(func() {
			var err error
			if i%2 == 0 {
				_, err = m.Sessions.Open(patient(t), lease.Options{TTL: longTTL})
			} else {
				_, err = m.Locks.Acquire(patient(t), lock.Request{Name: fmt.Sprint(i), TTL: longTTL}, 0)
			}
			if err == nil {
				opened.Add(1)
			} else if !errors.Is(err, lease.ErrTooManySessions) {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if opened.Load() != limit {
		t.Errorf("%d sessions; want %d", opened.Load(), limit)
	}
}
