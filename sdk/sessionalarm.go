package sdk

import (
	"sync"
	"time"
)

// An alarm reads the clock for all watched holds of a session. It needs neither keepAliveLoop nor Client.mu, so it also rings
// while a blocked logger stops the renewals. The zero value is ready for use.
type alarm struct {
	mu    sync.Mutex
	holds map[*Hold]struct{} // nil: runAlarm does not run
}

// setAlarm calls h.notifyState every clockInterval while the session's renewal is overdue, until stop is called.
func (s *Session) setAlarm(h *Hold) (stop func()) {
	a := &s.alarm
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.holds == nil {
		a.holds = map[*Hold]struct{}{}
		s.client.wg.Go(s.runAlarm)
	}
	a.holds[h] = struct{}{}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.holds, h)
	}
}

// runAlarm runs until the alarm has no holds, or the client ends.
func (s *Session) runAlarm() {
	tick := time.Tick(clockInterval)
	for s.checkAlarm() {
		select {
		case <-tick:
		case <-s.client.ctx.Done():
			return
		}
	}
}

func (s *Session) checkAlarm() (needed bool) {
	a := &s.alarm
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.holds) == 0 {
		a.holds = nil
	} else if s.renewalOverdue() {
		for h := range a.holds {
			h.notifyState()
		}
	}
	return a.holds != nil
}
