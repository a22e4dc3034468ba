package sidecar

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/attempt"
)

// A lookup asks a member whether a request still waits. Lookups have connections of their own, which a repetition neither
// takes nor closes. So while some hang at a failed member, those that have led to a healthy one serve all other lookups.

const (
	maxLookupTime  = 2 * time.Second // between two lookups for one waiter, and for the answer to one
	maxOpenLookups = 4               // for one waiter
	maxAllLookups  = 32              // that are open for all waiters; each needs a connection, and further ones wait
)

// waiterLookups is the state of the lookups for one attempt. A lookup can reach the failed member too. So each check asks
// again until a member answers, and the earlier lookups stay open, because their members may only be slow.
type waiterLookups struct {
	// next is the age of the attempt from which a lookup is due.
	next time.Duration

	// open counts the lookups that have not ended.
	open atomic.Int32

	// queued is true while one of them waits for a slot.
	queued atomic.Bool

	// answers receives their results.
	answers chan waitState
}

// A waitState is a member's answer to a lookup.
type waitState struct {
	// stopped is the result of hasStoppedWaiting.
	stopped bool

	// grace is the time for which a healthy member's response to the request may still be on its way.
	grace time.Duration
}

// startLookup asks in the background, unless the attempt has enough open lookups.
func (u *upstream) startLookup(ctx context.Context, endpoint string, p *proxyRequest, lookups *waiterLookups) {
	if lookups.open.Load() < maxOpenLookups && !lookups.queued.Swap(true) {
		lookups.open.Add(1)
		go u.lookUpWaiter(ctx, endpoint, p, lookups) // ends within maxLookupTime of ctx
	}
}

// lookUpWaiter sends one lookup, and sends its answer, if any, to lookups.answers.
func (u *upstream) lookUpWaiter(ctx context.Context, endpoint string, p *proxyRequest, lookups *waiterLookups) {
	defer lookups.open.Add(-1)
	select {
	case u.lookupSlots <- struct{}{}:
		lookups.queued.Store(false)
	case <-ctx.Done():
		return
	}
	ask, cancel := context.WithTimeout(u.running, maxLookupTime) // not ctx, whose end would close the connection
	defer cancel()
	began := time.Now()
	stopped, err := u.hasStoppedWaiting(ask, endpoint, p)
	if errors.Is(err, errNoMember) {
		u.lookupClient.CloseIdleConnections() // one of them leads to that member
	}
	<-u.lookupSlots
	if err != nil {
		<-ask.Done() // members that reject lookups get no more of them than silent ones
		return
	}
	slow := max(time.Since(began), time.Duration(u.slowAnswer.Load()))
	select {
	case lookups.answers <- waitState{stopped, min(max(checkInterval, slowAnswerFactor*slow), maxLookupTime)}:
	case <-ctx.Done():
	}
}

// hasStoppedWaiting reports whether a member says that the request is not waiting: it has not arrived, or has its
// result. The lookup needs no commit. The result is false for requests that have no such lookup.
func (u *upstream) hasStoppedWaiting(ctx context.Context, endpoint string, p *proxyRequest) (bool, error) {
	lookup := &proxyRequest{method: p.method, path: p.path, session: p.session}
	switch {
	case p.route.lookup == withoutWait:
	case p.route.lookup == byKeepAlive && p.namedSession() == p.session:
		lookup.path = p.withAction("keepalive")
		lookup.add("session", p.session)
	default:
		return false, nil
	}
	resp, err := u.send(ctx, u.lookupClient, endpoint, lookup)
	if err != nil {
		return false, err
	}
	if isTemporary(resp) { // a member without a quorum does not know
		return false, errNoMember
	}
	var answer struct {
		holdReport
		Code string `json:"code"`
	}
	_ = json.Unmarshal(resp.body, &answer) // a load balancer may answer without JSON
	own := cmp.Or(p.sharedUUID(), attempt.UUIDFor(p.text("request_id")))
	if p.route.lookup == byKeepAlive && answer.Ticket != "" && answer.contender().UUID != own {
		return false, nil // the hold of another request, for which this one waits
	}
	return resp.status == http.StatusOK || answer.Code == "not_held" || answer.Code == "no_ticket" || answer.Code == "session_lost", nil
}
