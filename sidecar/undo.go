package sidecar

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

const (
	firstUndoDelay = 10 * time.Millisecond
	maxUndoDelay   = 5 * time.Second
)

type forwardResult struct {
	resp *memberResponse
	err  error
}

// isIncomplete reports whether no member has completed the request.
func (r forwardResult) isIncomplete() bool {
	return r.err != nil || r.resp.status == http.StatusTooManyRequests || r.resp.status >= http.StatusInternalServerError
}

// failure returns why a request is incomplete.
func (r forwardResult) failure() error {
	if r.err != nil {
		return r.err
	}
	return errors.New(http.StatusText(r.resp.status))
}

// succeeded reports whether a member has done the request.
func (r forwardResult) succeeded() bool {
	return r.err == nil && (r.resp.status == http.StatusOK || r.resp.status == http.StatusAccepted)
}

// mayHaveAcquired reports whether a request that has failed may have left a hold or a waiter behind. The error of one
// attempt does not show what other attempts have done.
func (p *proxyRequest) mayHaveAcquired(result forwardResult) bool {
	return result.isIncomplete() || p.attempts > 1 || p.inDoubt
}

// forwardGrant forwards a request whose response may report a hold. Unless the application gets that response, and if the
// request has an undo request, forwardGrant withdraws the waiter or releases the hold in the background. unresolved
// reports that an attempt may have acquired something that the application has not received.
func (run *appRun) forwardGrant(ctx context.Context, w http.ResponseWriter, p *proxyRequest) (unresolved bool) {
	defer run.holds.expectGrant(p)()
	parent, settle := ctx, func() {}
	if p.undo != nil {
		parent = run.releasing // the request outlasts its caller, so that the undo request can come after it
		settle = run.unsettled.begin(p.undo.id)
	}
	sendCtx, cancel := context.WithCancelCause(parent)
	answered := make(chan forwardResult, 1)
	run.wg.Go(func() {
		defer cancel(nil)
		answered <- run.exchangeSettled(sendCtx, p)
	})
	var result forwardResult
	select {
	case result = <-answered:
	case <-ctx.Done():
		run.undo(p, answered, cancel, settle)
		run.sidecar.refuseUnanswered(w, context.Cause(ctx))
		return true
	}
	if result.succeeded() {
		result.err = run.approveGrant(ctx, p, result.resp.reports())
		if !p.isWithinLimits(result.resp.reports()) {
			result.resp.body = p.applyLimits(result.resp.body)
		}
	}
	if !result.succeeded() && p.mayHaveAcquired(result) {
		run.undo(p, nil, cancel, settle) // before the error is written, so that the application's next request waits for it
		_ = run.sidecar.writeResponse(w, result)
		return true
	}
	if err := run.sidecar.flushResponse(w, p, result); err != nil && result.succeeded() {
		run.undo(p, nil, cancel, settle)
		return true
	}
	settle()
	return p.inDoubt
}

// undo releases in the background what p has acquired, if p has an undo request. answered is nil unless p still runs. Then
// undo sends its request until p is answered, because a member that has not yet received p finds nothing to release. It
// cancels p after releaseTimeout, and calls settle at the end.
func (run *appRun) undo(p *proxyRequest, answered <-chan forwardResult, cancel context.CancelCauseFunc, settle func()) {
	if p.undo == nil {
		return
	}
	done := run.holds.beginRelease(p.undo.names)
	run.wg.Go(func() {
		defer settle()
		defer time.AfterFunc(releaseTimeout, func() { cancel(errNoMember) }).Stop()
		for delay := firstUndoDelay; answered != nil; delay = min(2*delay, time.Second) {
			run.release(p.undo)
			select {
			case result := <-answered:
				if !result.succeeded() && !p.mayHaveAcquired(result) {
					done()
					return
				}
				answered = nil
			case <-time.After(delay):
			}
		}
		run.releaseUntilDone(p.undo, done)
	})
}

// forwardRelease forwards a request that ends a hold. If the request names a hold of the sidecar's session and fails, or its
// caller leaves, forwardRelease repeats it in the background. Otherwise the sidecar would renew a hold that is given up.
func (run *appRun) forwardRelease(ctx context.Context, w http.ResponseWriter, p *proxyRequest) {
	names := p.names
	if p.route.effect == leaves {
		names = nil // it waits for the other participants, so their requests must not wait for it
	}
	done := run.holds.beginRelease(names)
	result := run.exchangeRelease(ctx, p)
	if result.isIncomplete() && p.namedSession() == p.session && p.namesOneAcquire {
		run.repeatRelease(p, done)
		result.err = &uncertainError{fmt.Errorf("the sidecar repeats the release in the background: %w", result.failure())}
	} else {
		done()
	}
	if result.succeeded() {
		result.err = run.holds.checkInTime(p, result.resp.reports())
	}
	_ = run.sidecar.writeResponse(w, result) // a caller that has left needs no response
}

// repeatRelease repeats the application's release in the background, unless it repeats an earlier copy.
func (run *appRun) repeatRelease(p *proxyRequest, done func()) {
	key := [...]string{p.path, p.query, string(p.body)}
	if _, known := run.repeating.LoadOrStore(key, nil); known {
		done()
		return
	}
	run.wg.Go(func() {
		defer run.repeating.Delete(key)
		run.releaseUntilDone(p, done)
	})
}

// releaseUntilDone repeats a release until a member has completed it, or the end of the run closes the session. It calls done
// then. A forbidden release counts as done, but is repeated while its session lives: the account may get its rights back.
func (run *appRun) releaseUntilDone(p *proxyRequest, done func()) {
	done = sync.OnceFunc(done)
	defer done()
	for delay := time.Second; ; delay = min(2*delay, maxUndoDelay) {
		if result := run.release(p); !result.isIncomplete() {
			done()
			if live, _ := run.sidecar.sessions.find(p.session); live == nil || result.resp.status != http.StatusForbidden {
				return
			}
		}
		if !clock.Sleep(run.releasing, delay) {
			return
		}
	}
}

// release sends a release for which no caller waits.
func (run *appRun) release(p *proxyRequest) forwardResult {
	ctx, cancel := context.WithTimeout(run.releasing, releaseTimeout)
	defer cancel()
	return run.exchangeRelease(ctx, p)
}

// exchangeRelease is exchange for a request that ends holds, and records their end.
func (run *appRun) exchangeRelease(ctx context.Context, p *proxyRequest) forwardResult {
	result := run.sidecar.upstream.exchange(ctx, p)
	if result.succeeded() {
		run.holds.noteRelease(p, result.resp.reports())
	}
	isLoss := result.succeeded() && p.isForced() || result.err == nil && result.resp.status == http.StatusGone
	if isLoss && run.ctx.Err() != nil { // during a drain, the stream reports no losses
		lost := result.resp.reports()[0]
		run.holds.untrack(holdKey{lost.Name, lost.Token}, "the hold was taken away")
	}
	return result
}
