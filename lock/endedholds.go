package lock

import (
	"errors"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

const (
	maxEndedHolds = 1 << 16
	maxLookBack   = 1 << 10 // how many of a session's ended holds of one lock tokenOfRequest reads while the apply loop waits
)

// endedHolds remembers how recent holds and waits have ended, to answer repeated releases and to explain
// why a hold is lost. It forgets the oldest first. The Locker's mutex guards it.
type endedHolds struct {
	tree          *znode.Tree
	byKey         map[holdKey]*endedHold
	lastBySession map[sessionLock]Token // token of the session's hold or waiter that ended last
	order         []holdKey             // keys of byKey; once it has maxEndedHolds elements, it is a ring
	next          int                   // index of the oldest key in that ring
}

// A holdKey identifies a hold or waiter. The token alone is not enough, because locks that were acquired
// together share a token.
type holdKey struct {
	token Token
	dir   string
}

// A sessionLock identifies the contenders of one session for one lock.
type sessionLock struct {
	session lease.ID
	dir     string
}

type endedHold struct {
	sessionLock
	previous       Token    // of the session's contender of this lock that had ended before; 0: none
	uuid           string   // in the znode's name
	entries        []string // the acquires that a reentrant hold had at its end
	released       bool     // by its own session
	cause          string   // as in a [HoldLostError]
	reason         string   // as in a [HoldLostError]
	movedTo        Token    // the contender's new token after an election's hand-over; 0: there was none
	handedOverFrom Token    // token of the hold that was handed over to the contender
	handedOverBy   lease.ID // session of that hold
}

func (e *endedHolds) add(n *znode.Node, session lease.ID, kind EventKind, cause, reason string) {
	dir, _ := znode.Split(n.Path())
	e.addKey(holdKey{Token(n.Czxid()), dir}, n, session, kind, cause, reason)
}

// addKey is add for permits, whose key is not always their znode's token and directory.
func (e *endedHolds) addKey(hold holdKey, n *znode.Node, session lease.ID, kind EventKind, cause, reason string) {
	if e.byKey == nil {
		e.byKey, e.lastBySession = map[holdKey]*endedHold{}, map[sessionLock]Token{}
	}
	if len(e.order) < maxEndedHolds {
		e.order = append(e.order, hold)
	} else {
		old := e.order[e.next]
		if h := e.byKey[old]; h != nil {
			if e.lastBySession[h.sessionLock] == old.token {
				delete(e.lastBySession, h.sessionLock)
			}
			delete(e.byKey, old)
		}
		e.order[e.next] = hold
		e.next = (e.next + 1) % maxEndedHolds
	}
	h := &endedHold{sessionLock: sessionLock{session, hold.dir}, released: kind == EventReleased, cause: cause, reason: reason}
	h.previous = e.lastBySession[h.sessionLock]
	h.uuid, h.entries = attempt.UUIDOf(n.Path()), attempt.Entries(attempt.OwnData(e.tree, n))
	e.byKey[hold] = h
	e.lastBySession[h.sessionLock] = hold.token
}

// tokenOfRequest returns the token of the ended contender that r selects by its request id, or 0 if it finds none.
func (e *endedHolds) tokenOfRequest(r *attempt.Release) Token {
	own := attempt.EntryFor(r.RequestID)
	isOwn := func(entry string) bool { return attempt.EntryBase(entry) == own }
	token := e.lastBySession[sessionLock{r.Session, r.Dir}]
	for range maxLookBack {
		h := e.byKey[holdKey{token, r.Dir}]
		if h == nil {
			break
		}
		if h.uuid == r.RequestUUID || slices.ContainsFunc(h.entries, isOwn) {
			return token
		}
		token = h.previous
	}
	return 0
}

// current returns the key that a contender has now. Each hand-over of an election gives the contender a new
// token, and its end is recorded only under the last one.
func (e *endedHolds) current(hold holdKey) holdKey {
	for {
		h := e.byKey[hold]
		if h == nil || h.movedTo <= hold.token {
			return hold
		}
		hold.token = h.movedTo
	}
}

// endError returns how a hold ended, as [Locker.Ended] does, but also for permits. name is only for the error's
// text.
func (l *Locker) endError(name string, hold holdKey) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	hold = l.ended.current(hold)
	h := l.ended.byKey[hold]
	switch {
	case h == nil:
		return ErrNotHeld
	case h.released:
		return nil
	}
	return &HoldLostError{Name: name, Token: hold.token, Cause: h.cause, Reason: h.reason}
}

func (l *Locker) remembers(hold holdKey) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ended.byKey[hold] != nil
}

// keyOf returns the key under which the end of a contender is recorded.
func keyOf(c *attempt.Contender) holdKey { return holdKey{Token(c.Token), c.Dir} }

// endOf is endError for the contender of c's lock or semaphore that had the token. With token 0, it selects the
// contender of c's session that ended last. endOf also returns the contender's token, or 0 if this member remembers none.
func (l *Locker) endOf(c *attempt.Contender, token Token) (Token, error) {
	if token == 0 {
		l.mu.Lock()
		token = l.ended.lastBySession[sessionLock{c.Session, c.Dir}]
		l.mu.Unlock()
	}
	err := l.endError(nameOf(c), holdKey{token, c.Dir})
	if c.Kind == attempt.Permits && token != 0 && errors.Is(err, ErrNotHeld) && l.hasNewerPermits(c, token) {
		err = ErrUnknownToken
	}
	return token, err
}

// ErrUnknownToken is the ErrNotHeld for a token that this member does not know, if the session holds permits of the
// semaphore with a greater one. The token may be that of their waiter, or of an earlier hold. The tree does not show which,
// so a member that has restarted since the grant must neither release the permits nor report that none are held.
var ErrUnknownToken error = unknownTokenError{}

type unknownTokenError struct{}

func (unknownTokenError) Error() string {
	return "this member does not know the token, but the session holds permits with a newer one; if the request had " +
		"this token while it waited, its permits are still held: release with its request_id and no token, send the token of the grant, or use its ticket"
}

func (unknownTokenError) Is(target error) bool { return target == ErrNotHeld }

// hasNewerPermits reports whether c's session holds permits of c's semaphore with a greater token.
func (l *Locker) hasNewerPermits(c *attempt.Contender, token Token) (found bool) {
	l.store.View(func(t *znode.Tree, _ int64) {
		for n := range t.OwnChildren(c.Session, c.Dir, "_c_") {
			if Token(n.Czxid()) > token {
				found = true
				return
			}
		}
	})
	return found
}

// endOfSelected is endOf for a release. With token 0 and a request id, it selects only the contender of that request.
func (l *Locker) endOfSelected(r *attempt.Release, token Token) (Token, error) {
	if token != 0 || r.RequestID == "" {
		return l.endOf(&r.Contender, token)
	}
	l.mu.Lock()
	token = l.ended.tokenOfRequest(r)
	l.mu.Unlock()
	return token, l.endError(nameOf(&r.Contender), holdKey{token, r.Dir})
}

// notHeldError returns the reason why the session does not hold the lock; see endOf.
func (l *Locker) notHeldError(c *attempt.Contender, token Token) error {
	if _, err := l.endOf(c, token); err != nil {
		return err
	}
	return ErrNotHeld // the session itself has released it
}

// repeatedRelease returns the result of a release whose contender does not exist: it was released before,
// was lost, or never existed.
func (l *Locker) repeatedRelease(r *attempt.Release, token Token) (ReleaseResult, error) {
	c := &r.Contender
	token, err := l.endOfSelected(r, token)
	if lost, ok := errors.AsType[*HoldLostError](err); err == nil || r.Foreign && ok && lost.Reason == attempt.ForeignNote {
		return ReleaseResult{Name: nameOf(c), Token: token, Revision: l.store.Revision(), Repeated: true}, nil
	}
	if _, _, ok := l.sessions.GetLocal(c.Session); !ok && errors.Is(err, ErrNotHeld) {
		return ReleaseResult{}, l.sessions.Lost(c.Session)
	}
	return ReleaseResult{}, err
}

// A Subscriber is notified of lost holds when this member's tree shows the loss. The apply loop calls its
// methods while the mutexes of the tree and the Locker are locked. They must return quickly, and must not
// call the store or a Locker. To read all events of locks, use a [Subscription] instead.
type Subscriber interface {
	// HoldLost reports that a session's hold ended other than by its release or the close of the session.
	HoldLost(session lease.ID, e *HoldLostError)
	// Rebuilt reports that the tree was rebuilt. Holds and sessions may have ended without a call of
	// HoldLost.
	Rebuilt()
}

// AddSubscriber makes the Locker notify sub from now on. A subscriber cannot be removed.
func (l *Locker) AddSubscriber(sub Subscriber) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.subscribers = append(l.subscribers, sub)
}

// Ended returns how a hold of a lock or election ended: nil if it was released, a [*HoldLostError] if it was
// lost, and ErrNotHeld if it has not ended or this member does not remember it. It does not find permits.
func (l *Locker) Ended(name string, token Token) error {
	return l.endError(name, holdKey{token, "/" + name})
}
