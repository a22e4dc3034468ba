package sdk

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// Unlock and Release send the same request, but interpret the answer differently. Unlock has a caller: a rejection is an
// error and a lost hold, and after the caller has stopped waiting, the outcome is left to the next Unlock. Release has none:
// it records each answer, and only a reported loss makes the hold lost. TestOutcomesOfARelease lists all differences.

// release asks the service to release the lock, and waits for the answer. The caller has already canceled the
// hold's context, so that the program's work stops first.
func (c *Client) release(ctx context.Context, h *Hold) error {
	k := newReleaseCall(h)
	repeated := !h.enterPhase(phaseReleasing)
	h.notifyState()
	err := c.submit(k)
	if err == nil {
		if err := c.await(ctx, k); err != nil {
			return fmt.Errorf("%w: %w", ErrUncertain, err)
		}
		err = k.err
	}
	err = c.finishRelease(h, err, repeated || k.sends > 1)
	if errors.Is(err, ErrSessionLost) && (repeated || !k.hadNoEffect()) {
		err = fmt.Errorf("%w: %w", ErrUncertain, err) // the lock may have been released before the session was lost
	}
	return err
}

// newReleaseCall returns a call that releases one hold, or the holds of a MultiLock, which share a token.
func newReleaseCall(holds ...*Hold) *call {
	h := holds[0]
	k := newCall(h.session, wire.Frame{Kind: wire.Release, Name: h.name, Token: int64(h.token)})
	switch {
	case len(holds) > 1:
		k.frame.Kind, k.frame.Name = wire.ReleaseAll, ""
		for _, h := range holds {
			k.frame.Names = append(k.frame.Names, h.name)
		}
	case h.permits > 0:
		k.frame.Kind = wire.ReleasePermits
	}
	return k
}

// finishRelease records the result of a release and returns the error for the caller. repeated means that the
// release may have been sent before. ErrNotHeld then means that the earlier attempt succeeded.
func (c *Client) finishRelease(h *Hold, err error, repeated bool) error {
	if repeated && errors.Is(err, ErrNotHeld) {
		err = nil
	}
	if errors.Is(err, ErrReleased) && h.phase.Load() == phaseReleased {
		err = nil // the session was closed, which released the lock
	}
	if errors.Is(err, ErrClosed) || errors.Is(err, ErrReleased) {
		return fmt.Errorf("%w: %w", ErrUncertain, err) // the client or the session was closed before the answer
	}
	outcome := phaseReleased
	if err != nil {
		outcome = phaseLost
	}
	h.enterPhase(outcome) // no effect if the session has ended since: that state is final
	// A postponed release continues in the background.
	if !isPostponed(err) {
		c.mu.Lock()
		c.forgetHoldLocked(h)
		c.mu.Unlock()
	}
	h.notifyState()
	return err
}

// ForceRelease takes the lock called name away from the holder with this token, or removes the waiter with
// this token from the queue. Token 0 means the current holder: ForceRelease first reads its token, so that a
// client that gets the lock meanwhile keeps it. The former holder learns the reason, but it may still be working:
// only a resource that rejects stale tokens is safe. The error matches [ErrNotHeld] if there is nothing to release.
// ForceRelease blocks until the service has answered or ctx ends. If ctx has no deadline, [WithRequestTimeout]
// applies. If the release gets no answer, the error matches [ErrUncertain]: the lock may have been released.
func (c *Client) ForceRelease(ctx context.Context, name string, token Token, reason string) error {
	return annotate("force the release of", name, c.forceRelease(ctx, name, token, reason))
}

func (c *Client) forceRelease(ctx context.Context, name string, token Token, reason string) error {
	if token == 0 {
		answer, err := c.query(ctx, wire.Frame{Kind: wire.Queue, Name: name, Limit: 1})
		if err != nil {
			return err
		}
		if len(answer.Contenders) == 0 {
			return ErrNotHeld
		}
		token = Token(answer.Contenders[0].Token) // of the holder, or of a former one in its lock-delay
	}
	return c.sendForcedRelease(ctx, wire.Frame{Kind: wire.Release, Name: name, Token: int64(token), Reason: reason})
}

// sendForcedRelease sends a release of a hold of any session. The request f must have the hold's token: without one,
// a repeated request would take the lock from the next holder.
func (c *Client) sendForcedRelease(ctx context.Context, f wire.Frame) error {
	f.Force = true
	k := newCall(nil, f)
	_, err := c.roundTripWithTimeout(ctx, k)
	if errors.Is(err, ErrNotHeld) && k.maybeDone {
		return nil // an earlier attempt succeeded
	}
	return markUncertain(ctx, err)
}
