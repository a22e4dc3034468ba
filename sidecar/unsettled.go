package sidecar

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
)

var errEarlierRequest = errors.New("an earlier request for this name is still unfinished")

// unsettledAcquires has the acquires that the sidecar may still undo. A keepalive or a ticket can return the hold of such
// an acquire to another thread, which would then work on without the lock.
type unsettledAcquires struct {
	settled sync.Map // a chan struct{}, closed when the acquire is settled, by the acquire's UUID and by its reentrant entry
}

// begin records an acquire before it is sent. Call settle when the application has its answer, or when it is undone.
func (u *unsettledAcquires) begin(requestID string) (settle func()) {
	settled, uuid, entry := make(chan struct{}), attempt.UUIDFor(requestID), attempt.EntryFor(requestID)
	u.settled.Store(uuid, settled)
	u.settled.Store(entry, settled)
	return func() {
		u.settled.Delete(uuid)
		u.settled.Delete(entry)
		close(settled)
	}
}

// find returns a channel that is closed when the acquire of a reported hold is settled, or nil if it is settled already.
func (u *unsettledAcquires) find(r *holdReport) <-chan struct{} {
	found, _ := u.settled.Load(cmp.Or(r.Ticket.part(ticketEntry), attempt.UUIDOf(r.Ticket.znode())))
	settled, _ := found.(chan struct{})
	return settled
}

// exchangeSettled is exchange for a request that may report the hold of another request. It waits until that one is settled,
// for up to --retry-timeout. Then it asks again if it can, because the hold may be gone.
func (run *appRun) exchangeSettled(ctx context.Context, p *proxyRequest) forwardResult {
	for {
		result := run.sidecar.upstream.exchange(ctx, p)
		if !result.succeeded() || p.undo != nil {
			return result
		}
		report := &result.resp.reports()[0]
		settled := run.unsettled.find(report)
		if report.State == "held" && settled == nil && run.mayBeWithdrawn(p, report) {
			return run.sidecar.upstream.exchange(ctx, newRead("/v1/tickets/"+string(report.Ticket), ""))
		}
		if settled == nil || report.State != "held" {
			return result
		}
		if other := run.holds.otherDelivered(report); other != "" && p.ticket == "" && p.changesNothing() && !p.has("token") {
			// A keepalive by name may return any hold of a read lock or a semaphore. The caller can only mean a delivered one.
			return run.sidecar.upstream.exchange(ctx, newRead("/v1/tickets/"+string(other), ""))
		}
		if err := run.sidecar.await(ctx, settled); err != nil {
			if !p.changesNothing() {
				err = &uncertainError{err}
			}
			return forwardResult{err: err}
		}
		if !p.repeatable() {
			return result
		}
	}
}

// mayBeWithdrawn reports whether p is a keepalive that has found a hold which no response has returned. The stream of its acquire
// may have closed, and that member then withdraws the hold without a report. A request with the ticket prevents that, or fails.
func (run *appRun) mayBeWithdrawn(p *proxyRequest, r *holdReport) bool {
	isClaim := r.Permits == 0 && run.sidecar.isClaimed(r.Name)
	return p.isKeepAlive() && p.ticket == "" && !isClaim && !run.holds.isDelivered(holdKey{r.Name, r.Token})
}

// await waits until other requests are finished, for up to --retry-timeout.
func (s *sidecar) await(ctx context.Context, finished ...<-chan struct{}) error {
	if len(finished) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.cfg.Limits.RetryTimeout, errEarlierRequest)
	defer cancel()
	for _, f := range finished {
		select {
		case <-f:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
