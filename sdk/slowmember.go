package sdk

import (
	"context"
	"time"
)

// While an answer is overdue, the client looks for another member. It keeps the stream until one has answered HELLO: if the
// network or all members are slow, the late answer is the first that it can get.

// checkOverdueLocked starts the search for another member when an answer becomes overdue, and ends it when none is.
func (c *Client) checkOverdueLocked(now time.Duration, next *time.Duration) {
	st, timeout := c.stream, c.patience.timeout()
	wasOverdue := st.overdue
	if wasOverdue {
		timeout = c.patience.timely() // the doubled timeout applies only to later requests
	}
	left := st.waitingSince(now) + timeout - now
	st.overdue = left <= 0
	if !st.overdue {
		st.endSearch()
		*next = min(*next, left)
		return
	}
	st.lastOverdue = now
	c.patience.timedOut()
	if !wasOverdue {
		wake(st.startSearch)
	}
}

// waitingSince returns since when the member owes an answer, or now if it owes none. Many sessions need many commits, so each
// answer restarts the time. Attaches count separately, because a member that lags still answers keepalives. Client.mu must be held.
func (st *stream) waitingSince(now time.Duration) time.Duration {
	since := now
	if st.pendingRenewals > 0 {
		since = st.lastProgress
	}
	if st.pendingAttaches > 0 {
		since = min(since, st.attachProgress)
	}
	if k := st.oldestTest; k != nil && k.inFlight {
		since = min(since, k.lastSent)
	}
	return since
}

// replaceIfSlow dials while an answer on st is overdue, beginning with the endpoint whose index is at. If a member answers
// first, it fails st, and returns the new stream and the index of its endpoint. It returns nil when ctx ends.
func (c *Client) replaceIfSlow(ctx context.Context, st *stream, at int) (*stream, int) {
	for {
		select {
		case <-st.startSearch:
		case <-ctx.Done():
			return nil, 0
		}
		if next, i := c.connectWhileOverdue(ctx, st, at); next != nil {
			st.fail(errMemberSilent)
			return next, i
		}
	}
}

func (c *Client) connectWhileOverdue(ctx context.Context, st *stream, at int) (*stream, int) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.mu.Lock()
	st.endSearch = cancel
	overdue := st.overdue
	c.mu.Unlock()
	if !overdue {
		return nil, 0
	}
	c.cfg.log.Warn("the member is slow, looking for another one", "endpoint", st.endpoint)
	return c.connect(ctx, at, false)
}
