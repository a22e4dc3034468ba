// Package acquire has the steps that locks, elections, semaphores and double barriers share: create an ephemeral
// znode in a session, wait, and withdraw the znode if the caller is gone.
//
// A recipe supplies the operations that create and delete its znode, and decides when the wait ends.
package acquire

import (
	"context"
	"log/slog"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/store"
	"github.com/lockkeeper/lockkeeper/znode"
)

// A Core submits and withdraws acquisitions through one member. Its methods are safe for concurrent use.
type Core struct {
	*store.Retrier // runs the withdrawals

	store    *store.Store
	sessions *lease.Sessions
}

// New returns a Core. The caller must Close it.
func New(s *store.Store, sessions *lease.Sessions, log *slog.Logger) *Core {
	return &Core{Retrier: store.NewRetrier(log), store: s, sessions: sessions}
}

// An Acquisition is the state of one request for a znode: a holder, a waiter or a participant.
type Acquisition struct {
	Session    lease.ID
	Generation int64         // of the session's attachment to a connection, see [znode.Owner]; 0: not checked
	TTL        time.Duration // of the session; 0: not known
	OneShot    bool          // the session was opened for this acquisition
	Repeatable bool          // the client has chosen an id, so it can repeat the request at any member

	Path     string
	Stat     znode.Stat // of the znode, as this request has seen it; zero: none, or not known yet
	Revision int64
	Repeated bool // an earlier request with the same id has made this change
}

// ReadResult records the znode that an operation of the request has created or found.
func (a *Acquisition) ReadResult(out *znode.Outcome, index int) {
	result := &out.Results[index]
	a.Path, a.Stat, a.Repeated, a.Revision = result.Path, result.Stat, result.Repeated, out.Revision
}

// OneShotOp gives the acquisition a new one-shot session, and returns the operation that opens it. If the
// acquisition is repeatable, key must identify the request, so that a repetition gets the same session. The error can
// be [lease.ErrTooManySessions].
func (c *Core) OneShotOp(ctx context.Context, a *Acquisition, o lease.Options, key string) (znode.Op, error) {
	o.OneShot = true
	if a.Repeatable {
		o.RequestID = key
	}
	record, err := c.sessions.NewRecord(ctx, o)
	if err != nil {
		return znode.Op{}, err
	}
	a.OneShot, a.Session, a.TTL = true, record.ID, record.TTL
	return znode.Op{Kind: znode.OpOpenSession, Session: record}, nil
}

// Send submits operations in the acquisition's session, which the first operation may open. With confirm, and if the
// outcome is OK, Send also waits until a keepalive of the session is confirmed. sent is the time at which that
// keepalive was sent, by [clock.Boot], or 0 if there was none.
//
// If Send returns an error although the operations may take effect, it calls late, possibly after it has
// returned. late gets the outcome, or an error if the outcome cannot be known, and should call [Core.WithdrawLate].
// It may run in the apply loop, so it must not block.
func (c *Core) Send(ctx context.Context, a *Acquisition, ops []znode.Op, confirm bool, late func(znode.Outcome, error)) (out znode.Outcome, sent time.Duration, err error) {
	request := &znode.Request{Ops: ops}
	existing := ops[0].Kind != znode.OpOpenSession // the session is open already
	if existing {
		request.Session = a.Session
		if request.Owner, err = c.sessions.Owner(ctx, a.Session, a.Generation); err != nil {
			return znode.Outcome{}, 0, err
		}
	}
	var keepAlive lease.PendingKeepAlive
	if confirm = confirm && existing; confirm {
		keepAlive = c.sessions.ExpectKeepAlive(a.Session)
	}
	sent = clock.Boot()
	out, err = c.store.DoWithCleanup(ctx, request, late)
	if confirm && (err != nil || out.Code != znode.OK) {
		keepAlive.Drop()
	}
	switch {
	case err != nil:
		return out, 0, err
	case out.Code != znode.OK, !existing: // opening a session counts as its first keepalive
		return out, sent, nil
	case !confirm:
		return out, 0, nil
	}
	if sent, err = keepAlive.Wait(ctx); err != nil {
		late(out, nil)
	}
	return out, sent, err
}
