package httpapi

import (
	"context"
	"runtime"

	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
)

// maxShortPage is the length of the longest list that a request may read without a read slot (see newReadSlots). Longer
// lists take milliseconds.
const maxShortPage = 100

// newReadSlots returns the slots for long reads. There is one slot for every two processors, so that long reads leave
// half of the processors to other requests.
func newReadSlots() chan struct{} { return make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)) }

// acquireReadSlot waits until a list of up to limit entries may be read. Lists of up to maxShortPage entries
// do not wait. It returns [store.ErrBusy] if ctx ends before a slot is free.
//
// The caller must call release after reading and before it sends the response, because a client that reads
// slowly must not keep the slot. A wait for the quorum must not keep it either. So acquireReadSlot first
// waits for the required consistency, and then resets *consistency, so that the read does not wait again.
func (a *API) acquireReadSlot(ctx context.Context, limit int, consistency *lock.Read) (release func(), err error) {
	if limit <= maxShortPage {
		return func() {}, nil
	}
	if *consistency != (lock.Read{}) {
		if _, err := a.cfg.Locks.List(ctx, "", "", 1, *consistency); err != nil { // only to wait
			return nil, err
		}
		*consistency = lock.Read{} // this member's tree is now recent enough
	}
	select {
	case a.readSlots <- struct{}{}:
		return func() { <-a.readSlots }, nil
	case <-ctx.Done():
		return nil, store.ErrBusy
	}
}

// longReadContext is requestContext for a list of up to limit entries. It acquires a read slot, which
// c releases before it sends the response. It may also wait for the consistency and then reset it; see
// acquireReadSlot.
func (c *call) longReadContext(limit int, consistency *lock.Read) (ctx context.Context, err error) {
	ctx = c.requestContext()
	c.readSlotDone, err = c.api.acquireReadSlot(ctx, limit, consistency)
	return ctx, err
}

func (c *call) releaseReadSlot() {
	if c.readSlotDone != nil {
		c.readSlotDone()
		c.readSlotDone = nil
	}
}
