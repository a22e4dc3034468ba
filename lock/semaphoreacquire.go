package lock

import (
	"context"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// AcquirePermits requests permits and waits until all of them are granted together. With wait 0 it does
// not wait; a negative wait has no limit. If the time runs out, the request leaves the queue and the
// error is a [*PermitsError] that matches ErrNoPermits. If ctx ends, the request leaves the queue, too.
// All permits of the hold share its Token. Its Deadline counts as in [Locker.Acquire].
func (l *Locker) AcquirePermits(ctx context.Context, r PermitRequest, wait time.Duration) (Hold, error) {
	a, err := l.preparePermits(ctx, &r, wait == 0, false)
	if err != nil {
		return Hold{}, err
	}
	return l.acquireOne(ctx, a, wait)
}

// EnqueuePermits gets permits or joins the queue, and returns without waiting. The result's State says
// whether the permits are granted already. Its Ticket is for Await and Leave. A waiter's Token is not the
// token of the later hold.
func (l *Locker) EnqueuePermits(ctx context.Context, r PermitRequest) (Hold, error) {
	a, err := l.preparePermits(ctx, &r, false, true)
	if err != nil {
		return Hold{}, err
	}
	return l.acquireOne(ctx, a, 0)
}

// preparePermits is prepare for permits.
func (l *Locker) preparePermits(ctx context.Context, r *PermitRequest, try, ticket bool) (*acquisition, error) {
	path, err := Path(r.Name)
	if err != nil {
		return nil, err
	}
	if err := l.validatePermits(r); err != nil {
		return nil, err
	}
	content := dataOf(ctx, &r.Request)
	content.Permits = max(1, r.Permits)
	data, err := content.encode()
	if err != nil {
		return nil, err
	}
	a, err := l.newAcquisition(ctx, &r.Request)
	if err != nil {
		return nil, err
	}
	c := contenderAt(attempt.Permits, path, r.Session)
	c.UUID = UUIDFor(r.RequestID)
	a.Parts, a.Ticket, a.permits, a.limit = append(a.Parts, attempt.Part{Contender: c}), ticket, content.Permits, r.Limit
	ops, err := l.firstOps(ctx, a, "semaphore\x00"+r.Name, try) // the prefix keeps the session apart from that of a lock with this name
	if err != nil {
		return nil, err
	}
	if err := l.store.Confirm(ctx, func() error { return l.checkSemaphorePath(path) }); err != nil {
		return nil, err
	}
	a.Start(append(ops, znode.Op{
		Kind: znode.OpAcquirePermits, Path: path, Data: data, ACL: znode.OpenACL, Protected: c.UUID, Limit: l.maxQueue(&r.Request, try),
		Permits: znode.SemaphoreOp{Count: int32(a.permits), Limit: int32(r.Limit), Try: try},
	}))
	return a, nil
}

// ReleasePermits releases all permits of a hold, or removes a waiter from the queue. It selects the hold
// by token or request id, or else the session's oldest one. It can be repeated like [Locker.Release], and
// returns the same errors. A forced release needs a token.
func (l *Locker) ReleasePermits(ctx context.Context, r Release) (ReleaseResult, error) {
	if r.Force && r.Token == 0 {
		return ReleaseResult{}, &lease.InputError{Field: "token", Problem: "is missing", Fix: "send the token of the hold to release; the semaphore's list of holders shows it"}
	}
	return l.release(ctx, attempt.Permits, &r)
}

// KeepPermitsAlive sends a keepalive for a session and returns the state of its hold with the token. With
// token 0 it returns the session's oldest hold, or else its oldest waiter. Errors are those of
// [Locker.KeepAlive].
func (l *Locker) KeepPermitsAlive(ctx context.Context, name string, session lease.ID, generation int64, token Token) (Hold, error) {
	return l.keepAlive(ctx, attempt.Permits, name, session, generation, token)
}

// SetLimit sets a semaphore's number of permits. A higher limit grants permits to waiters at once. A
// lower limit takes no permits away, but no waiter gets any until enough have been released.
func (l *Locker) SetLimit(ctx context.Context, name string, limit int) (LimitSet, error) {
	dir, err := Path(name)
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
