package sdk

import (
	"context"
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// request sends f, which asks for a hold or a ticket (a place in the queue), and waits for the result. A ticket comes at
// once, a hold when it is granted. Mutexes, semaphores, elections and MultiLocks all use request. The caller fills in the
// fields in which their requests differ. If m uses the client's default session and that is lost, request sends f again
// with a new session. The returned call has the hold, the holds or, for a ticket, the answer.
func (m *Mutex) request(ctx context.Context, f wire.Frame) (*call, error) {
	if err := m.cfg.validate(); err != nil {
		return nil, err
	}
	m.addOptions(&f)
	for {
		s := m.session
		if s == nil {
			s = m.client.Session()
		}
		k := newCall(s, f)
		k.cfg, k.step = m.cfg, firstStep(&f)
		send := m.client.requestHold
		if m.cfg.reentrant && f.Kind == wire.Acquire {
			send = m.client.acquireReentrant
		}
		err := send(ctx, k)
		if err == nil || m.session != nil || !errors.Is(err, ErrSessionLost) || ctx.Err() != nil {
			return k, err
		}
	}
}

// newTicket returns the ticket that the answer to a request contains.
func (m *Mutex) newTicket(k *call) *Ticket {
	t := &Ticket{mutex: m, session: k.session, text: k.answer.Ticket, token: Token(k.answer.Token)}
	k.session.hasTickets.Store(true)
	t.position.Store(k.answer.Position)
	t.expected.Store(k.answer.ExpectedMS * int64(time.Millisecond))
	return t
}

// newHoldLocked completes a hold that the service has granted, and registers it for reports of its loss. If
// the hold or its session has already ended, it returns the reason.
func (c *Client) newHoldLocked(k *call, h *Hold) (*Hold, error) {
	s := k.session
	h.session, h.cfg, h.reentrant = s, k.cfg, k.reentrant
	if old := s.holds[h.key()]; old != nil && old.endCause() == nil {
		return old, nil // Ticket.Wait was called before
	}
	if k.frame.Kind == wire.Campaign {
		h.handOverRequests = make(chan Contender, 1)
		if candidate, ok := s.earlyHandOvers[h.key()]; ok {
			h.sendHandOverRequest(candidate)
		}
	}
	if h.cfg.maxHold > 0 {
		h.maxHoldEnd = c.cfg.clock() + h.cfg.maxHold
	}
	h.checkClock, h.parent = h.endIfOverdue, k.holdValues
	if lost := s.earlyLosses[h.key()]; lost != nil {
		delete(s.earlyLosses, h.key())
		return nil, lost
	}
	if err := s.Err(); err != nil {
		return nil, h.holdCause(err) // the session has ended, or is being closed
	}
	s.holds[h.key()] = h
	c.startWatchLocked(h)
	return h, nil
}

// acquireDoneLocked counts down the session's pending acquires. After the last one it clears the reports that
// arrived before the grant of their hold: no grant is left to which they could belong.
func (c *Client) acquireDoneLocked(s *Session) {
	if s.pendingAcquires--; s.pendingAcquires == 0 {
		clear(s.earlyLosses)
		clear(s.earlyHandOvers)
	}
}

// maxEarlyReports limits each of Session.earlyLosses and Session.earlyHandOvers: the reports about holds whose grant has
// not arrived. Further reports are dropped.
const maxEarlyReports = 1024

func (c *Client) handleHoldLostLocked(f *wire.Frame) {
	s := c.byID[SessionID(f.Session)]
	if s == nil {
		return
	}
	lost := lostErrorFromFrame(f)
	if h := s.holds[holdKey{lost.Name, lost.Token}]; h != nil {
		c.endHoldLocked(h, lost)
		return
	}
	if s.pendingAcquires > 0 && len(s.earlyLosses) < maxEarlyReports {
		s.earlyLosses[holdKey{lost.Name, lost.Token}] = lost
	}
}

func (c *Client) endHoldLocked(h *Hold, cause error) {
	delete(h.session.holds, h.key())
	if h.end(cause) {
		c.cfg.log.Warn("lock lost", "lock", h.name, "token", int64(h.token), "session", h.session.ID(), "err", cause)
	}
	h.notifyState()
}
