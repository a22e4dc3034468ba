//go:build linux

package holds

import (
	"context"
	"slices"
	"time"
)

// A graceChoice is the grace of a sequence's client or sidecar.
type graceChoice struct {
	length   time.Duration
	explicit bool // false: the program leaves the option out
}

func randomGrace(s *sequence) graceChoice {
	byDefault := graceChoice{length: min(5*time.Second, s.mode.ttl/3).Truncate(time.Millisecond)}
	return oneOf(s, byDefault, byDefault, graceChoice{0, true}, graceChoice{200 * time.Millisecond, true})
}

// beginSteps lets the program check each of its holds. After a successful check, it begins a step that takes the grace.
func (s *sequence) beginSteps() {
	now := time.Now()
	for _, h := range s.holds {
		if h.err() == nil {
			h.checked = now
		}
	}
}

// free records that the program releases a hold explicitly, which needs no grace. Token 0 stands for any hold of the name.
func (s *sequence) free(name string, token int64) { s.freed[holdKey{name, token}] = true }

// freeHold is free for a hold, and for those that were acquired with it.
func (s *sequence) freeHold(h *hold) {
	s.free(h.Name, h.Token)
	if h.multi != nil {
		for _, part := range h.multi.Holds() {
			s.free(part.Name(), int64(part.Token()))
		}
	}
}

// unlock is freeHold for a call with a context. If that has ended, the work counts as interrupted.
func (s *sequence) unlock(ctx context.Context, h *hold) {
	if ctx.Err() == nil {
		s.locked(func() { s.freeHold(h) })
	}
}

// checkSteps checks that a read has each hold under which a step still runs. So a cancellation, a time limit, a close and
// an outage all leave the grace. Only an explicit release and another client's request may end a hold sooner.
func (s *sequence) checkSteps(entries []entry, began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.holds {
		if s.disturbed[h.Name] || s.freed[h.key()] || s.freed[holdKey{name: h.Name}] || h.believed.After(began) {
			continue
		}
		kept := slices.ContainsFunc(entries, func(e entry) bool { return e.key() == h.key() })
		if left := time.Until(h.checked.Add(s.grace.length)); !kept && left > 0 {
			s.contradictLocked("%s has ended %v before the end of its grace", h.entry, left)
		}
	}
}
