package httpapi

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/internal/share"
	"github.com/lockkeeper/lockkeeper/store"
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
	reserved := limit / api.PriorityDivisor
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
func (c *call) admit() (err error) {
	switch c.route.class {
	case renewal, exempt:
		return nil
	case ordinary: // priority requests are not limited by account
		if c.accountSlot, err = c.takeShare(c.api.service.Shares.InFlight); err != nil {
			return err
		}
	}
	if c.turn = c.api.turns.take(c.r.Context(), c.route.class); c.turn == nil {
		return store.ErrBusy
	}
	c.slot = &c.api.inFlight
	c.slot.Add(1)
	return nil
}

// takeShare counts the call in the share of the client's account.
func (c *call) takeShare(shares *share.Limit) (share.Slot, error) {
	if shares == nil {
		return share.Slot{}, nil
	}
	return shares.Take(access.AccountOf(c.r.Context()))
}

// takeSlot moves the call from its previous counter to counter, and returns true. If counter has reached limit,
// takeSlot changes nothing and returns false.
func (c *call) takeSlot(counter *atomic.Int64, limit int64) bool {
	if counter.Add(1) > limit {
		counter.Add(-1)
		return false
	}
	c.freeSlot()
	c.slot = counter
	return true
}

// takeSharedSlot is takeSlot for a limit of which each account has a share. It returns errFull if the limit is reached,
// and an error that matches errFull if the share is.
func (c *call) takeSharedSlot(counter *atomic.Int64, limit int64, shares *share.Limit, errFull error) error {
	slot, err := c.takeShare(shares)
	if err != nil {
		return err
	}
	if !c.takeSlot(counter, limit) {
		slot.Release()
		return errFull
	}
	c.accountSlot = slot
	return nil
}

func (c *call) freeSlot() {
	c.accountSlot.Release()
	if c.slot != nil {
		c.slot.Add(-1)
		c.slot = nil
	}
	if c.turn != nil {
		<-c.turn
		c.turn = nil
	}
}
