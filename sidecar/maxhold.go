package sidecar

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
)

// maxHoldField limits the length of a hold, whose caller may die while the application lives. Members do not know this field.
const maxHoldField = "max_hold"

var errMaxHold = errors.New("the hold has reached its max_hold")

var errCannotLimit = invalid(maxHoldField, "try again when the application has fewer holds, or raise --max-holds", "needs a hold that the sidecar watches, but --max-holds is reached")

// takeMaxHold moves the field max_hold to p.maxHold. It returns an [*InputError] if the sidecar could not enforce it.
func (p *proxyRequest) takeMaxHold(hasRoom func(names []string) bool) error {
	if !p.has(maxHoldField) {
		return nil
	}
	text := p.text(maxHoldField)
	p.remove(maxHoldField)
	p.maxHold, _ = time.ParseDuration(text) // 0 after an error
	switch {
	case p.has(maxHoldField):
		return invalid(maxHoldField, "give it once", "is given twice")
	case p.route.effect != acquires:
		return invalid(maxHoldField, "send it with acquire or campaign, which can also wait", "does not apply to this request")
	case p.maxHold <= 0:
		return invalid(maxHoldField, `give it with a unit, for example "30s"`, "%.40q is not a duration above 0", text)
	case p.isTrue("reentrant"):
		return invalid(maxHoldField, "use a lock that is not reentrant", "would also end the other acquires of a reentrant hold")
	case cmp.Or(p.namedSession(), p.session) != p.session:
		return invalid(maxHoldField, "acquire without a session, or rely on the ttl of your own", "applies only to the sidecar's session")
	case !hasRoom(p.names):
		return errCannotLimit
	}
	return nil
}

// hasRoom reports whether the sidecar can probably watch holds of these names. A name that is held needs no room yet: the
// request may be a repetition, or wait for that hold's end. approveGrant checks again.
func (h *requestHolds) hasRoom(names []string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	room := h.sidecar.cfg.Limits.MaxHolds - len(h.tracked)
	for key := range h.tracked {
		if room >= len(names) {
			break
		}
		if slices.Contains(names, key.name) {
			room++
		}
	}
	return room >= len(names)
}

// checkInTime returns errMaxHold if the answer to a release names a hold that has reached its max_hold. A member takes that
// release for a repetition of the sidecar's, and reports a success.
func (h *requestHolds) checkInTime(p *proxyRequest, reports []holdReport) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !p.isForced() && slices.ContainsFunc(reports, func(r holdReport) bool { return h.overdue.has(holdKey{r.Name, r.Token}) }) {
		return errMaxHold
	}
	return nil
}

// cutsGrace reports whether a request would free a hold during the grace of its max_hold. The report of the loss may have
// interrupted a step, so the application's release does not show that the step's last request has ended.
func (h *requestHolds) cutsGrace(p *proxyRequest) bool {
	if e := p.route.effect; !e.reducesHold() && e != handsOver || p.invalid || p.isForced() {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range h.inGrace {
		if t.delivered && p.selects(t) {
			return true
		}
	}
	return false
}

// waitsForGrace reports whether a request joins the queue of a lock or election that stays only for the grace of its max_hold.
// That wait ends by itself, although a member sees a deadlock if the hold has the same owner.
func (h *requestHolds) waitsForGrace(p *proxyRequest) bool {
	if !p.route.effect.joinsQueue() || p.route.kind == Semaphore {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for key := range h.inGrace {
		if slices.Contains(p.names, key.name) {
			return true
		}
	}
	return false
}

// selects reports whether a request names a hold that is not reentrant: by its ticket, its token or its request_id. A
// hand-over needs none of them.
func (p *proxyRequest) selects(t *trackedHold) bool {
	if !slices.Contains(p.names, t.hold.Name()) || p.namedSession() != t.hold.Session().ID().String() {
		return false
	}
	uuid := attempt.UUIDOf(t.ticket.znode())
	if p.ticket != "" {
		return attempt.UUIDOf(p.ticket.znode()) == uuid
	}
	token, _ := strconv.ParseInt(p.text("token"), 10, 64) // 0 after an error
	return (p.route.kind == Semaphore) == (t.kind == Semaphore) &&
		(!p.has("token") || token == t.key().token) &&
		(!p.has("request_id") || attempt.UUIDFor(p.text("request_id")) == uuid)
}

// warnOfUnlimitedHold logs the first hold without max_hold, if the sidecar can miss the end of the application.
func (s *sidecar) warnOfUnlimitedHold() {
	if watch := s.cfg.App.Watch; watch != WatchPID && watch != WatchConnection {
		s.warnedOfWatch.Do(func() {
			s.log.Warn("a hold has no max_hold, and stays if the application restarts unnoticed; "+
				"send max_hold, or use --app-pid-file, --app-pid or --app-connection", "watch", string(watch))
		})
	}
}

// A holdLimit is the end of a hold's max_hold, as a response must show it.
type holdLimit struct {
	name string
	end  time.Time
	left time.Duration // at the response
}

// isWithinLimits reports whether the max_hold of each hold in a response outlasts its times. That is the usual case.
// p.limits has the order of the reports, so each search continues behind the previous match.
func (p *proxyRequest) isWithinLimits(reports []holdReport) bool {
	for _, l := range p.limits {
		i := slices.IndexFunc(reports, func(r holdReport) bool { return r.Name == l.name })
		if i < 0 {
			return false
		}
		r := &reports[i]
		if r.Deadline.After(l.end) || r.TTLMS >= l.left.Milliseconds() || r.AfterMS >= l.end.Sub(p.arrived).Milliseconds() {
			return false
		}
		reports = reports[i+1:]
	}
	return true
}

// applyLimits returns a response with one or several holds, in which none has more time than its max_hold leaves.
func (p *proxyRequest) applyLimits(body []byte) []byte {
	if len(p.limits) == 0 {
		return body
	}
	object := parseParams("", body)
	var holds []json.RawMessage
	if json.Unmarshal(object.field("holds").raw, &holds) == nil {
		for i := range holds {
			holds[i] = p.applyLimits(holds[i])
		}
		object.replace("holds", holds)
	}
	if i := slices.IndexFunc(p.limits, func(l holdLimit) bool { return l.name == object.text("name") }); i >= 0 {
		p.limits[i].lower(&object, p.arrived)
	}
	object.encode(object.fields)
	return append(object.body, '\n')
}

// lower lowers the times of a hold in the response to a request that has arrived at that time.
func (l holdLimit) lower(hold *params, arrived time.Time) {
	left := max(0, l.left).Truncate(time.Millisecond)
	if ttl, _ := time.ParseDuration(hold.text("ttl")); ttl > left {
		hold.replace("ttl", left.String())
		hold.replace("ttl_ms", left.Milliseconds())
	}
	if deadline, _ := time.Parse(timeLayout, hold.text("deadline")); deadline.After(l.end) {
		hold.replace("deadline", l.end.UTC())
	}
	after, _ := strconv.ParseInt(hold.text("deadline_after_ms"), 10, 64) // includes the wait
	hold.replace("deadline_after_ms", min(after, max(0, l.end.Sub(arrived).Milliseconds())))
}

// limit reports a hold as lost after maxHold, and releases it a grace later, unless it has a limit already. deliver
// restarts maxHold.
func (h *requestHolds) limit(t *trackedHold, maxHold time.Duration) {
	key := t.key()
	h.mu.Lock()
	defer h.mu.Unlock()
	if t.limit != nil || h.tracked[key] != t {
		return
	}
	t.maxHold, t.limitEnd = maxHold, time.Now().Add(maxHold)
	t.limit = time.AfterFunc(maxHold, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.tracked[key] != t {
			return
		}
		if t.isOverdue {
			delete(h.inGrace, key)
			_ = t.hold.Release() // by its token, in the background; after an error, onState or releaseAtLimit handles its end
			return
		}
		if time.Now().Before(t.limitEnd) {
			return // deliver has restarted the timer
		}
		h.overdue.add(key, h.sidecar.cfg.Limits.MaxHolds)
		if t.delivered && !t.revoked {
			h.sidecar.notifier.publishLoss(h.app, t.event(Lost, fmt.Sprintf("%v of %v", errMaxHold, maxHold)))
		}
		t.revoked, t.isOverdue = true, true
		h.inGrace[key] = t
		t.limit.Reset(h.sidecar.grace(t.hold.Session()))
	})
}

// releaseAtLimit ends a hold of an orphaned session a grace after its max_hold, if it has one. The SDK client can no
// longer do that.
func (run *appRun) releaseAtLimit(ctx context.Context, t *trackedHold) {
	h := run.holds
	h.mu.Lock()
	end := t.limitEnd
	h.mu.Unlock()
	if end.IsZero() {
		return
	}
	select {
	case <-t.ended:
	case <-ctx.Done():
	case <-time.After(time.Until(end) + h.sidecar.grace(t.hold.Session())):
		h.mu.Lock()
		h.overdue.add(t.key(), h.sidecar.cfg.Limits.MaxHolds)
		h.mu.Unlock()
		run.exchangeRelease(ctx, newTokenRelease(t.hold.Session().ID().String(), t.key(), t.hold.Permits())) // after an error, it expires
	}
}

// newTokenRelease returns the request that ends a hold or a waiter.
func newTokenRelease(session string, key holdKey, permits int) *proxyRequest {
	p := newRequest(post, &url.URL{Path: queuePath(key.name, permits > 0) + "/release"})
	p.body, p.session, p.namesOneAcquire = []byte("{}"), session, true
	p.add("session", session)
	p.add("token", key.token)
	return p
}
