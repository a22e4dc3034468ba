package sdk

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
)

func wantQueueLength(t *testing.T, f *fakeCluster, when string, want int) {
	t.Helper()
	synctest.Wait()
	if _, n := f.queue("x"); n != want {
		t.Fatalf("%s, the lock has %d contenders; want %d", when, n, want)
	}
}

// lockInBackground returns a channel that gets the panic of Lock, or nil if Lock returns.
func lockInBackground(l sync.Locker) <-chan error {
	result := make(chan error, 1)
	go func() {
		defer func() {
			err, _ := recover().(error)
			result <- err
		}()
		l.Lock()
	}()
	return result
}

func TestLockerAdmitsTheNextGoroutineOnlyAfterTheLosersUnlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		l := f.client(t).Locker("x")
		l.Lock()
		next := lockInBackground(l)
		wantQueueLength(t, f, "while the second goroutine waits", 1)
		f.forceRelease("x", true)
		wantQueueLength(t, f, "after the loss", 0)
		l.Unlock()
		wantError(t, "the second Lock", <-next, nil)
		wantQueueLength(t, f, "after the loser's Unlock", 1)
		l.Unlock()
		wantQueueLength(t, f, "after the Unlock in another goroutine than the Lock", 0)
	})
}

func TestReentrantLockerReleasesAtTheLastUnlock(t *testing.T) {
	for name, steps := range map[string]string{
		"without a loss":         "lock lock lock unlock held unlock held unlock free lock held unlock",
		"a Lock follows a loss":  "lock lose lock unlock held unlock",
		"each loser must unlock": "lock lock lose lock lose lock lock unlock unlock unlock unlock held unlock",
		"all unlock after it":    "lock lock lose unlock unlock lock held unlock",
		"an Unlock comes first":  "unlock lock lock unlock held unlock",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				l := f.client(t).Locker("x", WithReentrant())
				actions := map[string]func(){
					"lock":   l.Lock,
					"unlock": l.Unlock,
					"lose":   func() { f.forceRelease("x", true) },
					"held":   func() { wantQueueLength(t, f, "before the last Unlock", 1) },
					"free":   func() { wantQueueLength(t, f, "after the last Unlock", 0) },
				}
				for step := range strings.FieldsSeq(steps + " free") {
					actions[step]()
					synctest.Wait()
				}
			})
		})
	}
}

func TestReentrantLockerKeepsTheLaterHoldInEitherOrder(t *testing.T) {
	for _, bothLost := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			m := f.client(t).Mutex("x", WithReentrant())
			earlier := lock(t, m)
			f.forceRelease("x", true)
			<-earlier.Lost()
			later := lock(t, m)
			if bothLost {
				f.forceRelease("x", true)
				<-later.Lost()
			}
			for _, order := range [][2]*Hold{{earlier, later}, {later, earlier}} {
				l := &locker{mutex: m}
				l.addLock(order[0])
				if spare := l.addLock(order[1]); spare != earlier || l.hold != later {
					t.Errorf("both are lost: %t; the Locker keeps token %d; want %d", bothLost, l.hold.token, later.token)
				}
			}
		})
	}
}

func TestLockerOnlyLogsAnUnlockWithoutALock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		var log strings.Builder
		l := f.client(t, WithLogger(slog.New(slog.NewTextHandler(&log, nil)))).Locker("x")
		theirs := lock(t, f.client(t).Mutex("x"))
		first, second := lockInBackground(l), lockInBackground(l)
		synctest.Wait()
		l.Unlock()
		wantQueueLength(t, f, "after the extra Unlock", 2)
		if !strings.Contains(log.String(), "unlock failed") {
			t.Errorf("the log is %q; want a warning", &log)
		}
		wantError(t, "Unlock of the other client", theirs.Unlock(t.Context()), nil)
		for range 2 {
			select {
			case <-first:
			case <-second:
			}
			l.Unlock()
		}
		wantQueueLength(t, f, "at the end", 0)
	})
}

func TestEachLockOfALockerPanicsAfterAFinalError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(fakeTTL).client(t)
		invalid := c.Locker("x", WithDeadlock("maybe"))
		for range 2 {
			wantError(t, "Lock with an invalid option", <-lockInBackground(invalid), ErrInput)
		}
		l := c.Locker("x")
		l.Lock()
		waiter := lockInBackground(l)
		synctest.Wait()
		c.Close(t.Context())
		wantError(t, "a Lock that waits during Close", <-waiter, ErrClosed)
	})
}
