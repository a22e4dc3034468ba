package sdk

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func TestHolderAndWaiterSurviveReconnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		a, b := f.client(t), f.client(t)
		h := lock(t, a.Mutex("x"))
		got := make(chan *Hold)
		go func() { got <- lock(t, b.Mutex("x")) }()
		for range 20 {
			time.Sleep(3 * time.Second)
			f.cut()
		}
		synctest.Wait()
		wantState(t, h, Held)
		if _, n := f.queue("x"); n != 2 {
			t.Errorf("%d entries in the queue; want 2", n)
		}
		if err := h.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
		next := <-got
		if next.Token() <= h.Token() {
			t.Errorf("token %d follows %d; want a greater one", next.Token(), h.Token())
		}
	})
}

func TestRequestIsSentAgainWhenItsAnswerIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		for _, kind := range []wire.Kind{wire.Open, wire.Enqueue, wire.Release, wire.Check, wire.Close} {
			lost := 0
			f.locked(func() {
				f.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
					if r.Kind != kind || lost > 0 {
						return true
					}
					lost++
					s.breakLocked()
					return false
				}
			})
			s, err := c.OpenSession(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			h := lock(t, s.Mutex("x"))
			if err := c.Fence("f").Check(t.Context(), h.Token()); err != nil {
				t.Error(err)
			}
			if err := h.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
			if err := s.Close(t.Context()); err != nil {
				t.Error(err)
			}
			if lost != 1 {
				t.Errorf("%d answers to requests of kind %d were lost; want 1", lost, kind)
			}
			if _, n := f.queue("x"); n != 0 {
				t.Errorf("kind %d: %d entries left in the queue", kind, n)
			}
		}
	})
}

func TestUnansweredRequestIsSentToAnotherMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		swallowed := 0
		f.locked(func() {
			f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool {
				if r.Kind == wire.Release {
					swallowed++
				}
				return r.Kind != wire.Release || swallowed > 1
			}
		})
		begun := time.Now()
		if err := h.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
		if took := time.Since(begun); took < DefaultRequestTimeout || took > 2*DefaultRequestTimeout {
			t.Errorf("Unlock took %v", took)
		}
	})
}

func TestTemporaryErrorsAreRetried(t *testing.T) {
	for _, code := range []string{wire.CodeUncertain, wire.CodeUnavailable, wire.CodeTooManyRequests, wire.CodeShuttingDown} {
		for _, kind := range []wire.Kind{wire.Open, wire.Attach, wire.Enqueue, wire.Release, wire.Touch, wire.Check, wire.Close} {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				rejected := 0
				f.reject = func(r *wire.Frame) *wire.Frame {
					if r.Kind != kind || rejected == 2 {
						return nil
					}
					rejected++
					return &wire.Frame{Code: code, RetryMS: 300}
				}
				c := f.client(t)
				h := lock(t, c.Mutex("x"))
				f.cut()
				time.Sleep(fakeTTL)
				wantState(t, h, Held)
				if err := c.Fence("f").Check(t.Context(), h.Token()); err != nil {
					t.Error(err)
				}
				if err := h.Unlock(t.Context()); err != nil {
					t.Error(err)
				}
				if err := c.Close(t.Context()); err != nil {
					t.Error(err)
				}
				if rejected != 2 {
					t.Errorf("%s for requests of kind %d: rejected %d times; want 2", code, kind, rejected)
				}
			})
		}
	}
}

func TestCancelledLockLeavesNothingBehind(t *testing.T) {
	cause := errors.New("cancelled by the test")
	cases := []struct {
		name  string
		after func(s *fakeStream, r *wire.Frame) bool
	}{
		{"while it waits", nil},
		{"before the answer", func(_ *fakeStream, r *wire.Frame) bool { return r.Kind != wire.Enqueue }},
		{"when the stream breaks", func(s *fakeStream, r *wire.Frame) bool {
			if r.Kind == wire.Release {
				s.breakLocked()
			}
			return true
		}},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				a, b := f.client(t), f.client(t)
				h := lock(t, a.Mutex("x"))
				f.locked(func() { f.afterRequest = tc.after })
				ctx, cancel := context.WithCancelCause(t.Context())
				done := make(chan error)
				go func() {
					_, err := b.Mutex("x").Lock(ctx)
					done <- err
				}()
				synctest.Wait()
				cancel(cause)
				wantError(t, "Lock", <-done, cause)
				time.Sleep(5 * time.Second)
				f.locked(func() { f.afterRequest = nil })
				if err := h.Unlock(t.Context()); err != nil {
					t.Error(err)
				}
				f.cut()
				time.Sleep(5 * time.Second)
				if _, n := f.queue("x"); n != 0 {
					t.Errorf("%d entries left in the queue", n)
				}
				b.mu.Lock()
				defer b.mu.Unlock()
				if len(b.calls) != 0 {
					t.Errorf("%d calls left", len(b.calls))
				}
			})
		})
	}
}

func TestUnlockWithoutAnAnswerContinuesInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		f.locked(func() { f.down[memberA], f.down[memberB] = true, true })
		f.cut()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantError(t, "Unlock", h.Unlock(ctx), ErrUncertain)
		wantState(t, h, Uncertain)
		wantError(t, "Err", h.Err(), ErrReleased)
		f.locked(func() { clear(f.down) })
		time.Sleep(3 * time.Second) // the release continues in the background
		if _, n := f.queue("x"); n != 0 {
			t.Errorf("%d entries left in the queue", n)
		}
		if err := h.Unlock(t.Context()); err != nil {
			t.Errorf("second Unlock = %v", err)
		}
		wantState(t, h, Released)
	})
}

func TestWritesWithoutAnAnswerAreUncertain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		f.locked(func() { f.silent[memberA], f.silent[memberB] = true, true })
		wantError(t, "ForceRelease", c.ForceRelease(t.Context(), "x", 7, "test"), ErrUncertain)
		wantError(t, "Semaphore.ForceRelease", c.Semaphore("s").ForceRelease(t.Context(), 7, "test"), ErrUncertain)
		wantError(t, "SetLimit", c.Semaphore("s").SetLimit(t.Context(), 2), ErrUncertain)
	})
}

func TestUnlockIsUncertainWhenItsSessionExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		f.locked(func() {
			f.silent[memberA], f.silent[memberB] = true, true
		})
		err := h.Unlock(t.Context())
		wantError(t, "Unlock", err, ErrUncertain)
		wantState(t, h, Lost)
	})
}

func TestCloseWithoutAnAnswerReturnsWithinTheTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		h := lock(t, c.Mutex("x"))
		f.locked(func() { f.down[memberA], f.down[memberB] = true, true })
		f.cut()
		begun := time.Now()
		wantError(t, "Close", c.Close(t.Context()), ErrUncertain)
		if took := time.Since(begun); took > fakeTTL {
			t.Errorf("Close took %v", took)
		}
		wantError(t, "Err of the hold", h.Err(), ErrReleased)
		_, err := c.Mutex("x").Lock(t.Context())
		wantError(t, "Lock of a closed client", err, ErrClosed)
	})
}
