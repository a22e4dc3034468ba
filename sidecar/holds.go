package sidecar

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/lockkeeper/lockkeeper/sdk"
)

type holdKey struct {
	name  string
	token int64
}

// A trackedHold is a hold that a request has acquired, with the SDK's hold that watches it.
type trackedHold struct {
	kind     Kind
	hold     *sdk.Hold
	released *atomic.Bool // a response has shown that the application has released it
}

// requestHolds tracks the holds (locks, leadership, permits) that requests of the application have acquired. It
// learns of them from the members' responses to these requests.
type requestHolds struct {
	sidecar   *sidecar
	reentrant atomic.Bool // the application has asked for a reentrant lock

	mu         sync.Mutex
	tracked    map[holdKey]trackedHold
	candidates map[string]holdKey     // the session's candidates and leaders, by ticket; see kindOfHold
	releases   map[chan struct{}]bool // for each running request that may end a hold, a channel that is closed afterwards
}

func newRequestHolds(s *sidecar) *requestHolds {
	return &requestHolds{sidecar: s, tracked: map[holdKey]trackedHold{}, candidates: map[string]holdKey{}, releases: map[chan struct{}]bool{}}
}

// A holdReport is the part of a member's response that describes holds.
type holdReport struct {
	Name     string       `json:"name"`
	Session  string       `json:"session"`
	Token    int64        `json:"token"`
	State    string       `json:"state"`
	Ticket   string       `json:"ticket"`
	Permits  int          `json:"permits"`
	Holds    []holdReport `json:"holds"`    // if the request was for several locks: one for each
	Released []holdReport `json:"released"` // the same for a release of several locks
}

// update reads the response to a successful request. It starts tracking the holds that the request has
// acquired, and stops tracking those that it has released. ticket is empty unless the request was sent to
// /v1/tickets/….
func (h *requestHolds) update(ctx context.Context, kind Kind, ticket string, body []byte, s *sdk.Session) {
	var report holdReport
	if json.Unmarshal(body, &report) != nil {
		return
	}
	for _, r := range append(append([]holdReport{report}, report.Holds...), report.Released...) {
		key := holdKey{r.Name, r.Token}
		kind := h.kindOfHold(kind, ticket, &r, s)
		switch {
		case r.Token == 0 || r.Name == "": // no hold, for example a double barrier
		case kind != Semaphore && h.sidecar.isClaimed(r.Name): // a configured lock or election, whose claim watches the hold
		case r.State == "held":
			if r.Session == "" || r.Session == s.ID().String() { // else the request has named a session that is not the sidecar's
				h.track(ctx, kind, key, r.Permits, s)
			}
		case r.State == "released":
			h.untrack(key)
		}
	}
}

// handedOver is update for a hand-over. Its response has the token of the new term, so all earlier terms have ended.
func (h *requestHolds) handedOver(body []byte) {
	var next holdReport
	if json.Unmarshal(body, &next) != nil {
		return
	}
	h.mu.Lock()
	tracked := maps.Clone(h.tracked)
	h.mu.Unlock()
	for key, t := range tracked {
		if key.name == next.Name && key.token < next.Token && t.kind != Semaphore {
			h.untrack(key)
		}
	}
}

// kindOfHold returns the kind of a reported hold or waiter. kind is what kindOf derived from the path. A ticket
// identifies a place in a queue. Neither the path /v1/tickets/… nor the response shows whether that queue is an
// election's or a lock's, so kindOfHold remembers the tickets of elections until their candidates have left.
func (h *requestHolds) kindOfHold(kind Kind, ticket string, r *holdReport, s *sdk.Session) Kind {
	if r.Permits > 0 {
		return Semaphore
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, known := h.candidates[ticket]; known {
		kind = Election
		if r.State == "released" {
			delete(h.candidates, ticket)
		} else {
			h.candidates[ticket] = holdKey{r.Name, r.Token} // a hand-over changes the token, but the ticket stays valid
		}
	}
	if kind == Election && r.Ticket != "" && r.Session == s.ID().String() {
		h.candidates[r.Ticket] = holdKey{r.Name, r.Token}
	}
	return kind
}

// forgetCandidates forgets the candidates of a session that has ended.
func (h *requestHolds) forgetCandidates() {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.candidates)
}

// removeLocked removes a hold or a candidate that has ended.
func (h *requestHolds) removeLocked(key holdKey) {
	delete(h.tracked, key)
	maps.DeleteFunc(h.candidates, func(_ string, candidate holdKey) bool { return candidate == key })
}

// track starts watching a hold, unless it is tracked already or Limits.MaxHolds is reached. permits is 0 for a lock.
func (h *requestHolds) track(ctx context.Context, kind Kind, key holdKey, permits int, s *sdk.Session) {
	h.mu.Lock()
	_, known := h.tracked[key]
	full := len(h.tracked) >= h.sidecar.cfg.Limits.MaxHolds
	h.mu.Unlock()
	if known {
		return
	}
	if full {
		h.sidecar.log.Error("too many holds: the application will not be notified if it loses this lock", "name", key.name, "max-holds", h.sidecar.cfg.Limits.MaxHolds)
		return
	}
	released := new(atomic.Bool)
	onState := func(hold *sdk.Hold, state sdk.State) {
		if state == sdk.Lost && isMissing(hold) {
			h.awaitReleases() // the SDK client can find a hold missing before the response to its release arrives
		}
		if !released.Load() {
			h.onState(kind, key, hold, state)
		}
	}
	hold, err := s.Adopt(ctx, key.name, sdk.Token(key.token), permits, sdk.OnState(skipFirstHeld(onState)))
	if ctx.Err() != nil {
		return // the application's run is over, and its session with it
	}
	if err != nil {
		h.sidecar.notifier.publish(Event{Event: Lost, Kind: kind, Name: key.name, Token: key.token, Why: err.Error()})
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if hold.Err() == nil { // else there is nothing left to track
		h.tracked[key] = trackedHold{kind, hold, released}
	}
}

// isTracked reports whether a response has returned the hold to the application.
func (h *requestHolds) isTracked(key holdKey) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, tracked := h.tracked[key]
	return tracked
}

// onlyToken returns the token of the hold with that name. It returns 0 if there is none, or more than one.
func (h *requestHolds) onlyToken(name string) (token int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key := range h.tracked {
		switch {
		case key.name != name: // another lock
		case token != 0:
			return 0
		default:
			token = key.token
		}
	}
	return token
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
func (h *requestHolds) onState(kind Kind, key holdKey, hold *sdk.Hold, state sdk.State) {
	e := Event{Kind: kind, Name: key.name, Token: key.token}
	switch state {
	case sdk.Jeopardy:
		e.Event = Jeopardy
	case sdk.Held:
		e.Event = Held
	case sdk.Lost:
		e.Event, e.Why = Lost, hold.Err().Error()
		h.remove(key)
	default: // released
		h.remove(key)
		return
	}
	h.sidecar.notifier.publish(e)
}

// beginRelease records a request that may end a hold. Call done after update has seen the response.
func (h *requestHolds) beginRelease() (done func()) {
	finished := make(chan struct{})
	h.mu.Lock()
	defer h.mu.Unlock()
	h.releases[finished] = true
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.releases, finished)
		close(finished)
	}
}

// awaitReleases waits for the requests that beginRelease has recorded so far.
func (h *requestHolds) awaitReleases() {
	h.mu.Lock()
	running := slices.Collect(maps.Keys(h.releases))
	h.mu.Unlock()
	for _, finished := range running {
		<-finished
	}
}

// isMissing reports whether a hold has ended because the cluster no longer has it, without a report of a loss.
func isMissing(hold *sdk.Hold) bool {
	lost, ok := errors.AsType[*sdk.LostError](hold.Err())
	return ok && lost.Cause == sdk.CauseUnknown
}

func (h *requestHolds) remove(key holdKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.removeLocked(key)
}

// untrack stops watching a hold that the application has released.
func (h *requestHolds) untrack(key holdKey) {
	h.mu.Lock()
	t, known := h.tracked[key]
	h.removeLocked(key)
	h.mu.Unlock()
	if known {
		t.released.Store(true)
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
		views = append(views, newHoldView(t.kind, t.hold))
	}
	h.mu.Unlock()
	slices.SortFunc(views, func(a, b holdView) int { return strings.Compare(a.Name, b.Name) })
	return views
}
