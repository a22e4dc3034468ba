// Package ledger decides which failed acquires of one session the sidecar may undo.
//
// An acquire with the application's own request_id cannot be undone when it fails, because the application may retry it. Its
// contender (a holder or a waiter) is abandoned one TTL after the last attempt, unless the application may know of it. So the
// ledger records each attempt ([Ledger.Begin]), each response ([Request.Deliver]) and each read ([Ledger.NoteRead]). It
// sends nothing: the sidecar searches for each of [Ledger.Abandoned] at a member, and releases the ids that [Ledger.Conclude]
// returns. See docs/adr/0047.
package ledger

import (
	"log/slog"
	"slices"
	"sync"
	"time"
)

// A ledger has room for maxRecords, or for recordsPerHold times its maxHolds if that is more.
const (
	maxRecords     = 1 << 16
	recordsPerHold = 64
)

// A Ledger records the contenders of one session that several requests can share: those with the application's own
// request_id, and reentrant ones. Its methods may run concurrently.
type Ledger struct {
	// ttl returns the session's current TTL.
	ttl func() time.Duration

	// maxHolds is the number of holds that the sidecar watches. The ledger also records further ones.
	maxHolds int

	log *slog.Logger

	// mu guards the fields below, and those of all records and requests.
	mu sync.Mutex

	// records has the records of each name.
	records map[string][]*Record

	// size is the number of records.
	size int

	// incomplete is true if the ledger had no room for an acquire. It then undoes nothing for the rest of the session.
	incomplete bool

	// running has the requests between Begin and End.
	running map[*Request]struct{}
}

// New returns an empty ledger. ttl returns the session's current TTL, and maxHolds is the sidecar's --max-holds.
func New(ttl func() time.Duration, maxHolds int, log *slog.Logger) *Ledger {
	return &Ledger{ttl: ttl, maxHolds: maxHolds, log: log, records: map[string][]*Record{}, running: map[*Request]struct{}{}}
}

// A Contender identifies a holder or waiter of the session, whichever token it has. A later one may have the same identity.
type Contender struct {
	// Name is that of the lock, election or semaphore.
	Name string

	// UUID is the part of its znode's name that the request determines.
	UUID string

	// Permits is true for a semaphore.
	Permits bool
}

// A Record has the state of one [Contender]. It exists while it has attempts, a delivered token or failed requests.
type Record struct {
	Contender

	// reentrant is true if its acquires are reentrant.
	reentrant bool

	// names has all names of its request.
	names []string

	// attempts counts the application's running acquires of the contender.
	attempts int

	// lastEnd is when such an acquire, a delivery or a search last ended.
	lastEnd time.Time

	// checks counts how often Stale has returned the record.
	checks int

	// failed has the ids of the requests that may have left the contender behind.
	failed []string

	// delivered is the highest token that a response has returned. It is 0 before that, and after that token has ended.
	delivered int64

	// proclaimed is the highest token of this name that a response has returned without identifying its contender.
	proclaimed int64

	// maxHold is the max_hold of the latest acquire, or 0.
	maxHold time.Duration

	// limitEnd is maxHold after the last attempt, or after the delivery of another lock of its request.
	limitEnd time.Time

	// mayBeKnown is true if the application may have learnt of the contender from a read, or from another lock of its request.
	mayBeKnown bool

	// mayBeRetriedAtMember is true if an acquire has named the session, so that it also works without the sidecar.
	mayBeRetriedAtMember bool
}

// mayBeUsedForever reports whether the application may use the contender without a limit, although no response has returned it.
func (r *Record) mayBeUsedForever() bool {
	return r.mayBeRetriedAtMember || r.mayBeKnown && r.maxHold == 0
}

// NoteRead records that a read may show the contenders of a name: those in its queue, those for its permits, or both. It
// returns the names at which an undo may have begun.
func (l *Ledger) NoteRead(name string, queue, permits bool) (undoing []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.noteReadLocked(name, queue, permits)
}

// NoteSessionRead is [Ledger.NoteRead] for a read that may show all contenders of the session.
func (l *Ledger) NoteSessionRead() (undoing []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name := range l.records {
		undoing = append(undoing, l.noteReadLocked(name, true, true)...)
	}
	return undoing
}

func (l *Ledger) noteReadLocked(name string, queue, permits bool) (undoing []string) {
	for _, r := range l.records[name] {
		if r.delivered != 0 || r.Permits && !permits || !r.Permits && !queue {
			continue
		}
		for _, other := range l.siblingsLocked(r) {
			other.mayBeKnown = true
		}
		if len(r.failed) > 0 {
			undoing = append(undoing, r.names...)
		}
	}
	return undoing
}

// NoteEnd records that a hold or a waiter has ended. A later contender with its id is new to the application.
func (l *Ledger) NoteEnd(name string, token int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.records[name] {
		if r.delivered != token {
			continue
		}
		r.delivered = 0
		if r.mayBeUsedForever() {
			r.failed = nil
		}
	}
	l.pruneLocked(name)
}

// MayBeReentrant reports whether the session may have a reentrant contender of that name.
func (l *Ledger) MayBeReentrant(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.incomplete || slices.ContainsFunc(l.records[name], func(r *Record) bool { return r.reentrant })
}

// siblingsLocked returns the records of all names of r's request, including r.
func (l *Ledger) siblingsLocked(r *Record) (siblings []*Record) {
	for _, name := range r.names {
		if other := l.findLocked(Contender{name, r.UUID, r.Permits}); other != nil {
			siblings = append(siblings, other)
		}
	}
	return siblings
}

func (l *Ledger) findLocked(id Contender) *Record {
	for _, r := range l.records[id.Name] {
		if r.Contender == id {
			return r
		}
	}
	return nil
}

// pruneLocked removes the records of a name that are no longer needed.
func (l *Ledger) pruneLocked(name string) {
	all := l.records[name]
	kept := slices.DeleteFunc(all, func(r *Record) bool { return r.attempts == 0 && r.delivered == 0 && len(r.failed) == 0 })
	l.size -= len(all) - len(kept)
	l.records[name] = kept
	if len(kept) == 0 {
		delete(l.records, name)
	}
}
