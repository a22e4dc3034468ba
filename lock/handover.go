package lock

import (
	"strings"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// An election is a lock, and its leader can hand the lock over to a waiter of its choice. [znode.OpHandOver] lists
// the exceptions. The waiter's znode is then deleted, and created again at the head of the queue. The other
// waiters' znodes are recreated in the same order, because their tokens must be greater than the new holder's. Code
// that knows only an old znode finds the new one by its session and UUID, which stay the same.

// uuidPrefix returns the start of the name of a contender (a holder's or waiter's znode) with this UUID. If uuid is
// empty, it returns the start that all names with a UUID have in common.
func uuidPrefix(uuid string) string {
	if uuid == "" {
		return "_c_"
	}
	return "_c_" + uuid + "-"
}

// uuidOf returns the UUID in a contender's name, or "" if it has none.
func uuidOf(path string) string {
	_, name := znode.Split(path)
	rest, ok := strings.CutPrefix(name, "_c_")
	if !ok || len(rest) <= uuidLength || rest[uuidLength] != '-' {
		return ""
	}
	return rest[:uuidLength]
}

const uuidLength = 36 // of a UUID in text form

// locate finds the acquisition's contender in the tree. It returns false if the contender is gone, or if its
// session has expired and the znode stays only for the lock-delay.
//
// The contender can get a new znode: in a hand-over, or when a waiter for permits gets them. locate then updates
// the path and the stat of the acquisition.
func (a *acquisition) locate(t *znode.Tree) (*znode.Node, bool) {
	if n, ok := t.Get(a.Path); ok && a.matches(n) {
		return n, n.Owner() != 0 && (a.Session == 0 || a.Session == n.Owner()) // without a session only its lock-delay is left
	}
	if a.Session == 0 || a.uuid == "" {
		return nil, false
	}
	n := a.recipe.find(t, a.dir, a.Session, a.uuid, 0)
	if n == nil || n.Czxid() <= a.Stat.Czxid || !a.hasEntryIn(n) {
		return nil, false
	}
	// Keep the znode version that this request has seen. If the znode has a greater one, the client has repeated the
	// request since, and deleteRequest must not delete its contender.
	version := a.Stat.Version
	a.Path, a.Stat = n.Path(), n.Stat()
	a.Stat.Version = version
	return n, true
}

// followHandOver reports whether a hand-over has moved the acquisition's contender. If so, it updates the
// acquisition. A contender that the client has created later with the same request id does not count.
func (l *Locker) followHandOver(a *acquisition) (moved bool) {
	before, path, stat := a.holdKey(), a.Path, a.Stat
	l.store.View(func(t *znode.Tree, _ int64) {
		n, ok := a.locate(t)
		moved = ok && Token(n.Czxid()) != before.token && Token(n.Czxid()) == l.currentToken(before)
	})
	if !moved {
		a.Path, a.Stat = path, stat // locate has changed them if it found a later contender
	}
	return moved
}

// CurrentToken returns the current token of the contender that once had the given token. If this member
// remembers no hand-over of the contender, the result is token itself.
func (l *Locker) CurrentToken(name string, token Token) Token {
	return l.currentToken(holdKey{token, "/" + name})
}

func (l *Locker) currentToken(hold holdKey) Token {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ended.current(hold).token
}

// HandedOver reports whether the session has handed the lock called name over to a waiter, and returns the
// waiter's new token. waiter is the waiter's token before the hand-over. holder is the token of the session's
// hold; 0 accepts any. HandedOver also returns false if this member has forgotten the hand-over.
func (l *Locker) HandedOver(name string, session lease.ID, holder, waiter Token) (token Token, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.ended.byKey[holdKey{waiter, "/" + name}]
	if h == nil || h.movedTo == 0 || h.handedOverBy != session || holder != 0 && h.handedOverFrom != holder {
		return 0, false
	}
	return h.movedTo, true
}

// applyHandOver handles the deletion of a contender in a hand-over: a waiter that is recreated, or the
// holder that hands over. For a waiter, c.Moved is its old token. For the holder, c.Moved is the old token of its
// successor. applyHandOver returns false if the change is not part of a hand-over. The caller holds l.mu.
func (l *Locker) applyHandOver(revision int64, c *znode.Change, n *znode.Node) bool {
	dir, _ := znode.Split(n.Path())
	waiter := holdKey{Token(c.Moved), dir}
	switch {
	case c.Moved == 0:
		return false
	case c.Moved == n.Czxid():
		l.ended.add(n, n.Owner(), EventLeft, "", "")
		l.ended.byKey[waiter].movedTo = Token(c.Zxid) // the new znode is created with the same zxid
	default: // the holder; a later change shows the next one
		l.ended.add(n, n.Owner(), EventReleased, "", "")
		l.recordHoldTime(c, n)
		l.events.add(revision, EventReleased, n, n.Owner(), c.Time, "", "")
		if h := l.ended.byKey[waiter]; h != nil {
			h.handedOverFrom, h.handedOverBy = Token(n.Czxid()), n.Owner()
		}
	}
	l.wake(n.Path())
	return true
}
