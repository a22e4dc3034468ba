package lock_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestAcquireAll(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	names := []string{"all/c", "all/a", "all/b"}
	t.Run("free locks are acquired at once", func(t *testing.T) {
		s := session(t, m)
		holds, err := m.Locks.AcquireAll(patient(t), names, lock.Request{Session: s, RequestID: "r"}, 0)
		if err != nil || len(holds) != 3 || holds[0].Name != "all/a" || holds[2].Name != "all/c" {
			t.Fatalf("acquire all: %+v, %v", holds, err)
		}
		for _, h := range holds {
			if h.State != lock.Held || h.Token != holds[0].Token || h.Revision != holds[0].Revision || h.Deadline.IsZero() {
				t.Errorf("hold %+v; want the token and revision of %+v, and a deadline", h, holds[0])
			}
		}
		again, err := m.Locks.AcquireAll(patient(t), names, lock.Request{Session: s, RequestID: "r"}, 0)
		if err != nil || len(again) != 3 || !again[1].Repeated || again[1].Token != holds[1].Token {
			t.Errorf("repeated acquire: %+v, %v", again, err)
		}
		results, err := m.Locks.ReleaseAll(patient(t), names, lock.Release{Session: s})
		if err != nil || len(results) != 3 || results[0].Revision != results[2].Revision || results[0].Token != holds[0].Token {
			t.Errorf("release all: %+v, %v", results, err)
		}
		if results, err = m.Locks.ReleaseAll(patient(t), names, lock.Release{Session: s}); err != nil || !results[0].Repeated {
			t.Errorf("release all again: %+v, %v", results, err)
		}
	})
	t.Run("no lock is acquired if one is held", func(t *testing.T) {
		h := acquire(t, m, lock.Request{Name: "all/b", Owner: "other"})
		for _, wait := range []time.Duration{0, 50 * time.Millisecond} {
			for _, s := range []lease.ID{0, session(t, m)} {
				_, err := m.Locks.AcquireAll(patient(t), names, lock.Request{Session: s}, wait)
				if e, ok := errors.AsType[*lock.HeldError](err); !ok || e.Name != "all/b" || e.Holder.Owner != "other" {
					t.Errorf("wait %v: %v", wait, err)
				}
			}
		}
		for _, name := range []string{"all/a", "all/c"} {
			waitForQueueLength(t, m, name, 0)
		}
		release(t, m, lock.Release{Name: "all/b", Session: h.Session})
	})
	t.Run("a request that still has a lock is not refused", func(t *testing.T) {
		for i, lost := range []string{"part/a", "part/b"} {
			both := []string{"part/a", "part/b"}
			r := lock.Request{Session: session(t, m), RequestID: "r"}
			if _, err := m.Locks.AcquireAll(patient(t), both, r, 0); err != nil {
				t.Fatal(err)
			}
			release(t, m, lock.Release{Name: lost, Force: true})
			rival := acquire(t, m, lock.Request{Name: lost})
			for r.Attempt = range 3 {
				for _, wait := range []time.Duration{0, forever} {
					_, err := m.Locks.AcquireAll(patient(t), both, r, wait)
					is(t, fmt.Sprintf("attempt %d for %s with the wait %v", r.Attempt, lost, wait), err, znode.ErrRequestEnded)
				}
			}
			release(t, m, lock.Release{Name: both[1-i], Session: r.Session, RequestID: "r"})
			release(t, m, lock.Release{Name: lost, Session: rival.Session})
		}
	})
	t.Run("a request id is valid for the same names only", func(t *testing.T) {
		r := lock.Request{RequestID: "same", TTL: longTTL}
		first, err := m.Locks.AcquireAll(patient(t), []string{"ids/a", "ids/b"}, r, 0)
		second, err2 := m.Locks.AcquireAll(patient(t), []string{"ids/c", "ids/d"}, r, 0)
		if err != nil || err2 != nil || first[0].Session == second[0].Session {
			t.Errorf("holds %+v, %v, and %+v, %v; want two sessions", first, err, second, err2)
		}
	})
	t.Run("it waits until all are free", func(t *testing.T) {
		h := acquire(t, m, lock.Request{Name: "all/c"})
		s := session(t, m)
		got := make(chan error, 1)
		go func() {
			_, err := m.Locks.AcquireAll(patient(t), names, lock.Request{Session: s}, forever)
			got <- err
		}()
		waitForQueueLength(t, m, "all/c", 2)
		release(t, m, lock.Release{Name: "all/c", Session: h.Session})
		if err := <-got; err != nil {
			t.Fatal(err)
		}
		if _, err := m.Locks.ReleaseAll(patient(t), names, lock.Release{Session: s}); err != nil {
			t.Error(err)
		}
	})
	t.Run("invalid names are rejected", func(t *testing.T) {
		for _, bad := range [][]string{nil, {"a", "a"}, {"/a"}, make([]string, 101)} {
			if _, err := m.Locks.AcquireAll(patient(t), bad, lock.Request{}, 0); !errors.As(err, new(*lease.InputError)) {
				t.Errorf("%q: %v", bad, err)
			}
		}
	})
}

// An observedContext calls onWait whenever a request is about to wait for its answer.
type observedContext struct {
	context.Context
	onWait func()
}

func (c observedContext) Done() <-chan struct{} {
	c.onWait()
	return c.Context.Done()
}

func TestALostLockDoesNotHideAnUnfinishedRelease(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	var names []string
	for i := range 20 {
		names = append(names, fmt.Sprintf("each/%02d", i))
	}
	holds, err := m.Locks.AcquireAll(patient(t), names, lock.Request{Session: session(t, m)}, 0)
	if err != nil {
		t.Fatal(err)
	}
	release(t, m, lock.Release{Name: names[0], Force: true})
	r := lock.Release{Session: holds[0].Session, Token: holds[0].Token}

	ctx, cancel := context.WithCancel(patient(t))
	defer cancel()
	endAfterFirstRelease := func() {
		if queue(t, m, names[1]).Total == 0 {
			cancel()
		}
	}
	_, err = m.Locks.ReleaseAll(observedContext{ctx, endAfterFirstRelease}, names, r)
	is(t, "a release whose time runs out", err, store.ErrUncertain)

	_, err = m.Locks.ReleaseAll(patient(t), names, r)
	wantHoldLost(t, err, r.Token, "forced", "")
	for _, name := range names {
		waitForQueueLength(t, m, name, 0)
	}
}

// A checkedContext calls onCheck whenever a call checks whether the context has ended.
type checkedContext struct {
	context.Context
	onCheck func()
}

func (c checkedContext) Err() error {
	c.onCheck()
	return c.Context.Err()
}

// The time runs out when the first lock is released, and nothing was sent for the second.
func TestPartialReleaseDoesNotReportThatNothingWasDone(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := acquire(t, m, lock.Request{Name: "a", Session: session(t, m)}).Session
	ctx, cancel := context.WithCancel(patient(t))
	defer cancel()
	endAfterRelease := func() {
		if _, _, held := m.Locks.SessionHolds(s, 1); held == 0 {
			cancel()
		}
	}
	_, err := m.Locks.ReleaseAll(checkedContext{ctx, endAfterRelease}, []string{"a", "b"}, lock.Release{Session: s})
	is(t, "the partial release", err, store.ErrUncertain)
	_, err = m.Locks.ReleaseAll(ctx, []string{"a", "b"}, lock.Release{Session: s})
	is(t, "a release that changes nothing", err, store.ErrUnavailable)
}

// TestAcquireAllNeverDeadlocks has many callers acquire several of five locks, named in any order. All of
// them must finish, and no lock may be held twice.
func TestAcquireAllNeverDeadlocks(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	var holders [5]atomic.Int32
	var wg sync.WaitGroup
	for w := range 8 {
		wg.Go(func() {
			s := session(t, m)
			for i := range 15 {
				var picked []int
				for k := range 3 {
					if n := (w*7 + i*3 + k*(1+i%4)) % 5; !slices.Contains(picked, n) {
						picked = append(picked, n)
					}
				}
				var names []string
				for _, n := range picked {
					names = append(names, fmt.Sprint("dining/", n))
				}
				if _, err := m.Locks.AcquireAll(membertest.Context(t, quorumtest.WaitTimeout), names, lock.Request{Session: s}, forever); err != nil {
					t.Errorf("acquire %q: %v", names, err)
					return
				}
				for _, n := range picked {
					if holders[n].Add(1) != 1 {
						t.Errorf("lock %d is held twice", n)
					}
				}
				for _, n := range picked {
					holders[n].Add(-1)
				}
				if _, err := m.Locks.ReleaseAll(patient(t), names, lock.Release{Session: s}); err != nil {
					t.Errorf("release %q: %v", names, err)
				}
			}
		})
	}
	wg.Wait()
}
