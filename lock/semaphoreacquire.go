package lock

import (
	"context"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// AcquirePermits requests permits and waits until all of them are granted together. With wait 0 it does
// not wait; a negative wait has no limit. If the time runs out, the request leaves the queue and the
// error is a [*PermitsError] that matches ErrNoPermits. If ctx ends, the request leaves the queue, too.
// All permits of the hold share its Token. Its Deadline counts as in [Locker.Acquire].
func (l *Locker) AcquirePermits(ctx context.Context, r PermitRequest, wait time.Duration) (Hold, error) {
	a, err := l.submitPermits(ctx, r, wait == 0)
	if err != nil {
		return Hold{}, err
	}
	return l.awaitHold(ctx, a, wait)
}

// EnqueuePermits gets permits or joins the queue, and returns without waiting. The result's State says
// whether the permits are granted already. Its Ticket is for Await and Leave. A waiter's Token is not the
// token of the later hold.
func (l *Locker) EnqueuePermits(ctx context.Context, r PermitRequest) (Hold, error) {
	a, err := l.submitPermits(ctx, r, false)
	if err != nil {
		return Hold{}, err
	}
	return l.currentHold(a)
}

// submitPermits submits a request for permits and reads its outcome. With try, the request fails instead of
// joining the queue.
func (l *Locker) submitPermits(ctx context.Context, r PermitRequest, try bool) (*acquisition, error) {
	path, err := PathForCreate(ctx, l.store, r.Name)
	if err != nil {
		return nil, err
	}
	if err := l.validatePermits(&r); err != nil {
		return nil, err
	}
	recipe := semaphoreRecipe{permits: max(1, r.Permits), limit: r.Limit}
	content := contenderData{Owner: r.Owner, Reason: r.Reason, Metadata: r.Metadata, Protocol: r.Protocol, Permits: recipe.permits}
	data, err := content.encode()
	if err != nil {
		return nil, err
	}
	a := newAcquisition(recipe, path, r.Request)
	a.uuid = UUIDFor(r.RequestID)
	ops := make([]znode.Op, 0, 2)
	if a.Session == 0 {
		op, err := l.oneShotOp(ctx, a, "semaphore\x00"+r.Name) // the prefix keeps the session apart from that of a lock with this name
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	err = l.store.Confirm(ctx, func() error {
		if !try && l.queueFull(a, znode.SemaphoreLocks(path)) {
			return ErrTooManyWaiters
		}
		return l.checkSemaphorePath(path)
	})
	if err != nil {
		return nil, err
	}
	ops = append(ops, znode.Op{
		Kind: znode.OpAcquirePermits, Path: path, Data: data, ACL: znode.OpenACL, Protected: a.uuid,
		Permits: znode.SemaphoreOp{Count: int32(recipe.permits), Limit: int32(r.Limit), Try: try},
	})
	return a, l.propose(ctx, a, ops)
}

// ReleasePermits releases all permits of a hold, or removes a waiter from the queue. It selects the hold
// by token or request id, or else the session's oldest one. It can be repeated like [Locker.Release], and
// returns the same errors. A forced release needs a token.
func (l *Locker) ReleasePermits(ctx context.Context, r Release) (ReleaseResult, error) {
	if r.Force && r.Token == 0 {
		return ReleaseResult{}, &lease.InputError{Field: "token", Problem: "is missing", Fix: "send the token of the hold to release; the semaphore's list of holders shows it"}
	}
	return l.release(ctx, semaphoreRecipe{}, r)
}

// KeepPermitsAlive sends a keepalive for a session and returns the state of its hold with the token. With
// token 0 it returns the session's oldest hold, or else its oldest waiter. Errors are those of
// [Locker.KeepAlive].
func (l *Locker) KeepPermitsAlive(ctx context.Context, name string, session lease.ID, generation int64, token Token) (Hold, error) {
	return l.keepAlive(ctx, semaphoreRecipe{}, name, session, generation, token)
}

// SetLimit sets a semaphore's number of permits. A higher limit grants permits to waiters at once. A
// lower limit takes no permits away, but no waiter gets any until enough have been released.
func (l *Locker) SetLimit(ctx context.Context, name string, limit int) (LimitSet, error) {
	dir, err := PathForCreate(ctx, l.store, name)
	if err != nil {
		return LimitSet{}, err
	}
	if limit < 1 || limit > maxLimit {
		return LimitSet{}, &lease.InputError{Field: "limit", Problem: fmt.Sprintf("is %d, not a number from 1 to %d", limit, maxLimit), Fix: "send the semaphore's number of permits"}
	}
	if err := l.checkSemaphorePath(dir); err != nil {
		return LimitSet{}, err
	}
	out, err := l.store.Do(ctx, &znode.Request{Ops: []znode.Op{{Kind: znode.OpSetPermits, Path: dir, Permits: znode.SemaphoreOp{Limit: int32(limit)}}}})
	switch {
	case err != nil:
		return LimitSet{}, err
	case out.Code != znode.OK:
		return LimitSet{}, l.codeError(out.Code, 0)
	}
	return LimitSet{Name: name, Limit: limit, Revision: out.Revision}, nil
}
