package lock

import (
	"cmp"
	"context"

	"github.com/lockkeeper/lockkeeper/internal/attempt"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// Release releases a hold, or removes a waiter from the queue. Of a reentrant hold, it releases one acquire:
// the one with r.RequestID, or else the last. With a Token or RequestID, Release can be repeated safely; for a
// reentrant hold, only with a RequestID. The result of a repeated call has Repeated set, or the error is ErrNotHeld
// if this member has forgotten the first release. Other errors are a [*HoldLostError], a [*lease.LostError], a
// [*lease.InputError], a [znode.Code] such as [znode.ErrSessionMoved], and those of [store.Store.Do].
func (l *Locker) Release(ctx context.Context, r Release) (ReleaseResult, error) {
	return l.release(ctx, attempt.Lock, &r)
}

func (l *Locker) release(ctx context.Context, kind attempt.Kind, r *Release) (ReleaseResult, error) {
	path, err := Path(r.Name)
	if err != nil {
		return ReleaseResult{}, err
	}
	release := newRelease(kind, path, r)
	if !r.Force {
		if r.Session == 0 {
			return ReleaseResult{}, &lease.InputError{Field: "session", Problem: "is missing", Fix: "send the session that acquire returned, or set force"}
		}
		if _, err := l.sessions.Owner(ctx, r.Session, r.Generation); err != nil {
			return ReleaseResult{}, err
		}
	}
	result, gone, err := l.runRelease(ctx, &release, r.Generation)
	switch {
	case !gone:
		return result, err
	case r.Force && release.Path == "":
		return ReleaseResult{}, ErrNotHeld
	}
	return l.repeatedRelease(&release, Token(cmp.Or(release.WithToken, release.Token)))
}

// newRelease returns the attempt to release a contender of the lock or semaphore at path. A forced release without a
// token and a request id removes the first in the queue: the holder, one of several readers, or a former holder in its
// lock-delay.
func newRelease(kind attempt.Kind, path string, r *Release) attempt.Release {
	release := attempt.Release{Contender: contenderAt(kind, path, r.Session), WithToken: int64(r.Token), RequestID: r.RequestID, Force: r.Force, Note: r.Reason}
	if r.RequestID != "" {
		release.RequestUUID = UUIDFor(r.RequestID)
	}
	return release
}

// runRelease runs a release. gone says that it has found nothing to release.
func (l *Locker) runRelease(ctx context.Context, r *attempt.Release, generation int64) (result ReleaseResult, gone bool, err error) {
	state, err := l.core.Release(ctx, r, generation, func(t *znode.Tree) attempt.Step {
		if r.WithToken != 0 && (!r.Force || r.Path != "") { // a hand-over may have given the contender a new token
			r.WithToken = int64(l.currentToken(holdKey{Token(r.WithToken), r.Dir}))
		}
		step := r.Next(t)
		if (r.Force || r.Foreign) && len(step.Ops) > 0 {
			if n, ok := t.Get(r.Path); ok {
				result.From = Describe(t, n)
			}
		}
		return step
	})
	switch {
	case err != nil:
		return ReleaseResult{}, false, err
	case state == attempt.Gone:
		return ReleaseResult{}, true, nil
	case state == attempt.Rejected:
		return ReleaseResult{}, false, l.codeError(r.Code, r.Session)
	case r.Repeated:
		r.Revision = l.store.Revision()
	}
	result.Name, result.Token, result.Count, result.Revision, result.Repeated = nameOf(&r.Contender), Token(r.Token), r.Count, r.Revision, r.Repeated
	return result, false, nil
}

// ProtocolOf returns the protocol over which a session has asked for the lock or semaphore called name. It returns
// [znode.UnknownProtocol] if this member's tree has no such holder or waiter.
func (l *Locker) ProtocolOf(name string, session lease.ID) (p znode.Protocol) {
	path := "/" + name
	l.store.View(func(t *znode.Tree, _ int64) {
		for _, dir := range []string{path, znode.SemaphoreLeases(path), znode.SemaphoreLocks(path)} {
			for n := range t.OwnChildren(session, dir, "") {
				p = znode.ParseProtocol(Describe(t, n).Protocol)
				return
			}
		}
	})
	return p
}

// KeepAlive sends a keepalive for a session and returns the state of its hold of the lock, or else of its
// oldest waiter. The ticket of a reentrant hold is that of its last acquire. generation is that of a [Request].
// The error is ErrNotHeld if the session neither holds nor waits, a [*HoldLostError] if it lost the hold, and a
// [*lease.LostError] if the session has ended. Other errors are as for Release.
func (l *Locker) KeepAlive(ctx context.Context, name string, session lease.ID, generation int64) (Hold, error) {
	return l.keepAlive(ctx, attempt.Lock, name, session, generation, 0)
}

func (l *Locker) keepAlive(ctx context.Context, kind attempt.Kind, name string, session lease.ID, generation int64, token Token) (Hold, error) {
	path, err := Path(name)
	if err != nil {
		return Hold{}, err
	}
	keepAlive, err := l.sessions.KeepAlive(ctx, session, generation)
	if err != nil {
		return Hold{}, err
	}
	c := contenderAt(kind, path, session)
	if err := l.findOwn(ctx, &c, token); err != nil {
		return Hold{}, err
	}
	h, err := l.currentHold(&c)
	if err == nil {
		h.Revision, h.Deadline = keepAlive.Revision, keepAlive.Deadline
	}
	return h, err
}

// CloseInBackground closes a one-shot session in the background, after its hold has ended without a release. It
// does not block, and it retries until the outcome is known.
func (l *Locker) CloseInBackground(session lease.ID) { l.core.CloseInBackground(session) }
