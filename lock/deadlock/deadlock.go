// Package deadlock searches the queues of locks in a [znode.Tree] for chains and cycles of waits.
//
// Programs may not import this package, because its exported names change freely.
//
// A contender is a znode in a lock's queue: a holder or a waiter. An actor is a session together with the owner that
// its requests name. An actor waits for another one if a contender of the other one blocks one of its waiters.
// A standby is a waiter whose program is not blocked. It is an actor of its own until it holds the lock.
//
// The caller keeps the tree and the [Index] unchanged during a search. This delays the apply loop, so each search
// has a limit: the number of contenders that it may examine. Its result complete is false if it needed more.
package deadlock

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// A Search has the inputs that all searches share.
type Search struct {
	Index Index
	Owner func(data []byte) []byte // returns the owner in a contender's data; it should not allocate
	Limit int                      // of the contenders that one search examines

	Standby func(waiter *znode.Node) bool // reports whether a waiter is a standby; nil: none is
}

// A Link is one actor in a chain or cycle of waits.
type Link struct {
	Waits    *znode.Node // the actor's waiter; nil at the end of a chain
	Blocker  *znode.Node // the actor's contender that the previous link waits for; nil if a chain starts with a waiter
	previous int         // in a cycleSearch: index of the previous link; -1: none
}

type actor struct {
	session znode.SessionID
	owner   string
	standby *znode.Node // if not nil: the actor's only contender, and the other fields are zero
}

// A walk is one run of a Search.
type walk struct {
	Search
	examined int
	sessions map[znode.SessionID]bool // those that eachWaiter has read
	waiters  map[actor][]*znode.Node  // of these sessions
}

// examine counts one more contender. It returns false if that exceeds the limit.
func (w *walk) examine() bool {
	w.examined++
	return w.complete()
}

func (w *walk) complete() bool { return w.examined <= w.Limit }

func (w *walk) isStandby(n *znode.Node) bool {
	return w.Standby != nil && n.IsWaiting() && w.Standby(n)
}

func (w *walk) actorOf(n *znode.Node) actor {
	if w.isStandby(n) {
		return actor{standby: n}
	}
	return actor{session: n.Owner(), owner: string(w.Owner(n.Data()))}
}

func (w *walk) owns(a actor, n *znode.Node) bool {
	if a.standby != nil {
		return n == a.standby
	}
	return n.Owner() == a.session && string(w.Owner(n.Data())) == a.owner && !w.isStandby(n)
}

// eachWaiter calls do for the actor's waiters, in no particular order, until the limit is exceeded.
func (w *walk) eachWaiter(a actor, do func(*znode.Node)) {
	if a.standby != nil {
		do(a.standby)
		return
	}
	if !w.sessions[a.session] {
		w.readSession(a.session)
	}
	for _, n := range w.waiters[a] {
		do(n)
	}
}

// readSession groups a session's waiters by actor. Each thread of a program can be an actor, so a read for each actor
// would reach the limit with only its square root of threads.
func (w *walk) readSession(session znode.SessionID) {
	if w.sessions == nil {
		w.sessions, w.waiters = map[znode.SessionID]bool{}, map[actor][]*znode.Node{}
	}
	w.sessions[session] = true
	state := w.Index[session]
	for n := range state.Each {
		if !w.examine() {
			return
		}
		if n.IsWaiting() {
			a := w.actorOf(n)
			w.waiters[a] = append(w.waiters[a], n)
		}
	}
}
