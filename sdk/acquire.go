package sdk

import (
	"context"
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// requestInSession sends f, which asks for a hold or a ticket (a place in the queue), and waits for the result. A ticket comes
// at once, a hold when it is granted. Mutexes, semaphores, elections and MultiLocks all use it. The caller fills in the
// fields in which their requests differ. If m uses the client's default session and that is lost, it sends f again
// with a new session. The returned call has the hold, the holds or, for a ticket, the answer.
func (m *Mutex) requestInSession(ctx context.Context, f *wire.Frame) (*call, error) {
	if err := m.cfg.validate(); err != nil {
		return nil, err
	}
	m.addOptions(f)
	accepted := false // in an earlier session
	for failures := 0; ; {
		s := m.session
		if s == nil {
			s = m.client.Session()
		}
		k := newCall(s, *f)
		k.cfg, k.accepted = m.cfg, accepted
		k.step = firstStep(f)
		k.frame.Transient = k.step == enqueuing
		again, err := m.send(ctx, k)
		if again {
			continue
		}
		if err == nil || m.session != nil || !errors.Is(err, ErrSessionLost) || ctx.Err() != nil {
			return k, err
		}
		accepted = k.accepted
		if failures > 0 && !m.client.backOff(ctx, failures-1) { // each new session costs a commit
			return nil, context.Cause(ctx)
		}
		failures++
	}
}

// send sends k and waits for its result. If a kept hold of k's owner is in the way, it waits for the end of that hold instead,
// and the caller must send a new call.
func (m *Mutex) send(ctx context.Context, k *call) (again bool, err error) {
	obstacle, latest := m.client.keptBefore(k)
	if obstacle == nil {
		if m.cfg.reentrant && k.frame.Kind == wire.Acquire {
			err = m.client.acquireReentrant(ctx, k)
		} else {
			err = m.client.requestHold(ctx, k)
		}
		if latest == nil || !errors.Is(err, ErrDeadlock) {
			return false, err
		}
		obstacle = latest
	}
	m.client.mu.Lock()
	k.lastWait = &Wait{Name: m.name, Position: 1} // the kept hold has the lock, or blocks the client that has it
	m.client.mu.Unlock()
	if err = obstacle.awaitRemoval(ctx); err == nil {
		err = k.session.Err()
	}
	return err == nil, err
}

// newTicket returns the ticket that the answer to a request contains.
func (m *Mutex) newTicket(k *call) *Ticket {
	t := &Ticket{mutex: m, session: k.session, text: k.answer.Ticket, token: Token(k.answer.Token), waiter: k.waiterIn(k.answer)}
	k.session.hasTickets.Store(true)
	t.position.Store(k.answer.Position)
	t.expected.Store(k.answer.ExpectedMS * int64(time.Millisecond))
	return t
}
