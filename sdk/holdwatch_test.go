package sdk

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMaxHoldReleasesTheLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x", WithMaxHold(time.Minute)))
		time.Sleep(59 * time.Second)
		wantState(t, h, Held)
		if left := time.Until(h.Deadline()); left > time.Second {
			t.Errorf("the deadline is in %v; want at most a second", left)
		}
		<-h.Context().Done()
		wantError(t, "cause", context.Cause(h.Context()), ErrMaxHold)
		wantState(t, h, Lost)
		synctest.Wait()
		wantState(t, h, Lost)
		if _, n := f.queue("x"); n != 0 {
			t.Errorf("%d entries left in the queue", n)
		}
		wantError(t, "Unlock", h.Unlock(t.Context()), ErrMaxHold)
	})
}

func TestFailedProgressCheckEndsTheHold(t *testing.T) {
	stuck := errors.New("stuck")
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		calls := 0
		h := lock(t, c.Mutex("x", WithProgress(func(context.Context) error {
			if calls++; calls == 5 {
				return stuck
			}
			return nil
		}, time.Minute)))
		time.Sleep(4*time.Minute + time.Second)
		wantState(t, h, Held)
		<-h.Context().Done()
		wantError(t, "cause", h.Err(), ErrNoProgress)
		wantError(t, "cause", h.Err(), stuck)

		hangs := lock(t, c.Mutex("x", WithProgress(func(ctx context.Context) error {
			<-ctx.Done()
			return nil
		}, time.Minute)))
		time.Sleep(2*time.Minute + time.Second)
		wantError(t, "Err after a check that hangs", hangs.Err(), ErrNoProgress)
	})
}

func TestDeleteReportsThatItsHoldIsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(fakeTTL).client(t)
		h := lock(t, c.Mutex("x", WithProgress(func(context.Context) error { return ErrNoValue }, time.Second)))
		<-h.Lost()
		wantError(t, "Delete", c.Data("y").Delete(t.Context(), IfHeld(h)), ErrNoProgress)
	})
}

func TestOnStateReportsEachState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c := f.client(t)
		var reported []State
		h := lock(t, c.Mutex("x", OnState(func(_ *Hold, s State) { reported = append(reported, s) })))
		time.Sleep(time.Minute)
		f.locked(func() { f.silent[memberA], f.silent[memberB] = true, true })
		<-h.Lost()
		synctest.Wait()
		if len(reported) != 3 || reported[0] != Held || reported[1] != Jeopardy || reported[2] != Lost {
			t.Errorf("OnState reported %v; want held, jeopardy, lost", reported)
		}
	})
}

// watchStates takes a lock, and returns a function for the last state that OnState has reported.
func watchStates(t *testing.T, c *Client, name string, options ...LockOption) func() State {
	var last atomic.Int64
	lock(t, c.Mutex(name, append(options, OnState(func(_ *Hold, s State) { last.Store(int64(s)) }))...))
	return func() State {
		synctest.Wait()
		return State(last.Load())
	}
}

// withClockOffset adds the result of offset to each reading of the client's clock.
func withClockOffset(f *fakeCluster, offset func() int64) Option {
	option := f.option()
	return func(cfg *config) {
		option(cfg)
		clock := cfg.clock
		cfg.clock = func() time.Duration { return clock() + time.Duration(offset()) }
	}
}

func TestIdleHoldsDoNotReadTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var readings atomic.Int64
		f := newFakeCluster(fakeTTL)
		c := f.client(t, withClockOffset(f, func() int64 { readings.Add(1); return 0 }))
		readingsWith := func(holds int) int64 {
			for i := range holds {
				watchStates(t, c, fmt.Sprint(holds, "/", i))()
			}
			readings.Store(0)
			time.Sleep(time.Minute)
			return readings.Load()
		}
		if one, many := readingsWith(1), readingsWith(100); many > 2*one {
			t.Errorf("the client reads its clock %d times with one hold, and %d times with 100 more", one, many)
		}
	})
}

func TestOnStateIsPromptAfterASuspension(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slept atomic.Int64
		f := newFakeCluster(fakeTTL)
		c := f.client(t, withClockOffset(f, slept.Load))
		plain, limited := watchStates(t, c, "plain"), watchStates(t, c, "limited", WithMaxHold(fakeTTL/4))
		after := func(suspension time.Duration, state func() State, want State) {
			t.Helper()
			synctest.Wait()
			slept.Add(int64(suspension))
			time.Sleep(clockInterval)
			if got := state(); got != want {
				t.Fatalf("after a suspension of %v, OnState has reported %v; want %v", suspension, got, want)
			}
		}
		silence := func(on bool) { f.locked(func() { f.silent[memberA], f.silent[memberB] = on, on }) }
		after(fakeTTL/4, limited, Lost)
		silence(true)
		after(fakeTTL/4, plain, Jeopardy)
		silence(false)
		time.Sleep(fakeTTL)
		after(0, plain, Held)
		after(fakeTTL, plain, Lost)
	})
}
