package sdk

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

const (
	clockInterval = 250 * time.Millisecond // between checks of the deadlines; timers do not count suspended time
	minPause      = time.Second            // if a check is late by more than this, the process was paused
)

// Each new session wakes keepAliveLoop, which visits all sessions. So with many of them, it rests after each run.
const (
	restPerSession = time.Microsecond
	minRest        = 100 * time.Microsecond
	maxRest        = 20 * time.Millisecond
)

// keepAliveLoop runs until the client ends. It sends keepalives, notices overdue
// answers, ends sessions whose deadline has passed, and retries delayed calls.
func (c *Client) keepAliveLoop() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-c.wakeKeepAlive:
		case <-c.ctx.Done():
			return
		}
		c.mu.Lock()
		next, rest := c.runDueLocked(c.cfg.clock()), time.Duration(len(c.sessions))*restPerSession
		c.mu.Unlock()
		timer.Reset(max(next, time.Millisecond))
		if rest > minRest {
			<-time.After(min(rest, maxRest))
		}
	}
}

// runDueLocked does everything that is due at now. It returns the time until the next run. The functions that
// it calls reduce next if they have to run earlier.
func (c *Client) runDueLocked(now time.Duration) time.Duration {
	c.detectPauseLocked(now)
	next := maxKeepAliveInterval
	shortest := c.expireLocked(now, &next)
	c.patience.ttl = cmp.Or(shortest, DefaultTTL)
	c.retryDelayedLocked(now, &next)
	switch st := c.stream; {
	case st == nil: // onConnect wakes keepAliveLoop
	case st.draining && now >= st.drainDeadline:
		st.fail(errMemberGoing)
	case st.draining:
		next = min(next, st.drainDeadline-now)
	default:
		c.sendKeepAliveLocked(now, shortest > 0, &next)
		c.resumeLocked(now, &next)
		c.retryOverflowsLocked(now, &next)
		c.checkCallsLocked(now, shortest > 0, &next)
		c.checkOverdueLocked(now, &next)
	}
	c.nextCheck = 0
	if shortest > 0 {
		c.nextCheck = now + next
	}
	return next
}

// detectPauseLocked notices that the process was paused, for example by SIGSTOP or a suspend of the machine: then
// keepAliveLoop runs late. The next keepalive reports the duration.
func (c *Client) detectPauseLocked(now time.Duration) {
	late := now - c.nextCheck
	if c.nextCheck == 0 || late <= minPause {
		return
	}
	c.paused += late
	c.cfg.log.Warn("this process was paused", "duration", late.Round(time.Millisecond))
}

// checkCallsLocked gives up the stream if a request has had no answer for the request timeout, even if the
// member answers keepalives. The client repeats the request over the next stream. Calls that wait in a queue
// do not count. Without a session, keepalives are rare and need no quorum. So other calls then test the member.
func (c *Client) checkCallsLocked(now time.Duration, hasSession bool, next *time.Duration) {
	interval := min(c.cfg.requestTimeout, maxKeepAliveInterval) / 2 // between scans of the calls, of which there may be many
	if !hasSession {
		interval = min(interval, clockInterval)
	}
	*next = min(*next, interval)
	st := c.stream
	if now < st.callsChecked+interval {
		return
	}
	st.callsChecked, st.oldestTest = now, nil
	for _, k := range c.calls {
		switch {
		case !k.inFlight || k.queued:
		case now >= k.lastSent+c.cfg.requestTimeout:
			st.fail(errMemberSilent)
			return
		case hasSession || !c.testsMember(k):
		case st.oldestTest == nil || k.lastSent < st.oldestTest.lastSent:
			st.oldestTest = k
		}
	}
}

// testsMember reports whether a client without a session looks for another member when the call's current attempt is overdue.
//
// A member that cannot reach the leader still answers reads, so repeatable writes test it too, until each endpoint has had
// an attempt. The last attempt waits, because all members may be slow. With many endpoints, it comes early enough to get
// an answer within the request timeout. A single endpoint gets two attempts, because it may stand for several members.
func (c *Client) testsMember(k *call) bool {
	if k.repeatable {
		return k.sends < max(len(c.endpoints), 2) && k.lastSent-k.firstSent < c.cfg.requestTimeout/2
	}
	return k.sends == 1 && (hasAny(k.frame.Kind, reads) || k.forwards != nil && k.forwards.TestsMember)
}

// expireLocked ends the sessions whose deadline has passed. It returns the shortest TTL of the others, or 0
// if there are none.
func (c *Client) expireLocked(now time.Duration, next *time.Duration) (shortestTTL time.Duration) {
	for _, s := range c.sessions {
		if s.id.Load() == 0 { // not open yet
			continue
		}
		if int64(now) >= s.deadline.Load() { // a reading of the clock costs more than the rest of this loop
			s.checkClock()
		}
		if cause := s.endCause(); cause != nil && isLoss(cause) {
			c.abandonSessionLocked(s, cause)
			continue
		} else if cause != nil && int64(now) >= s.deadline.Load() {
			// The session was closed, but the service did not confirm it in time.
			c.abandonSessionLocked(s, fmt.Errorf("%w: the close of session %s was not confirmed within its TTL", ErrUncertain, s.ID()))
			continue
		}
		if ttl := s.TTL(); shortestTTL == 0 || ttl < shortestTTL {
			shortestTTL = ttl
		}
		*next = min(*next, clockInterval, time.Duration(s.deadline.Load())-now)
	}
	return shortestTTL
}

func (c *Client) retryDelayedLocked(now time.Duration, next *time.Duration) {
	var due []*call // a call that is routed may be delayed again
	c.delayed = slices.DeleteFunc(c.delayed, func(k *call) bool {
		switch {
		case k.finished:
			return true
		case k.retryAt > now:
			*next = min(*next, k.retryAt-now)
			return false
		}
		due = append(due, k)
		return true
	})
	for _, k := range due {
		k.delayed = false
		if k.renewal && !k.finished {
			c.sendLocked(k)
		} else {
			c.routeLocked(k)
		}
	}
}

// sendKeepAliveLocked sends one keepalive for all sessions of the stream when it is due.
func (c *Client) sendKeepAliveLocked(now time.Duration, hasSession bool, next *time.Duration) {
	st, interval := c.stream, maxKeepAliveInterval
	if hasSession {
		interval = c.patience.interval(c.cfg.eager)
	}
	noneAttached := st.pendingAttaches > 0 && !st.hasAttached // a keepalive would renew nothing, and delay the next one
	if st.keepAlivePending || noneAttached {
		return
	}
	if now < st.keepAliveSent+interval {
		*next = min(*next, st.keepAliveSent+interval-now)
		return
	}
	st.keepAlivePending = true
	k := newCall(nil, wire.Frame{Kind: wire.Touch, PausedMS: c.paused.Milliseconds(), Holds: c.holdsToConfirmLocked(now)})
	k.renewal = true
	k.onFinish = func(answer *wire.Frame, err error) { c.handleKeepAliveLocked(st, k, answer, err) }
	c.startRenewalLocked(k)
	st.keepAliveSent = k.lastSent
}

// handleKeepAliveLocked handles the answer to a keepalive. It renews the sessions that were attached when
// the keepalive was sent.
func (c *Client) handleKeepAliveLocked(st *stream, k *call, answer *wire.Frame, err error) {
	if st.removed {
		return
	}
	st.keepAlivePending = false
	c.wakeKeepAliveLoop() // after a late answer, the next keepalive is due
	if err != nil {
		st.fail(err)
		return
	}
	c.paused -= time.Duration(k.frame.PausedMS) * time.Millisecond // what remains was not reported yet
	for _, lost := range answer.Lost {
		// A session that is being closed ends with the answer to its CLOSE. Until then, some of its locks may
		// still be held.
		if s := c.byID[SessionID(lost.Session)]; s != nil && s.endCause() == nil {
			c.endSessionLocked(s, &LostError{Session: s.ID(), Whole: true, Cause: Cause(lost.Cause)})
		}
	}
	c.handleEndedHoldsLocked(answer.Holds)
	for _, s := range c.sessions {
		sentLater := s.attached < k.lastSent || s.attachedAfter < k.frame.ID // a coarse clock can show the same time for both
		if s.phase == sessionAttached && sentLater && !s.checkingRelease {
			c.renewLocked(s, k.lastSent)
		}
	}
}
