package znode

import (
	"cmp"
	"iter"
	"sort"
)

// InQueue reports whether the znode is an entry in a lock's queue. The lock is its parent.
func (n *Node) InQueue() bool { return n.inQueue }

// QueueLen returns the number of queue entries among the children; see [Node.InQueue].
func (n *Node) QueueLen() int { return int(n.queueLen) }

// entries returns a set with all queue entries, and few other children, if any. The queue must not be empty.
func (n *Node) entries() *orderedSet[*Node] { return cmp.Or(n.queueIndex, n.children) }

// Queue yields the queue entries among the children, in order.
func (n *Node) Queue() iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		if n.queueLen == 0 {
			return
		}
		n.entries().all(func(child *Node) bool { return !child.inQueue || yield(child) })
	}
}

// QueueHead returns the first queue entry among the children, or nil if there is none.
func (n *Node) QueueHead() *Node {
	for first := range n.Queue() {
		return first
	}
	return nil
}

// PreviousInQueue returns the queue entry directly ahead of c, or nil if there is none. c may have left the
// queue.
func (n *Node) PreviousInQueue(c *Node) *Node {
	if n.queueLen == 0 {
		return nil
	}
	var found *Node
	n.entries().descendBefore(c, func(child *Node) bool {
		if child.inQueue {
			found = child
		}
		return found == nil
	})
	return found
}

// NextInQueue returns the queue entry directly behind c, or nil if there is none. c may have left the queue.
func (n *Node) NextInQueue(c *Node) *Node {
	if n.queueLen == 0 {
		return nil
	}
	var found *Node
	n.entries().ascendFrom(c, func(child *Node) bool {
		if child.inQueue && child != c {
			found = child
		}
		return found == nil
	})
	return found
}

// IsAheadOf reports whether n is ahead of its sibling c.
func (n *Node) IsAheadOf(c *Node) bool { return bySequence(n, c) }

// Position returns the number of queue entries ahead of the one with the given name. It returns false
// if there is no such entry.
func (n *Node) Position(name string) (ahead int, ok bool) {
	if n.queueLen == 0 {
		return 0, false
	}
	self, ok := n.Child(name)
	if !ok || !self.inQueue {
		return 0, false
	}
	return n.queuePosition(self), true
}

// queuePosition returns the number of queue entries ahead of the entry c. It does not iterate over a
// long queue, because each waiter may ask for its position once a second.
func (n *Node) queuePosition(c *Node) (ahead int) {
	switch {
	case n.queueIndex != nil:
		return n.queueIndex.rank(c)
	case n.children.len() == int(n.queueLen):
		return n.children.rank(c)
	}
	for entry := range n.Queue() {
		if entry == c {
			break
		}
		ahead++
	}
	return ahead
}

// QueueEntryByCzxid returns the queue entry with this czxid.
func (n *Node) QueueEntryByCzxid(czxid int64) (found *Node, ok bool) {
	for c := range n.entriesWithCzxid(czxid) {
		return c, true
	}
	return nil, false
}

// entriesWithCzxid iterates over the queue entries with this czxid. One transaction can create several. A binary search
// finds them if the entries' czxids have the same order as their sequence numbers.
func (n *Node) entriesWithCzxid(czxid int64) iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		if n.queueLen == 0 {
			return
		}
		among := n.entries()
		if n.unordered || among.len() != int(n.queueLen) {
			among.all(func(c *Node) bool { return !c.inQueue || c.czxid != czxid || yield(c) })
			return
		}
		i := sort.Search(among.len(), func(i int) bool { return among.at(i).czxid >= czxid })
		for i < among.len() && among.at(i).czxid == czxid && yield(among.at(i)) {
			i++
		}
	}
}

// isInOrder reports whether the czxid of the entry c lies between those of its neighbours in the queue.
func (n *Node) isInOrder(c *Node) bool {
	among := n.entries()
	at := among.rank(c)
	for _, step := range [...]int{-1, 1} {
		for i := at + step; i >= 0 && i < among.len(); i += step {
			if other := among.at(i); other.inQueue {
				if cmp.Compare(c.czxid, other.czxid) == step {
					return false
				}
				break
			}
		}
	}
	return true
}

// addToQueue updates the queue after the entry c was added. The first shared entry creates exclusiveIndex, the
// set of the exclusive entries, which stays until the queue is empty. Without it, a search for the first exclusive
// entry would have to pass many shared ones.
func (n *Node) addToQueue(c *Node) {
	n.unordered = n.queueLen > 1 && (n.unordered || !n.isInOrder(c))
	if c.shared {
		n.numShared++
		if n.exclusiveIndex == nil {
			n.exclusiveIndex = &orderedSet[*Node]{less: bySequence}
			for entry := range n.Queue() {
				if !entry.shared {
					n.exclusiveIndex.insert(entry)
				}
			}
		}
		return
	}
	if n.exclusiveIndex != nil {
		n.exclusiveIndex.insert(c)
	}
}

func (n *Node) removeFromQueue(c *Node) {
	switch {
	case c.shared:
		n.numShared--
	case n.exclusiveIndex != nil:
		n.exclusiveIndex.remove(c)
	}
	if n.queueIndex != nil {
		n.queueIndex.remove(c)
	}
	if n.queueLen == 0 {
		n.exclusiveIndex, n.queueIndex = nil, nil
	}
}

// updateQueueIndex updates queueIndex, the set of all queue entries, after the child c was added. The set is created when
// n has many children and some are no entries, such as aliases (see aliases.go) or nested locks. It stays until the queue
// is empty.
func (n *Node) updateQueueIndex(c *Node) {
	if n.queueIndex == nil && n.queueLen > 0 && n.children.len() > max(maxSliceItems, int(n.queueLen)) {
		n.queueIndex = &orderedSet[*Node]{less: bySequence}
		if n.queueLen > 1 || !c.inQueue { // otherwise c is the only entry
			n.children.all(func(child *Node) bool {
				if child.inQueue {
					n.queueIndex.insert(child)
				}
				return n.queueIndex.len() < int(n.queueLen)
			})
		}
	}
	if n.queueIndex != nil && c.inQueue {
		n.queueIndex.insert(c)
	}
}
