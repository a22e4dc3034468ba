package deadlock

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// Chain follows the blockers of the contender n of the lock dir: each link waits for the next one. If n is nil, the
// chain starts with the session's first waiter, or else with the lock's holder. The last link does not wait. If cycle
// is true, the last link repeats the actor of an earlier one.
func (s Search) Chain(dir *znode.Node, session znode.SessionID, n *znode.Node) (links []Link, cycle, complete bool) {
	w, seen := walk{Search: s}, map[actor]struct{}{}
	if n == nil {
		n = w.chainStart(dir, session)
	}
	if n == nil {
		return nil, false, true
	}
	if n.IsWaiting() {
		links = append(links, Link{Waits: n})
		seen[w.actorOf(n)] = struct{}{}
	}
	for blocker := w.blockerOf(n); blocker != nil; {
		a := w.actorOf(blocker)
		if _, repeated := seen[a]; repeated && blocker.Owner() != 0 { // without a session there is no actor
			return append(links, Link{Blocker: blocker}), true, w.complete()
		}
		seen[a] = struct{}{}
		n := blocker
		if !blocker.IsWaiting() {
			n = w.oldestWaitOf(blocker)
		}
		links = append(links, Link{Waits: n, Blocker: blocker})
		if n == nil {
			break
		}
		blocker = w.blockerOf(n)
	}
	return links, false, w.complete()
}

// chainStart returns the session's first waiter, or else the first contender in the queue, or nil if there is none.
func (w *walk) chainStart(dir *znode.Node, session znode.SessionID) (first *znode.Node) {
	for n := range dir.Queue() {
		if !w.examine() {
			break
		}
		if first == nil {
			first = n
		} else if n.Owner() == session && n.IsWaiting() { // the session may also hold the lock, as a reader
			return n
		}
		if session == 0 {
			break
		}
	}
	return first
}

// blockerOf returns a contender that n waits for, preferably a holder whose actor waits for another lock. If
// no holder blocks n, as for a reader behind other readers and a waiting writer, blockerOf returns the first waiter
// that blocks n. If n is a holder, the result is n itself.
func (w *walk) blockerOf(n *znode.Node) *znode.Node {
	var first *znode.Node
	if !n.IsWaiting() {
		return n
	}
	for b := range n.Parent().Blockers(n) {
		if !w.examine() || b.IsWaiting() && first != nil {
			break
		}
		if first == nil {
			first = b
		}
		if w.oldestWaitOf(b) != nil {
			return b
		}
	}
	return first
}

// oldestWaitOf returns the oldest waiter of b's actor, or nil if the actor does not wait.
func (w *walk) oldestWaitOf(b *znode.Node) (oldest *znode.Node) {
	if state := w.Index[b.Owner()]; state.queued() == 0 {
		return nil // saves decoding b's owner
	}
	w.eachWaiter(w.actorOf(b), func(n *znode.Node) {
		if oldest == nil || n.Czxid() < oldest.Czxid() {
			oldest = n
		}
	})
	return oldest
}
