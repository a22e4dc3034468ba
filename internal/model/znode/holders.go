package znode

import "iter"

// The order of a lock's queue determines its holders. An exclusive entry holds the lock if no entry is
// ahead of it. A shared entry holds it if no exclusive entry is ahead. So either the first entry holds
// the lock alone, or all shared entries before the first exclusive one hold it together.

// Shared reports whether a queue entry is shared, so that it can hold the lock together with others. It has no
// meaning for other znodes.
func (n *Node) Shared() bool { return n.shared }

// AllExclusive reports whether the lock's queue has no shared entries.
func (n *Node) AllExclusive() bool { return n.numShared == 0 }

// holds reports whether the child c holds the lock. It takes O(log n) time in the length of the queue.
func (n *Node) holds(c *Node) bool {
	if !c.inQueue {
		return false
	}
	if !c.shared {
		return n.QueueHead() == c
	}
	exclusive := n.firstExclusive()
	return exclusive == nil || bySequence(c, exclusive)
}

// IsWaiting reports whether the znode is a queue entry that does not hold the lock.
func (n *Node) IsWaiting() bool { return n.inQueue && n.parent != nil && !n.parent.holds(n) }

// NeverWaited reports whether the tree shows that this holder got the lock when it joined the queue: it is the first
// entry that its directory has ever had, or no sibling has come or gone since. Otherwise it may have waited.
func (n *Node) NeverWaited() bool { return n.seq == 0 || n.parent != nil && n.parent.pzxid == n.czxid }

// WouldHold reports whether c, which has left the queue, would hold the lock if it were still there.
func (n *Node) WouldHold(c *Node) bool {
	ahead := n.QueueHead()
	if c.shared {
		ahead = n.firstExclusive()
	}
	return c.inQueue && (ahead == nil || bySequence(c, ahead))
}

// Blockers yields the queue entries that keep the entry c from holding the lock, in order. These are
// all entries ahead of c or, if c is shared, only the exclusive ones.
func (n *Node) Blockers(c *Node) iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		if n.queueLen == 0 {
			return
		}
		among := n.entries()
		if c.shared && n.exclusiveIndex != nil {
			among = n.exclusiveIndex
		}
		among.all(func(child *Node) bool {
			switch {
			case child == c, !bySequence(child, c):
				return false
			case !child.inQueue, c.shared && child.shared:
				return true
			}
			return yield(child)
		})
	}
}

// DowngradedReader returns the reader that has replaced the writer c in an [OpDowngrade].
func (n *Node) DowngradedReader(c *Node) (reader *Node, ok bool) {
	if c.shared || !c.inQueue || n.numShared == 0 {
		return nil, false
	}
	pivot := &Node{queueKey: c.queueKey}
	pivot.shared = true
	n.children.ascendFrom(pivot, func(child *Node) bool {
		if child.seq != c.seq {
			return false
		}
		if child.shared && child.czxid == c.czxid {
			reader = child
		}
		return reader == nil
	})
	return reader, reader != nil
}

// Holders yields the queue entries that hold the lock, in order.
func (n *Node) Holders() iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		if n.queueLen == 0 {
			return
		}
		n.holdersFrom(nil, yield)
	}
}

// NumHolders returns the number of queue entries that hold the lock.
func (n *Node) NumHolders() int {
	exclusive := n.firstExclusive()
	if exclusive == nil {
		return int(n.queueLen)
	}
	return max(1, n.queuePosition(exclusive)) // the shared entries ahead of it or, without any, itself
}

// NumReaders returns the number of readers that hold the lock at dir, without those in their lock-delay. It does not
// visit them.
func (t *Tree) NumReaders(dir *Node) int {
	if head := dir.QueueHead(); head == nil || !head.shared {
		return 0
	}
	return max(0, dir.NumHolders()-t.delayedReaders[dir.path]) // a ZooKeeper client can create a waiter with a TTL
}

// FirstWaiter returns the first queue entry that does not hold the lock, or nil if there is none.
func (n *Node) FirstWaiter() *Node {
	exclusive := n.firstExclusive()
	if exclusive == nil || exclusive != n.QueueHead() {
		return exclusive // all entries ahead of it are shared, and hold the lock
	}
	return n.NextInQueue(exclusive)
}

// HoldersAfter yields the holders behind c, an entry that has left the queue. If c was exclusive, they hold the
// lock only because c has left. The search stops at the first waiter.
func (n *Node) HoldersAfter(c *Node) iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		if n.queueLen == 0 {
			return
		}
		if exclusive := n.firstExclusive(); exclusive != nil && bySequence(exclusive, c) {
			return
		}
		n.holdersFrom(c, yield)
	}
}

// holdersFrom yields the holders behind c, or all holders if c is nil. The caller checks that no
// exclusive entry is ahead of c.
func (n *Node) holdersFrom(c *Node, yield func(*Node) bool) {
	walk := func(child *Node) bool {
		switch {
		case !child.inQueue || child == c:
			return true
		case child.shared:
			return yield(child)
		case n.QueueHead() == child:
			yield(child)
		}
		return false
	}
	if c == nil {
		n.entries().all(walk)
		return
	}
	n.entries().ascendFrom(c, walk)
}

// firstExclusive returns the first exclusive queue entry, or nil. All entries behind it wait.
func (n *Node) firstExclusive() *Node {
	switch {
	case n.queueLen == n.numShared:
		return nil
	case n.exclusiveIndex == nil:
		return n.QueueHead() // all entries are exclusive
	}
	return n.exclusiveIndex.at(0)
}
