package sdk

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// rejectWaits makes the member reject each AWAIT that would wait for the lock x. It returns a function that counts them.
func rejectWaits(f *fakeCluster) (rejected func() int) {
	count := 0
	f.reject = func(r *wire.Frame) *wire.Frame {
		isAwaited := func(w *fakeWaiter) bool { return strconv.FormatInt(w.token, 10) == r.Ticket }
		if r.Kind != wire.Await || slices.IndexFunc(f.queues["x"], isAwaited) <= 0 {
			return nil
		}
		count++
		return &wire.Frame{Code: wire.CodeTooManyWaits, Field: streamWaitLimit}
	}
	return func() (n int) {
		synctest.Wait()
		f.locked(func() { n = count })
		return n
	}
}

func TestOnlyTheOldestWaitIsSentWhileTheLockChangesHands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const waiters, holdTime = 20, limitRetryDelay / 4
		f := newFakeCluster(fakeTTL)
		rejected := rejectWaits(f)
		m := f.client(t).Mutex("x")
		began, results := time.Now(), make(chan error)
		for range 1 + waiters {
			go func() {
				results <- m.Do(t.Context(), func(context.Context, Token) error {
					time.Sleep(holdTime)
					return nil
				})
			}()
			synctest.Wait()
		}
		if got := rejected(); got != 1 {
			t.Errorf("%d new waits were sent; want only the first", got)
		}
		for range 1 + waiters {
			wantError(t, "Do", <-results, nil)
		}
		if idle := time.Since(began) - (1+waiters)*holdTime; idle != 0 || rejected() != waiters {
			t.Errorf("the lock was idle for %v, and %d waits were rejected; want 0s and %d", idle, rejected(), waiters)
		}
	})
}

func TestLeaveEndsAWaitWithoutRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		rejectWaits(f)
		m := f.client(t).Mutex("x")
		for range 2 {
			startLock(t.Context(), m)
			synctest.Wait()
		}
		ticket, err := m.Enqueue(t.Context())
		wantError(t, "Enqueue", err, nil)
		began, result := time.Now(), make(chan error)
		go func() {
			_, err := ticket.Wait(t.Context())
			result <- err
		}()
		synctest.Wait()
		wantError(t, "Leave", ticket.Leave(t.Context()), nil)
		wantError(t, "Wait", <-result, ErrNoTicket)
		if took := time.Since(began); took != 0 {
			t.Errorf("the wait ended %v after Leave", took)
		}
	})
}

func TestRetriesWithoutAGrantGrowUntilTheyHaveAllWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const waiters = 3 * minOverflowRetry
		f := newFakeCluster(fakeTTL)
		rejected := rejectWaits(f)
		m := f.client(t).Mutex("x")
		for range 1 + waiters {
			startLock(t.Context(), m)
		}
		for _, want := range []int{minOverflowRetry, 2 * minOverflowRetry, waiters, waiters} {
			before := rejected()
			for rejected() == before {
				time.Sleep(limitRetryDelay / 10)
			}
			if got := rejected() - before; got != want {
				t.Errorf("a retry has %d waits; want %d", got, want)
			}
		}
	})
}
