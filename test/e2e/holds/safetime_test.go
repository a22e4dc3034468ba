//go:build linux

package holds

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"
)

// safeFields are the fields of a response from which an application can compute a safe time.
type safeFields struct {
	DeadlineAfterMS int64     `json:"deadline_after_ms"`
	TTLMS           int64     `json:"ttl_ms"`
	Deadline        time.Time `json:"deadline"` // all processes of the test have the same clock
}

// safeTimes returns the safe time by each field, for a request that was sent at a time.
func (f safeFields) safeTimes(sent time.Time) map[string]time.Time {
	const unit = 999 * time.Microsecond // the manual's allowance for clock drift
	return map[string]time.Time{
		"deadline_after_ms": sent.Add(time.Duration(f.DeadlineAfterMS) * unit),
		"ttl_ms":            sent.Add(time.Duration(f.TTLMS) * unit),
		"deadline":          f.Deadline,
	}
}

// A grant is a response about a hold, or a part of a response about several locks.
type grant struct {
	entry
	safeFields
}

// The senders of responses with safe times.
const bySidecar, byMember = "the sidecar", "a member"

// A promise is a safe time that the sidecar or a member has confirmed for a hold.
type promise struct {
	hold            entry
	field, sender   string
	received, until time.Time
}

// confirm records the safe times of a response about a hold. None may be later than the end of the order's max_hold.
func (s *sequence) confirm(o *order, h entry, sender string, f safeFields, sent time.Time) {
	for field, until := range f.safeTimes(sent) {
		if excess := until.Sub(o.answered.Add(o.maxHold)); o.maxHold > 0 && excess > 0 && until.After(time.Now()) {
			s.contradictLocked("%s promises %s for %v more than max_hold leaves", field, h, excess)
		}
		if f.DeadlineAfterMS > 0 { // otherwise the application must send a keepalive before it works
			o.promises = append(o.promises, promise{hold: h, field: field, sender: sender, received: time.Now(), until: until})
		}
	}
	if sender == bySidecar && !o.hasOwnSession() && f.DeadlineAfterMS > 0 { // a step may begin, also just before max_hold
		stepEnd := sent.Add(s.grace.length)
		o.promises = append(o.promises, promise{hold: h, field: "the grace", sender: sender, received: time.Now(), until: stepEnd})
	}
}

// checkPromises checks that a read has each hold that was safe from the read's start until now. The event lost does not
// end a promise. Only the application's release, or another client's, does.
func (s *sequence) checkPromises(entries []entry, began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range where(s.app.orders, func(o *order) bool { return !o.released && s.isIntact(o) }) {
		for _, p := range o.promises {
			kept := slices.ContainsFunc(entries, func(e entry) bool { return e.key() == p.hold.key() })
			if left := time.Until(p.until); !kept && left > 0 && p.received.Before(began) {
				s.contradictLocked("%s has ended %v before its safe time by %s, which %s has confirmed", p.hold, left, p.field, p.sender)
			}
		}
	}
}

// mayBeAtLimit reports whether the order's max_hold can have passed.
func (o *order) mayBeAtLimit() bool { return o.maxHold > 0 && time.Since(o.created) >= o.maxHold }

// keepAlive asks for a new safe time. With max_hold, the step often lasts until that limit, so that comparisons cover it.
// Such a step sometimes begins just before the limit.
func keepAlive(s *sequence, o *order) {
	h, works, late := oneOf(s, o.holds...), s.chance(50), s.chance(50)
	dir := strings.Replace(path.Dir(o.path), "multilocks", "locks/"+h.Name, 1)
	q := question{method: http.MethodPost, path: dir + "/keepalive", body: fields{"token": h.Token}}
	if o.namesSession() || s.chance(30) {
		q.body["session"] = h.Session
	}
	o.busy = true
	s.launch(fmt.Sprintf("%+v", q), nil, time.Hour, func(ctx context.Context) error {
		defer s.locked(func() { o.busy = false })
		if works && late {
			time.Sleep(time.Until(o.created.Add(o.maxHold * 3 / 4)))
		}
		var answer grant
		sent := time.Now()
		if _, err := s.app.ask(ctx, q, &answer); err != nil {
			return err
		}
		s.locked(func() { s.confirm(o, h, bySidecar, answer.safeFields, sent) })
		if works {
			time.Sleep(time.Until(o.answered.Add(o.maxHold)))
		}
		return nil
	})
}
