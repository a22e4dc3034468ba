package acquire

import (
	"context"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// OwnsSession reports whether a withdrawal closes the session: the session was opened for this acquisition, and no
// repetition can use it. Other one-shot sessions are left to expire.
func (a *Acquisition) OwnsSession() bool { return a.OneShot && !a.Repeatable }

// WithdrawVersion returns the version of the znode that a withdrawal may delete, or -1 for any. A repetition of the
// request increments the version. The znode then stays, because the second caller may already have the lock.
func (a *Acquisition) WithdrawVersion() int32 {
	if a.Repeatable {
		return a.Stat.Version
	}
	return -1
}

// MayBeOutdated reports whether the request may have arrived after its own repetition. The client may then use the
// hold that the repetition has returned, so a member must not release it. A request with a generation is never
// outdated: the leader rejects it once the session has moved to another connection.
func (a *Acquisition) MayBeOutdated() bool { return a.Repeated && a.Generation == 0 }

// WithdrawLate cleans up after a request whose caller has gone before the outcome was known. It does not block. code
// and err are the outcome; if it is OK, the caller must have recorded it in a. find returns the request's znode, or
// nil. withdraw deletes the znode, and is retried until its outcome is known.
//
// If the znode may belong to a repetition of the request, it stays until the client releases it or the session ends.
func (c *Core) WithdrawLate(a *Acquisition, code znode.Code, err error, find func(*znode.Tree) *znode.Node, withdraw func(context.Context) error) {
	switch {
	case err == nil && code == znode.OK && !a.MayBeOutdated():
		c.Do(withdraw)
	case err != nil && !a.Repeatable:
		c.Do(func(ctx context.Context) error {
			if err := c.store.Barrier(ctx); err != nil { // afterwards the request can no longer take effect
				return err
			}
			c.store.View(func(t *znode.Tree, _ int64) {
				if n := find(t); n != nil {
					a.Path, a.Stat = n.Path(), n.Stat()
				}
			})
			if a.Stat.Czxid == 0 {
				return nil // it was never created
			}
			return withdraw(ctx)
		})
	}
}

// CloseSession closes a one-shot session. Unlike [lease.Sessions.Close], it returns no error if the session has ended.
func (c *Core) CloseSession(ctx context.Context, session lease.ID) error {
	_, err := c.store.Do(ctx, &znode.Request{Session: session, Ops: []znode.Op{{Kind: znode.OpCloseSession}}})
	return err
}

// CloseInBackground is CloseSession without blocking. It retries until the outcome is known.
func (c *Core) CloseInBackground(session lease.ID) {
	c.Do(func(ctx context.Context) error { return c.CloseSession(ctx, session) })
}
