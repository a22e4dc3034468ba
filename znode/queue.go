package znode

import (
	"iter"
	"sort"
)

// InQueue reports whether the znode is an entry in a lock's queue. The lock is its parent.
func (n *Node) InQueue() bool { return n.inQueue }

// QueueLen returns the number of queue entries among the children; see [Node.InQueue].
func (n *Node) QueueLen() int { return int(n.queueLen) }

// Queue yields the queue entries among the children, in order.
func (n *Node) Queue() iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		if n.queueLen == 0 {
			return
		}
		n.children.all(func(child *Node) bool { return !child.inQueue || yield(child) })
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
	n.children.descendBefore(c, func(child *Node) bool {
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
	n.children.ascendFrom(c, func(child *Node) bool {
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

// QueueEntryByCzxid returns the queue entry with this czxid. A binary search finds it if the entries' czxids have
// the same order as their sequence numbers. Otherwise QueueEntryByCzxid iterates over the queue.
func (n *Node) QueueEntryByCzxid(czxid int64) (found *Node, ok bool) {
	if n.queueLen == 0 {
		return nil, false
	}
	among := n.children
	if n.queueIndex != nil {
		among = n.queueIndex
	}
	i := sort.Search(among.len(), func(i int) bool {
		c := among.at(i)
		return !c.inQueue || c.czxid >= czxid
	})
	if i < among.len() {
		if c := among.at(i); c.inQueue && c.czxid == czxid {
			return c, true
		}
	}
	for c := range among.all {
		if c.inQueue && c.czxid == czxid {
			return c, true
		}
	}
	return nil, false
}

// addToQueue updates the queue after the entry c was added. The first shared entry creates exclusiveIndex, the
// set of the exclusive entries, which stays until the queue is empty. Without it, a search for the first exclusive
// entry would have to pass many shared ones.
func (n *Node) addToQueue(c *Node) {
	n.updateQueueIndex(c)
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

// updateQueueIndex adds the new entry c to queueIndex, the set of all queue entries. The set is created when
// the queue is long and n also has other children, such as the entries' aliases (see aliases.go). It stays until
// the queue is empty.
func (n *Node) updateQueueIndex(c *Node) {
	switch {
	case n.queueIndex != nil:
		n.queueIndex.insert(c)
	case n.queueLen > maxSliceItems && n.children.len() > int(n.queueLen):
		n.queueIndex = &orderedSet[*Node]{less: bySequence}
		n.children.all(func(child *Node) bool {
			if child.inQueue {
				n.queueIndex.insert(child)
			}
			return n.queueIndex.len() < int(n.queueLen)
		})
	}
}
