package sdk

import (
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A call that fails must leave no hold and no waiter behind: the keepalives would keep them for ever. The error of one
// attempt does not show what other attempts have done, so the client releases by the call's request id.

// failLocked finishes a call with an error, and cleans up after it.
func (c *Client) failLocked(k *call, err error) {
	c.finishLocked(k, err)
	switch {
	case k.frame.Kind == wire.Close: // also that of a lost session, which the client may have attached again
		if c.stream != nil && !matchesAny(err, ErrSessionMoved, ErrSessionLost) {
			c.stream.fail(errCloseFailed)
		}
	case k.session == nil: // for example a forced release
	case k.acquires() && (k.sends > 1 || !isRefusal(err)):
		c.undoAcquireLocked(k)
	case k.releases() && isPostponed(err):
		again := k.frame
		again.WaitMS = 0
		c.cleanUpLocked(k.session, again, maxRetryDelay)
	case k.withdraws && matchesAny(err, ErrLost, ErrNotHeld): // the hold of a postponed release is still in the session
		c.handleLossLocked(k.session, k.session.missingError(holdKey{k.frame.Name, Token(k.frame.Token)}))
	}
}

// isRefusal reports whether the error of an attempt to acquire means that this attempt is in no queue.
func isRefusal(err error) bool {
	return matchesAny(err, ErrHeld, ErrNoPermits, ErrBarrierClosed, ErrDeadlock,
		ErrInput, ErrTooLarge, ErrNotPermitted, ErrUnsupported, ErrTooManyWaiters, ErrTooManyParticipants)
}

// isPostponed reports whether a release that has failed with err can succeed later, when the account has its rights
// again or the member has room.
func isPostponed(err error) bool { return matchesAny(err, ErrNotPermitted, ErrTooManyWaits) }

// releaseAbandonedLocked finishes an abandoned call and releases whatever it may have acquired.
func (c *Client) releaseAbandonedLocked(k *call) {
	c.finishLocked(k, ErrCancelled)
	c.undoAcquireLocked(k)
}

// undoAcquireLocked releases, in the background, whatever a finished call may have acquired. The service finds
// the hold or waiter by the call's request id or, for an ENTER, the participant by its id.
func (c *Client) undoAcquireLocked(k *call) {
	f := wire.Frame{Kind: requestKinds[k.frame.Kind].undo, Name: k.frame.Name, Names: k.frame.Names}
	if f.Kind == wire.Exit {
		f.Participant = k.frame.Participant
	} else {
		f.RequestID = k.frame.RequestID
	}
	if undo := c.cleanUpLocked(k.session, f, 0); undo != nil && !undo.finished {
		undo.beginDeparture(k.frame.ID)
	}
}

// cleanUpLocked sends a release for which no caller waits, after a delay. It returns nil if the session has ended.
func (c *Client) cleanUpLocked(s *Session, f wire.Frame, delay time.Duration) *call {
	if s.phase == sessionEnded {
		return nil
	}
	k := newCall(s, f)
	k.abandoned, k.withdraws = true, true
	k.onFinish = func(*wire.Frame, error) {}
	c.startAfterLocked(k, delay)
	return k
}

func (s *Session) countWithdrawals(names []string, delta int) {
	for _, name := range names {
		s.withdrawals[name] += delta
		if s.withdrawals[name] == 0 {
			delete(s.withdrawals, name)
		}
	}
}

// A departure is a call that takes a failed or abandoned acquire out of its queues: that acquire itself, or its release.
type departure struct {
	acquire uint64        // the id of the acquire
	ended   chan struct{} // closed when the call is finished, or the members reject the client
}

func (k *call) beginDeparture(acquire uint64) {
	k.departure = &departure{acquire, make(chan struct{})}
	for _, name := range k.names() {
		k.session.departures[name] = append(k.session.departures[name], k)
	}
}

func (k *call) endDeparture() {
	for _, name := range k.names() {
		removeCall(k.session.departures, name, k)
	}
	close(k.departure.ended)
	k.departure = nil
}

// departureBefore returns the channel ended of a departure from one of a try's queues, of an acquire with an id up to
// last: a member could refuse the try because of that acquire. It returns nil if there is none, or if k is no try.
func (k *call) departureBefore(last uint64) <-chan struct{} {
	if k.frame.WaitMS != 0 || k.enqueues() || k.session == nil {
		return nil
	}
	for _, name := range k.names() {
		for _, other := range k.session.departures[name] {
			if other.departure.acquire <= last {
				return other.departure.ended
			}
		}
	}
	return nil
}
