package sidecar

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// The sidecar gives up a claim's hold at a stop, in doubt, and for a candidate with a higher priority. The hold stays until
// each confirmed time and for the grace, unless the on-loss hook has succeeded. See docs/adr/0056.

// safeTimes are the times until which the application may rely on a claim's hold. A zero time was never confirmed.
type safeTimes struct {
	// polled is the latest time that /leader or /held has confirmed.
	polled time.Time

	// promised is the latest time that was confirmed in another way.
	promised time.Time
}

// A confirmedTime records the safe times of a claim's current hold.
type confirmedTime struct {
	mu    sync.Mutex
	times safeTimes
	ended int64 // the token of the last hold that has ended
}

// confirmPoll records the safe time of /leader or /held. It returns false if the hold or the application's process has ended,
// or if the caller has survived an earlier one.
func (c *claim) confirmPoll(ctx context.Context, hold *sdk.Hold, deadline time.Time) bool {
	run, until := c.sidecar.currentAppRun(), c.safeTime(hold, deadline)
	return run != nil && run.refuseSurvivor(ctx) == nil && run.app.IsPresent() &&
		c.confirmed.extend(&c.confirmed.times.polled, int64(hold.Token()), until)
}

// safeTime returns the time that a poll or a signal confirms now. The application may take the grace and the lock-delay to
// finish a step, or to stop. An expiry leaves that time, but a hand-over starts no delay.
func (c *claim) safeTime(hold *sdk.Hold, deadline time.Time) time.Time {
	return latest(deadline, time.Now().Add(c.sidecar.grace(hold.Session())+c.LockDelay))
}

// confirmKeepAlive records the safe time of a keepalive. It returns false if the hold has ended.
func (c *claim) confirmKeepAlive(token int64, until time.Time) bool {
	return c.confirmed.extend(&c.confirmed.times.promised, token, until)
}

func (c *confirmedTime) extend(safeTime *time.Time, token int64, until time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if token == c.ended {
		return false
	}
	*safeTime = latest(*safeTime, until)
	return true
}

// end refuses further confirmations of the hold, and returns its safe times.
func (c *confirmedTime) end(token int64) (times safeTimes) {
	c.mu.Lock()
	defer c.mu.Unlock()
	times, c.times, c.ended = c.times, safeTimes{}, token
	return times
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// stepDown runs the on-loss hook, and then releases the grant. If the application may still work, stepDown reports a loss
// instead, and returns false. It then releases the grant after the safe time, or lets it expire with a draining session.
// If the application is gone, stepDown leaves the release to closeSession, which also waits for the grace.
func (c *claim) stepDown(run *appRun, g grant, successor sdk.Contender, reason string) (released bool) {
	lost := c.newEvent(Lost, g.hold, reason)
	hookFailed := !c.runLossHook(lost)
	hookSucceeded := c.OnLoss.isSet() && !hookFailed
	times := c.confirmed.end(lost.Token)
	if run.ctx.Err() != nil { // the application may be gone in a moment
		select {
		case <-run.survivorsKnown:
			lost.Why += run.survivorNote
		case <-g.hold.Lost():
		}
	}
	if run.isAppGone() {
		return true
	}
	// The event may be the application's only notice, so it needs time to react. A failed on-gain hook has started no
	// work, but one that a drain has interrupted may have.
	signals := g.gained && c.sidecar.cfg.Notify.Signal != 0
	needsNotice := signals || hookFailed && (g.gained || run.isDraining())
	switch {
	case signals:
		times.promised = latest(times.promised, c.safeTime(g.hold, g.hold.Deadline()))
	case needsNotice:
		times.promised = latest(times.promised, g.hold.Deadline())
	}
	grace := c.sidecar.grace(g.hold.Session())
	if !g.gained {
		grace = 0
	}
	if hookSucceeded || !needsNotice && !c.mustStay(run, times) && grace == 0 {
		c.release(g, successor)
		return true
	}
	c.sidecar.notifier.publishLoss(run.app, lost)
	graceEnd := time.Now().Add(grace)
	select {
	case <-time.After(time.Until(latest(times.polled, times.promised))):
	case <-run.ctx.Done():
	case <-g.hold.Lost():
	}
	if g.hold.Err() == nil && run.isDraining() && c.mustStay(run, times) {
		run.claimExpires.Store(true)
		return false
	}
	select {
	case <-time.After(time.Until(graceEnd)):
	case <-run.closing:
	case <-g.hold.Lost():
	}
	if g.hold.Err() == nil && !run.isAppGone() {
		c.release(g, successor)
	}
	return false
}

// mustStay reports whether a release would now break a promise to an application that still works.
func (c *claim) mustStay(run *appRun, times safeTimes) bool {
	now, draining := time.Now(), run.isDraining()
	endsWithSidecar := draining && c.sidecar.cfg.App.Watch == WatchAlways
	return now.Before(times.promised) || now.Before(times.polled) && !endsWithSidecar || draining && c.LockDelay > 0
}

// release releases the lock, or hands leadership over to successor if its token is not 0. If the successor is
// no longer waiting (ErrNoCandidate), the sidecar has resigned, and the next candidate leads.
func (c *claim) release(g grant, successor sdk.Contender) {
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	var err error
	if successor.Token != 0 {
		err = g.term.HandOver(ctx, successor.Token)
	} else {
		err = g.hold.Unlock(ctx)
	}
	switch {
	case err == nil, errors.Is(err, sdk.ErrNoCandidate), errors.Is(err, sdk.ErrReleased), errors.Is(err, sdk.ErrNotHeld): // released
	default:
		c.sidecar.log.Warn("release not confirmed; the lock or leadership is released when the session ends", "kind", string(c.Kind), "name", c.Name, "err", err)
	}
}
