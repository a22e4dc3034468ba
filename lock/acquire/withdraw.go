package acquire

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/lease"
)

// After this member's shutdown has ended a wait, the waiter stays in the queue, so that its client can repeat the request
// at another member.
const (
	keepPlaceAfterStop = 2 * time.Second
	// A sidecar always repeats its request, but may be slow: it has little CPU time, and first opens a connection. So its
	// waiter stays for this much longer, unless the repetition has arrived.
	sidecarPatience = 3 * time.Second
	repetitionPoll  = 100 * time.Millisecond
)

// WithdrawalTime is the last part of a member's shutdown, which is left for removing the waiters whose requests have ended.
const WithdrawalTime = 500 * time.Millisecond

// A lateOutcome is the outcome of a request whose caller has stopped waiting. The withdrawal begins when the outcome
// has arrived and the caller has abandoned the acquisition, in either order.
type lateOutcome struct {
	expected bool
	events   atomic.Int32  // how many of the two have happened
	both     chan struct{} // closed by the second one; made by Abandon, because most requests never need it
	outcome  *znode.Outcome
}

func (l *lateOutcome) addEvent() {
	if l.events.Add(1) == 2 {
		close(l.both)
	}
}

// receive gets an outcome for which the caller has not waited, or an error if it will never be known. It may run in the
// apply loop.
func (l *lateOutcome) receive(out znode.Outcome, err error) {
	if err == nil {
		l.outcome = &out
	}
	l.addEvent()
}

// Abandon withdraws an acquisition without blocking, and retries until the outcome is known. If this member fails
// first, the end of the session withdraws it. cause is the error that the client gets. The caller must not use a
// afterwards.
func (c *Core) Abandon(a *Acquisition, cause error) {
	switch {
	case a.late.expected:
		a.late.both = make(chan struct{})
		a.late.addEvent()
	case !a.MayHaveJoined():
		return
	}
	begun, abandoned := false, clock.Boot()
	c.Do(func(ctx context.Context) error {
		if !begun { // not again after an error
			begun = true
			a.awaitLateOutcome(ctx)
			a.CallerGone()
			if a.Repeatable && a.MayHaveJoined() {
				c.awaitRepetition(ctx, a, cause, abandoned)
			}
			if ctx.Err() != nil {
				return store.ErrClosed // as after a crash, the waiter keeps its place
			}
		}
		return c.withdraw(ctx, a)
	})
}

// awaitLateOutcome passes the late outcome to the acquisition, if one is expected and arrives before ctx ends.
func (a *Acquisition) awaitLateOutcome(ctx context.Context) {
	if !a.late.expected {
		return
	}
	select {
	case <-ctx.Done():
	case <-a.late.both:
		if a.late.outcome != nil {
			a.Outcome(a.late.outcome)
		} else {
			a.OutcomeUnknown()
		}
	}
}

func (c *Core) withdraw(ctx context.Context, a *Acquisition) error {
	for {
		var step attempt.Step
		c.store.View(func(t *znode.Tree, _ int64) { step = a.Next(t) })
		if step.State == attempt.Done {
			return nil
		}
		as := access.ForCleanup(ctx)
		if step.State != attempt.CleanUp {
			as = access.WithClient(ctx, a.caller.client)
		}
		out, err := c.store.Do(as, &znode.Request{Session: step.Session, Ops: step.Ops})
		if err != nil {
			return err // a withdrawal can be sent twice
		}
		a.Outcome(&out)
	}
}

// awaitRepetition gives the client of a the time to repeat its request, if cause lets it expect that. ctx ends when the Core
// closes.
func (c *Core) awaitRepetition(ctx context.Context, a *Acquisition, cause error, abandoned time.Duration) {
	defer context.AfterFunc(ctx, c.endPatience)()
	switch {
	case errors.Is(cause, ErrDisconnected):
		c.AwaitSessions(c.patience, ReconnectGrace, []lease.ID{a.Parts[0].Session})
	case errors.Is(cause, store.ErrClosed):
		end := abandoned + keepPlaceAfterStop + sidecarPatience
		clock.Sleep(c.patience, abandoned+keepPlaceAfterStop-clock.Boot())
		for a.caller.Route == Sidecar && clock.Boot() < end && c.isOnlyAttempt(a) && clock.Sleep(c.patience, repetitionPoll) {
		}
	}
}

// Finish waits until all withdrawals have ended or ctx ends. Shortly before ctx's deadline, it stops waiting for
// repetitions. Otherwise the member would close first, and a waiter without a client could get the lock.
func (c *Core) Finish(ctx context.Context) {
	if deadline, ok := ctx.Deadline(); ok {
		defer time.AfterFunc(time.Until(deadline)-WithdrawalTime, c.endPatience).Stop()
	}
	c.Retrier.Finish(ctx)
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

// CloseIfUnused closes a one-shot session unless it has a hold, a waiter or a participant. It can be repeated. The
// errors are those of [store.Store.Do].
func (c *Core) CloseIfUnused(ctx context.Context, session lease.ID) error {
	inUse := false
	c.store.View(func(t *znode.Tree, _ int64) { inUse = t.NumEphemerals(session) > 0 })
	if inUse { // the release of that znode closes the session
		return nil
	}
	op := znode.Op{Kind: znode.OpCloseSession, Session: znode.Session{OneShot: true}}
	_, err := c.store.Do(ctx, &znode.Request{Session: session, Ops: []znode.Op{op}})
	return err
}

// CloseInBackground is CloseIfUnused without blocking. It retries until the outcome is known.
func (c *Core) CloseInBackground(session lease.ID) {
	c.Do(func(ctx context.Context) error { return c.CloseIfUnused(ctx, session) })
}
