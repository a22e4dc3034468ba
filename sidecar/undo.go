package sidecar

import (
	"context"
	"net/http"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

const (
	firstUndoDelay = 10 * time.Millisecond
	maxUndoDelay   = 5 * time.Second
)

type forwardResult struct {
	resp *memberResponse
	err  error
}

// mayHaveAcquired reports whether a request that has failed may have left a hold or a waiter behind. The error of one
// attempt does not show what other attempts have done.
func (p *proxyRequest) mayHaveAcquired(result forwardResult) bool {
	return result.err != nil || isUnsettled(result.resp) || result.resp.status >= http.StatusBadRequest && p.attempts > 1
}

// isUnsettled reports whether a response says that the member could not complete the request.
func isUnsettled(resp *memberResponse) bool {
	return resp.status == http.StatusTooManyRequests || resp.status >= http.StatusInternalServerError
}

// forwardAcquire forwards a request that acquires something. If the application disconnects or the request
// fails, forwardAcquire undoes the request: it withdraws a waiter, or releases the hold that was granted.
func (s *sidecar) forwardAcquire(ctx context.Context, run *appRun, w http.ResponseWriter, p *proxyRequest, onSuccess func([]byte)) {
	// Not the request's context, which may end in the middle of an acquisition: the sidecar needs the outcome
	// to undo the acquisition.
	sendCtx, cancel := context.WithCancelCause(run.ctx)
	defer cancel(nil)
	done := make(chan forwardResult, 1)
	go func() { // ends with sendCtx at the latest
		resp, err := s.sendToMembers(sendCtx, p)
		done <- forwardResult{resp, err}
	}()
	var result forwardResult
	select {
	case result = <-done:
	case <-ctx.Done():
		result = s.undoUntilAnswered(run, p, done, cancel, onSuccess)
	}
	// Checked before the response: an application that has received the grant may disconnect and keep the hold.
	disconnected := ctx.Err() != nil
	failed := s.writeResponse(w, result.resp, result.err, onSuccess) != nil
	if failed || disconnected || p.mayHaveAcquired(result) {
		run.wg.Go(func() { s.undoUntilDone(run, p, onSuccess) })
	}
}

// undoUntilDone repeats the undo request until it has succeeded, or the run or its session has ended.
func (s *sidecar) undoUntilDone(run *appRun, p *proxyRequest, onSuccess func([]byte)) {
	for delay := time.Second; run.currentSession() != nil; delay = min(2*delay, maxUndoDelay) {
		done := s.undo(run, p, onSuccess)
		if done || !clock.Sleep(run.ctx, delay) {
			return
		}
	}
}

// undoUntilAnswered sends the undo request until the original request is answered. It cancels the original one
// after releaseTimeout. Sending the undo request once is not enough: a member that has not yet received the
// original one finds nothing to undo.
func (s *sidecar) undoUntilAnswered(
	run *appRun, p *proxyRequest, done <-chan forwardResult, cancel context.CancelCauseFunc, onSuccess func([]byte),
) forwardResult {
	defer time.AfterFunc(releaseTimeout, func() { cancel(errNoMember) }).Stop()
	for delay := firstUndoDelay; ; delay = min(2*delay, time.Second) {
		s.undo(run, p, onSuccess)
		select {
		case result := <-done:
			return result
		case <-time.After(delay):
		}
	}
}

// undo releases what p has acquired. It returns false if it must be repeated.
func (s *sidecar) undo(run *appRun, p *proxyRequest, onSuccess func([]byte)) bool {
	// Nothing is left to undo after the run: its end closes the session.
	ctx, cancel := context.WithTimeout(run.ctx, releaseTimeout)
	defer cancel()
	defer run.holds.beginRelease()()
	resp, err := s.sendToMembers(ctx, p.undo)
	if err == nil && resp.status == http.StatusOK {
		onSuccess(resp.body)
	}
	return err == nil && !isUnsettled(resp) && resp.status != http.StatusForbidden // the account may get its rights back
}
