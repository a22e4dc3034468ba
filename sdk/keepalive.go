package sdk

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

const (
	clockInterval        = 250 * time.Millisecond // between checks of the deadlines; timers do not count suspended time
	minPause             = time.Second            // if a check is late by more than this, the process was paused
	maxKeepAliveInterval = 10 * time.Second       // applies even with long TTLs, because members close silent streams
	minAnswerTimeout     = 500 * time.Millisecond // lower bound of the timeout for the answer to a keepalive
	slowAnswerTimeout    = time.Second            // that lower bound if members have been slow
	slowFactor           = 16                     // between a recent answer's time and the longest that a slow member may need
	maxAnswerTimeout     = 5 * time.Second        // upper bound of that timeout
	firstAnswerTimeout   = DefaultTTL / 6         // that timeout without an open session, unless members have been slow
	eagerKeepAlives      = 10                     // in one TTL; see WithEagerRenewal
)

// Each new session wakes keepAliveLoop, which visits all sessions. So with many of them, it rests after each run.
const (
	restPerSession = time.Microsecond
	minRest        = 100 * time.Microsecond
	maxRest        = 20 * time.Millisecond
)

// keepAliveLoop runs until the client ends. It sends keepalives, gives up the stream if its member does not
// answer, ends sessions whose deadline has passed, and retries delayed calls.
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
	c.retryDelayedLocked(now, &next)
	switch st := c.stream; {
	case st == nil: // onConnect wakes keepAliveLoop
	case st.draining && now >= st.drainDeadline:
		st.fail(errMemberGoing)
	case st.draining:
		next = min(next, st.drainDeadline-now)
	default:
		c.sendKeepAliveLocked(now, shortest, &next)
		c.resumeLocked(now, &next)
		c.checkOverdueLocked(now, shortest > 0, &next)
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

// checkOverdueLocked gives up the stream if a request has had no answer for the request timeout, even if the
// member answers keepalives. The client repeats the request over the next stream. Calls that wait in a queue
// are not overdue. Without a session, keepalives are rare and need no quorum. So a read is then overdue much sooner, once.
func (c *Client) checkOverdueLocked(now time.Duration, hasSession bool, next *time.Duration) {
	interval := min(c.cfg.requestTimeout, maxKeepAliveInterval) / 2 // between scans of the calls, of which there may be many
	if !hasSession {
		interval = min(interval, clockInterval)
	}
	*next = min(*next, interval)
	if now < c.stream.overdueChecked+interval {
		return
	}
	c.stream.overdueChecked = now
	for _, k := range c.calls {
		timeout := c.cfg.requestTimeout
		if !hasSession && k.sends == 1 && hasAny(k.frame.Kind, reads) {
			timeout = min(timeout, max(firstAnswerTimeout, 2*c.slowAnswer))
		}
		if k.inFlight && !k.queued && now >= k.lastSent+timeout {
			c.stream.fail(errMemberSilent)
			return
		}
	}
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
	c.delayed = slices.DeleteFunc(c.delayed, func(k *call) bool {
		switch {
		case k.finished:
			return true
		case k.retryAt > now:
			*next = min(*next, k.retryAt-now)
			return false
		}
		k.delayed = false
		if k.renewal {
			c.sendLocked(k)
		} else {
			c.routeLocked(k)
		}
		return true
	})
}

// renewalTimesLocked returns the interval of keepalives, the timeout for the next answer to any renewal, and the timeout
// for the next answer to an attach. shortest is the shortest TTL of the sessions; 0: there are none. Usually the interval
// is a third of it and both timeouts are a sixth, which leaves time to continue at another member.
func (c *Client) renewalTimesLocked(shortest time.Duration) (interval, timeout, attachTimeout time.Duration) {
	if shortest == 0 {
		timeout = min(max(firstAnswerTimeout, 2*c.slowAnswer), maxAnswerTimeout)
		return maxKeepAliveInterval, timeout, timeout
	}
	interval = min(shortest/3, maxKeepAliveInterval)
	timeout = min(max(shortest/6, minAnswerTimeout), maxAnswerTimeout)
	attachTimeout = timeout
	if patient := min(slowFactor*c.slowAnswer, slowAnswerTimeout, shortest/2); patient > timeout {
		// An earlier keepalive leaves as much time for another member. An attach needs a commit, and gets more time.
		interval, timeout, attachTimeout = interval/4, patient, max(patient, shortest/3)
		if c.attachTimedOut { // probably all members are slow
			attachTimeout *= 2
		}
	}
	// During an attach, noteAnswerTime would count the pause before an eager keepalive as a slow answer.
	if c.cfg.eager && c.stream.pendingAttaches == 0 {
		interval = min(interval, shortest/eagerKeepAlives)
	}
	return interval, timeout, attachTimeout
}

// sendKeepAliveLocked sends one keepalive for all sessions of the stream when it is due. It gives up the stream if
// an answer is overdue. Attaches have their own timeout, because a member that lags still answers keepalives.
func (c *Client) sendKeepAliveLocked(now, shortest time.Duration, next *time.Duration) {
	st := c.stream
	interval, timeout, attachTimeout := c.renewalTimesLocked(shortest)
	left := maxKeepAliveInterval // until an answer is overdue
	if st.pendingRenewals > 0 {
		left = st.lastProgress + timeout - now
	}
	if st.pendingAttaches > 0 {
		left = min(left, st.attachProgress+attachTimeout-now)
	}
	if left <= 0 {
		c.noteAnswerTime(timeout)
		c.attachTimedOut = st.pendingAttaches > 0
		st.fail(errMemberSilent)
		return
	}
	*next = min(*next, left)
	if st.keepAlivePending {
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
	*next = min(*next, timeout)
}

// noteAnswerTime records how long a renewal has taken. After slow answers, the client renews earlier and waits
// longer. In an overloaded cluster all members are slow, and moving from one to the next would use up a short TTL.
// Client.mu is held.
func (c *Client) noteAnswerTime(took time.Duration) { c.slowAnswer = max(took, c.slowAnswer*3/4) }

// handleKeepAliveLocked handles the answer to a keepalive. It renews the sessions that were attached when
// the keepalive was sent.
func (c *Client) handleKeepAliveLocked(st *stream, k *call, answer *wire.Frame, err error) {
	if st.removed {
		return
	}
	st.keepAlivePending = false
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
		if s.phase == sessionAttached && s.attached < k.lastSent && !s.checkingRelease {
			c.renewLocked(s, k.lastSent)
		}
	}
}
