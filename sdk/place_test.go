package sdk

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// recordKinds returns a function that returns the kinds of the requests since its last call, without renewals.
func recordKinds(f *fakeCluster) func() []wire.Kind {
	var kinds []wire.Kind
	f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool {
		if r.Kind != wire.Hello && rankOf(r.Kind) != rankRenewal {
			kinds = append(kinds, r.Kind)
		}
		return true
	}
	return func() (taken []wire.Kind) {
		synctest.Wait()
		f.locked(func() { taken, kinds = kinds, nil })
		return taken
	}
}

// startLock calls Lock in a goroutine, and returns when it waits.
func startLock(ctx context.Context, m *Mutex) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := m.Lock(ctx)
		result <- err
	}()
	synctest.Wait()
	return result
}

func wantContenders(t *testing.T, f *fakeCluster, name string, want int) {
	t.Helper()
	synctest.Wait()
	if _, n := f.queue(name); n != want {
		t.Errorf("%s has %d holders and waiters; want %d", name, n, want)
	}
}

func TestRequestsOfALock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		kinds := recordKinds(f)
		want := func(what string, want ...wire.Kind) {
			t.Helper()
			if got := kinds(); !slices.Equal(got, want) {
				t.Errorf("%s sends the kinds %v; want %v", what, got, want)
			}
		}
		c := f.client(t)
		lock(t, c.Mutex("x", WithLockOwner("ann")))
		want("Lock of a free lock", wire.Enqueue)
		startLock(t.Context(), c.Mutex("x", WithLockOwner("bob")))
		want("a waiter", wire.Enqueue, wire.Await)
		f.cut()
		want("a waiter after a reconnect", wire.Await)
		startLock(t.Context(), c.Mutex("x", WithLockOwner("ann")))
		want("an owner behind its own hold", wire.Enqueue, wire.Acquire)
		startLock(t.Context(), c.Mutex("x", WithLockOwner("bob")))
		want("an owner behind its own waiter", wire.Enqueue, wire.Acquire)
	})
}

func TestFailedLockLeavesTheQueue(t *testing.T) {
	for name, tt := range map[string]struct {
		kind wire.Kind
		code string
		want error
	}{
		"the member has too many waits":    {wire.Await, wire.CodeTooManyWaits, ErrTooManyWaits},
		"the repeated ENQUEUE is rejected": {wire.Enqueue, wire.CodeNotPermitted, ErrNotPermitted},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				lock(t, f.client(t).Mutex("x"))
				enqueued := false
				f.locked(func() {
					f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
						if r.Kind != wire.Enqueue || enqueued {
							return true
						}
						enqueued = true
						s.breakLocked()
						return false
					}
					f.reject = func(r *wire.Frame) *wire.Frame {
						if r.Kind == tt.kind && enqueued {
							return &wire.Frame{Code: tt.code}
						}
						return nil
					}
				})
				wantError(t, "Lock", <-startLock(t.Context(), f.client(t).Mutex("x")), tt.want)
				wantContenders(t, f, "x", 1)
			})
		})
	}
}

// A release that overtook the ENQUEUE would find nothing, and the waiter would stay.
func TestCancelledLockReleasesOnlyAfterItsEnqueueIsAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		kinds := recordKinds(f)
		f.delay = func(r *wire.Frame) bool { return r.Kind == wire.Enqueue }
		ctx, cancel := context.WithCancel(t.Context())
		result := startLock(ctx, f.client(t).Mutex("x"))
		cancel()
		wantError(t, "Lock", <-result, context.Canceled)
		if got := kinds(); len(got) > 0 {
			t.Errorf("the client has sent the kinds %v; want none", got)
		}
		f.runDelayed() // without an answer
		wantContenders(t, f, "x", 1)
		f.cut()
		wantContenders(t, f, "x", 0)
	})
}

func TestLockCancelledWithoutAConnectionLeavesTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		lock(t, f.client(t).Mutex("x"))
		ctx, cancel := context.WithCancel(t.Context())
		result := startLock(ctx, f.client(t).Mutex("x"))
		f.locked(func() { f.down[memberA], f.down[memberB] = true, true })
		f.cut()
		f.forceRelease("x", false) // the waiter now holds the lock
		synctest.Wait()
		cancel()
		wantError(t, "Lock", <-result, context.Canceled)
		f.locked(func() { clear(f.down) })
		time.Sleep(3 * time.Second)
		wantContenders(t, f, "x", 0)
	})
}

func TestLockQueuesAgainIfItsWaiterIsGoneAfterAReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x"))
		result := startLock(t.Context(), f.client(t).Mutex("x"))
		f.locked(func() { f.removeLocked("x", 1) })
		f.cut()
		wantContenders(t, f, "x", 2)
		releaseNow(t, h)
		wantError(t, "Lock", <-result, nil)
	})
}

func TestWaitsAtALimitShareOneWarningAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.reject = func(r *wire.Frame) *wire.Frame {
			if r.Kind == wire.Enqueue {
				return &wire.Frame{Code: wire.CodeTooManyWaits, Field: "max-stream-waiting"}
			}
			return nil
		}
		var log bytes.Buffer
		c := f.client(t, func(c *config) { c.waitLog = slog.New(slog.NewTextHandler(&log, nil)) })
		for i := range 10 {
			startLock(t.Context(), c.Mutex(fmt.Sprint("x", i)))
		}
		time.Sleep(limitWarnInterval * 3 / 2)
		synctest.Wait()
		if got := strings.Count(log.String(), wire.CodeTooManyWaits); got != 2 {
			t.Errorf("the log has %d warnings; want 2\n%s", got, &log)
		}
	})
}

// A member removes a marked waiter whose client has died. A ticket must keep its place.
func TestOnlyTheWaiterOfALockIsTransient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, transient := newFakeCluster(fakeTTL), map[string]bool{}
		f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool {
			transient[r.Name] = r.Transient
			return true
		}
		c := f.client(t)
		lock(t, c.Mutex("lock"))
		enqueue(t, c.Mutex("ticket"))
		if !transient["lock"] || transient["ticket"] {
			t.Errorf("the marks are %v", transient)
		}
	})
}
