package lock

import (
	"cmp"
	"context"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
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
	release, err := l.prepareRelease(ctx, kind, r)
	if err != nil {
		return ReleaseResult{}, err
	}
	return release.Finish(ctx)
}

// prepareRelease checks a request, and returns its releasing.
func (l *Locker) prepareRelease(ctx context.Context, kind attempt.Kind, r *Release) (*releasing, error) {
	path, err := Path(r.Name)
	if err != nil {
		return nil, err
	}
	if !r.Force {
		if r.Session == 0 {
			return nil, &lease.InputError{Field: "session", Problem: "is missing", Fix: "send the session that acquire returned"}
		}
		if _, err := l.sessions.Owner(ctx, r.Session, r.Generation); err != nil {
			return nil, err
		}
	}
	return l.newReleasing(newRelease(kind, path, r), r.Generation), nil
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

// A releasing is one attempt of a release at this member.
type releasing struct {
	acquire.Release
	locker *Locker
	from   *Contender // of a forced or foreign release
}

func (l *Locker) newReleasing(release attempt.Release, generation int64) *releasing {
	r := &releasing{Release: acquire.Release{Release: release, Generation: generation}, locker: l}
	r.Look = r.look
	return r
}

func (r *releasing) look(t *znode.Tree) attempt.Step {
	if r.WithToken != 0 && (!r.Force || r.Path != "") { // a hand-over or a grant of permits may have given the contender a new token
		r.WithToken = int64(r.locker.currentToken(holdKey{Token(r.WithToken), r.Dir}))
	}
	step := r.Next(t)
	if len(step.Ops) == 0 {
		return step
	}
	r.from = nil
	if r.Force || r.Foreign {
		if n, ok := t.Get(r.Path); ok {
			r.from = new(Describe(t, n))
		}
	}
	return step
}

// Poll implements [acquire.Begun].
func (r *releasing) Poll() (ReleaseResult, bool) {
	if r.locker.core.PollRelease(&r.Release) != attempt.Done {
		return ReleaseResult{}, false
	}
	return r.result(), true
}

// Finish implements [acquire.Begun]. It also runs a release that has not begun.
func (r *releasing) Finish(ctx context.Context) (ReleaseResult, error) {
	result, gone, err := r.run(ctx)
	switch {
	case !gone:
		return result, err
	case r.Force && r.Path == "":
		return ReleaseResult{}, ErrNotHeld
	}
	return r.locker.repeatedRelease(&r.Release.Release, Token(cmp.Or(r.WithToken, r.Token)))
}

// run runs the release. gone says that it has found nothing to release.
func (r *releasing) run(ctx context.Context) (result ReleaseResult, gone bool, err error) {
	switch state, err := r.locker.core.Release(ctx, &r.Release); {
	case err != nil:
		return ReleaseResult{}, false, err
	case state == attempt.Gone:
		return ReleaseResult{}, true, nil
	case state == attempt.Rejected:
		return ReleaseResult{}, false, r.locker.codeError(r.Code, r.Session)
	}
	return r.result(), false, nil
}

// result returns the result of a release that is done.
func (r *releasing) result() ReleaseResult {
	result := ReleaseResult{Name: nameOf(&r.Contender), Token: Token(r.Token), Count: r.Count, Revision: r.Revision, Repeated: r.Repeated}
	if r.Repeated {
		result.Revision = r.locker.store.Revision()
	}
	if r.from != nil {
		result.From = *r.from
	}
	return result
}

// KeepAlive sends a keepalive for a session and returns the state of its hold of the lock, or else of its
// oldest waiter. The ticket of a reentrant hold is that of its last acquire. generation is that of a [Request].
// The error is ErrNotHeld if the session neither holds nor waits, a [*HoldLostError] if it lost the hold, and a
// [*lease.LostError] if the session has ended. Other errors are as for Release.
//
// A token other than 0 selects the hold or waiter with that token. KeepAlive fails if that one has ended, even if the
// session has the lock again. A waiter's token from before a hand-over counts as in [Locker.CurrentToken].
func (l *Locker) KeepAlive(ctx context.Context, name string, session lease.ID, generation int64, token Token) (Hold, error) {
	return l.keepAlive(ctx, attempt.Lock, name, session, generation, token)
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
