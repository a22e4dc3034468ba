package acquire

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
)

// A Timer limits the time of a wait, and can keep a session alive meanwhile.
type Timer struct {
	Expired bool // no time is left; also if the caller does not want to wait

	onWait    func()           // nil: none, or called already
	timeout   <-chan time.Time // nil: no time limit, or no wait
	keepAlive <-chan time.Time // nil: no session to keep alive
	store     *store.Store
	session   lease.ID
}

// NewTimer returns a Timer that expires after wait. A negative wait has no limit. onWait, if not nil, is called once,
// before the first Wait that blocks.
func (c *Core) NewTimer(wait time.Duration, onWait func()) Timer {
	t := Timer{Expired: wait == 0, onWait: onWait, store: c.store}
	if wait > 0 {
		t.timeout = time.After(wait)
	}
	return t
}

// KeepAlive makes Wait send three keepalives per TTL. It is for one-shot sessions. Other sessions get none, because
// keepalives would prolong their other holds.
func (t *Timer) KeepAlive(session lease.ID, ttl time.Duration) {
	t.keepAlive, t.session = time.Tick(max(ttl, lease.MinTTL)/3), session
}

// Wait blocks until woken is ready, and then returns true. It returns false if the Timer expires or alarm, which may be
// nil, is ready. If ctx ends, the error is its cause.
func (t *Timer) Wait(ctx context.Context, woken <-chan struct{}, alarm <-chan time.Time) (bool, error) {
	if t.Expired {
		return false, nil
	}
	if t.onWait != nil {
		t.onWait()
		t.onWait = nil
	}
	for {
		select {
		case <-woken:
			return true, nil
		case <-alarm:
			return false, nil
		case <-t.keepAlive:
			t.store.KeepAlive(t.session, false)
		case <-t.timeout:
			t.Expired = true
			return false, nil
		case <-ctx.Done():
			return false, context.Cause(ctx)
		}
	}
}
