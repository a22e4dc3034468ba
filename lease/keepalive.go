package lease

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// KeepAlive sends a keepalive for a session and waits until the leader has confirmed it. generation is
// that of the client's connection: see [znode.Owner]. If the session has been attached to a newer
// connection, the error is [znode.ErrSessionMoved]; 0 skips this check. If ctx ends first, the error is
// [store.ErrUnavailable]; if the session has ended, it is a [*LostError].
func (s *Sessions) KeepAlive(ctx context.Context, id ID, generation int64) (KeepAliveResult, error) {
	session, revision, err := s.current(ctx, id, generation)
	if err != nil {
		return KeepAliveResult{}, err
	}
	w := s.ExpectKeepAlive(id)
	s.store.KeepAlive(id, true) // true: send it at once
	sent, err := w.Wait(ctx)
	if err != nil {
		return KeepAliveResult{}, err
	}
	return s.newKeepAliveResult(session, sent, revision), nil
}

// A PendingKeepAlive waits for the confirmation of a keepalive.
type PendingKeepAlive struct {
	sessions *Sessions
	id       ID
	waiter   *keepAliveWaiter
}

// ExpectKeepAlive prepares to wait for the confirmation of a keepalive of session id that is sent
// after this call. The caller must then call Wait or Drop. Wait fails if this member's tree does not have
// the session yet.
func (s *Sessions) ExpectKeepAlive(id ID) PendingKeepAlive {
	w := &keepAliveWaiter{notBefore: clock.Boot(), outcome: make(chan keepAliveOutcome, 1)}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiters[id] = append(s.waiters[id], w)
	return PendingKeepAlive{sessions: s, id: id, waiter: w}
}

// Wait waits for the confirmation. sent is the reading of [clock.Boot] when the keepalive was sent.
// If ctx ends first, the error is [store.ErrUnavailable]; if the session has ended, it is a
// [*LostError].
func (p PendingKeepAlive) Wait(ctx context.Context) (sent time.Duration, err error) {
	select {
	case a := <-p.waiter.outcome: // if the caller has also sent a request, its commit has usually confirmed the keepalive
		return a.result()
	default:
	}
	resend := time.Tick(resendInterval)
	for {
		if err := p.checkEnded(); err != nil {
			return 0, err
		}
		select {
		case a := <-p.waiter.outcome:
			return a.result()
		case <-resend:
			p.sessions.store.KeepAlive(p.id, true)
		case <-ctx.Done():
			p.Drop()
			return 0, errors.Join(store.ErrUnavailable, context.Cause(ctx))
		}
	}
}

// resendInterval is how long a keepalive may stay unconfirmed before it is sent again. A leader drops
// the keepalives of a session that its tree does not have yet, and sends no answer.
const resendInterval = 100 * time.Millisecond

// checkEnded returns a [*LostError] if the session is not in the tree. The waiter gets no outcome if
// the session ended before ExpectKeepAlive, or in a part of the log that this member has missed: the
// store then reloads the tree without reporting each change.
func (p PendingKeepAlive) checkEnded() error {
	if _, _, ok := p.sessions.GetLocal(p.id); ok {
		return nil
	}
	p.Drop()
	select {
	case a := <-p.waiter.outcome:
		if a.cause != "" {
			return &LostError{ID: p.id, Cause: a.cause}
		}
	default:
	}
	return p.sessions.Lost(p.id)
}

// Drop stops waiting.
func (p PendingKeepAlive) Drop() { p.sessions.removeWaiter(p.id, p.waiter) }

// A keepAliveWaiter waits for the confirmation of keepalives that were sent at notBefore or later.
type keepAliveWaiter struct {
	notBefore time.Duration         // a reading of [clock.Boot]
	outcome   chan keepAliveOutcome // has room for one outcome for each awaited session
}

// A keepAliveOutcome reports that a session's keepalive is confirmed, or that the session has
// ended.
type keepAliveOutcome struct {
	id    ID
	sent  time.Duration // the reading of [clock.Boot] when the keepalive was sent
	cause Cause         // not empty: the session has ended
}

func (o keepAliveOutcome) result() (time.Duration, error) {
	if o.cause != "" {
		return 0, &LostError{ID: o.id, Cause: o.cause}
	}
	return o.sent, nil
}

func (s *Sessions) removeWaiter(id ID, w *keepAliveWaiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setWaiters(id, slices.DeleteFunc(s.waiters[id], func(x *keepAliveWaiter) bool { return x == w }))
}

// setWaiters replaces the waiters of a session. The caller must hold s.mu.
func (s *Sessions) setWaiters(id ID, list []*keepAliveWaiter) {
	if len(list) == 0 {
		delete(s.waiters, id)
	} else {
		s.waiters[id] = list
	}
}

// Confirmed notifies the callers that wait for a keepalive of session id. The store calls it when the
// leader has confirmed one. sent is the reading of [clock.Boot] when that keepalive was sent. Confirmed
// does not block.
func (s *Sessions) Confirmed(id ID, sent time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := s.waiters[id]
	if len(list) == 0 {
		return
	}
	s.setWaiters(id, slices.DeleteFunc(list, func(w *keepAliveWaiter) bool {
		if w.notBefore > sent {
			return false
		}
		w.outcome <- keepAliveOutcome{id: id, sent: sent}
		return true
	}))
}

// An Attachment names a session and the generation of the client's connection, as for
// [Sessions.KeepAlive].
type Attachment struct {
	ID         ID
	Generation int64

	// Pause is the time since the connection's previous keepalive. If it shows a routine renewal, KeepAliveAll can take 100 ms
	// longer, and costs less. 0: the client waits for the result.
	Pause time.Duration
}

// KeepAliveAll sends keepalives for many sessions and waits until all are confirmed. It returns the
// sessions that have ended, and skips those that have been attached to another connection. An error
// is [store.ErrUnavailable] or one of [store.Store.Sync]. After an error, the caller does not know
// which keepalives were confirmed.
func (s *Sessions) KeepAliveAll(ctx context.Context, list []Attachment) (lost []LostError, err error) {
	k := &keepAliveAllCall{sessions: s, pending: make(map[ID]struct{}, len(list))}
	k.waiter = &keepAliveWaiter{notBefore: clock.Boot(), outcome: make(chan keepAliveOutcome, len(list))}
	k.addWaiters(list)
	defer k.removeAll()
	if missing, moved := k.findChanged(list); len(missing)+len(moved) > 0 { // this member's tree may be behind
		if err := s.store.Sync(ctx); err != nil {
			return nil, err
		}
		missing, moved = k.findChanged(list)
		k.markEnded(missing)
		for _, id := range moved {
			k.remove(id)
		}
	}
	k.send()
	resend := time.Tick(resendInterval)
	for len(k.pending) > 0 {
		select {
		case a := <-k.waiter.outcome:
			k.handle(a)
		case <-resend:
			k.markEnded(k.findEnded())
			k.send()
		case <-ctx.Done():
			return nil, errors.Join(store.ErrUnavailable, context.Cause(ctx))
		}
	}
	return k.lost, nil
}

// A keepAliveAllCall is the state of one KeepAliveAll call.
type keepAliveAllCall struct {
	sessions *Sessions
	waiter   *keepAliveWaiter // shared by all sessions
	pending  map[ID]struct{}  // neither confirmed nor ended
	lost     []LostError
	urgent   bool // one of the keepalives is not routine
}

func (k *keepAliveAllCall) addWaiters(list []Attachment) {
	s := k.sessions
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range list {
		if _, twice := k.pending[a.ID]; twice {
			continue
		}
		k.pending[a.ID] = struct{}{}
		s.waiters[a.ID] = append(s.waiters[a.ID], k.waiter)
	}
}

// findChanged returns the sessions that are not in the tree, and those that are attached to another
// connection. It also sets k.urgent.
func (k *keepAliveAllCall) findChanged(list []Attachment) (missing, moved []ID) {
	k.sessions.store.View(func(t *znode.Tree, _ int64) {
		for _, a := range list {
			record, ok := t.Session(a.ID)
			switch {
			case !ok:
				missing = append(missing, a.ID)
			case a.Generation != anyGeneration && a.Generation != record.Owner.Generation:
				moved = append(moved, a.ID)
			case !isRoutine(a.Pause, record.TTL):
				k.urgent = true
			}
		}
	})
	return missing, moved
}

// findEnded returns the pending sessions that are no longer in the tree. If this member has missed the part of the
// log in which they ended, the waiter gets no outcome for them.
func (k *keepAliveAllCall) findEnded() (ended []ID) {
	k.sessions.store.View(func(t *znode.Tree, _ int64) {
		for id := range k.pending {
			if _, ok := t.Session(id); !ok {
				ended = append(ended, id)
			}
		}
	})
	return ended
}

// markEnded adds the pending sessions of list to the lost ones.
func (k *keepAliveAllCall) markEnded(list []ID) {
	for _, id := range list {
		if _, pending := k.pending[id]; pending {
			k.remove(id)
			k.lost = append(k.lost, LostError{ID: id, Cause: k.sessions.causeOf(id)})
		}
	}
}

// handle processes an outcome. It ignores the outcome of a session that is no longer pending. Such an outcome
// arrived before the session's waiter was removed.
func (k *keepAliveAllCall) handle(a keepAliveOutcome) {
	if _, pending := k.pending[a.id]; !pending {
		return
	}
	delete(k.pending, a.id)
	if a.cause != "" {
		k.lost = append(k.lost, LostError{ID: a.id, Cause: a.cause})
	}
}

// send sends keepalives for all pending sessions together: store.KeepAlive collects them, and its last call or
// the next regular round sends them all.
func (k *keepAliveAllCall) send() {
	n := len(k.pending)
	for id := range k.pending {
		n--
		k.sessions.store.KeepAlive(id, k.urgent && n == 0)
	}
}

func (k *keepAliveAllCall) remove(id ID) {
	k.sessions.removeWaiter(id, k.waiter)
	delete(k.pending, id)
}

func (k *keepAliveAllCall) removeAll() {
	for id := range k.pending {
		k.remove(id)
	}
}
