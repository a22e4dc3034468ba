package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sidecar/internal/ledger"
	"github.com/lockkeeper/lockkeeper/sidecar/internal/presence"
)

type holdKey struct {
	name  string
	token int64
}

// A trackedHold is a hold that a request has acquired, with the SDK's hold that watches it. requestHolds.mu guards the
// fields from delivered on.
type trackedHold struct {
	kind      Kind
	hold      *sdk.Hold
	ticket    ticket
	ended     chan struct{} // closed when it is no longer tracked
	delivered bool          // a response has returned it to the application
	revoked   bool          // the sidecar has reported it as lost, in a drain or for max_hold

	limit     *time.Timer // fires at limitEnd, and again after the grace; nil: it has no max_hold
	limitEnd  time.Time
	maxHold   time.Duration
	isOverdue bool // it has reached limitEnd, and stays only for the grace
}

func (t *trackedHold) key() holdKey { return holdKey{t.hold.Name(), int64(t.hold.Token())} }

func (t *trackedHold) event(event, why string) Event {
	return Event{Event: event, Kind: t.kind, Name: t.hold.Name(), Token: int64(t.hold.Token()), Why: why}
}

// requestHolds tracks the holds (locks, leadership, permits) that requests of the application have acquired. It
// learns of them from the members' responses to these requests.
type requestHolds struct {
	sidecar *sidecar
	ledger  atomic.Pointer[sessionLedger] // of the latest session; nil before the first
	app     *presence.Instance

	mu         sync.Mutex
	tracked    map[holdKey]*trackedHold
	starting   map[holdKey]int            // the number of starting watches of each hold that is not tracked yet
	candidates map[ticket]holdKey         // the session's candidates and leaders, by ticket; see kindOfHold
	releases   map[chan struct{}][]string // the names of each running release, by a channel that is closed afterwards
	pending    map[string][]*pendingGrant // by name
	overdue    recentHolds                // holds that have reached their max_hold
	inGrace    map[holdKey]*trackedHold   // those of them whose grace still runs
	plain      recentHolds                // holds and waiters in the application's own sessions that are not reentrant
}

func newRequestHolds(s *sidecar, app *presence.Instance) *requestHolds {
	return &requestHolds{
		sidecar: s, tracked: map[holdKey]*trackedHold{}, candidates: map[ticket]holdKey{}, releases: map[chan struct{}][]string{},
		pending: map[string][]*pendingGrant{}, inGrace: map[holdKey]*trackedHold{}, starting: map[holdKey]int{}, app: app,
	}
}

// A holdReport is the part of a member's response that describes holds.
type holdReport struct {
	Name     string       `json:"name"`
	Session  string       `json:"session"`
	Token    int64        `json:"token"`
	State    string       `json:"state"`
	Ticket   ticket       `json:"ticket"`
	TTLMS    int64        `json:"ttl_ms"`
	Deadline time.Time    `json:"deadline"`
	AfterMS  int64        `json:"deadline_after_ms"`
	Permits  int          `json:"permits"`
	Count    int          `json:"count"` // of the acquires of a reentrant hold
	Repeated bool         `json:"repeated"`
	Holds    []holdReport `json:"holds"`    // if the request was for several locks: one for each
	Released []holdReport `json:"released"` // the same for a release of several locks

	epoch restframe.Epoch // of the response
}

func (r *holdReport) contender() ledger.Contender {
	return ledger.Contender{Name: r.Name, UUID: attempt.UUIDOf(r.Ticket.znode()), Permits: r.Permits > 0}
}

// parseReports returns a report for each name of a successful response, and at least one.
func parseReports(body []byte) []holdReport {
	var report holdReport
	_ = json.Unmarshal(body, &report) // the empty report names no hold
	if several := slices.Concat(report.Holds, report.Released); len(several) > 0 {
		return several
	}
	return []holdReport{report}
}

// noteRelease stops tracking the holds that a successful request has ended.
func (h *requestHolds) noteRelease(p *proxyRequest, reports []holdReport) {
	if p.isForced() {
		return // the holder may be another thread, so it needs the member's report of the loss
	}
	for _, r := range reports {
		h.kindOfHold(p, &r) // forgets a candidate's ticket
		switch {
		case p.route.effect == handsOver:
			h.handedOver(&r)
		case r.State == "released":
			h.untrack(holdKey{r.Name, r.Token}, "")
		}
	}
}

// handedOver handles the response to a hand-over. It has the token of the new term, so all earlier terms have ended.
func (h *requestHolds) handedOver(next *holdReport) {
	h.mu.Lock()
	tracked := maps.Clone(h.tracked)
	h.endAdoptionsLocked(next.Name, func(r *holdReport) bool { return r.Token < next.Token && r.Permits == 0 })
	h.mu.Unlock()
	for key, t := range tracked {
		if key.name == next.Name && key.token < next.Token && t.kind != Semaphore {
			h.untrack(key, "")
		}
	}
}

// kindOfHold returns the kind of a reported hold or waiter. A ticket
// identifies a place in a queue. Neither the path /v1/tickets/… nor the response shows whether that queue is an
// election's or a lock's, so kindOfHold remembers the tickets of elections until their candidates have left.
func (h *requestHolds) kindOfHold(p *proxyRequest, r *holdReport) Kind {
	if r.Permits > 0 {
		return Semaphore
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	kind, ticket := p.route.kind, p.ticket
	if _, known := h.candidates[ticket]; known {
		kind = Election
		if r.State == "released" {
			delete(h.candidates, ticket)
		} else {
			h.candidates[ticket] = holdKey{r.Name, r.Token} // a hand-over changes the token, but the ticket stays valid
		}
	}
	if kind == Election && r.Ticket != "" {
		h.candidates[r.Ticket] = holdKey{r.Name, r.Token}
	}
	if len(h.candidates) > max(maxCandidates, h.sidecar.cfg.Limits.MaxHolds) {
		h.forgetOldestCandidateLocked()
	}
	return kind
}

// maxCandidates limits the remembered tickets of elections, unless Limits.MaxHolds is higher. The sidecar does not see the end
// of a waiter that is removed by force or at a member. If a forgotten candidate leads, its events have the kind of a lock.
const maxCandidates = 4096

func (h *requestHolds) forgetOldestCandidateLocked() {
	var oldest ticket
	lowest := int64(math.MaxInt64)
	for t, key := range h.candidates {
		if key.token < lowest {
			oldest, lowest = t, key.token
		}
	}
	delete(h.candidates, oldest)
}

// forgetCandidates forgets the candidates of a session that has ended.
func (h *requestHolds) forgetCandidates() {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.candidates)
}

// removeLocked removes a hold or a candidate that has ended.
func (h *requestHolds) removeLocked(key holdKey) {
	if t := h.tracked[key]; t != nil {
		close(t.ended)
		if t.limit != nil {
			t.limit.Stop()
		}
	}
	delete(h.tracked, key)
	delete(h.inGrace, key)
	h.endAdoptionsLocked(key.name, func(r *holdReport) bool { return r.Token == key.token })
	h.plain.remove(key)
	if l := h.ledger.Load(); l != nil {
		l.NoteEnd(key.name, key.token)
	}
	maps.DeleteFunc(h.candidates, func(_ ticket, candidate holdKey) bool { return candidate == key })
}

// reserve counts a hold against Limits.MaxHolds while its watch starts, unless the hold is tracked already or the limit is
// reached. Several responses can report the same hold, and share its reservation.
func (h *requestHolds) reserve(key holdKey) (known *trackedHold, full bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.tracked[key]; t != nil {
		return t, false
	}
	if h.starting[key] == 0 && len(h.tracked)+len(h.starting) >= h.sidecar.cfg.Limits.MaxHolds {
		return nil, true
	}
	h.starting[key]++
	return nil, false
}

// unreserveLocked undoes reserve. A hold that is tracked needs no reservation any more.
func (h *requestHolds) unreserveLocked(key holdKey) {
	h.starting[key]--
	if h.starting[key] <= 0 || h.tracked[key] != nil {
		delete(h.starting, key)
	}
}

// track starts watching a hold in the answer to p, unless it is tracked already. It returns nil if Limits.MaxHolds is reached,
// and for a hold with a maxHold also an error.
func (h *requestHolds) track(
	ctx context.Context, p *proxyRequest, kind Kind, r *holdReport, s *sdk.Session, maxHold time.Duration,
) (*trackedHold, error) {
	key := holdKey{r.Name, r.Token}
	known, full := h.reserve(key)
	if known != nil {
		return known, nil
	}
	if full && maxHold > 0 {
		return nil, errCannotLimit
	}
	if full {
		h.sidecar.log.Error("too many holds: the application will not be notified if it loses this lock", "name", key.name, "max-holds", h.sidecar.cfg.Limits.MaxHolds)
		return nil, nil
	}
	pending, sent := h.beginAdoption(p, r)
	hold, err := s.Adopt(ctx, key.name, sdk.Token(key.token), r.Permits, sdk.WithNewGrant(sent), sdk.OnState(skipFirstHeld(h.onState)))
	h.mu.Lock()
	defer h.mu.Unlock()
	defer h.unreserveLocked(key)
	if err != nil {
		return nil, err
	}
	if pending.ended { // the answer to its release has overtaken that of Adopt
		hold.Orphan()
	}
	if err := hold.Err(); err != nil { // onState has not found it in h.tracked
		return nil, err
	}
	if h.tracked[key] == nil { // else another response has reported the same hold
		h.tracked[key] = &trackedHold{kind: kind, hold: hold, ticket: r.Ticket, ended: make(chan struct{})}
	}
	return h.tracked[key], nil
}

// deliver records that the application gets the holds, unless one has reached its max_hold or check fails. No hold's end is
// handled meanwhile, so check sees each loss, or the application gets its event.
func (h *requestHolds) deliver(p *proxyRequest, holds []*trackedHold, check func() error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := time.Now()
	if slices.ContainsFunc(holds, func(t *trackedHold) bool { return t.isOverdue }) {
		return errMaxHold
	}
	if err := check(); err != nil {
		return err
	}
	for _, t := range holds {
		if t.limit != nil && (!t.delivered || p.route.effect.joinsQueue()) { // the caller counts from this answer
			t.limitEnd = now.Add(t.maxHold)
			t.limit.Reset(t.maxHold)
		}
		if t.limit != nil {
			p.limits = append(p.limits, holdLimit{t.hold.Name(), t.limitEnd, t.limitEnd.Sub(now)})
		}
		t.delivered = true
	}
	return nil
}

// isDelivered reports whether a response has returned the hold to the application.
func (h *requestHolds) isDelivered(key holdKey) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.tracked[key]
	return t != nil && t.delivered || h.plain.has(key)
}

// otherDelivered returns the ticket of a hold that the application has got besides the reported one, of the same name, kind
// and session, or "".
func (h *requestHolds) otherDelivered(r *holdReport) ticket {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, t := range h.tracked {
		same := key.name == r.Name && t.ticket.part(ticketSession) == r.Session && (t.kind == Semaphore) == (r.Permits > 0)
		if same && t.delivered && key.token != r.Token {
			return t.ticket.withoutEntry() // that acquire may be released
		}
	}
	return ""
}

// noteForeignGrant records the answer to a request in one of the application's own sessions.
func (h *requestHolds) noteForeignGrant(p *proxyRequest, reports []holdReport) {
	if !p.route.effect.joinsQueue() || p.isTrue("reentrant") {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range reports {
		h.plain.add(holdKey{r.Name, r.Token}, h.sidecar.cfg.Limits.MaxHolds)
	}
}

// tokenNamesOneAcquire reports whether a request has a token whose hold is known not to be reentrant, or ends as a whole.
func (h *requestHolds) tokenNamesOneAcquire(p *proxyRequest) bool {
	token, err := strconv.ParseInt(p.text("token"), 10, 64)
	if err != nil || p.isForced() || p.route.kind == Semaphore {
		return err == nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.ledger.Load()
	return !slices.ContainsFunc(p.names, func(name string) bool {
		if t := h.tracked[holdKey{name, token}]; t != nil {
			return t.ticket.part(ticketEntry) != ""
		}
		if p.namedSession() != l.session.ID().String() {
			return !h.plain.has(holdKey{name, token}) // the application may have acquired it at a member
		}
		return l.MayBeReentrant(name)
	})
}

// skipFirstHeld drops the first state of a hold if it is Held: that one reports the grant, not a renewal.
func skipFirstHeld(f func(*sdk.Hold, sdk.State)) func(*sdk.Hold, sdk.State) {
	started := false // the SDK calls back for one state at a time
	return func(h *sdk.Hold, s sdk.State) {
		first := !started
		started = true
		if !first || s != sdk.Held {
			f(h, s)
		}
	}
}

// onState publishes an event for a change of a hold's state.
func (h *requestHolds) onState(hold *sdk.Hold, state sdk.State) {
	key := holdKey{hold.Name(), int64(hold.Token())}
	if err := hold.Session().Err(); errors.Is(err, sdk.ErrReleased) && errors.Is(hold.Err(), err) {
		return // a drain has orphaned the session, and waits for the release; or the run is over
	}
	switch state {
	case sdk.Jeopardy, sdk.Held:
		h.mu.Lock()
		defer h.mu.Unlock()
		if t := h.tracked[key]; t != nil && !t.revoked && h.app.IsPresent() { // a survivor gets no confirmation
			h.sidecar.notifier.publish(t.event(state.String(), "")) // the events have the names of these states
		}
	case sdk.Lost:
		if isMissing(hold) { // the SDK client can find a hold missing before the response to its release arrives
			_ = h.awaitReleases(context.Background(), []string{key.name})
		}
		h.untrack(key, hold.Err().Error())
	default: // released
		h.untrack(key, "")
	}
}

// isMissing reports whether a hold has ended because the cluster no longer has it, without a report of a loss.
func isMissing(hold *sdk.Hold) bool {
	lost, ok := errors.AsType[*sdk.LostError](hold.Err())
	return ok && lost.Cause == sdk.CauseUnknown
}

// untrack stops watching a hold that has ended. If lostBecause is not empty, and the application believes in the hold, untrack
// reports the loss.
func (h *requestHolds) untrack(key holdKey, lostBecause string) {
	h.mu.Lock()
	t := h.tracked[key]
	h.removeLocked(key)
	if t != nil && t.delivered && !t.revoked && lostBecause != "" {
		h.sidecar.notifier.publishLoss(h.app, t.event(Lost, lostBecause))
	}
	h.mu.Unlock()
	if t != nil {
		t.hold.Orphan() // ends the watch without another release
	}
}

// A holdView is a hold in the response of GET /state.
type holdView struct {
	Kind     Kind   `json:"kind"`
	Name     string `json:"name"`
	Token    int64  `json:"token"`
	State    string `json:"state"`
	Deadline string `json:"deadline,omitempty"`
	Permits  int    `json:"permits,omitempty"`
}

func newHoldView(kind Kind, h *sdk.Hold) holdView {
	v := holdView{Kind: kind, Name: h.Name(), Token: int64(h.Token()), State: h.State().String(), Permits: h.Permits()}
	if at := h.Deadline(); !at.IsZero() {
		v.Deadline = at.UTC().Format(timeLayout)
	}
	return v
}

func (h *requestHolds) list() []holdView {
	h.mu.Lock()
	views := make([]holdView, 0, len(h.tracked))
	for _, t := range h.tracked {
		view := newHoldView(t.kind, t.hold)
		if t.limit != nil && t.limitEnd.Before(t.hold.Deadline()) {
			view.Deadline = t.limitEnd.UTC().Format(timeLayout)
		}
		if t.revoked {
			view.State, view.Deadline = Lost, ""
		}
		views = append(views, view)
	}
	h.mu.Unlock()
	slices.SortFunc(views, func(a, b holdView) int { return strings.Compare(a.Name, b.Name) })
	return views
}
