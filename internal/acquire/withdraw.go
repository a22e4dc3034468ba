package acquire

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/internal/attempt"
	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/store"
	"github.com/lockkeeper/lockkeeper/znode"
)

// keepPlaceAfterStop is how long a waiter stays in the queue after this member's shutdown has ended the
// wait. The client repeats its request at another member and finds the waiter.
const keepPlaceAfterStop = 2 * time.Second

// A sidecar always repeats its request, but may be slow: it has little CPU time, and first opens a connection. So its
// waiter stays for sidecarPatience longer, unless the repetition has arrived.
const (
	sidecarPatience = 3 * time.Second
	repetitionPoll  = 100 * time.Millisecond
)

// A lateOutcome is the outcome of a request whose caller has stopped waiting. The withdrawal begins when the outcome
// has arrived and the caller has abandoned the acquisition, in either order.
type lateOutcome struct {
	expected bool
	events   atomic.Int32 // how many of the two have happened
	outcome  *znode.Outcome
}

// Abandon withdraws an acquisition without blocking, and retries until the outcome is known. If this member fails
// first, the end of the session withdraws it. cause is the error that the client gets. The caller must not use a
// afterwards.
func (c *Core) Abandon(a *Acquisition, cause error) {
	switch {
	case a.late.expected:
		if a.late.events.Add(1) == 2 {
			c.withdraw(a, 0)
		}
	case !a.MayHaveJoined():
	case errors.Is(cause, store.ErrClosed) && a.Repeatable:
		c.withdraw(a, keepPlaceAfterStop)
	default:
		c.withdraw(a, 0)
	}
}

// lateOutcomeOf returns the function that gets an outcome for which the caller has not waited, or an error if it will
// never be known. The function may run in the apply loop.
func (c *Core) lateOutcomeOf(a *Acquisition) func(znode.Outcome, error) {
	return func(out znode.Outcome, err error) {
		if err == nil {
			a.late.outcome = &out
		}
		if a.late.events.Add(1) == 2 {
			c.withdraw(a, 0)
		}
	}
}

func (c *Core) withdraw(a *Acquisition, pause time.Duration) {
	switch {
	case a.late.outcome != nil:
		a.Outcome(a.late.outcome)
	case a.late.expected:
		a.OutcomeUnknown()
	}
	a.CallerGone()
	patienceEnds := clock.Boot() + pause + sidecarPatience
	c.After(pause, func(ctx context.Context) error {
		for pause > 0 && a.route == Sidecar && clock.Boot() < patienceEnds && c.isOnlyAttempt(a) && clock.Sleep(ctx, repetitionPoll) {
		}
		for {
			var step attempt.Step
			c.store.View(func(t *znode.Tree, _ int64) { step = a.Next(t) })
			if step.State == attempt.Done {
				return nil
			}
			as := access.ForCleanup(ctx)
			if step.State != attempt.CleanUp {
				as = access.WithClient(ctx, a.client)
			}
			out, err := c.store.Do(as, &znode.Request{Session: step.Session, Ops: step.Ops})
			if err != nil {
				return err // a withdrawal can be sent twice
			}
			a.Outcome(&out)
		}
	})
}

// isOnlyAttempt reports whether the request is in its queue, and no other attempt uses that entry.
func (c *Core) isOnlyAttempt(a *Acquisition) (only bool) {
	c.store.View(func(t *znode.Tree, _ int64) {
		p := &a.Parts[0]
		n := p.Find(t, p.UUID, 0)
		only = n != nil && len(n.Attempts()) == 1
	})
	return only
}

// CloseInBackground closes a one-shot session without blocking. It retries until the outcome is known.
func (c *Core) CloseInBackground(session lease.ID) {
	c.Do(func(ctx context.Context) error {
		_, err := c.store.Do(ctx, &znode.Request{Session: session, Ops: []znode.Op{{Kind: znode.OpCloseSession}}})
		return err
	})
}
