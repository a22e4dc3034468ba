// Package acquire runs the state machines of package attempt at a member: it sends their requests to the leader, and
// withdraws an attempt in the background after its caller has gone. Locks, elections, semaphores and double barriers
// share it. They supply the operations that create their znodes, and wait for changes of the tree.
//
// Programs may not import this package, because its exported names change freely.
package acquire

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/lease"
)

// A Core runs attempts through one member. Its methods are safe for concurrent use.
type Core struct {
	*store.Retrier // runs the withdrawals

	store    *store.Store
	sessions *lease.Sessions

	patience    context.Context // of the waits for repetitions
	endPatience context.CancelFunc
}

// New returns a Core. The caller must Close it.
func New(s *store.Store, sessions *lease.Sessions, log *slog.Logger) *Core {
	c := &Core{Retrier: store.NewRetrier(log), store: s, sessions: sessions}
	c.patience, c.endPatience = context.WithCancel(context.Background())
	return c
}

// An Acquisition is an [attempt.Acquire] with its session. Unless its client gets a hold or a ticket, the caller must
// pass it to [Core.Abandon].
type Acquisition struct {
	attempt.Acquire
	Generation int64         // of the session's attachment to a connection, see [znode.Owner]; 0: not checked
	TTL        time.Duration // of a one-shot session

	// With Confirm, the step Submit also waits until a keepalive of the session is confirmed. KeepAliveSent is the
	// time at which that keepalive was sent, by [clock.Boot], or 0 if there was none.
	Confirm       bool
	KeepAliveSent time.Duration

	caller Caller
	first  firstRequest
	late   lateOutcome
}

// Init prepares an acquisition for the client in ctx. number is the client's number of the attempt, or 0.
func (c *Core) Init(ctx context.Context, a *Acquisition, requestID string, number int) error {
	if number != 0 && requestID == "" {
		return &lease.InputError{Field: "attempt", Problem: "needs a request_id", Fix: "send the same request_id with each attempt, or omit attempt"}
	}
	a.ID, a.Rules = max(rand.Uint64(), 1), rule.All //nolint:gosec // unique, not secret
	a.RequestID, a.Number, a.Repeatable, a.caller = requestID, int32(number), requestID != "", CallerOf(ctx)
	return nil
}

// OneShotOp gives the acquisition a new one-shot session, and returns the operation that opens it. If the
// acquisition is repeatable, key must identify the request, so that a repetition gets the same session. The error can
// be [lease.ErrTooManySessions].
func (c *Core) OneShotOp(ctx context.Context, a *Acquisition, o lease.Options, key string) (znode.Op, error) {
	o.OneShot = true
	if a.Repeatable {
		o.RequestID = key
	}
	op, err := c.sessions.OpenOp(ctx, o)
	a.OneShot, a.TTL = true, op.Session.TTL
	for i := range a.Parts {
		a.Parts[i].Session = op.Session.ID
	}
	return op, err
}

// Advance sends the acquisition's requests until it waits or has its answer, and returns that state. It returns the
// states Uncertain, OtherOwner and Rejected as errors if they mean the same for all recipes.
func (c *Core) Advance(ctx context.Context, a *Acquisition) (attempt.State, error) {
	if a.first.call != nil {
		if err := a.first.end(ctx, a.Outcome, a.late.receive); err != nil {
			a.late.expected = errors.Is(err, store.ErrUncertain)
			return 0, err
		}
	}
	for {
		step := c.nextStep(&a.first, a.Next)
		switch {
		case step.State == attempt.Uncertain:
			return 0, store.ErrUncertain
		case step.State == attempt.OtherOwner:
			return 0, &lease.InputError{Field: "request_id", Problem: "is in use by a request with another owner", Fix: "give each request a random request_id, such as a UUID; repeat a request with the same owner"}
		case step.State == attempt.Rejected && a.Rejection.Code == znode.ErrAtLimit && a.Ops[a.Rejection.Failed].Kind == znode.OpOpenSession:
			return 0, lease.ErrTooManySessions
		case len(step.Ops) == 0:
			return step.State, nil
		}
		if err := c.send(ctx, a, step); err != nil {
			if step.State == attempt.CleanUp { // the waiter stays, and can get its hold before it is withdrawn
				return 0, store.ErrUncertain
			}
			return 0, err
		}
	}
}

// send sends the operations of a step, and passes their outcome to the acquisition.
func (c *Core) send(ctx context.Context, a *Acquisition, step attempt.Step) error {
	request, err := c.request(ctx, step, a.Generation)
	if err != nil {
		return err
	}
	if step.State == attempt.CleanUp {
		ctx = access.ForCleanup(ctx)
	}
	var keepAlive lease.PendingKeepAlive
	confirm := a.Confirm && step.State == attempt.Submit && step.Session != 0
	if confirm {
		keepAlive = c.sessions.ExpectKeepAlive(step.Session)
	}
	sent := clock.Boot()
	out, err := c.store.DoWithCleanup(ctx, request, a.late.receive)
	if confirm && (err != nil || out.Code != znode.OK) {
		keepAlive.Drop()
	}
	if err != nil {
		a.late.expected = errors.Is(err, store.ErrUncertain)
		return err
	}
	a.Outcome(&out)
	switch {
	case out.Code != znode.OK:
	case confirm:
		a.KeepAliveSent, err = keepAlive.Wait(ctx)
	case step.State == attempt.Submit && step.Session == 0: // opening a session counts as its first keepalive
		a.KeepAliveSent = sent
	}
	return err
}

// request returns the request with a step's operations. generation is that of the client's connection.
func (c *Core) request(ctx context.Context, step attempt.Step, generation int64) (r *znode.Request, err error) {
	r = &znode.Request{Session: step.Session, Ops: step.Ops}
	if step.Session != 0 && step.State != attempt.CleanUp {
		r.Owner, err = c.sessions.Owner(ctx, step.Session, generation)
	}
	return r, err
}
