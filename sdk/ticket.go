package sdk

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A Ticket is a place in a lock's queue. It gets the lock in its turn, even if no goroutine calls Wait. It
// lasts until Leave is called, its hold is unlocked or its session ends. Its methods are safe for concurrent
// use.
//
// Call Leave if you no longer want the lock. If the process is killed, its tickets stay in the queue until its
// session expires.
type Ticket struct {
	mutex    *Mutex
	session  *Session
	text     string // the service's id for this place in the queue
	token    Token
	waiter   waiterID
	position atomic.Int64
	expected atomic.Int64 // a time.Duration

	// Guarded by Client.mu.
	hold *Hold // the last result of Wait; nil: none
	left bool  // Leave was called
}

// Name returns the lock's name.
func (t *Ticket) Name() string { return t.mutex.name }

// Token returns the fencing token that the hold will have. A ticket that waits for permits of a semaphore is
// an exception: its token only identifies the waiter, and the grant creates another one.
func (t *Ticket) Token() Token { return t.token }

// Position returns the number of clients ahead, including the holder. All holders of a semaphore count as one.
// Enqueue sets the position, and Wait updates it. 0 means that the ticket has the lock: Wait returns the hold.
func (t *Ticket) Position() int { return int(t.position.Load()) }

// ExpectedWait returns the estimated time until the ticket has the lock, based on the lock's recent holds.
// Enqueue sets it, and Wait updates it. 0 means that it is not known, or that the ticket has the lock.
func (t *Ticket) ExpectedWait() time.Duration { return time.Duration(t.expected.Load()) }

// Wait blocks until the ticket has the lock or ctx ends. If ctx ends first, it returns ctx's cause, and the
// ticket remains in the queue: Wait may be called again. The error matches [ErrNoTicket] or [ErrLost] if the
// ticket is no longer in the queue. A ticket has one hold: Wait returns it again until its release begins.
func (t *Ticket) Wait(ctx context.Context) (*Hold, error) {
	h, err := t.wait(ctx)
	if errors.Is(err, ErrNotHeld) { // Leave was called during the wait
		err = fmt.Errorf("%w: %w", ErrNoTicket, err)
	}
	if err != nil {
		return nil, annotate("wait for", t.mutex.name, err)
	}
	return h, nil
}

func (t *Ticket) wait(ctx context.Context) (*Hold, error) {
	c := t.mutex.client
	c.mu.Lock()
	h, err := t.resultLocked()
	c.mu.Unlock()
	if h != nil || err != nil {
		return h, err
	}
	// The name is for the hold. The service needs only the ticket.
	k := newCall(t.session, wire.Frame{Kind: wire.Await, Name: t.mutex.name, Ticket: t.text, WaitMS: -1})
	k.cfg, k.ticket, k.waiter = t.mutex.cfg, t, t.waiter
	if err := c.requestHold(ctx, k); err != nil {
		return nil, err
	}
	return k.hold, nil
}

// resultLocked returns the result of a wait if the client knows it, and otherwise nil twice. The service's answer
// would not do: an AWAIT can overtake the release.
func (t *Ticket) resultLocked() (*Hold, error) {
	if err := t.session.Err(); err != nil {
		return nil, err
	}
	switch h := t.hold; {
	case t.left:
		return nil, ErrNoTicket
	case h == nil || h.isOrphaned():
		return nil, nil
	case h.endCause() == nil:
		return h, nil
	case errors.Is(h.endCause(), ErrLost):
		return nil, h.endCause()
	}
	return nil, ErrNoTicket
}

// Leave leaves the queue, or releases the lock if the ticket has it, like [Hold.Unlock]. It blocks until the service has
// answered or ctx ends. If ctx ends first, the error matches [ErrUncertain]. Leave is safe to repeat. If an earlier call
// succeeded, it returns nil, or an error that matches [ErrNoTicket] if the service no longer remembers the ticket.
func (t *Ticket) Leave(ctx context.Context) error {
	c := t.mutex.client
	c.mu.Lock()
	t.left = true
	h := t.hold
	if h == nil || h.isOrphaned() {
		h = t.session.holds[holdKey{t.mutex.name, t.token}] // the program may have adopted it
	}
	c.mu.Unlock()
	if h != nil && h.Err() == nil {
		return h.Unlock(ctx)
	}
	if h != nil {
		h.markProgramDone() // a lost hold needs no Unlock after Leave
	}
	return annotate("leave the queue of", t.mutex.name, c.leaveQueue(ctx, t, h))
}

// leaveQueue removes the ticket. h is its hold, which has ended, or nil.
func (c *Client) leaveQueue(ctx context.Context, t *Ticket, h *Hold) error {
	k := newCall(t.session, wire.Frame{Kind: wire.Leave, Name: t.mutex.name, Ticket: t.text})
	k.withdraws, k.waiter = true, t.waiter
	if h != nil {
		k.frees = &h.lifetime
	}
	if err := c.submit(k); err != nil {
		return err
	}
	if err := c.await(ctx, k); err != nil {
		return fmt.Errorf("%w: %w", ErrUncertain, err)
	}
	if errors.Is(k.err, ErrNoTicket) && k.sends > 1 {
		return nil // an earlier attempt succeeded
	}
	return k.err
}
