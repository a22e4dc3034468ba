package sdk

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// If releases failed at the limit, the waiters would wait for a lock that this client can no longer release.
func TestReleaseSucceedsWhenTheRequestLimitIsReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(fakeTTL).client(t, WithMaxPending(2))
		h := lock(t, c.Mutex("x"))
		for range 2 {
			go func() {
				if next, err := c.Mutex("x").Lock(t.Context()); err != nil || next.Unlock(t.Context()) != nil {
					t.Errorf("a waiter's Lock = %v", err)
				}
			}()
		}
		synctest.Wait()
		if _, err := c.Mutex("y").Lock(t.Context()); !errors.Is(err, ErrTooManyRequests) {
			t.Errorf("Lock above the limit = %v; want ErrTooManyRequests", err)
		}
		if err := h.Unlock(t.Context()); err != nil {
			t.Errorf("Unlock at the limit = %v", err)
		}
		synctest.Wait()
	})
}

// The keepalives continue, so a release that the client gave up would leave the lock held for as long as the program runs.
func TestReleaseIsRepeatedAfterAnInternalError(t *testing.T) {
	for name, release := range map[string]func(context.Context, *Hold) error{
		"Unlock":  func(ctx context.Context, h *Hold) error { return h.Unlock(ctx) },
		"Release": func(_ context.Context, h *Hold) error { return h.Release() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				h := lock(t, f.client(t).Mutex("x"))
				failures := 2
				f.locked(func() {
					f.reject = func(r *wire.Frame) *wire.Frame {
						if r.Kind != wire.Release || failures == 0 {
							return nil
						}
						failures--
						return &wire.Frame{Code: wire.CodeInternal}
					}
				})
				start := time.Now()
				if err := release(t.Context(), h); err != nil {
					t.Errorf("%s = %v", name, err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if _, err := f.client(t).Mutex("x").Lock(ctx); err != nil {
					t.Fatalf("the next client's Lock = %v", err)
				}
				if took := time.Since(start); took != 2*releaseRetryDelay {
					t.Errorf("the lock was free after %v; want two pauses of %v", took, releaseRetryDelay)
				}
				synctest.Wait()
				wantState(t, h, Released)
			})
		})
	}
}

func TestForceReleaseReportsAnInternalError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.reject = func(r *wire.Frame) *wire.Frame {
			if !r.Force {
				return nil
			}
			return &wire.Frame{Code: wire.CodeInternal}
		}
		h := lock(t, f.client(t).Mutex("x"))
		wantError(t, "ForceRelease", f.client(t).ForceRelease(t.Context(), "x", h.Token(), ""), ErrInternal)
	})
}

// If the answer to a forced release is lost, the client repeats the request. By then, the next client may hold the
// lock.
func TestRepeatedForceReleaseSparesTheNextHolder(t *testing.T) {
	for name, token := range map[string]func(*Hold) Token{
		"the current holder":      func(*Hold) Token { return 0 },
		"a holder with its token": (*Hold).Token,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				first := lock(t, f.client(t).Mutex("x"))
				waiter, operator := f.client(t), f.client(t)
				got := make(chan *Hold, 1)
				go func() { got <- lock(t, waiter.Mutex("x")) }()
				synctest.Wait()
				broken := false
				f.locked(func() {
					f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
						if r.Kind != wire.Release || broken {
							return true
						}
						broken = true
						s.breakLocked()
						return false
					}
				})
				if err := operator.ForceRelease(t.Context(), "x", token(first), "maintenance"); err != nil {
					t.Errorf("ForceRelease = %v", err)
				}
				next := <-got
				if holder, n := f.queue("x"); holder != int64(next.Token()) || n != 1 {
					t.Errorf("the lock has the holder %d of %d contenders; want only %d, who did not lose it", holder, n, next.Token())
				}
				wantError(t, "a second ForceRelease", operator.ForceRelease(t.Context(), "x", first.Token(), ""), ErrNotHeld)
				wantError(t, "ForceRelease of a free lock", operator.ForceRelease(t.Context(), "y", 0, ""), ErrNotHeld)
			})
		})
	}
}
