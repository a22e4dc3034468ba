package lock

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// A grantSignal wakes all callers at this member that wait for one contender, a znode in a lock's queue, to get the
// lock.
type grantSignal struct {
	changed   chan struct{} // closed when the contender's znode holds the lock or is deleted, or when the tree was rebuilt
	changedAt time.Duration // when changed was closed, by clock.Boot; read it only after that
	callers   int           // number of callers that wait on changed
}

// watch returns the signal for the acquisition's contender, or nil if the contender holds the lock or is
// gone. The caller must pass a signal that is not nil to unwatch.
func (l *Locker) watch(a *acquisition) (found *grantSignal) {
	l.store.View(func(t *znode.Tree, _ int64) {
		if n, ok := a.locate(t); !ok || a.recipe.position(n) == 0 {
			return
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		w := l.signals[a.Path]
		if w == nil {
			w = &grantSignal{changed: make(chan struct{})}
			l.signals[a.Path] = w
		}
		w.callers++
		found = w
	})
	return found
}

func (l *Locker) unwatch(path string, w *grantSignal) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.callers--; w.callers == 0 && l.signals[path] == w {
		delete(l.signals, path)
	}
}

// awaitHold waits until the acquisition holds the lock or the permits, and removes it from the queue if that
// fails. A negative wait has no limit. With wait 0 the acquisition was submitted with try set, so awaitHold does
// not wait; see [Locker.submit].
func (l *Locker) awaitHold(ctx context.Context, a *acquisition, wait time.Duration) (Hold, error) {
	if wait == 0 {
		return l.tryResult(ctx, a)
	}
	start := time.Now()
	done, wokenAt, err := l.waitForGrant(ctx, a, wait, true, a.request.OnWait)
	if err != nil || !done {
		return Hold{}, l.withdrawAfterWait(ctx, a, a, err)
	}
	if err := l.confirmGrant(ctx, a, start); err != nil {
		return Hold{}, err
	}
	h, err := l.currentHold(a)
	if err == nil && wokenAt != 0 {
		l.Stats.observeHandOver(clock.Boot() - wokenAt)
	}
	return h, err
}

// waitForGrant waits until the contender holds the lock or is gone. done is true in both cases, and false if
// the time ran out. A negative wait has no limit. wokenAt is the time at which the wait ended, by
// [clock.Boot], or 0 if there was no wait.
//
// With keepAlive, waitForGrant keeps a one-shot session alive meanwhile. onWait, if not nil, gets the ticket before
// the wait begins, unless wait is 0.
func (l *Locker) waitForGrant(ctx context.Context, a *acquisition, wait time.Duration, keepAlive bool, onWait func(string)) (done bool, wokenAt time.Duration, err error) {
	w := l.watch(a)
	if w == nil {
		return true, 0, nil
	}
	defer func() {
		if w != nil {
			l.unwatch(a.Path, w)
		}
	}()
	if !a.deadlockChecked {
		if e := l.checkDeadlock(a, false); e != nil {
			return false, 0, e
		}
	}
	if onWait != nil && wait != 0 {
		onWait(a.ticket())
	}
	timer := l.core.NewTimer(wait, nil)
	if keepAlive {
		timer.KeepAlive(&a.Acquisition)
	}
	deadlockCheck := l.firstDelayedCheck(a)
	for {
		changed, err := timer.Wait(ctx, w.changed, deadlockCheck)
		switch {
		case err != nil, timer.Expired:
			return false, 0, err
		case changed:
			wokenAt = w.changedAt
			l.unwatch(a.Path, w)
			// The contender may still wait: a rebuilt tree wakes all callers, and a hand-over replaces the
			// waiters' znodes.
			if w = l.watch(a); w == nil {
				return true, wokenAt, nil
			}
		default:
			if e := l.checkDeadlock(a, true); e != nil {
				return false, 0, e
			}
			l.reportDeadlock(a)
			deadlockCheck = time.After(recheckFactor * l.cfg.DeadlockReportAfter)
		}
	}
}

// confirmGrant sets the time from which a new hold's deadline counts. It sends a keepalive if the request had none,
// or if more than a millisecond has passed since start. If that fails, it withdraws the acquisition.
func (l *Locker) confirmGrant(ctx context.Context, a *acquisition, start time.Time) (err error) {
	if a.request.ClientKeepsAlive || a.keepAliveSent != 0 && time.Since(start) <= time.Millisecond {
		return nil
	}
	if a.keepAliveSent, err = l.confirmKeepAlive(ctx, a.Session); err != nil && !a.MayBeOutdated() {
		l.withdrawInBackground(a, err)
	}
	return err
}

// confirmKeepAlive sends a keepalive and waits until it is confirmed. It returns the time at which the
// keepalive was sent, by [clock.Boot].
func (l *Locker) confirmKeepAlive(ctx context.Context, session lease.ID) (sent time.Duration, err error) {
	keepAlive := l.sessions.ExpectKeepAlive(session)
	l.store.KeepAlive(session, true)
	return keepAlive.Wait(ctx)
}
