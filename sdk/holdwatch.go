package sdk

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// startWatchLocked starts watch if the options of the hold need it and the client has not ended.
func (c *Client) startWatchLocked(h *Hold) {
	if h.cfg.maxHold == 0 && h.cfg.progressCheck == nil && h.cfg.onState == nil || c.ctx.Err() != nil {
		return
	}
	h.stateChanged = make(chan struct{}, 1)
	c.wg.Go(func() { h.watch() })
}

// notifyState makes watch check the state of the hold.
func (h *Hold) notifyState() { wake(h.stateChanged) }

// watch runs until the hold is lost or released, or the client ends. It calls OnState, ends the hold after
// WithMaxHold, and runs the checks of WithProgress.
func (h *Hold) watch() {
	c := h.session.client
	defer h.session.setAlarm(h)()
	var limit <-chan time.Time
	if h.maxHoldEnd != 0 {
		limit = time.After(h.cfg.maxHold)
	}
	var failedCheck chan error
	if h.cfg.progressCheck != nil {
		failedCheck = make(chan error)
		ctx, cancel := context.WithCancel(h.Context())
		var wg sync.WaitGroup
		wg.Go(func() { h.runProgressChecks(ctx, failedCheck) })
		defer func() { cancel(); wg.Wait() }()
	}
	reported, closing := State(0), false
	for {
		if s := h.State(); s != reported {
			reported = s
			if s == Lost {
				h.session.noteReport() // an earlier callback may have delayed this one
			}
			if h.cfg.onState != nil {
				h.cfg.onState(h, s)
			}
			if s == Lost || s == Released {
				return
			}
		}
		if closing {
			return
		}
		var tick <-chan time.Time
		if reported == Jeopardy || h.maxHoldEnd != 0 { // a renewal notifies no hold, and limit does not count suspended time
			tick = time.After(clockInterval)
		}
		select {
		case <-tick:
		case <-h.stateChanged:
		case <-limit: // the next call of State ends the hold
		case err := <-failedCheck:
			h.endAndRelease(fmt.Errorf("%w: %w", ErrNoProgress, err))
			failedCheck = nil
		case <-c.ctx.Done():
			closing = true // the loop runs once more, to report the last state
		}
	}
}

// runProgressChecks calls the progress check at each interval, until a check fails or ctx ends. It sends
// the error of the failed check to failed.
func (h *Hold) runProgressChecks(ctx context.Context, failed chan<- error) {
	tick := time.Tick(h.cfg.progressInterval)
	for {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		if err := h.runProgressCheck(ctx); err != nil {
			select {
			case failed <- err:
			case <-ctx.Done():
			}
			return
		}
	}
}

// runProgressCheck calls the progress check once. The check must return before the next one is due.
func (h *Hold) runProgressCheck(ctx context.Context) error {
	checkCtx, cancel := context.WithTimeoutCause(ctx, h.cfg.progressInterval, fmt.Errorf("the check did not return within %v", h.cfg.progressInterval))
	defer cancel()
	result := make(chan error, 1)
	// A check that does not return keeps running after the hold has ended. Client.Close waits for it.
	h.session.client.wg.Go(func() { result <- h.cfg.progressCheck(checkCtx) })
	select {
	case err := <-result:
		return err
	case <-checkCtx.Done():
		if ctx.Err() != nil {
			return nil // the hold is over, so the result does not matter
		}
		return context.Cause(checkCtx)
	}
}
