package ledger

import (
	"slices"
	"time"
)

// checksPerSweep limits the stale records of one sweep, so that their searches do not delay an undo.
const checksPerSweep = 256

// A Search is the result of a read of a contender's queue.
type Search struct {
	// Began is when the read was sent.
	Began time.Time

	// Token is that of the contender, or 0 if it was not found.
	Token int64

	// Complete is true if a member has listed the whole queue.
	Complete bool

	// Invalid is true if a member has rejected the name.
	Invalid bool
}

// Abandoned returns the records whose contenders are due to be undone.
func (l *Ledger) Abandoned() (due []*Record) {
	before := time.Now().Add(-l.ttl())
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

func (l *Ledger) isAbandonedLocked(r *Record, before time.Time) bool {
	mayBeUsed := r.delivered != 0 || r.mayBeUsedForever() || r.mayBeKnown && time.Now().Before(r.limitEnd)
	return len(r.failed) > 0 && r.attempts == 0 && !mayBeUsed && !l.incomplete && r.lastEnd.Before(before)
}

// Conclude handles the result of a search for r's contender. It returns the request ids to undo. The caller must have begun a
// release of the name if the search has found a token: later requests wait for that, and running ones cannot deliver it.
func (l *Ledger) Conclude(r *Record, found Search) (requestIDs []string) {
	before := found.Began.Add(-l.ttl())
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isAbandonedLocked(r, before) {
		return nil
	}
	r.lastEnd = time.Now() // the search is repeated until it proves that the contender is gone
	if found.Token == 0 && (found.Complete || found.Invalid) {
		r.failed = nil
		l.pruneLocked(r.Name)
	}
	if found.Token == 0 || found.Token == r.proclaimed {
		return nil
	}
	for req := range l.running {
		if slices.Contains(req.names, r.Name) {
			req.undone = append(req.undone, r.Contender)
		}
	}
	return slices.Clone(r.failed)
}

// Stale returns records that are never undone, and whose contenders may have ended unseen: at a member, or with another token.
// Each check of a record doubles the pause before its next one. A small ledger needs no checks.
func (l *Ledger) Stale() (due []*Record) {
	now, ttl := time.Now(), l.ttl()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size <= l.maxHolds {
		return nil
	}
	for _, records := range l.records {
		for _, r := range records {
			if len(due) < checksPerSweep && r.attempts == 0 && (r.delivered != 0 || r.mayBeUsedForever()) && now.Sub(r.lastEnd)>>r.checks > ttl {
				r.checks++
				due = append(due, r)
			}
		}
	}
	return due
}

// ForgetIfGone removes a stale record if the search proves that its contender has ended.
func (l *Ledger) ForgetIfGone(r *Record, found Search) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if found.Complete && found.Token == 0 && r.attempts == 0 && r.lastEnd.Before(found.Began) {
		r.delivered, r.failed = 0, nil
		l.pruneLocked(r.Name)
	}
}
