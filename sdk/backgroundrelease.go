package sdk

import (
	"cmp"
	"context"
	"errors"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// releaseInBackground is release without waiting for the answer, for one hold or for those of a MultiLock. The holds
// have ended. The caller must not hold Client.mu.
func (c *Client) releaseInBackground(holds ...*Hold) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// Unlike submit, this leaves the write to writeLoop, so that the caller's next request can join the message.
	c.releaseInBackgroundLocked(holds)
}

func (c *Client) releaseInBackgroundLocked(holds []*Hold) {
	k := newReleaseCall(holds...)
	k.onFinish = func(_ *wire.Frame, err error) { c.handleReleasedLocked(k, err) }
	c.releaseCount++
	for _, h := range holds {
		h.enterPhase(phaseReleasing)
		h.notifyState()
		c.releasing[h.name] = append(c.releasing[h.name], k)
	}
	if err := c.submitLocked(k); err != nil {
		c.handleReleasedLocked(k, err)
	}
}

// handleReleasedLocked records the result of a background release, and wakes the requests that wait for it.
func (c *Client) handleReleasedLocked(k *call, err error) {
	defer close(k.done)
	c.releaseCount--
	for _, h := range k.released {
		removeCall(c.releasing, h.name, k)
	}
	if err != nil && len(k.released) > 1 { // the error may be about one lock only
		for _, h := range k.released {
			c.releaseInBackgroundLocked([]*Hold{h})
		}
		return
	}
	outcome := phaseReleased // after other errors as well: the program has given up the hold
	switch {
	case errors.Is(err, ErrLost):
		outcome = phaseLost
	case err != nil && !matchesAny(err, ErrNotHeld, ErrReleased, ErrClosed):
		c.cfg.log.Warn("release failed, the lock may stay held until its session ends", "lock", k.frame.Name, "err", err)
	}
	for _, h := range k.released {
		// After ErrClosed, Close is running, and checks that the lock becomes free. A postponed release continues.
		if !errors.Is(err, ErrClosed) && !isPostponed(err) {
			c.forgetHoldLocked(h)
		}
		h.enterPhase(outcome)
		h.notifyState()
	}
}

// awaitReleases blocks until the background releases that could change the answer to k have their results, or until
// ctx ends. It does not wait for releases that begin later.
//
// A member runs the requests of a stream concurrently, so k can reach the leader before an earlier release. A plain
// Lock does not mind: it waits behind the released hold, and gets a new token. The release names the old token, so it
// never ends the new hold. Such a Lock is therefore sent at once, and can share the release's commit.
func (c *Client) awaitReleases(ctx context.Context, k *call) error {
	f := &k.frame
	seesQueue := f.WaitMS == 0 || f.MaxQueue > 0 || k.cfg.onWait != nil
	refuses := f.Deadlock == string(DeadlockRefuse) && k.cfg.recipe != semaphoreRecipe
	if !seesQueue && !refuses {
		return nil
	}
	var last uint64 // id of the latest call before k
	for {
		c.mu.Lock()
		last = cmp.Or(last, c.lastID)
		r := c.releaseBeforeLocked(k, last, refuses)
		c.mu.Unlock()
		if r == nil {
			return nil
		}
		select {
		case <-r.done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if len(r.released) > 1 {
			last = 0 // the client may now release these locks one by one
		}
	}
}

// releaseBeforeLocked returns a background release with an id up to last that concerns one of k's locks or, with
// byOwner, another lock of k's owner, which could be part of a deadlock. It returns nil if there is none.
func (c *Client) releaseBeforeLocked(k *call, last uint64, byOwner bool) *call {
	for _, name := range k.names() {
		if pending := c.releasing[name]; len(pending) > 0 && pending[0].frame.ID <= last {
			return pending[0]
		}
	}
	if !byOwner {
		return nil
	}
	for _, pending := range c.releasing {
		for _, r := range pending {
			if r.frame.ID <= last && r.session == k.session && r.released[0].cfg.owner == k.cfg.owner {
				return r
			}
		}
	}
	return nil
}
