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

// beginUnlock ends the hold, so that the program's work stops first, and returns the call that releases the lock. If no
// request is needed, it returns nil and the result of Unlock.
func (h *Hold) beginUnlock() (*call, error) {
	if h.exit() {
		return nil, nil
	}
	if err := h.Err(); err != nil && isLoss(err) {
		return nil, err
	}
	h.endForRelease()
	if p := h.phase.Load(); p == phaseReleased || p == phaseLost || h.isOrphaned() {
		return nil, h.session.client.takeLateResult(h)
	}
	return newUnlockCall(h), nil
}

// newUnlockCall is newReleaseCall for a caller that waits for the answer. An earlier call may have released the hold.
func newUnlockCall(h *Hold) *call {
	k := newReleaseCall(h)
	if k.maybeDone = !h.enterPhase(phaseReleasing); k.maybeDone {
		h.unlockedAgain.Store(true)
	}
	h.notifyState()
	return k
}

func newReleaseCall(h *Hold) *call {
	k := newCall(h.session, wire.Frame{Kind: wire.Release, Name: h.name, Token: int64(h.token)})
	k.released, k.frees = h, &h.lifetime
	if h.permits > 0 {
		k.frame.Kind = wire.ReleasePermits
	}
	return k
}

// release sends the call of newUnlockCall, and waits for the answer.
func (c *Client) release(ctx context.Context, k *call) error {
	c.inOneMessage(func() { c.submitReleaseLocked(k) })
	return c.awaitRelease(ctx, k)
}

// submitReleaseLocked submits a release, or finishes it with the reason why that is not possible.
func (c *Client) submitReleaseLocked(k *call) {
	if err := c.submitLocked(k); err != nil {
		c.finishLocked(k, err)
	} else if k.delayed {
		k.session.addKeptLocked(k.released)
	}
}

// awaitRelease waits for the result of a release, records it, and returns the error for the caller.
func (c *Client) awaitRelease(ctx context.Context, k *call) error {
	if err := c.await(ctx, k); err != nil {
		return fmt.Errorf("%w: %w", ErrUncertain, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	k.released.lateResult = nil
	err := c.recordReleaseLocked(k.released, k.err, k.maybeDone || k.sends > 1)
	if errors.Is(err, ErrSessionLost) && !k.hadNoEffect() {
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
	if h := k.released; !isSessionEnd(err) && h.phase.Load() == phaseReleasing {
		h.lateResult = new(c.recordReleaseLocked(h, err, k.sends > 1 || h.unlockedAgain.Load()))
	}
}

// takeLateResult returns the result that was kept for the next Unlock once, and otherwise ErrNotHeld.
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
