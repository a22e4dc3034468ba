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
	maxLookBack   = 1 << 10 // how many ended holds lastToken reads while the apply loop waits
)

// endedHolds remembers how recent holds and waits have ended, to answer repeated releases and to explain
// why a hold is lost. It forgets the oldest first. The Locker's mutex guards it.
type endedHolds struct {
	tree      *znode.Tree
	ring      []endedHold // at the slots of both indexes
	byKey     recentIndex[holdKey]
	bySession recentIndex[sessionLock]
	movedTo   map[holdKey]Token // the new tokens that hand-overs of elections have given to contenders in ring
}

func newEndedHolds() endedHolds {
	return endedHolds{
		byKey: newRecentIndex[holdKey](maxEndedHolds), bySession: newRecentIndex[sessionLock](maxEndedHolds), movedTo: map[holdKey]Token{},
	}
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
	token          Token
	uuid           string   // in the znode's name
	entries        []string // the acquires that a reentrant hold had at its end
	released       bool     // by its own session
	cause          string   // as in a [HoldLostError]
	reason         string   // as in a [HoldLostError]
	handedOverFrom Token    // token of the hold that was handed over to the contender
	handedOverBy   lease.ID // session of that hold
}

func (e *endedHolds) add(n *znode.Node, session lease.ID, kind EventKind, cause, reason string) {
	dir, _ := znode.Split(n.Path())
	e.addKey(holdKey{Token(n.Czxid()), dir}, n, session, kind, cause, reason)
}

// addKey is add for permits, whose key is not always their znode's token and directory.
func (e *endedHolds) addKey(hold holdKey, n *znode.Node, session lease.ID, kind EventKind, cause, reason string) {
	of := sessionLock{session, hold.dir}
	e.bySession.add(of)
	slot := e.byKey.add(hold)
	if slot == int64(len(e.ring)) {
		e.ring = append(e.ring, endedHold{})
	}
	h := &e.ring[slot]
	delete(e.movedTo, holdKey{h.token, h.dir})
	*h = endedHold{sessionLock: of, token: hold.token, released: kind == EventReleased, cause: cause, reason: reason}
	h.uuid, h.entries = attempt.UUIDOf(n.Path()), attempt.Entries(attempt.OwnData(e.tree, n))
}

// find returns an ended hold, or nil. The result is valid until the next add.
func (e *endedHolds) find(hold holdKey) *endedHold {
	for slot := range e.byKey.candidates(hold) {
		if h := &e.ring[slot]; h.token == hold.token && h.dir == hold.dir {
			return h
		}
	}
	return nil
}

// lastToken returns the token of a session's contender that has ended last among those that match, or 0 if it finds none.
// The holds of other locks in the same bucket also count against maxLookBack, because a busy lock can fill the whole ring.
func (e *endedHolds) lastToken(of sessionLock, matches func(*endedHold) bool) Token {
	left := maxLookBack
	for slot := range e.bySession.candidates(of) {
		if h := &e.ring[slot]; h.sessionLock == of && matches(h) {
			return h.token
		}
		left--
		if left == 0 {
			break
		}
	}
	return 0
}

// tokenOfRequest returns the token of the ended contender that r selects by its request id, or 0 if it finds none.
func (e *endedHolds) tokenOfRequest(r *attempt.Release) Token {
	own := attempt.EntryFor(r.RequestID)
	isOwn := func(entry string) bool { return attempt.EntryBase(entry) == own }
	return e.lastToken(sessionLock{r.Session, r.Dir}, func(h *endedHold) bool {
		return h.uuid == r.RequestUUID || slices.ContainsFunc(h.entries, isOwn)
	})
}

// current returns the key that a contender has now. Each hand-over of an election gives the contender a new
// token, and its end is recorded only under the last one.
func (e *endedHolds) current(hold holdKey) holdKey {
	for e.movedTo[hold] > hold.token {
		hold.token = e.movedTo[hold]
	}
	return hold
}

// endError returns how a hold ended, as [Locker.Ended] does, but also for permits. name is only for the error's
// text.
func (l *Locker) endError(name string, hold holdKey) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	hold = l.ended.current(hold)
	h := l.ended.find(hold)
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
	return l.ended.find(hold) != nil
}

// keyOf returns the key under which the end of a contender is recorded.
func keyOf(c *attempt.Contender) holdKey { return holdKey{Token(c.Token), c.Dir} }

// endOf is endError for the contender of c's lock or semaphore that had the token. With token 0, it selects the
// contender of c's session that ended last. endOf also returns the contender's token, or 0 if this member remembers none.
func (l *Locker) endOf(c *attempt.Contender, token Token) (Token, error) {
	if token == 0 {
		l.mu.Lock()
		token = l.ended.lastToken(sessionLock{c.Session, c.Dir}, func(*endedHold) bool { return true })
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
