//go:build linux

package holds

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
)

// applicationActions are the steps of an application behind a sidecar, and the sidecar's faults.
var applicationActions = []action{
	{"sidecar: acquire a lock", locks, 16, askFor(locks, "/v1/locks/{name}/acquire")},
	{"sidecar: acquire several locks", locks, 8, askFor(locks, "/v1/multilocks/acquire")},
	{"sidecar: acquire permits", semaphores, 24, askFor(semaphores, "/v1/semaphores/{name}/acquire")},
	{"sidecar: campaign", elections, 24, askFor(elections, "/v1/elections/{name}/campaign")},
	{"sidecar: enqueue for a lock", locks, 8, askFor(locks, "/v1/locks/{name}/enqueue")},
	{"sidecar: enqueue for permits", semaphores, 12, askFor(semaphores, "/v1/semaphores/{name}/enqueue")},
	{"sidecar: enqueue a candidate", elections, 8, askFor(elections, "/v1/elections/{name}/enqueue")},
	{"sidecar: wait for a ticket", queues, 10, about(idle((*order).hasTicket), awaitTicket)},
	{"sidecar: repeat a request", queues, 10, about(idle((*order).hasID), repeat)},
	{"sidecar: repeat a granted request", queues, 30, about(idle((*order).isGrantedWithID), repeat)},
	{"sidecar: retry at a member", queues, 20, about(idle((*order).namesSession), retryAtMember)},
	{"sidecar: wait for a ticket at a member", queues, 10, about(idle((*order).hasTicket), awaitTicketAtMember)},
	{"sidecar: keep a hold alive", queues, 20, about(idle((*order).isGranted), keepAlive)},
	{"sidecar: release", queues, 16, about(idle(anyOrder), giveBack)},
	{"sidecar: forget a failed request", queues, 30, about(idle((*order).hasOnlyID), forget)},
	{"sidecar: leave a request", queues, 6, cancelCall},
	{"sidecar: delay answers", queues, 10, delayAnswers},
	{"sidecar: a member lags", queues, 4, lagMember},
	{"sidecar: a release overtakes its grant", queues, 5, race(releaseBeforeGrant)},
	{"sidecar: a loss overtakes its grant", queues, 6, race(loseBeforeGrant)},
	{"sidecar: a wait ends while its member lags", queues, 4, race(grantAfterWait)},
	{"sidecar: the stream is replaced at a grant", queues, 4, race(replaceAtGrant)},
	{"sidecar: a grant overtakes the attach", queues, 4, race(grantBeforeAttach)},
	{"sidecar: a loss overtakes the attach", queues, 6, race(loseBeforeAttach)},
	{"sidecar: lose the session", queues, 4, loseSession},
	{"sidecar: stop", queues, 10, stopSidecar},
	{"sidecar: the heartbeat is missing", queues, 8, raiseDoubt},
	{"sidecar: retry at a member during a drain", queues, 2, retryDuringDrain},
	{"sidecar: wait for a ticket at a member during a drain", queues, 2, awaitTicketDuringDrain},
}

// An application is the program of a sequence that uses a sidecar instead of the SDK. sequence.mu guards the fields
// from process on.
type application struct {
	sidecar
	limited     bool   // the sidecar watches only one hold
	explicit    bool   // it sends the optional fields with their defaults, as generated clients do
	idPercent   int    // the share of its requests that have their own request_id
	ownSession  string // which the application has opened at a member
	heartbeat   string // the file of --app-heartbeat; empty: --app-always
	stopTimeout time.Duration
	events      sync.WaitGroup
	starting    sync.RWMutex // keeps requests from a new sidecar until the application reads its events

	process *exec.Cmd
	fault   *call  // the last one that has cut off or stopped the sidecar
	stopped bool   // the sequence is over, so faults start no further calls
	session string // the sidecar's, from the last answer that has shown one; it may have ended
	orders  []*order
	lost    map[holdKey]bool
	overdue map[string]string     // for the tag of each waiter of a session that the sidecar has given up, that session
	awaited map[holdKey]time.Time // until when a draining sidecar must keep a hold that is not released
}

type holdKey struct {
	name  string
	token int64
}

func (e entry) key() holdKey { return holdKey{e.Name, e.Token} }

// An order is a request of the application that acquires, and its results.
type order struct {
	path  string
	body  fields
	tag   string
	names []string

	session    string // that its requests name; empty: none
	ownSession bool   // that session is the application's, and not the sidecar's

	maxHold  time.Duration // 0: no limit
	created  time.Time     // max_hold counts from a later time
	answered time.Time     // when its last acquire returned; max_hold counts from an earlier time
	promises []promise

	place    entry   // the answer to an enqueue
	holds    []entry // all that answers have granted
	busy     bool    // a call uses it
	released bool    // its release has begun
	direct   bool    // a member has returned one of its holds, so the sidecar may not watch it
}

func (o *order) token() int64 {
	if len(o.holds) > 0 {
		return o.holds[0].Token
	}
	return o.place.Token
}

func anyOrder(*order) bool           { return true }
func (o *order) hasID() bool         { return o.body["request_id"] != nil }
func (o *order) hasTicket() bool     { return o.place.Ticket != "" }
func (o *order) hasOwnSession() bool { return o.ownSession }
func (o *order) namesSession() bool  { return o.session != "" }

func (o *order) isGranted() bool       { return len(o.holds) > 0 }
func (o *order) isGrantedWithID() bool { return o.hasID() && o.isGranted() }

func (o *order) hasOnlyID() bool {
	return o.hasID() && len(o.holds) == 0 && !o.hasTicket() && !o.namesSession()
}

// isIntact reports whether no step has ended another client's hold or wait at the order's names.
func (s *sequence) isIntact(o *order) bool {
	return !slices.ContainsFunc(o.names, func(name string) bool { return s.disturbed[name] })
}

func idle(matches func(*order) bool) func(*sequence) []*order {
	return func(s *sequence) []*order {
		return where(s.app.orders, func(o *order) bool { return !s.app.stopped && !o.busy && !o.released && matches(o) })
	}
}

// startApplication starts the sequence's sidecar. The returned function ends all calls, and kills it.
func (s *sequence) startApplication() (stop func(), err error) {
	own, err := s.rest.OpenSession(context.Background(), time.Hour)
	if err != nil {
		return nil, err
	}
	s.proxy.sessions = append(s.proxy.sessions, own.Session)
	ports, releasePort, err := freeport.Reserve(1)
	if err != nil {
		return nil, err
	}
	s.app = &application{
		sidecar: sidecar(fmt.Sprint("127.0.0.1:", ports[0])), limited: s.chance(20), ownSession: own.Session,
		explicit: s.chance(50), idPercent: oneOf(s, 30, 30, 100), stopTimeout: oneOf(s, s.mode.ttl/3, time.Minute),
		lost: map[holdKey]bool{}, overdue: map[string]string{}, awaited: map[holdKey]time.Time{},
	}
	if s.chance(70) {
		s.app.heartbeat = filepath.Join(s.dir, own.Session)
	}
	if err := s.startSidecar(); err != nil {
		releasePort()
		return nil, err
	}
	return func() {
		s.locked(func() {
			s.app.stopped = true
			for _, c := range s.calls {
				c.cancel()
			}
		})
		s.running.Wait()
		kill(s.app.process)
		s.app.events.Wait()
		releasePort()
		_ = s.rest.CloseSession(context.Background(), own.Session) // a step may have closed it
	}, nil
}

func (s *sequence) startSidecar() error {
	s.app.starting.Lock()
	defer s.app.starting.Unlock()
	flags := []string{"--app-always"}
	if s.app.heartbeat != "" {
		flags = []string{"--app-heartbeat", s.app.heartbeat, "--app-heartbeat-age", "1h", "--app-every", "50ms"}
		if err := s.app.beat(); err != nil {
			return err
		}
	}
	flags = append(flags, "--ttl", s.mode.ttl.String(), "--stop-timeout", s.app.stopTimeout.String())
	if s.grace.explicit {
		flags = append(flags, "--grace", s.grace.length.String())
	}
	if s.app.limited {
		flags = append(flags, "--max-holds", "1")
	}
	process, err := s.app.start(s.binary, s.trace, s.proxy.endpoints, flags...)
	if err != nil {
		return err
	}
	follow, err := s.app.followEvents(func(event string, e entry) {
		if event == "lost" {
			s.lose(e)
		}
	})
	if err != nil {
		kill(process)
		return err
	}
	s.app.events.Go(follow)
	s.locked(func() { s.app.process = process })
	return nil
}

// applicationBeliefs is the part of beliefs for an application. session is the sidecar's current one.
func (s *sequence) applicationBeliefs(session string) (must, may []belief) {
	for _, o := range s.app.orders {
		// No event reports the end of a waiter, or of a hold that the sidecar does not watch.
		isSafe := func(e entry) bool { return !s.disturbed[e.Name] && (o.hasOwnSession() || e.Session == session) }
		named := o.hasID() || o.hasTicket() // the application can release it without a grant
		for _, h := range where(o.holds, func(h entry) bool { return !s.app.lost[h.key()] }) {
			b := belief{why: "the application believes in " + h.String(), names: []string{h.Name}, token: h.Token, state: held}
			if !named {
				may = append(may, b)
			}
			if watched := !s.app.limited && !o.hasOwnSession() && !o.direct; !o.released && (watched || isSafe(h)) {
				must = append(must, b)
			}
		}
		for _, name := range o.names {
			b := belief{why: "the application has the ticket " + o.place.String(), names: []string{name}, tag: o.tag}
			if named {
				may = append(may, b)
			}
			if o.hasTicket() && !o.released && isSafe(o.place) {
				must = append(must, b)
			}
		}
	}
	return must, may
}

func askFor(r recipe, route string) func(*sequence) {
	return func(s *sequence) {
		o := &order{tag: s.tag(), names: []string{s.name(r)}, created: time.Now()}
		o.path, o.body = strings.Replace(route, "{name}", o.names[0], 1), fields{"metadata": map[string]string{"step": o.tag}}
		switch {
		case r == semaphores:
			o.body["limit"], o.body["permits"] = permitLimit, oneOf(s, 1, 2)
		case r == elections:
			o.body["value"] = s.text()
		case strings.Contains(route, "multilocks"):
			o.names = append(o.names, s.prefix+"c")
			o.body["names"] = o.names
		default:
			o.body["mode"] = oneOf(s, "write", "write", readMode)
		}
		if s.app.explicit {
			addDefaults(route, o.body)
		}
		if s.chance(s.app.idPercent) {
			o.body["request_id"], o.body["attempt"] = s.prefix+o.tag, 0
			if s.chance(30) {
				o.session, o.ownSession = s.app.ownSession, true
			} else if s.chance(25) {
				o.session = s.app.session
			}
		}
		if !s.app.limited && !o.namesSession() && !strings.HasSuffix(route, "/enqueue") && s.chance(25) {
			o.maxHold = oneOf(s, s.mode.ttl/10, s.mode.ttl/2)
			o.body["max_hold"] = o.maxHold.String()
		}
		s.app.orders = append(s.app.orders, o)
		repeat(s, o)
	}
}

// addDefaults adds the optional fields that have a default in the OpenAPI description. Each order has its own wait and permits.
func addDefaults(path string, body fields) {
	switch {
	case strings.HasPrefix(path, "/v1/multilocks/"):
	case strings.HasSuffix(path, "/release"), strings.HasSuffix(path, "/resign"):
		body["force"] = false
	case strings.HasPrefix(path, "/v1/locks/"):
		body["reentrant"] = false
	case strings.HasPrefix(path, "/v1/elections/"):
		body["priority"] = 0
	}
}

// forget gives up an order without a release, as most programs do after a time-out.
func forget(s *sequence, o *order) {
	s.record("#" + o.tag)
	s.dropOrder(o)
}

func (s *sequence) dropOrder(o *order) {
	s.app.orders = where(s.app.orders, func(other *order) bool { return other != o })
}

// nextAttempt counts an attempt of the order, and returns its request. An enqueue ignores wait.
func (o *order) nextAttempt(wait string) question {
	if o.hasID() {
		o.body["attempt"] = o.body["attempt"].(int) + 1
	}
	body := maps.Clone(o.body)
	if o.namesSession() {
		body["session"] = o.session
	}
	if !strings.HasSuffix(o.path, "/enqueue") {
		body["wait"] = wait
	}
	return question{method: http.MethodPost, path: o.path, body: body}
}

func (o *order) ticketWait(wait string) question {
	return question{method: http.MethodGet, path: "/v1/tickets/" + o.place.Ticket + "?wait=" + wait}
}

// repeat sends the next attempt of an order.
func repeat(s *sequence, o *order) {
	w := &wait{}
	if !strings.HasSuffix(o.path, "/enqueue") {
		w = &wait{names: o.names, tag: o.tag}
	}
	s.pursue(o, o.nextAttempt(oneOf(s, "0", "50ms", "forever", "forever")), w)
}

func awaitTicket(s *sequence, o *order) {
	s.pursue(o, o.ticketWait(oneOf(s, "0", "forever", "forever")), &wait{names: o.names, tag: o.tag})
}

// pursue runs a request that may return a grant as the current step.
func (s *sequence) pursue(o *order, q question, w *wait) {
	o.busy, q.keepsReading = true, s.chance(50)
	limit := oneOf(s, time.Hour, time.Hour, time.Hour, time.Hour, 0, time.Millisecond, 5*time.Millisecond, 50*time.Millisecond)
	if o.isGrantedWithID() && s.chance(70) { // the sidecar must not undo the earlier grant
		limit, q.keepsReading = 0, true
	} else if s.chance(15) { // the caller leaves between the member's answer and the start of the sidecar's watch
		limit, q.keepsReading = watchLimit, s.chance(80) // only such a caller sees a late grant
		s.proxy.delayResponses(confirmations...)
		s.trace.add("the answers to confirmations are delayed")
	}
	s.launch(fmt.Sprintf("%+v timeout=%v", q, limit), w, limit, func(ctx context.Context) error {
		defer s.locked(func() { o.busy = false })
		return s.obtain(ctx, o, q)
	})
}

// obtain sends a request of a busy order, and records its answer.
func (s *sequence) obtain(ctx context.Context, o *order, q question) error {
	var answer orderAnswer
	session := cmp.Or(o.session, o.place.Session, s.app.state().Session) // only this call changes o.place
	s.app.starting.RLock()
	sent := time.Now()
	late, err := s.app.ask(ctx, q, &answer)
	s.app.starting.RUnlock()
	if code := clustertest.ErrorCode(err); code == "hold_lost" || code == "session_lost" {
		s.checkLoss(o, session, code)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	o.answered = time.Now()
	if err != nil {
		return err
	}
	if !o.hasOwnSession() {
		s.app.session = cmp.Or(answer.Session, s.app.session)
	}
	for _, h := range s.takeAnswer(o, q, &answer) {
		s.checkGrant(o, h.entry, late)
		s.confirm(o, h.entry, bySidecar, answer.safeFields, sent)
		s.confirm(o, h.entry, bySidecar, h.safeFields, sent)
	}
	return nil
}

// An orderAnswer is the answer to an acquire, an enqueue or a wait with a ticket.
type orderAnswer struct {
	grant
	Holds []grant // of several locks
}

// takeAnswer records the ticket and the holds of an answer, and returns the holds.
func (s *sequence) takeAnswer(o *order, q question, answer *orderAnswer) (granted []grant) {
	if answer.Metadata = map[string]string{"step": o.tag}; strings.HasSuffix(q.path, "/enqueue") {
		o.place = answer.entry
		s.see(o.place)
	}
	if len(answer.Holds) == 0 {
		answer.Holds = []grant{{entry: answer.entry}}
	}
	for _, h := range where(answer.Holds, func(h grant) bool { return h.State == held }) {
		h.Session, h.Metadata = cmp.Or(h.Session, answer.Session, o.place.Session), answer.Metadata
		s.trace.add("    the application has %s", h.entry)
		o.holds, granted = append(o.holds, h.entry), append(granted, h)
		s.see(h.entry)
	}
	return granted
}

// checkGrant checks that the sidecar was right to pass on a grant.
func (s *sequence) checkGrant(o *order, h entry, late bool) {
	switch {
	case late && !o.hasOwnSession():
		s.contradictLocked("the sidecar has granted %s after the caller had left", h)
	case s.app.overdue[o.tag] == h.Session:
		s.contradictLocked("the sidecar has granted %s in a session that it had given up", h)
	}
}

// checkLoss checks that the sidecar has a reason to report a loss for an order. session is that of the order's request, or
// empty if it is not known.
func (s *sequence) checkLoss(o *order, session, report string) {
	current := s.app.state().Session
	s.mu.Lock()
	defer s.mu.Unlock()
	lives := o.hasOwnSession() || session != "" && session == current && !s.isUpset()
	if lives && !o.released && !o.mayBeAtLimit() && s.isIntact(o) && s.proxy.errors.any == 0 {
		s.contradictLocked("the sidecar has reported %s for #%s, although nothing was lost", report, o.tag)
	}
}

// lose handles the event that reports a loss. It may arrive before the answer with the grant.
func (s *sequence) lose(e entry) {
	s.trace.add("    the sidecar reports the loss of %s token=%d", e.Name, e.Token)
	var owner *order
	s.locked(func() {
		s.app.lost[e.key()] = true
		for _, o := range s.app.orders {
			if i := slices.IndexFunc(o.holds, func(h entry) bool { return h.key() == e.key() }); i >= 0 {
				owner, e = o, o.holds[i]
			}
		}
	})
	if owner != nil {
		s.checkLoss(owner, e.Session, "the event lost")
	}
}

// giveBack releases what the application knows of an order. It repeats each request until the answer is final. An
// impatient caller leaves at once, and relies on the sidecar to complete the release.
func giveBack(s *sequence, o *order) {
	var requests []question
	post := func(path string, body fields) {
		if o.namesSession() {
			body["session"] = o.session
		}
		if s.app.explicit {
			addDefaults(path, body)
		}
		requests = append(requests, question{method: http.MethodPost, path: path, body: body})
	}
	dir, verb := o.path[:strings.LastIndex(o.path, "/")], "/release"
	if strings.HasPrefix(dir, "/v1/elections/") {
		verb = "/resign"
	}
	switch {
	case o.hasID() && len(o.names) > 1:
		post(dir+verb, fields{"request_id": o.body["request_id"], "names": o.names})
	case o.hasID():
		post(dir+verb, fields{"request_id": o.body["request_id"]})
	case o.hasTicket():
		requests = []question{{method: http.MethodDelete, path: "/v1/tickets/" + o.place.Ticket}}
	default:
		for _, h := range o.holds {
			post(strings.Replace(dir, "multilocks", "locks/"+h.Name, 1)+verb, fields{"token": h.Token})
		}
	}
	if o.released = true; len(requests) == 0 {
		return
	}
	impatient := !o.namesSession() && s.chance(30)
	s.launch(fmt.Sprintf("#%s impatient=%t", o.tag, impatient), nil, time.Hour, func(ctx context.Context) (err error) {
		caller, leave := context.WithCancel(ctx)
		defer leave()
		if impatient {
			leave()
		}
		for i, q := range requests {
			first := i == 0
			q.keepsReading = impatient
			clustertest.PollEvery(ctx, 50*time.Millisecond, func() bool {
				if _, err = s.app.ask(caller, q, &struct{}{}); first {
					s.checkForwarded(o, err)
				}
				first = false
				return isEnded(err) || impatient && clustertest.ErrorCode(err) == "uncertain"
			})
		}
		s.locked(func() { s.dropOrder(o) })
		return err
	})
}

// giveUpOrders is giveUp for an application.
func (s *sequence) giveUpOrders() {
	for _, o := range idle(anyOrder)(s) {
		giveBack(s, o)
	}
}
