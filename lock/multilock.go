package lock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
)

// AcquireAll acquires several locks or none, and returns the holds sorted by name. One commit adds the request to
// the queue of each lock. So requests for several locks have the same order in all queues that they share, and do
// not deadlock with each other if their sessions hold no other locks. If all locks are free, that commit also
// grants them. Otherwise AcquireAll waits like [Locker.Acquire], and its error names the first lock that it did not
// get.
//
// AcquireAll ignores r.Name and rejects r.Reentrant. It calls r.OnWait, if not nil, for each lock that it
// has to wait for, one after the other.
func (l *Locker) AcquireAll(ctx context.Context, names []string, r Request, wait time.Duration) ([]Hold, error) {
	names, err := l.sortedNames(names)
	if err != nil {
		return nil, err
	}
	if r.Reentrant {
		return nil, &lease.InputError{Field: "reentrant", Problem: "is not supported for several locks", Fix: "omit it, or acquire the locks one by one, sorted by name"}
	}
	a, err := l.prepare(ctx, names, &r, wait == 0, false)
	if err != nil {
		return nil, err
	}
	holds := make([]Hold, len(names))
	if err := l.acquireAll(ctx, a, wait, holds); err != nil {
		return nil, err
	}
	return holds, nil
}

// ReleaseAll releases a session's holds of several locks, in one commit if possible. Otherwise, for example
// if one of them is lost or reentrant, it calls [Locker.Release] for each lock. An error that asks for a retry then
// takes precedence, and one that reports an ended hold means that no selected hold is left. Holds of one AcquireAll
// share one token, so r.Token selects them together. Only a lock that a repeated request has taken again has another token.
func (l *Locker) ReleaseAll(ctx context.Context, names []string, r Release) ([]ReleaseResult, error) {
	names, err := l.sortedNames(names)
	if err != nil {
		return nil, err
	}
	if r.Force {
		return nil, &lease.InputError{Field: "force", Problem: "is not supported for several locks", Fix: "force the release of each lock separately"}
	}
	if results, ok, err := l.releaseTogether(ctx, names, &r); ok || err != nil {
		return results, err
	}
	return l.releaseEach(ctx, names, r)
}

// releaseEach releases the locks one by one, and returns the error that matters most to the caller.
func (l *Locker) releaseEach(ctx context.Context, names []string, r Release) (results []ReleaseResult, _ error) {
	var retry, rejected, ended error // the first of each kind
	changed := false
	for _, name := range names {
		r.Name = name
		result, err := l.Release(ctx, r)
		results = append(results, result)
		switch {
		case err == nil:
			changed = changed || !result.Repeated
		case errors.Is(err, ErrNotHeld), errors.Is(err, ErrHoldLost), errors.Is(err, lease.ErrLost):
			ended = cmp.Or(ended, err)
		case errors.As(err, new(znode.Code)):
			rejected = cmp.Or(rejected, err)
		default:
			retry = cmp.Or(retry, err)
		}
	}
	if changed && (errors.Is(retry, store.ErrUnavailable) || errors.Is(retry, store.ErrBusy) || errors.Is(retry, store.ErrClosed)) {
		retry = store.ErrUncertain // those errors say that nothing was done
	}
	return results, cmp.Or(retry, rejected, ended)
}

// releaseTogether tries to release all locks in one commit. It returns false if that is not possible.
func (l *Locker) releaseTogether(ctx context.Context, names []string, r *Release) ([]ReleaseResult, bool, error) {
	if _, err := l.sessions.Owner(ctx, r.Session, r.Generation); err != nil {
		return nil, false, err
	}
	joint := &attempt.JointRelease{Parts: make([]attempt.Release, len(names))}
	for i, name := range names {
		joint.Parts[i] = newRelease(attempt.Lock, "/"+name, r)
	}
	if state, err := l.core.ReleaseJointly(ctx, joint, r.Generation); state != attempt.Done {
		return nil, false, err
	}
	results := make([]ReleaseResult, len(names))
	for i, name := range names {
		results[i] = ReleaseResult{Name: name, Token: Token(joint.Tokens[i]), Revision: joint.Revision}
	}
	return results, true, nil
}

// sortedNames checks the names and returns them sorted.
func (l *Locker) sortedNames(names []string) ([]string, error) {
	invalid := func(problem, fix string) error {
		return &lease.InputError{Field: "names", Problem: problem, Fix: fix}
	}
	switch {
	case len(names) == 0:
		return nil, invalid("is empty", "name at least one lock")
	case len(names) > l.cfg.MaxNames:
		return nil, invalid(fmt.Sprintf("has %d names; this server accepts %d", len(names), l.cfg.MaxNames), "use fewer locks, or one lock for all of them")
	}
	names = slices.Clone(names)
	slices.Sort(names)
	for i, name := range names {
		if _, err := Path(name); err != nil {
			return nil, err
		}
		if i > 0 && names[i-1] == name {
			return nil, invalid(fmt.Sprintf("contains %.40q twice", name), "name each lock once")
		}
	}
	return names, nil
}
