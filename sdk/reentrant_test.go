package sdk

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestLastUnlockReleasesAReentrantLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		m := f.client(t).Mutex("x", WithReentrant())
		h := lock(t, m)
		if again := lock(t, m); again != h {
			t.Fatal("the second Lock returned another hold")
		}
		for _, want := range []State{Held, Released} {
			if err := h.Unlock(t.Context()); err != nil {
				t.Errorf("Unlock = %v", err)
			}
			wantState(t, h, want)
		}
		wantError(t, "a third Unlock", h.Unlock(t.Context()), ErrNotHeld)
	})
}

// Extra calls of Unlock for a lost hold must not count for the Lock call that is waiting.
func TestExtraUnlockLeavesTheNextReentrantHoldAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		m := f.client(t).Mutex("x", WithReentrant())
		first := lock(t, m)
		theirs := make(chan *Hold, 1)
		go func() { theirs <- lock(t, f.client(t).Mutex("x")) }()
		synctest.Wait()
		f.forceRelease("x", true)
		<-first.Lost()
		got := make(chan *Hold, 1)
		go func() { got <- lock(t, m) }()
		synctest.Wait()
		for range 3 {
			wantError(t, "Unlock of a lost hold", first.Unlock(t.Context()), ErrLost)
		}
		if err := (<-theirs).Unlock(t.Context()); err != nil {
			t.Fatal(err)
		}
		next := <-got
		if again, err := m.TryLock(t.Context()); again != next {
			t.Errorf("TryLock = %p, %v; want the owner's hold %p", again, err, next)
		}
	})
}

func TestReentrantWaitersShareOneHoldInTheNextSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		lock(t, f.client(t).Mutex("x"))
		m := f.client(t).Mutex("x", WithReentrant())
		got := make(chan *Hold)
		for range 3 {
			go func() { got <- lock(t, m) }()
		}
		synctest.Wait()
		f.endSessions(true)
		first := <-got
		for range 2 {
			if h := <-got; h != first {
				t.Error("one owner got two holds")
			}
		}
		if _, n := f.queue("x"); n != 1 {
			t.Errorf("the owner has %d entries in the queue; want 1", n)
		}
	})
}

func TestTryLockDoesNotWaitForALockCallOfItsOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		other := lock(t, f.client(t, WithOwner("other")).Mutex("x"))
		m := f.client(t).Mutex("x", WithReentrant())
		for range 2 {
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() {
				_, err := m.Lock(ctx)
				ended <- err
			}()
			synctest.Wait()
			begun := time.Now()
			_, err := m.TryLock(t.Context())
			held, ok := errors.AsType[*HeldError](err)
			if !ok || held.Holder.Owner != "other" {
				t.Errorf("TryLock = %v; want the error that other holds the lock", err)
			}
			if took := time.Since(begun); took > 0 {
				t.Errorf("TryLock took %v", took)
			}
			cancel()
			<-ended
		}
		if err := other.Unlock(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if _, err := m.TryLock(t.Context()); err != nil {
			t.Errorf("TryLock of the free lock = %v", err)
		}
	})
}

// All calls of one owner that begin together get the same hold.
func TestTryLockCallsOfOneOwnerSucceedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFakeCluster(fakeTTL).client(t).Mutex("x", WithReentrant())
		got := make(chan error)
		for i := range 10 {
			go func() {
				acquire := m.TryLock
				if i%2 == 0 {
					acquire = m.Lock
				}
				_, err := acquire(t.Context())
				got <- err
			}()
		}
		for range 10 {
			if err := <-got; err != nil {
				t.Error(err)
			}
		}
	})
}

func TestWriterDoesNotEnterTheHoldOfAReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFakeCluster(fakeTTL).client(t).RWMutex("x", WithReentrant(), WithLockOwner("thread"))
		wantError(t, "RLock", errorOf(m.RLock(t.Context())), nil)
		wantError(t, "TryLock", errorOf(m.TryLock(t.Context())), ErrHeld)
	})
}

func TestRepeatedUnlockOfAReentrantHoldWaitsForTheOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.delay = func(request *wire.Frame) bool { return request.Kind == wire.Release }
		m := f.client(t).Mutex("x", WithReentrant())
		lock(t, m)
		h := lock(t, m)
		for _, want := range []error{nil, ErrUncertain, ErrUncertain} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			wantError(t, "Unlock", h.Unlock(ctx), want)
			cancel()
		}
	})
}
