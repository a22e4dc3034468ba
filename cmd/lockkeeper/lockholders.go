package main

import (
	"fmt"
	"time"
)

// A lockHolders has the fields that describe a lock's holders, in a list and in the response of GET /v1/locks/{name}.
type lockHolders struct {
	Holder     *queueEntry  `json:"holder"`     // the first holder, which may be in its lock-delay; nil: the lock is free
	Holders    []queueEntry `json:"holders"`    // all readers, if there are several; may be truncated; not in lists
	Readers    *int         `json:"readers"`    // see holderCount
	Contenders int          `json:"contenders"` // number of all holders and waiters
	Waiting    int          `json:"waiting"`    // number of all waiters, also of a semaphore
}

// livingHolder returns the first client that holds the lock. If the response has none, it returns Holder.
func (l *lockHolders) livingHolder() *queueEntry {
	for i := range l.Holders {
		if !l.Holders[i].isDelayed() {
			return &l.Holders[i]
		}
	}
	return l.Holder
}

// holderCount returns the number of clients that hold the lock, without those in their lock-delay.
func (l *lockHolders) holderCount() int {
	if l.Readers != nil {
		return *l.Readers
	}
	// The lock has no readers, or the member does not count them. Then only the listed lock-delays are known.
	count := l.Contenders - l.Waiting
	if len(l.Holders) == 0 && l.Holder != nil && l.Holder.isDelayed() {
		count--
	}
	for i := range l.Holders {
		if l.Holders[i].isDelayed() {
			count--
		}
	}
	return count
}

// holdersText describes the holders in a list, such as "ann" or "3 readers (first: ann)". The lock must not be free.
func (l *lockHolders) holdersText(now time.Time) string {
	first, count := l.livingHolder(), l.holderCount()
	switch {
	case first.isDelayed() && count == 1: // the member has not named the other reader
		return "1 reader, and " + first.holderText(now)
	case first.isDelayed() && count > 1:
		return fmt.Sprintf("%d readers, and %s", count, first.holderText(now))
	case count > 1:
		return fmt.Sprintf("%d readers (first: %s)", count, first.holderText(now))
	}
	return first.holderText(now)
}
