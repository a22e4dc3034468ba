//go:build linux

package holds

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// An application may bypass its sidecar with two requests: the retry of an acquire that names its request id and its session,
// and a wait with a ticket. The sidecar does not see these grants, so it must not act on a list of its session's entries.

// directWait is the longest wait at a member. No event ends such a wait if the sidecar gives up the session.
const directWait = "500ms"

func retryAtMember(s *sequence, o *order) {
	s.pursueAtMember(o, o.nextAttempt(oneOf(s, "0", "50ms", directWait)))
}

func awaitTicketAtMember(s *sequence, o *order) {
	s.pursueAtMember(o, o.ticketWait(oneOf(s, "0", "50ms", directWait)))
}

// pursueAtMember sends a request to a random member as the current step.
func (s *sequence) pursueAtMember(o *order, q question) {
	member := oneOf(s, s.readers...)
	o.busy = true
	s.launch(fmt.Sprintf("%+v", q), nil, time.Hour, func(ctx context.Context) error {
		defer s.locked(func() { o.busy = false })
		return s.obtainAtMember(ctx, member, o, q)
	})
}

// obtainAtMember sends a request of a busy order to a member, which may be down, and records its answer.
func (s *sequence) obtainAtMember(ctx context.Context, member *clustertest.Client, o *order, q question) error {
	var answer orderAnswer
	sent := time.Now()
	if err := member.Do(ctx, q.method, q.path, q.body, 0, &answer); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.takeAnswer(o, q, &answer) {
		o.direct = true
		s.confirm(o, h.entry, byMember, answer.safeFields, sent)
		s.confirm(o, h.entry, byMember, h.safeFields, sent)
	}
	return nil
}

// A drainRace gets a hold at a member while the draining sidecar waits for the list of its session's entries. Random steps
// rarely hit that moment.
type drainRace struct {
	*sequence
	order    *order
	member   *clustertest.Client
	cause    drainCause
	releases bool // the application releases its other orders
}

// raceDrain runs play as the current step, with a new order for a route such as "/acquire".
func (s *sequence) raceDrain(route string, play func(drainRace, context.Context) error) {
	e, taken := s.racedName()
	if taken || s.isUpset() {
		return
	}
	o := &order{tag: s.tag(), names: []string{e.Name}, path: e.path() + route, busy: true}
	o.body = o.withLimit(fields{"metadata": map[string]string{"step": o.tag}, "request_id": s.prefix + o.tag, "attempt": 0})
	s.app.orders = append(s.app.orders, o)
	r := drainRace{sequence: s, order: o, member: oneOf(s, s.readers...), cause: s.sigterm(), releases: s.chance(80)}
	if s.app.heartbeat != "" && s.chance(50) {
		r.cause = s.missingHeartbeat()
	}
	s.upset(fmt.Sprint(e.Name, " ", r.cause.name, " releases=", r.releases), func(ctx context.Context) error {
		defer s.locked(func() { o.busy = false })
		return play(r, ctx)
	})
}

func retryDuringDrain(s *sequence) { s.raceDrain("/acquire", drainRace.retry) }

func awaitTicketDuringDrain(s *sequence) { s.raceDrain("/enqueue", drainRace.awaitTicket) }

// retry acquires in the sidecar's session when that is empty. The draining sidecar rejects the first attempt.
func (r drainRace) retry(ctx context.Context) error {
	var opened entry
	if _, err := r.app.ask(ctx, question{method: http.MethodPost, path: "/v1/sessions"}, &opened); err != nil {
		return err
	}
	var first, second question
	r.locked(func() {
		r.order.session = opened.Session
		first, second = r.order.nextAttempt("0"), r.order.nextAttempt("0")
	})
	isEmpty := func() bool {
		entries, err := r.read(ctx, r.rest)
		return err == nil && !slices.ContainsFunc(entries, func(e entry) bool { return e.Session == opened.Session })
	}
	return r.duringList(ctx, opened.Session, isEmpty, func() error {
		impatient, cancel := context.WithTimeout(ctx, watchLimit)
		defer cancel()
		r.trace.add("    the first attempt returns %v", r.obtain(impatient, r.order, first))
		return r.obtainAtMember(ctx, r.member, r.order, second)
	})
}

// awaitTicket enqueues behind a rival, which leaves when the list has shown that the ticket waits.
func (r drainRace) awaitTicket(ctx context.Context) error {
	o := r.order
	var rival entry
	acquire := entry{Name: o.names[0]}.path() + "/acquire"
	if err := r.member.Do(ctx, http.MethodPost, acquire, o.withLimit(fields{"ttl": "2s", "wait": "0"}), 0, &rival); err != nil {
		return err
	}
	var enqueue question
	r.locked(func() { enqueue = o.nextAttempt("") })
	if err := r.obtain(ctx, o, enqueue); err != nil {
		return err // the rival expires
	}
	return r.duringList(ctx, o.place.Session, func() bool { return true }, func() error {
		_ = r.member.CloseSession(ctx, rival.Session) // otherwise it expires
		return r.obtainAtMember(ctx, r.member, o, o.ticketWait(directWait))
	})
}

// duringList runs the drain. The first list of the session's entries after which isDue is true reaches the sidecar only when
// do has returned. Without such a list, do runs after the drain.
func (r drainRace) duringList(ctx context.Context, session string, isDue func() bool, do func() error) error {
	list, once := "/v1/sessions/"+session+"/holds", sync.OnceValue(do)
	defer r.proxy.hook(responseTo(list), func() {
		if isDue() {
			_ = once() // duringList returns its error
		}
	})()
	err := r.runDrain(ctx, r.cause, 0, r.releases)
	return errors.Join(err, once())
}
