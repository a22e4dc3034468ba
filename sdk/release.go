package sdk

import (
	"context"
	"errors"
	"fmt"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// Unlock and Release send the same request, but interpret the answer differently. Unlock has a caller: a rejection is an
// error and a lost hold, and after the caller has stopped waiting, the next Unlock returns the result. Release has none: only a
// reported loss makes the hold lost. TestOutcomesOfARelease lists all differences.

// release asks the service to release the lock, and waits for the answer. The caller has already canceled the
// hold's context, so that the program's work stops first.
func (c *Client) release(ctx context.Context, h *Hold) error {
	k := newReleaseCall(h)
	repeated := !h.enterPhase(phaseReleasing)
	if repeated {
		h.unlockedAgain.Store(true)
	}
	h.notifyState()
	err := c.submit(k)
	if err == nil {
		if err := c.await(ctx, k); err != nil {
			return fmt.Errorf("%w: %w", ErrUncertain, err)
		}
		err = k.err
	}
	return c.finishRelease(h, k, err, repeated)
}

// newReleaseCall returns a call that releases one hold, or the holds of a MultiLock that have the first one's token.
func newReleaseCall(holds ...*Hold) *call {
	h := holds[0]
	k := newCall(h.session, wire.Frame{Kind: wire.Release, Name: h.name, Token: int64(h.token)})
	k.released = holds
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

// finishRelease records that the call k has ended with err, and returns the error for the caller. repeated means that an
// earlier call may have released the hold.
func (c *Client) finishRelease(h *Hold, k *call, err error, repeated bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	h.lateResult = nil
	err = c.recordReleaseLocked(h, err, repeated || k.sends > 1)
	if errors.Is(err, ErrSessionLost) && (repeated || !k.hadNoEffect()) {
		return fmt.Errorf("%w: %w", ErrUncertain, err) // the lock may have been released before the session was lost
	}
	return err
}

// recordReleaseLocked moves the hold to the phase that err shows, and returns the result of the release. repeated means
// that the release may have been sent before. ErrNotHeld then means that the earlier attempt succeeded.
func (c *Client) recordReleaseLocked(h *Hold, err error, repeated bool) error {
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
		c.forgetHoldLocked(h)
	}
	h.notifyState()
	return err
}

// handleLateReleaseLocked records an answer that has arrived after Unlock has returned, and keeps the result for the next
// Unlock. The program need not call that, and the hold would otherwise stay in the session.
func (c *Client) handleLateReleaseLocked(k *call, err error) {
	if isSessionEnd(err) {
		return
	}
	for _, h := range k.released {
		switch {
		case h.phase.Load() != phaseReleasing:
		case err != nil && int64(h.token) != k.frame.Token: // k could not release this one of several locks
			own := newReleaseCall(h)
			own.onFinish = func(_ *wire.Frame, err error) { c.handleLateReleaseLocked(own, err) }
			_ = c.submitLocked(own) // it fails only if the session or the client has ended
		case err == nil || len(k.released) == 1: // an error about several locks does not show the outcome for each
			h.lateResult = new(c.recordReleaseLocked(h, err, k.sends > 1 || h.unlockedAgain.Load()))
		}
	}
}

// takeLateResult returns the result of handleLateReleaseLocked once, and otherwise ErrNotHeld.
func (c *Client) takeLateResult(h *Hold) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	result := h.lateResult
	h.lateResult = nil
	if result == nil {
		return ErrNotHeld
	}
	return *result
}

// isSessionEnd reports whether a call has failed because its session or the client has ended.
func isSessionEnd(err error) bool { return matchesAny(err, ErrSessionLost, ErrReleased, ErrClosed) }
