package sidecar

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/attempt"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// A ledger has room for maxLedgerRecords, or for recordsPerHold times Limits.MaxHolds if that is more. One that has missed an
// acquire proves nothing for the rest of its session.
const (
	maxLedgerRecords = 1 << 16
	recordsPerHold   = 64
)

// checksPerSweep limits the stale records of one sweep, so that their searches do not delay an undo.
const checksPerSweep = 256

// A ledger records the contenders (holders and waiters) of one session that several requests can share: those with the
// application's own request_id, and reentrant ones. It knows which of them the application has received, also beyond
// Limits.MaxHolds, and so which are abandoned.
//
// Lock requestHolds.mu before its mutex.
type ledger struct {
	session  *sdk.Session
	maxHolds int
	log      *slog.Logger
	sweeper  sync.Once // starts appRun.undoAbandoned

	mu         sync.Mutex
	records    map[string][]*record // by name
	size       int
	incomplete bool
	visits     map[*visit]struct{}
}

// A contenderID identifies a contender of a session, whichever token it has. A later contender may have it again.
type contenderID struct {
	name    string
	uuid    string // in the name of its znode
	permits bool
}

// A record has the state of one contenderID. It exists while it has attempts, a delivered token or failed requests.
type record struct {
	contenderID
	reentrant bool
	names     []string // all names of its request

	attempts   int           // running requests of the application
	lastEnd    time.Time     // of such a request, of a delivery, or of the search for its contender
	checks     int           // number of searches for it as a stale record
	failed     []string      // the ids of requests that may have left the contender behind
	delivered  int64         // the highest token that an answer has returned, until that token has ended
	proclaimed int64         // the highest token at this name that an answer has returned without a ticket
	maxHold    time.Duration // of the latest request
	limitEnd   time.Time     // maxHold after the last attempt, or after the delivery of another lock of its request
	shown      bool          // the application may have learnt of the contender from a read, or from another lock of its request
	atMember   bool          // the application may have repeated the request at a member
}

// isExempt reports whether the application may use the contender without a limit, although no answer has returned it.
func (r *record) isExempt() bool { return r.atMember || r.shown && r.maxHold == 0 }

// A visit is a running request whose answer may return a contender.
type visit struct {
	ledger  *ledger
	names   []string
	records []*record     // of which it is an attempt
	undone  []contenderID // whose undo has begun while it was running
}

func newLedger(session *sdk.Session, maxHolds int, log *slog.Logger) *ledger {
	return &ledger{session: session, maxHolds: maxHolds, log: log, records: map[string][]*record{}, visits: map[*visit]struct{}{}}
}

// sharedUUID returns the UUID that members give the request's contenders, or "" if no other request can share them.
func (p *proxyRequest) sharedUUID() string {
	switch {
	case !p.route.effect.joinsQueue():
	case p.isTrue("reentrant"):
		return attempt.ReentrantUUID(p.session, p.text("owner"))
	case p.undo == nil:
		return attempt.UUIDFor(p.text("request_id"))
	}
	return ""
}

// begin records a request before it waits for the running releases of its names. Call end after its answer.
func (l *ledger) begin(p *proxyRequest) *visit {
	v, uuid := &visit{ledger: l, names: p.names}, p.sharedUUID()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.visits[v] = struct{}{}
	if uuid == "" || l.incomplete {
		return v
	}
	if l.size >= maxLedgerRecords && l.size/recordsPerHold >= l.maxHolds {
		l.incomplete = true
		l.log.Error("too many holds and tickets: in this session, the application must release its failed requests by their request_id; raise --max-holds")
		return v
	}
	for _, name := range p.names {
		id := contenderID{name, uuid, p.route.kind == Semaphore}
		r := l.findLocked(id)
		if r == nil {
			r = &record{contenderID: id, reentrant: p.isTrue("reentrant"), names: p.names}
			l.records[name] = append(l.records[name], r)
			l.size++
		}
		r.attempts++
		r.maxHold = p.maxHold
		r.atMember = r.atMember || p.namesSession
		v.records = append(v.records, r)
	}
	return v
}

// end records the end of a request. failedID is its request_id if it may have left a contender behind, and else empty.
func (v *visit) end(failedID string) {
	l := v.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.visits, v)
	for _, r := range v.records {
		r.attempts--
		r.lastEnd = time.Now()
		r.limitEnd = r.lastEnd.Add(r.maxHold)
		if failedID != "" && !slices.Contains(r.failed, failedID) {
			r.failed = append(r.failed, failedID)
		}
		l.pruneLocked(r.name)
	}
}

// deliver records that the application gets an answer. It fails if the answer may return a contender that is being undone.
func (v *visit) deliver(reports []holdReport) error {
	if v == nil {
		return nil
	}
	l := v.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, report := range reports {
		if slices.Contains(v.undone, report.contender()) || report.Ticket == "" && len(v.undone) > 0 {
			return errEarlierRequest
		}
	}
	for _, report := range reports {
		id := report.contender()
		for _, r := range l.records[report.Name] {
			switch {
			case report.Ticket == "":
				r.proclaimed = max(r.proclaimed, report.Token)
			case r.contenderID == id:
				if r.delivered == 0 && len(reports) < len(r.names) {
					for _, other := range l.siblingsLocked(r) { // the application may infer them
						other.shown, other.limitEnd = true, time.Now().Add(other.maxHold)
					}
				}
				r.delivered, r.lastEnd = max(r.delivered, report.Token), time.Now()
			}
		}
	}
	return nil
}

// maxHoldOf returns the max_hold of the request that has acquired a hold, or 0. Its own answer may have been lost.
func (v *visit) maxHoldOf(report *holdReport) time.Duration {
	if v == nil {
		return 0
	}
	v.ledger.mu.Lock()
	defer v.ledger.mu.Unlock()
	if r := v.ledger.findLocked(report.contender()); r != nil {
		return r.maxHold
	}
	return 0
}

// siblingsLocked returns the records of all names of r's request, including r.
func (l *ledger) siblingsLocked(r *record) (siblings []*record) {
	for _, name := range r.names {
		if other := l.findLocked(contenderID{name, r.uuid, r.permits}); other != nil {
			siblings = append(siblings, other)
		}
	}
	return siblings
}

// noteRead records the undelivered contenders that a read of a name, or of the session with that id, may show. It returns
// the names at which an undo may have begun.
func (l *ledger) noteRead(shows view, subject string) (undoing []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	records := l.records[subject]
	if shows == showsSession && subject == l.session.ID().String() {
		records, shows = slices.Concat(slices.Collect(maps.Values(l.records))...), showsQueue|showsPermits
	}
	for _, r := range records {
		if r.delivered != 0 || r.permits && shows&showsPermits == 0 || !r.permits && shows&showsQueue == 0 {
			continue
		}
		for _, other := range l.siblingsLocked(r) {
			other.shown = true
		}
		if len(r.failed) > 0 {
			undoing = append(undoing, r.names...)
		}
	}
	return undoing
}

// noteEnd records that a hold or a waiter has ended. A later contender with its id is new to the application.
func (l *ledger) noteEnd(key holdKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.records[key.name] {
		if r.delivered != key.token {
			continue
		}
		r.delivered = 0
		if r.isExempt() {
			r.failed = nil
		}
	}
	l.pruneLocked(key.name)
}

// mayBeReentrant reports whether the session may have a reentrant contender of that name.
func (l *ledger) mayBeReentrant(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.incomplete || slices.ContainsFunc(l.records[name], func(r *record) bool { return r.reentrant })
}

// abandoned returns the records whose contenders are due to be undone.
func (l *ledger) abandoned() (due []*record) {
	before := time.Now().Add(-l.session.TTL())
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, records := range l.records {
		for _, r := range records {
			if l.isAbandonedLocked(r, before) {
				due = append(due, r)
			}
		}
	}
	return due
}

func (l *ledger) isAbandonedLocked(r *record, before time.Time) bool {
	mayBeUsed := r.delivered != 0 || r.isExempt() || r.shown && time.Now().Before(r.limitEnd)
	return len(r.failed) > 0 && r.attempts == 0 && !mayBeUsed && !l.incomplete && r.lastEnd.Before(before)
}

// conclude handles the result of a search for r's contender. It returns the request ids to undo. The caller must have begun a
// release of the name if the search has found a token: later requests wait for that, and running ones cannot deliver it.
func (l *ledger) conclude(r *record, found search) (requestIDs []string) {
	before := found.began.Add(-l.session.TTL())
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isAbandonedLocked(r, before) {
		return nil
	}
	r.lastEnd = time.Now() // the search is repeated until it proves that the contender is gone
	if found.token == 0 && (found.complete || found.invalid) {
		r.failed = nil
		l.pruneLocked(r.name)
	}
	if found.token == 0 || found.token == r.proclaimed {
		return nil
	}
	for v := range l.visits {
		if slices.Contains(v.names, r.name) {
			v.undone = append(v.undone, r.contenderID)
		}
	}
	return slices.Clone(r.failed)
}

// stale returns records that are never undone, and whose contenders may have ended unseen: at a member, or with another token.
// Each check of a record doubles the pause before its next one. A small ledger needs no checks.
func (l *ledger) stale() (due []*record) {
	now, ttl := time.Now(), l.session.TTL()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size <= l.maxHolds {
		return nil
	}
	for _, records := range l.records {
		for _, r := range records {
			if len(due) < checksPerSweep && r.attempts == 0 && (r.delivered != 0 || r.isExempt()) && now.Sub(r.lastEnd)>>r.checks > ttl {
				r.checks++
				due = append(due, r)
			}
		}
	}
	return due
}

// forgetIfGone removes a stale record if the search proves that its contender has ended.
func (l *ledger) forgetIfGone(r *record, found search) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if found.complete && found.token == 0 && r.attempts == 0 && r.lastEnd.Before(found.began) {
		r.delivered, r.failed = 0, nil
		l.pruneLocked(r.name)
	}
}

func (l *ledger) findLocked(id contenderID) *record {
	for _, r := range l.records[id.name] {
		if r.contenderID == id {
			return r
		}
	}
	return nil
}

// pruneLocked removes the records of a name that are no longer needed.
func (l *ledger) pruneLocked(name string) {
	all := l.records[name]
	kept := slices.DeleteFunc(all, func(r *record) bool { return r.attempts == 0 && r.delivered == 0 && len(r.failed) == 0 })
	l.size -= len(all) - len(kept)
	l.records[name] = kept
	if len(kept) == 0 {
		delete(l.records, name)
	}
}
