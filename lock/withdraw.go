package lock

import (
	"context"
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/store"
	"github.com/lockkeeper/lockkeeper/znode"
)

// withdrawAndReturn withdraws an acquisition, which removes its contenders (its holders' or waiters' znodes) from
// their queues, and then returns cause. Withdrawals that fail are retried in the background.
func (l *Locker) withdrawAndReturn(ctx context.Context, a *acquisition, cause error) error {
	for _, b := range a.toWithdraw() {
		if err := l.withdrawOnce(ctx, b); err != nil {
			l.core.Do(func(ctx context.Context) error { return l.withdrawOnce(ctx, b) })
		}
	}
	return cause
}

// withdrawAfterWait withdraws a request whose wait has failed, and returns the error for its caller. waiter is the
// acquisition that waited: a itself, or one of a.others. err is nil if the time has run out.
func (l *Locker) withdrawAfterWait(ctx context.Context, a, waiter *acquisition, err error) error {
	switch {
	case err == nil:
		return l.withdrawAndReturn(ctx, a, waiter.recipe.waitingError(l, waiter))
	case errors.Is(err, ErrDeadlock):
		return l.withdrawDeadlocked(ctx, a, err)
	}
	l.withdrawInBackground(a, err)
	return err
}

// keepPlaceAfterStop is how long a waiter stays in the queue after this member's shutdown has ended the
// wait. The client repeats its request at another member and finds the waiter.
const keepPlaceAfterStop = 2 * time.Second

// withdrawInBackground withdraws an acquisition without blocking the caller. It retries until the outcome is
// known. If this member fails first, the contenders are removed when their session ends. If cause is that
// this member is shutting down and the client can repeat the request, the contenders first stay for
// keepPlaceAfterStop.
func (l *Locker) withdrawInBackground(a *acquisition, cause error) {
	pause := time.Duration(0)
	if errors.Is(cause, store.ErrClosed) && a.Repeatable {
		pause = keepPlaceAfterStop
	}
	for _, b := range a.toWithdraw() {
		l.core.After(pause, func(ctx context.Context) error { return l.withdrawOnce(ctx, b) })
	}
}

// withdrawLate cleans up after a request whose caller has gone before the outcome was known. See
// [acquire.Core.WithdrawLate].
func (l *Locker) withdrawLate(a *acquisition, code znode.Code, err error) {
	for _, b := range a.toWithdraw() {
		l.core.WithdrawLate(&b.Acquisition, code, err,
			func(t *znode.Tree) *znode.Node { return b.recipe.find(t, b.dir, b.Session, b.uuid, 0) },
			func(ctx context.Context) error { return l.withdrawOnce(ctx, b) })
	}
}

// withdrawOnce deletes the acquisition's contender. If the acquisition is reentrant, it removes only this acquire from the
// list in the contender's data, and deletes the contender if the list becomes empty. It returns an
// error if the leader did not answer or has rejected the removal.
func (l *Locker) withdrawOnce(ctx context.Context, a *acquisition) error {
	ctx = access.ForCleanup(ctx)
	if a.entry != "" {
		_, _, err := l.removeEntry(ctx, a, a.entry)
		return err
	}
	out, err := l.deleteContender(ctx, a, false)
	if err != nil {
		return err
	}
	return store.CleanupError(out.Code)
}

// deleteContender deletes the acquisition's contender. If an election's leader hands over meanwhile, the contender gets
// a new znode, and deleteContender deletes that one. It passes force to deleteRequest.
func (l *Locker) deleteContender(ctx context.Context, a *acquisition, force bool) (znode.Outcome, error) {
	for {
		out, err := l.store.Do(ctx, a.deleteRequest(force))
		if err != nil || out.Code != znode.ErrNoNode || !l.followHandOver(a) {
			return out, err
		}
	}
}

// deleteRequest returns the request that deletes the acquisition's contender. It is a request of the contender's
// session, so the event is a release and not a loss. With force it belongs to no session, so the hold is lost.
func (a *acquisition) deleteRequest(force bool) *znode.Request {
	if force {
		return &znode.Request{Ops: []znode.Op{{Kind: znode.OpDelete, Path: a.Path, Version: -1, Czxid: a.Stat.Czxid, Note: a.leaveReason}}}
	}
	op := znode.Op{Kind: znode.OpCloseSession}
	if !a.OwnsSession() {
		op = a.recipe.removal(a.dir, a.Path, a.Stat.Czxid)
		op.Note, op.Version = a.leaveReason, a.WithdrawVersion()
	}
	return &znode.Request{Session: a.Session, Owner: a.connection, Ops: []znode.Op{op}}
}

// toWithdraw returns the acquisitions of the request that must be withdrawn one by one: only this one if closing
// the session withdraws all.
func (a *acquisition) toWithdraw() []*acquisition {
	if a.OwnsSession() {
		return []*acquisition{a}
	}
	return append(a.others[:len(a.others):len(a.others)], a)
}

// CloseInBackground closes a one-shot session in the background, after its hold has ended without a release. It
// does not block, and it retries until the outcome is known.
func (l *Locker) CloseInBackground(session lease.ID) { l.core.CloseInBackground(session) }
