package ledger

import (
	"slices"
	"time"
)

// Fields describe a request to [Ledger.Begin].
type Fields struct {
	// Names has the names that the request concerns.
	Names []string

	// UUID is that of the contenders that it acquires. It is empty if it acquires none, or if no other request can share them.
	UUID string

	// Permits is true for a semaphore.
	Permits bool

	// Reentrant is true for a reentrant acquire.
	Reentrant bool

	// MaxHold is its max_hold, or 0.
	MaxHold time.Duration

	// NamesSession is true if the application has sent the field session.
	NamesSession bool
}

// A Request is a running request whose response may return a contender, such as an acquire or a keepalive.
type Request struct {
	ledger *Ledger

	// names has the names that it concerns.
	names []string

	// records has the records of the contenders that it acquires.
	records []*Record

	// undone has the contenders whose undo has begun while it was running.
	undone []Contender
}

// A Report is a contender in a response.
type Report struct {
	Contender
	Token int64

	// Unidentified is true if the response has no ticket, as that to a proclaim. Only the name and the token are then known.
	Unidentified bool
}

// Begin records a request before it waits for the running releases of its names. Call End after its response.
func (l *Ledger) Begin(f Fields) *Request {
	req := &Request{ledger: l, names: f.Names}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running[req] = struct{}{}
	if f.UUID == "" || l.incomplete {
		return req
	}
	if l.size >= maxRecords && l.size/recordsPerHold >= l.maxHolds {
		l.incomplete = true
		l.log.Error("too many holds and tickets: in this session, the application must release its failed requests by their request_id; raise --max-holds")
		return req
	}
	for _, name := range f.Names {
		id := Contender{name, f.UUID, f.Permits}
		r := l.findLocked(id)
		if r == nil {
			r = &Record{Contender: id, reentrant: f.Reentrant, names: f.Names}
			l.records[name] = append(l.records[name], r)
			l.size++
		}
		r.attempts++
		r.maxHold = f.MaxHold
		r.mayBeRetriedAtMember = r.mayBeRetriedAtMember || f.NamesSession
		req.records = append(req.records, r)
	}
	return req
}

// End records the end of a request. failedID is its request_id if it may have left a contender behind, and else empty.
func (req *Request) End(failedID string) {
	l := req.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.running, req)
	for _, r := range req.records {
		r.attempts--
		r.lastEnd = time.Now()
		r.limitEnd = r.lastEnd.Add(r.maxHold)
		if failedID != "" && !slices.Contains(r.failed, failedID) {
			r.failed = append(r.failed, failedID)
		}
		l.pruneLocked(r.Name)
	}
}

// Deliver records that the application gets a response. It returns false if that may return a contender that is being
// undone. A nil request records nothing.
func (req *Request) Deliver(reports []Report) bool {
	if req == nil {
		return true
	}
	l := req.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, report := range reports {
		if slices.Contains(req.undone, report.Contender) || report.Unidentified && len(req.undone) > 0 {
			return false
		}
	}
	for _, report := range reports {
		id := report.Contender
		for _, r := range l.records[report.Name] {
			switch {
			case report.Unidentified:
				r.proclaimed = max(r.proclaimed, report.Token)
			case r.Contender == id:
				if r.delivered == 0 && len(reports) < len(r.names) {
					for _, other := range l.siblingsLocked(r) { // the application may infer them
						other.mayBeKnown, other.limitEnd = true, time.Now().Add(other.maxHold)
					}
				}
				r.delivered, r.lastEnd = max(r.delivered, report.Token), time.Now()
			}
		}
	}
	return true
}

// MaxHoldOf returns the max_hold of the request that has acquired a hold, or 0. Its own answer may have been lost.
func (req *Request) MaxHoldOf(id Contender) time.Duration {
	if req == nil {
		return 0
	}
	req.ledger.mu.Lock()
	defer req.ledger.mu.Unlock()
	if r := req.ledger.findLocked(id); r != nil {
		return r.maxHold
	}
	return 0
}
