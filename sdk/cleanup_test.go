package sdk

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestFailedCallReleasesWhatItsAttemptsMayHaveAcquired(t *testing.T) {
	recipes := map[string]struct {
		call             func(context.Context, *Client) error
		request, release wire.Kind
	}{
		"TryLock": {func(ctx context.Context, c *Client) error { return errorOf(c.Mutex("x").TryLock(ctx)) }, wire.Acquire, wire.Release},
		"Enqueue": {func(ctx context.Context, c *Client) error { return errorOf(c.Mutex("x").Enqueue(ctx)) }, wire.Enqueue, wire.Release},
		"Campaign": {
			func(ctx context.Context, c *Client) error { return errorOf(c.Election("x").Campaign(ctx, "v")) },
			wire.Campaign, wire.Release,
		},
		"MultiLock": {
			func(ctx context.Context, c *Client) error { return errorOf(c.MultiLock([]string{"x", "y"}).Lock(ctx)) },
			wire.AcquireAll, wire.ReleaseAll,
		},
		"TryAcquire": {
			func(ctx context.Context, c *Client) error { return errorOf(c.Semaphore("x").TryAcquire(ctx, 1)) },
			wire.AcquirePermits, wire.ReleasePermits,
		},
		"Enter": {func(ctx context.Context, c *Client) error { return c.DoubleBarrier("x", 2).Enter(ctx) }, wire.Enter, wire.Exit},
	}
	for name, recipe := range recipes {
		for _, tt := range []struct {
			codes    []string // of the attempts
			releases int
		}{
			{[]string{wire.CodeInternal}, 1},
			{[]string{wire.CodeTooManyWaits}, 1},
			{[]string{"a code of a later version"}, 1},
			{[]string{wire.CodeUncertain, wire.CodeNotPermitted}, 1},
			{[]string{wire.CodeNotPermitted}, 0},
			{[]string{wire.CodeLockHeld}, 0},
		} {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				var attempts []wire.Frame
				releases := 0
				f.reject = func(r *wire.Frame) *wire.Frame {
					switch r.Kind {
					case recipe.request:
						attempts = append(attempts, *r)
						return &wire.Frame{Code: tt.codes[len(attempts)-1]}
					case recipe.release:
						if first := attempts[0]; r.RequestID == first.RequestID || r.Participant != "" && r.Participant == first.Participant {
							releases++
						}
					}
					return nil
				}
				if recipe.call(t.Context(), f.client(t)) == nil {
					t.Errorf("%s has succeeded", name)
				}
				time.Sleep(time.Minute)
				f.locked(func() {
					if releases != tt.releases {
						t.Errorf("%s after %v sends %d releases; want %d", name, tt.codes, releases, tt.releases)
					}
				})
			})
		}
	}
}

func TestCallThatIsCancelledBetweenItsAttemptsIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		var kinds []wire.Kind
		f.reject = func(r *wire.Frame) *wire.Frame {
			if r.Kind == wire.Campaign || r.Kind == wire.Release {
				kinds = append(kinds, r.Kind)
			}
			if r.Kind == wire.Campaign {
				return &wire.Frame{Code: wire.CodeUncertain, RetryMS: 4000}
			}
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantError(t, "Campaign", errorOf(f.client(t).Election("x").Campaign(ctx, "v")), context.DeadlineExceeded)
		time.Sleep(time.Minute)
		f.locked(func() {
			if want := []wire.Kind{wire.Campaign, wire.Release}; !slices.Equal(kinds, want) {
				t.Errorf("the client sends the kinds %v; want %v", kinds, want)
			}
		})
	})
}

func errorOf[T any](_ T, err error) error { return err }

func TestReleaseIsRepeatedUntilTheAccountHasItsRightsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x"))
		restored := time.Now().Add(time.Minute)
		f.locked(func() {
			f.reject = func(r *wire.Frame) *wire.Frame {
				if r.Kind == wire.Release && time.Now().Before(restored) {
					return &wire.Frame{Code: wire.CodeNotPermitted}
				}
				return nil
			}
		})
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrNotPermitted)
		time.Sleep(time.Minute + 2*maxRetryDelay)
		wantContenders(t, f, "x", 0)
	})
}

func TestLostHoldStaysLostIfItsSessionIsClosedWhileItsReleaseIsPostponed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x"))
		rejectOneRelease(f)
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrNotPermitted)
		wantState(t, h, Lost)
		wantError(t, "Close", h.Session().Close(t.Context()), nil)
		wantState(t, h, Lost)
	})
}

func TestRejectedForcedReleaseIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		rejectOneRelease(f)
		wantError(t, "ForceRelease", c.ForceRelease(t.Context(), "x", h.Token(), ""), ErrNotPermitted)
		time.Sleep(time.Minute)
		wantContenders(t, f, "x", 1)
	})
}

func TestHoldDoesNotComeBackWhileItsReleaseIsPostponed(t *testing.T) {
	for releaseName, release := range waysToRelease {
		for againName, again := range waysToHold {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				ticket := enqueue(t, f.client(t).Mutex("x"))
				h, err := waysToHold["Adopt"](t.Context(), ticket)
				if err != nil {
					t.Fatal(err)
				}
				rejectOneRelease(f)
				release(t.Context(), ticket, h)
				synctest.Wait()
				if _, err := again(t.Context(), ticket); !matchesAny(err, ErrLost, ErrNoTicket) {
					t.Errorf("%s after %s = %v", againName, releaseName, err)
				}
				time.Sleep(2 * maxRetryDelay)
				wantContenders(t, f, "x", 0)
			})
		}
	}
}

// rejectOneRelease makes the members answer the next RELEASE with not_permitted.
func rejectOneRelease(f *fakeCluster) {
	f.locked(func() {
		f.reject = func(r *wire.Frame) *wire.Frame {
			if r.Kind != wire.Release {
				return nil
			}
			f.reject = nil
			return &wire.Frame{Code: wire.CodeNotPermitted}
		}
	})
}

func TestSessionWhoseCloseFailsIsNotKeptAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.reject = func(r *wire.Frame) *wire.Frame {
			if r.Kind == wire.Close {
				return &wire.Frame{Code: wire.CodeNotPermitted}
			}
			return nil
		}
		s := lock(t, f.client(t).Mutex("x")).Session()
		wantError(t, "Close", s.Close(t.Context()), ErrNotPermitted)
		synctest.Wait()
		f.locked(func() {
			if !f.sessions[uint64(s.ID())].isClosed() {
				t.Error("the session is still attached to a stream that sends keepalives")
			}
		})
	})
}

func TestEnterThatALeaveHasOvertakenLeavesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		b := f.client(t).DoubleBarrier("x", 1)
		deliver := holdAnswers(f, wire.Enter)
		entered := make(chan error, 1)
		go func() { entered <- b.Enter(t.Context()) }()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		b.Leave(ctx)
		deliver()
		if err := <-entered; !errors.Is(err, ErrNotHeld) {
			t.Errorf("Enter = %v; want ErrNotHeld", err)
		}
	})
}

func TestClientPausesAfterStreamsThatBreakAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		lock(t, f.client(t).Mutex("x"))
		attaches := 0
		f.locked(func() {
			f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
				if r.Kind == wire.Attach && attaches < 1000 {
					attaches++
					s.breakLocked()
				}
				return true
			}
		})
		f.cut()
		time.Sleep(3 * time.Second)
		f.locked(func() {
			if attaches < 5 || attaches > 12 {
				t.Errorf("%d attaches within three seconds; want 5 to 12", attaches)
			}
		})
	})
}
