package httpapi

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/access/share"
	"github.com/lockkeeper/lockkeeper/internal/store"
)

// maxTurnWait is how long a request waits while Limits.MaxInFlight others are in progress. A rejected client would wait
// as long before it retries.
const maxTurnWait = time.Second

// turns admits requests in the order of their arrival. Each request in progress has a token in one of the channels. A
// connection carries one request at a time, so the connections take turns, and Limits.MaxConns limits the waiting requests.
type turns struct {
	common, reserved chan struct{} // reserved is for the class priority
}

func newTurns(limit int) turns {
	reserved := limit / service.PriorityDivisor
	return turns{make(chan struct{}, limit-reserved), make(chan struct{}, reserved)}
}

// take waits for a turn, and returns the channel that has its token. It returns nil after maxTurnWait, or if ctx ends.
func (t turns) take(ctx context.Context, class class) chan struct{} {
	select {
	case t.common <- struct{}{}:
		return t.common
	default:
	}
	if class != priority {
		t.reserved = nil
	}
	select {
	case t.common <- struct{}{}:
		return t.common
	case t.reserved <- struct{}{}:
		return t.reserved
	case <-time.After(maxTurnWait):
	case <-ctx.Done():
	}
	return nil
}

// admit counts the call as in flight, unless its route's class has no such limit.
func (c *call) admit() error {
	switch c.route.class {
	case renewal, exempt:
		return nil
	case ordinary: // priority requests are not limited by account
		if err := c.takeSlot(share.Pool{Shares: c.api.service.Shares.InFlight}); err != nil {
			return err
		}
	}
	c.turn = c.api.turns.take(c.r.Context(), c.route.class)
	if c.turn == nil {
		return store.ErrBusy
	}
	c.api.inFlight.Add(1)
	return nil
}

// takeSlot counts the call in p, and no longer as in flight or in another pool. If it fails, it changes nothing.
func (c *call) takeSlot(p share.Pool) error {
	if err := c.slot.MoveTo(p, access.AccountOf(c.r.Context())); err != nil {
		return err
	}
	c.endTurn()
	return nil
}

func (c *call) freeSlot() {
	c.slot.Release()
	c.endTurn()
}

func (c *call) endTurn() {
	if c.turn != nil {
		c.api.inFlight.Add(-1)
		<-c.turn
		c.turn = nil
	}
}
