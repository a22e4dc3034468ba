package sidecar

import (
	"sync"
	"time"
)

// A member's answer to a question shows only the session's first contender for a name. The requests behind it learn from each
// other instead. Otherwise each wait at a failed member would stall the lock when its turn comes, and one that has never
// arrived would starve behind the others.

// A lineTable has a line for each path with waiting requests. The zero value is ready for use.
type lineTable struct {
	mu     sync.Mutex
	byPath map[string]line
}

// A line has the findings of the running attempts for one name.
type line struct {
	attempts int
	failed   time.Time // when one of them last turned out to have reached a failed member
	served   time.Time // the arrival of the newest request that has got its hold
}

func (l *lineTable) update(p *proxyRequest, change func(*line)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byPath == nil {
		l.byPath = map[string]line{}
	}
	entry := l.byPath[p.path]
	change(&entry)
	if l.byPath[p.path] = entry; entry.attempts == 0 {
		delete(l.byPath, p.path)
	}
}

// join counts an attempt until leave is called.
func (l *lineTable) join(p *proxyRequest) (leave func()) {
	l.update(p, func(entry *line) { entry.attempts++ })
	return func() { l.update(p, func(entry *line) { entry.attempts-- }) }
}

func (l *lineTable) noteFailure(p *proxyRequest) {
	l.update(p, func(entry *line) { entry.failed = time.Now() })
}

// noteGrant also counts a request that has rightly passed others, as by a hand-over. They keep their places, and their patience
// doubles with each repetition.
func (l *lineTable) noteGrant(p *proxyRequest) {
	l.update(p, func(entry *line) {
		if p.received.After(entry.served) {
			entry.served = p.received
		}
	})
}

// doubt reports whether an attempt may have reached a failed member: one that came more than patience later has overtaken it,
// or another has failed. The latter counts only for the first attempts, because a balancer may keep picking that member.
func (l *lineTable) doubt(p *proxyRequest, began time.Time, patience time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry := l.byPath[p.path]
	return entry.served.After(began.Add(patience)) || entry.failed.After(began) && p.overdue < quickRepetitions
}
