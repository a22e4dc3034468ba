package lock

import (
	"cmp"
	"fmt"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// failure returns the error for an acquisition that has ended in this state, without a hold.
func (l *Locker) failure(a *acquisition, state attempt.State) error {
	switch state {
	case attempt.Gone:
		return l.goneError(a.current())
	case attempt.TooDeep:
		return ErrTooManyEntries
	case attempt.OtherMode:
		return modeMismatchError(a.current())
	}
	out := &a.Rejection
	switch kind := permitCodes[out.Code]; {
	case kind != nil:
		e := l.permitsError(a)
		e.Err, e.Revision = kind, out.Revision
		// The leader uses the field Token for the number that explains the rejection.
		if value := int(out.Results[out.Failed].Token); out.Code == znode.ErrNoPermits {
			e.InUse = value
		} else {
			e.Limit = value
		}
		return e
	case out.Code == znode.ErrHeld:
		return l.heldErrorFromOutcome(lockName(a.Ops[out.Failed].Path), out)
	case out.Code == znode.ErrAtLimit:
		return ErrTooManyWaiters
	case out.Code == znode.ErrNodeExists && a.request.Compat == CompatAll: // the first request had no compat=all, so it made no extra znodes for kazoo
		return &lease.InputError{Field: "compat", Problem: "was not set when this request_id was first used", Fix: "repeat the request unchanged, or use a new request_id"}
	}
	return l.codeError(out.Code, a.current().Session)
}

// modeMismatchError returns the error for a request that found its earlier contender c in another mode.
func modeMismatchError(c *attempt.Contender) error {
	first := cmp.Or(modeOf(c.Path), "exclusive")
	e := &lease.InputError{Field: "mode", Problem: fmt.Sprintf("was %s when this request_id was first used", first), Fix: "repeat the request unchanged, or use a new request_id"}
	if c.Entry != "" {
		e.Problem = fmt.Sprintf("differs from %s, the mode in which this owner already has the lock", first)
		e.Fix = "use the same mode, release the lock first, or downgrade it from write to read"
	}
	return e
}

// heldErrorFromOutcome returns the error for a lock that was held when the leader evaluated the request.
func (l *Locker) heldErrorFromOutcome(name string, out *znode.Outcome) error {
	e := &HeldError{Name: name, Position: 1, Revision: out.Revision}
	r := out.Results[out.Failed]
	e.Holder = Contender{
		Token: Token(r.Stat.Czxid), Session: lease.ID(r.Stat.EphemeralOwner), State: Held,
		Enqueued: fromMillis(r.Stat.Ctime), Since: fromMillis(r.Stat.Ctime), SinceUnknown: true, Znode: r.Path,
	}
	l.store.View(func(t *znode.Tree, _ int64) {
		dir, ok := t.Get("/" + name)
		if !ok {
			return
		}
		turns := 1
		if n, ok := t.Get(r.Path); ok && n.Czxid() == r.Stat.Czxid {
			e.Holder = l.DescribeHolder(t, livingHolder(t, n))
			e.Position, turns = dir.QueueLen(), turnsBefore(dir, dir.QueueLen())
		}
		e.ExpectedWait = l.expectedWait(dir, turns)
	})
	return e
}

// waitingError returns the error for a request whose time is up, with the state of its queue in this member's tree.
func (l *Locker) waitingError(a *acquisition) error {
	c := a.current()
	if c.Kind == attempt.Permits {
		return l.permitsError(a)
	}
	e := &HeldError{Name: nameOf(c)}
	l.store.View(func(t *znode.Tree, revision int64) {
		e.Revision = revision
		if n, ok := t.Get(c.Path); ok {
			e.Position = positionOf(c.Kind, n)
			e.ExpectedWait = l.expectedWait(n.Parent(), turnsAhead(n))
		}
		for first := range c.All(t) {
			if holder := livingHolder(t, first); holder.Path() != c.Path {
				e.Holder = l.DescribeHolder(t, holder)
			}
			return
		}
	})
	return e
}

// permitsError returns the error for a request that is not granted, with the semaphore's state in this
// member's tree.
func (l *Locker) permitsError(a *acquisition) *PermitsError {
	e := &PermitsError{Err: ErrNoPermits, Name: a.request.Name, Permits: a.permits, Asked: a.limit}
	semaphore := "/" + a.request.Name
	l.store.View(func(t *znode.Tree, revision int64) {
		e.Revision = revision
		e.Limit, e.InUse = semaphoreUsage(t, semaphore)
		if locks, ok := t.Get(znode.SemaphoreLocks(semaphore)); ok {
			e.Waiting = locks.QueueLen()
		}
	})
	return e
}
