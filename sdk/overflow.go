package sdk

import (
	"cmp"
	"container/list"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// An overflow has the AWAITs of one lock or semaphore for which the member has no room. Their waiters keep their places, but
// do not learn of a grant. So the first of them must get the next free slot, or the lock would be idle until a retry.
//
// Each grant and each release sends the first call, but a queue that has a slot leaves the free one to a queue that has none.
// Without a grant until retryAt, the client sends more: other calls may have made room, or a wait may have ended out of turn.
// Client.mu guards an overflow, and it ends with its stream.
type overflow struct {
	calls      []*call // in the order of the member's queue; some may be finished
	retryAt    time.Duration
	retried    int  // calls of the last retry; 0 after a grant
	streamFull bool // the limit is the stream's own, which fails no new wait

	sent    *call         // a call that has left calls; see needsSlot
	starved *list.Element // in stream.starved, or nil
}

// minOverflowRetry is the number of calls in the first retry after a grant. Each further retry has twice as many. Thousands at
// once would delay the next grant in a busy client, and so cause the next retry.
const minOverflowRetry = 64

// A queueKey identifies a queue. A lock and a semaphore may have the same name.
type queueKey struct {
	name    string
	permits bool
}

// A waiterID identifies a waiter. Tokens grow along a queue.
type waiterID struct {
	queue queueKey
	token int64
}

// waiterIn returns the waiter in the answer to k's ENQUEUE or ENQUEUE_PERMITS.
func (k *call) waiterIn(answer *wire.Frame) waiterID {
	return waiterID{queueKey{k.frame.Name, k.kind() == wire.EnqueuePermits}, answer.Token}
}

func byQueueOrder(a, b *call) int { return cmp.Compare(a.waiter.token, b.waiter.token) }

func (o *overflow) insert(k *call) {
	i, _ := slices.BinarySearchFunc(o.calls, k, byQueueOrder)
	o.calls = slices.Insert(o.calls, i, k)
}

// needsSlot reports whether o has calls, and knows of no older AWAIT in flight. It follows only one AWAIT, so it may ask for a
// slot too many, but never for one too few.
func (o *overflow) needsSlot() bool {
	return len(o.calls) > 0 && (o.sent == nil || o.sent.finished || byQueueOrder(o.sent, o.calls[0]) >= 0)
}

// updateStarved makes st.starved list o only if it needs a slot.
func (st *stream) updateStarved(o *overflow) {
	switch needsSlot := o.needsSlot(); {
	case needsSlot && o.starved == nil:
		o.starved = st.starved.PushBack(o)
	case !needsSlot && o.starved != nil:
		st.starved.Remove(o.starved)
		o.starved = nil
	}
}

// overflowLocked keeps an AWAIT that the member has rejected at a limit.
func (c *Client) overflowLocked(k *call, limit string) {
	c.clearInFlightLocked(k)
	o := c.stream.overflows[k.waiter.queue]
	if o == nil {
		o = &overflow{retryAt: c.cfg.clock() + limitRetryPause()}
		c.stream.overflows[k.waiter.queue] = o
		c.wakeKeepAliveLoop()
	}
	o.streamFull = limit == streamWaitLimit
	o.insert(k)
	c.stream.updateStarved(o)
}

// routeNewLocked is routeLocked for a call's first attempt at a step. A new AWAIT does not overtake those of an overflow.
func (c *Client) routeNewLocked(k *call) {
	if k.kind() == wire.Await && c.stream != nil {
		if o := c.stream.overflows[k.waiter.queue]; o != nil && o.streamFull && len(o.calls) > 0 && byQueueOrder(o.calls[0], k) < 0 {
			o.insert(k)
			return
		}
	}
	c.routeLocked(k)
}

// advanceOverflowLocked sends the AWAITs that can succeed now that k has.
func (c *Client) advanceOverflowLocked(k *call) {
	overflows := c.stream.overflows
	switch kind := k.kind(); kind {
	case wire.Await:
		c.passSlotLocked(k)
	case wire.Release, wire.ReleasePermits: // the first waiter may hold now, and then needs no slot
		// Behind an older AWAIT, it would only take the slot of another queue.
		if o := overflows[queueKey{k.frame.Name, kind == wire.ReleasePermits}]; o != nil && (len(overflows) == 1 || o.needsSlot()) {
			c.sendFirstLocked(o)
		}
	case wire.Leave:
		if o := overflows[k.waiter.queue]; o != nil {
			o.calls = slices.DeleteFunc(o.calls, func(wait *call) bool {
				hasLeft := wait.frame.Ticket == k.frame.Ticket
				if hasLeft {
					c.routeLocked(wait)
				}
				return hasLeft
			})
			c.stream.updateStarved(o)
		}
	}
}

// passSlotLocked passes on the slot of an AWAIT that has succeeded.
func (c *Client) passSlotLocked(k *call) {
	o := c.stream.overflows[k.waiter.queue]
	if o != nil {
		o.retryAt, o.retried = c.cfg.clock()+limitRetryPause(), 0
		if o.sent == k {
			o.sent = nil
		}
		if o.needsSlot() && c.sendFirstLocked(o) {
			return
		}
	}
	for c.stream.starved.Len() > 0 {
		if starved, _ := c.stream.starved.Front().Value.(*overflow); c.sendFirstLocked(starved) {
			return
		}
	}
	if o != nil {
		c.sendFirstLocked(o)
	}
}

// sendFirstLocked reports whether o had a call to send.
func (c *Client) sendFirstLocked(o *overflow) bool {
	defer c.stream.updateStarved(o)
	for len(o.calls) > 0 {
		first := o.calls[0]
		if o.needsSlot() {
			o.sent = first
		}
		o.calls[0], o.calls = nil, o.calls[1:]
		if !first.finished {
			c.routeLocked(first)
			return true
		}
	}
	return false
}

func (c *Client) retryOverflowsLocked(now time.Duration, next *time.Duration) {
	for key, o := range c.stream.overflows {
		switch {
		case now < o.retryAt:
		case len(o.calls) == 0:
			delete(c.stream.overflows, key)
			continue
		default:
			o.retryAt, o.retried = now+limitRetryPause(), min(max(minOverflowRetry, 2*o.retried), len(o.calls))
			for range o.retried {
				c.sendFirstLocked(o)
			}
		}
		*next = min(*next, o.retryAt-now)
	}
}
