package deadlock

import "github.com/lockkeeper/lockkeeper/internal/model/znode"

// A waitState tracks which contenders of a session block others and which might be waiting. It is updated with
// every change of the tree. Most waits need no search for a deadlock, because the waitState shows that they
// cannot close a cycle of waits.
type waitState struct {
	Blocking   int                      // number of the session's contenders that have another contender behind them
	onlyQueued *znode.Node              // the session's contender that joined behind another contender, if the session has only one such
	allQueued  map[*znode.Node]struct{} // all such contenders, once there were several
}

// queued returns how many contenders might be waiting. Some of them may hold their lock by now.
func (s *waitState) queued() int {
	if s.onlyQueued != nil {
		return 1
	}
	return len(s.allQueued)
}

// blocksOnlyWith reports whether n is the session's only waiter and its only contender that blocks others,
// in a queue without readers. A cycle can then reach n only through a contender behind n. That contender also waits
// for all contenders ahead of n, so there is a cycle without n, too.
func (s *waitState) blocksOnlyWith(n *znode.Node) bool {
	dir := n.Parent()
	return s.Blocking == 1 && s.onlyQueued == n && dir.AllExclusive() && dir.NextInQueue(n) != nil
}

// Each calls yield for the contenders that might be waiting, until yield returns false.
func (s *waitState) Each(yield func(*znode.Node) bool) {
	if s.onlyQueued != nil {
		yield(s.onlyQueued)
		return
	}
	for n := range s.allQueued {
		if !yield(n) {
			return
		}
	}
}

func (s *waitState) add(n *znode.Node) {
	switch {
	case s.onlyQueued == n: // added before, when it joined behind another one
	case s.allQueued != nil:
		s.allQueued[n] = struct{}{}
	case s.onlyQueued == nil:
		s.onlyQueued = n
	default:
		s.allQueued = map[*znode.Node]struct{}{s.onlyQueued: {}, n: {}}
		s.onlyQueued = nil
	}
}

func (s *waitState) remove(n *znode.Node) {
	if s.onlyQueued == n {
		s.onlyQueued = nil
		return
	}
	delete(s.allQueued, n)
}

// An Index finds the waiters of sessions without a scan of the tree. It has an entry for each session that blocks
// others or might be waiting. Report every change of a lock's queue to it.
type Index map[znode.SessionID]waitState

// NeedsSearch reports whether a search from n can find a cycle that searches from other waiters miss.
// The result is false if n's session blocks no other contender, or if n is its only contender that does (see
// blocksOnlyWith for the exact condition). This saves most searches in a long queue, where each would examine the
// whole queue.
func (states Index) NeedsSearch(n *znode.Node) bool {
	state := states[n.Owner()]
	return state.Blocking > 0 && !state.blocksOnlyWith(n)
}

// update changes the waitState of a session. Contenders without a session have none.
func (states Index) update(id znode.SessionID, do func(s *waitState)) {
	if id == 0 {
		return
	}
	s := states[id]
	do(&s)
	if s.Blocking == 0 && s.queued() == 0 {
		delete(states, id)
		return
	}
	states[id] = s
}

// Joined adds a contender that has joined the queue in dir.
func (states Index) Joined(dir, n *znode.Node) {
	ahead, behind := dir.PreviousInQueue(n), dir.NextInQueue(n)
	if behind != nil {
		// It joined ahead of others: in a hand-over or a downgrade, or because a ZooKeeper client chose its
		// sequence number.
		states.update(n.Owner(), func(s *waitState) { s.Blocking++ })
		if ahead == nil { // until now, the contender behind n was the first
			states.update(behind.Owner(), func(s *waitState) { s.add(behind) })
		}
	}
	if ahead == nil {
		return
	}
	states.update(n.Owner(), func(s *waitState) { s.add(n) })
	if behind == nil {
		states.update(ahead.Owner(), func(s *waitState) { s.Blocking++ })
	}
}

// RemoveFromSession removes a contender from its session's waitState, when it is deleted or when its
// session expires and its lock-delay starts. It reports whether another contender is behind it.
func (states Index) RemoveFromSession(dir, n *znode.Node, session znode.SessionID) (behind bool) {
	behind = dir.NextInQueue(n) != nil
	states.update(session, func(s *waitState) {
		s.remove(n)
		if behind {
			s.Blocking--
		}
	})
	return behind
}

// Left removes a contender that has left the queue in dir.
func (states Index) Left(dir, n *znode.Node) {
	if states.RemoveFromSession(dir, n, n.Owner()) {
		return
	}
	if ahead := dir.PreviousInQueue(n); ahead != nil {
		states.update(ahead.Owner(), func(s *waitState) { s.Blocking-- })
	}
}

// RemoveQueue removes the contenders of a directory that has become a semaphore's queue.
func (states Index) RemoveQueue(dir *znode.Node) {
	var before *znode.Node
	for n := range dir.Queue() {
		if before != nil {
			states.update(before.Owner(), func(s *waitState) { s.Blocking-- })
		}
		states.update(n.Owner(), func(s *waitState) { s.remove(n) })
		before = n
	}
}

// AddQueue adds all contenders of a lock's directory, after a rebuild or when a semaphore's queue has
// become a lock's.
func (states Index) AddQueue(dir *znode.Node) {
	if dir.QueueLen() < 2 {
		return
	}
	var before *znode.Node
	for n := range dir.Queue() {
		if before != nil {
			states.update(before.Owner(), func(s *waitState) { s.Blocking++ })
			states.update(n.Owner(), func(s *waitState) { s.add(n) })
		}
		before = n
	}
}
