package sidecar

import (
	"sync"
	"time"
)

// A member's answer to a lookup shows only the session's first contender for a name. The requests behind it learn from each
// other instead. Otherwise each wait at a failed member would stall the lock when its turn comes, and one that has never
// arrived would starve behind the others.

// siblingWaits has the findings of each path with waiting requests. The zero value is ready for use.
type siblingWaits struct {
	mu     sync.Mutex
	byPath map[string]waitFindings
}

// waitFindings are the findings of the running attempts for one name.
type waitFindings struct {
	// attempts counts the running attempts.
	attempts int

	// failed is when one of them last turned out to have reached a failed member.
	failed time.Time

	// served is the arrival of the newest request that has got its hold.
	served time.Time
}

func (w *siblingWaits) update(p *proxyRequest, change func(*waitFindings)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byPath == nil {
		w.byPath = map[string]waitFindings{}
	}
	entry := w.byPath[p.path]
	change(&entry)
	if w.byPath[p.path] = entry; entry.attempts == 0 {
		delete(w.byPath, p.path)
	}
}

// join counts an attempt until leave is called.
func (w *siblingWaits) join(p *proxyRequest) (leave func()) {
	w.update(p, func(entry *waitFindings) { entry.attempts++ })
	return func() { w.update(p, func(entry *waitFindings) { entry.attempts-- }) }
}

func (w *siblingWaits) noteFailure(p *proxyRequest) {
	w.update(p, func(entry *waitFindings) { entry.failed = time.Now() })
}

// noteGrant also counts a request that has rightly passed others, as by a hand-over. They keep their places, and their patience
// doubles with each repetition.
func (w *siblingWaits) noteGrant(p *proxyRequest) {
	w.update(p, func(entry *waitFindings) {
		if p.received.After(entry.served) {
			entry.served = p.received
		}
	})
}

// suggestFailure reports whether an attempt may have reached a failed member: one that came more than patience later has overtaken it,
// or another has failed. The latter counts only for the first attempts, because a balancer may keep picking that member.
func (w *siblingWaits) suggestFailure(p *proxyRequest, began time.Time, patience time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	entry := w.byPath[p.path]
	return entry.served.After(began.Add(patience)) || entry.failed.After(began) && p.overdue < quickRepetitions
}
