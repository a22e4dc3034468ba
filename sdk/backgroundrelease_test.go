package sdk

import (
	"testing"
	"testing/synctest"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

func isRelease(f *wire.Frame) bool { return f.Kind == wire.Release }

func releaseNow(t *testing.T, h *Hold) {
	t.Helper()
	if err := h.Release(); err != nil {
		t.Fatalf("Release = %v", err)
	}
}

func TestReleaseEndsTheHoldBeforeTheAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.delay = isRelease
		c := f.client(t, WithMaxPending(1))
		h := lock(t, c.Mutex("x"))
		releaseNow(t, h)
		wantError(t, "Err", h.Err(), ErrReleased)
		wantState(t, h, Uncertain)
		wantError(t, "a second Release", h.Release(), ErrNotHeld)
		lock(t, c.Mutex("y")) // the pending release does not count towards the limit
		f.locked(func() { f.delay = nil })
		f.cut()
		synctest.Wait()
		wantState(t, h, Released)
		if _, n := f.queue("x"); n != 0 {
			t.Errorf("the lock has %d contenders; want none", n)
		}
	})
}

func TestReleaseReportsAnEarlierLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x"))
		f.forceRelease("x", true)
		synctest.Wait()
		wantError(t, "Release", h.Release(), ErrLost)
	})
}

// The first release is late: it arrives after the client has repeated it and has the lock again.
func TestLateReleaseSparesTheNextHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		f.delay = isRelease
		m := f.client(t).Mutex("x")
		first := lock(t, m)
		releaseNow(t, first)
		got := make(chan *Hold, 1)
		go func() { got <- lock(t, m) }()
		synctest.Wait()
		if len(got) > 0 {
			t.Fatal("Lock returned before the release")
		}
		f.locked(func() { f.delay = nil })
		f.cut()
		second := <-got
		f.runDelayed()
		if holder, n := f.queue("x"); holder != int64(second.Token()) || n != 1 || second.Token() <= first.Token() {
			t.Errorf("holder %d of %d contenders; want only the new token %d, above %d", holder, n, second.Token(), first.Token())
		}
		wantState(t, second, Held)
	})
}

func TestRequestsThatCouldBeRefusedWaitForTheRelease(t *testing.T) {
	me := WithLockOwner("worker")
	for name, tt := range map[string]struct {
		lock  string
		try   bool
		opts  []LockOption
		waits bool
	}{
		"TryLock":                      {lock: "x", try: true, waits: true},
		"TryLock of another lock":      {lock: "y", try: true},
		"a limit of the queue":         {lock: "x", opts: []LockOption{WithMaxQueue(1)}, waits: true},
		"OnWait":                       {lock: "x", opts: []LockOption{OnWait(func(Wait) {})}, waits: true},
		"the owner refuses deadlocks":  {lock: "y", opts: []LockOption{me}, waits: true},
		"another owner refuses them":   {lock: "y", opts: []LockOption{WithLockOwner("other")}},
		"a plain Lock is sent at once": {lock: "x"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFakeCluster(fakeTTL)
				f.delay = isRelease
				c := f.client(t)
				releaseNow(t, lock(t, c.Mutex("x", me)))
				acquire := c.Mutex(tt.lock, tt.opts...).Lock
				if tt.try {
					acquire = c.Mutex(tt.lock).TryLock
				}
				sent := false
				f.locked(func() {
					f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool {
						sent = sent || r.Name == tt.lock
						return true
					}
				})
				result := make(chan error, 1)
				go func() {
					_, err := acquire(t.Context())
					result <- err
				}()
				synctest.Wait()
				f.locked(func() {
					if sent == tt.waits {
						t.Errorf("sent before the release was answered: %v; want %v", sent, !tt.waits)
					}
					f.delay = nil
				})
				f.cut()
				wantError(t, "the request", <-result, nil)
			})
		})
	}
}
