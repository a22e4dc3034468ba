package sidecar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// The reasons for which the sidecar withholds a grant, besides the end of the application's run.
var (
	errSessionLost = errors.New("the sidecar has lost the session of this request")
	errHoldLost    = errors.New("the hold has ended before the sidecar could watch it")
	errSteppedDown = errors.New("the sidecar is giving up this lock or leadership")
)

// approveGrant decides whether a member's successful response may reach the application. It sees each response that can
// report a hold, a waiter or a participant. ctx ends when the caller leaves.
//
// A grant leaves the sidecar only if the sidecar watches the hold in a live session, and the caller is still there.
// Beyond Limits.MaxHolds, a live session and the caller are enough. The application watches its own sessions itself.
//
// No undo may end a hold that the application has got. So a request that can return an existing hold first waits for the running
// releases of its name: a keepalive, a wait with a ticket, or an acquire with the application's request_id. If it finds the
// hold of an unanswered acquire, it also waits for that answer; see exchangeSettled.
func (run *appRun) approveGrant(ctx context.Context, p *proxyRequest, reports []holdReport) error {
	session, err := run.sidecar.sessions.find(cmp.Or(reports[0].Session, p.namedSession()))
	switch {
	case err != nil:
		return cmp.Or(context.Cause(run.ctx), err)
	case session == nil:
		run.holds.noteForeignGrant(p, reports)
		if p.undo == nil {
			return nil
		}
		return context.Cause(ctx) // the sidecar undoes the request of a caller that has left
	}
	var grants []grantedHold
	for _, r := range reports {
		kind := run.holds.kindOfHold(p, &r)
		if r.State != "held" {
			run.enqueued.CompareAndSwap(false, r.State == "waiting")
			continue
		}
		if c := run.sidecar.findClaim(r.Name); c != nil && kind != Semaphore { // a claim watches its own hold
			if !p.changesNothing() {
				continue
			}
			if err := run.refuseSurvivor(ctx); err != nil {
				return err
			}
			ttl := max(session.TTL(), time.Duration(r.TTLMS)*time.Millisecond) // a keepalive can raise it
			if !c.confirmKeepAlive(r.Token, time.Now().Add(ttl)) {
				return cmp.Or(context.Cause(run.ctx), errSteppedDown)
			}
			continue
		}
		grants = append(grants, grantedHold{kind, &r})
	}
	watched, err := run.watchAll(ctx, p, session, grants)
	// To start a watch can take as long as a failover, so these checks come last.
	return run.holds.deliver(p, watched, func() error {
		for _, t := range watched {
			err = cmp.Or(err, t.hold.Err())
		}
		if _, lost := errors.AsType[*sdk.LostError](err); lost || errors.Is(err, sdk.ErrReleased) {
			err = fmt.Errorf("%w: %w", errHoldLost, err)
		} else if err != nil && !errors.Is(err, errCannotLimit) {
			err = &uncertainError{fmt.Errorf("watch the hold: %w", err)}
		}
		if session.Err() != nil {
			err = errSessionLost
		}
		if err := cmp.Or(context.Cause(run.ctx), context.Cause(ctx), err); err != nil {
			return err
		}
		if !run.app.IsPresent() { // the caller may be the next process, whose hold would end with this run
			return errAppInDoubt
		}
		err = p.deliverInLedger(reports)
		if err != nil && !p.changesNothing() {
			return &uncertainError{err}
		}
		return err
	})
}

// A grantedHold is a hold in a member's response that the sidecar must watch.
type grantedHold struct {
	kind   Kind
	report *holdReport
}

// watchAll starts to watch the holds of one response, and returns those that it watches. The leader may have to confirm
// each, and the locks stay unused meanwhile, so the watches start together.
func (run *appRun) watchAll(ctx context.Context, p *proxyRequest, s *sdk.Session, grants []grantedHold) ([]*trackedHold, error) {
	watched, errs := make([]*trackedHold, len(grants)), make([]error, len(grants))
	var wg sync.WaitGroup
	for i, g := range grants {
		start := func() { watched[i], errs[i] = run.watch(ctx, p, s, g) }
		if i < len(grants)-1 {
			wg.Go(start)
		} else {
			start() // most responses have one hold, which needs no goroutine
		}
	}
	wg.Wait()
	return slices.DeleteFunc(watched, func(t *trackedHold) bool { return t == nil }), cmp.Or(errs...)
}

// watch is [requestHolds.track], and also starts the hold's max_hold.
func (run *appRun) watch(ctx context.Context, p *proxyRequest, s *sdk.Session, g grantedHold) (*trackedHold, error) {
	r := g.report
	maxHold := cmp.Or(p.maxHold, p.inLedger.MaxHoldOf(r.contender()))
	t, err := run.holds.track(ctx, p, g.kind, r, s, maxHold)
	switch {
	case err != nil:
		return nil, err
	case maxHold > 0:
		run.holds.limit(t, maxHold)
	case !run.holds.isDelivered(holdKey{r.Name, r.Token}):
		run.sidecar.warnOfUnlimitedHold()
	}
	return t, nil
}
