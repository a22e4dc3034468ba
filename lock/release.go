package lock

import (
	"context"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// Release releases a hold, or removes a waiter from the queue. Of a reentrant hold, it releases one acquire:
// the one with r.RequestID, or else the last. With a Token or RequestID, Release can be repeated safely; for a
// reentrant hold, only with a RequestID. The result of a repeated call has Repeated set, or the error is ErrNotHeld
// if this member has forgotten the first release. Other errors are a [*HoldLostError], a [*lease.LostError], a
// [*lease.InputError], a [znode.Code] such as [znode.ErrSessionMoved], and those of [store.Store.Do].
func (l *Locker) Release(ctx context.Context, r Release) (ReleaseResult, error) {
	return l.release(ctx, lockRecipe{}, r)
}

func (l *Locker) release(ctx context.Context, recipe recipe, r Release) (ReleaseResult, error) {
	path, err := Path(r.Name)
	if err != nil {
		return ReleaseResult{}, err
	}
	a := newAcquisition(recipe, path, Request{Name: r.Name, Session: r.Session})
	if r.Force {
		return l.forceRelease(ctx, a, r)
	}
	if r.Session == 0 {
		return ReleaseResult{}, &lease.InputError{Field: "session", Problem: "is missing", Fix: "send the session that acquire returned, or set force"}
	}
	if a.connection, err = l.sessions.Owner(ctx, r.Session, r.Generation); err != nil {
		return ReleaseResult{}, err
	}
	token := l.currentToken(holdKey{r.Token, a.dir}) // a hand-over may have given the contender a new one
	err = l.store.Find(ctx, func(t *znode.Tree, _ int64) bool {
		return a.find(t, token, r.RequestID) || r.RequestID != "" && !a.forPermits() && a.findReentrant(t, r.RequestID)
	})
	if err != nil {
		return ReleaseResult{}, err
	}
	if a.Path == "" {
		return l.repeatedRelease(a, token)
	}
	entry := "" // of the acquire to release, if the hold is reentrant
	if r.RequestID != "" {
		entry = entryFor(r.RequestID)
	}
	return l.releaseFound(ctx, a, entry)
}

// releaseFound releases the acquisition's contender, that is, its holder or waiter. Of a reentrant contender, it
// releases only the acquire that entry identifies; see releaseEntry.
func (l *Locker) releaseFound(ctx context.Context, a *acquisition, entry string) (ReleaseResult, error) {
	if result, reentrant, err := l.releaseEntry(ctx, a, entry); reentrant {
		return result, err
	}
	return l.releaseContender(ctx, a, false)
}

// findOwn finds the session's contender that has the token. With token 0, it finds a hold, or else the oldest
// waiter. If there is none, the error is that of notHeldError.
func (l *Locker) findOwn(ctx context.Context, a *acquisition, token Token) error {
	err := l.store.Find(ctx, func(t *znode.Tree, _ int64) bool { return a.find(t, token, "") })
	if err == nil && a.Path == "" {
		return l.notHeldError(a, token)
	}
	return err
}

// find finds the session's contender that has the token and the request id, if they are given. If neither is given, it
// finds a hold, or else the oldest waiter.
func (a *acquisition) find(t *znode.Tree, token Token, requestID string) bool {
	uuid := ""
	if requestID != "" {
		uuid = UUIDFor(requestID)
	}
	n := a.recipe.find(t, a.dir, a.Session, uuid, token)
	if n != nil {
		a.use(t, n)
	}
	return n != nil
}

// use makes n the acquisition's contender.
func (a *acquisition) use(t *znode.Tree, n *znode.Node) {
	a.Path, a.Stat, a.Session, a.uuid = n.Path(), n.Stat(), n.Owner(), uuidOf(n.Path())
	if s, ok := t.Session(a.Session); ok {
		a.OneShot, a.TTL = s.OneShot, s.TTL
	}
}

// releaseContender deletes the acquisition's contender; see deleteContender.
func (l *Locker) releaseContender(ctx context.Context, a *acquisition, force bool) (ReleaseResult, error) {
	out, err := l.deleteContender(ctx, a, force)
	token := Token(a.Stat.Czxid)
	switch {
	case err != nil:
		return ReleaseResult{}, err
	case out.Code == znode.ErrNoNode, out.Code == znode.ErrSessionExpired && l.remembers(a.holdKey()):
		return l.repeatedRelease(a, token)
	case out.Code != znode.OK:
		return ReleaseResult{}, l.codeError(out.Code, a.Session)
	}
	return ReleaseResult{Name: a.request.Name, Token: token, Revision: out.Revision}, nil
}

// forceRelease removes the contender that has r.Token, or that of the acquire with r.RequestID. If neither is given, it
// removes the first in the queue: the holder, one of several readers, or a former holder in its lock-delay.
func (l *Locker) forceRelease(ctx context.Context, a *acquisition, r Release) (ReleaseResult, error) {
	var from Contender
	uuid, entry := UUIDFor(r.RequestID), entryFor(r.RequestID)
	err := l.store.Find(ctx, func(t *znode.Tree, _ int64) bool {
		for n := range a.recipe.contenders(t, a.dir) {
			if (r.Token == 0 || n.Czxid() == int64(r.Token)) &&
				(r.RequestID == "" || uuidOf(n.Path()) == uuid || indexOfEntry(entriesOf(n.Data()), entry) >= 0) {
				a.use(t, n)
				from = Describe(t, n)
				return true
			}
		}
		return false
	})
	if err != nil {
		return ReleaseResult{}, err
	}
	if a.Path == "" {
		return ReleaseResult{}, ErrNotHeld
	}
	a.leaveReason = r.Reason
	result, err := l.releaseContender(ctx, a, true)
	result.From = from
	return result, err
}

// KeepAlive sends a keepalive for a session and returns the state of its hold of the lock, or else of its
// oldest waiter. The ticket of a reentrant hold is that of its last acquire. generation is that of a [Request].
// The error is ErrNotHeld if the session neither holds nor waits, a [*HoldLostError] if it lost the hold, and a
// [*lease.LostError] if the session has ended. Other errors are as for Release.
func (l *Locker) KeepAlive(ctx context.Context, name string, session lease.ID, generation int64) (Hold, error) {
	return l.keepAlive(ctx, lockRecipe{}, name, session, generation, 0)
}

func (l *Locker) keepAlive(ctx context.Context, recipe recipe, name string, session lease.ID, generation int64, token Token) (Hold, error) {
	path, err := Path(name)
	if err != nil {
		return Hold{}, err
	}
	keepAlive, err := l.sessions.KeepAlive(ctx, session, generation)
	if err != nil {
		return Hold{}, err
	}
	a := newAcquisition(recipe, path, Request{Name: name, Session: session})
	a.Revision, a.useLastEntry = keepAlive.Revision, true
	if err := l.findOwn(ctx, a, token); err != nil {
		return Hold{}, err
	}
	h, err := l.currentHold(a)
	if err == nil {
		h.Deadline = keepAlive.Deadline
	}
	return h, err
}
