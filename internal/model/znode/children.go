package znode

import (
	"iter"
	"math"
	"strings"
)

// bySequence orders siblings; see queueKey.compare.
func bySequence(a, b *Node) bool { return a.queueKey.compare(&b.queueKey, a.path, b.path) < 0 }

func byPath(a, b *Node) bool { return a.path < b.path }

// Parent returns the parent of the znode, or nil for "/".
func (n *Node) Parent() *Node { return n.parent }

// Children yields the children in the order of their sequence numbers, then names. Children without a
// number come last.
func (n *Node) Children() iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		if n.children != nil {
			n.children.all(yield)
		}
	}
}

// ChildrenAfter is [Node.Children] from the child that follows the name after, or from the first one if after is empty. Of
// the children without a number, it visits only those whose names begin with prefix. It yields all the others.
func (n *Node) ChildrenAfter(after, prefix string) iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		if n.children == nil {
			return
		}
		from := &Node{queueKey: queueKey{seq: math.MinInt64}}
		if after != "" {
			from = &Node{path: Join(n.path, after), queueKey: queueKeyOf(after)}
		}
		start := &Node{path: Join(n.path, prefix), queueKey: queueKey{seq: math.MaxInt64}} // of the matches without a number
		more := true
		if bySequence(from, start) {
			n.children.ascendFrom(from, func(child *Node) bool {
				if child.seq == math.MaxInt64 {
					return false
				}
				more = child.path == from.path || yield(child)
				return more
			})
		} else {
			start = from
		}
		if more {
			n.children.ascendFrom(start, func(child *Node) bool {
				return child.path == from.path || strings.HasPrefix(child.Name(), prefix) && yield(child)
			})
		}
	}
}

// ChildNames returns the names of the children in the order of [Node.Children].
func (n *Node) ChildNames() []string {
	names := make([]string, 0, n.NumChildren())
	for child := range n.Children() {
		names = append(names, child.Name())
	}
	return names
}

// Child returns the child with the given name.
func (n *Node) Child(name string) (*Node, bool) {
	if n.children == nil {
		return nil, false
	}
	pivot := &Node{path: Join(n.path, name), queueKey: queueKeyOf(name)}
	var found *Node
	n.children.ascendFrom(pivot, func(child *Node) bool {
		if child.path == pivot.path {
			found = child
		}
		return false
	})
	return found, found != nil
}

// Descendants returns the number of znodes below this one, at any depth.
func (n *Node) Descendants() int {
	total := 0
	stack := []*Node{n}
	for len(stack) > 0 {
		top := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		for child := range top.Children() {
			total++
			if child.children != nil {
				stack = append(stack, child)
			}
		}
	}
	return total
}

// IsParticipant reports whether the parent counts the znode in [Node.NumParticipants].
func (n *Node) IsParticipant() bool { return n.participant }

// NumParticipants counts the participants of a double barrier, or a semaphore's permits in use. These are the
// ephemeral children, except the entries of a lock's queue, their aliases, and a child named "ready".
func (n *Node) NumParticipants() int { return int(n.numParticipants) }

// addChild adds a child and updates the counts and the lock's queue. owner is the child's session, or nil.
func (n *Node) addChild(child *Node, owner *Session) {
	if n.children == nil {
		n.children = &orderedSet[*Node]{less: bySequence}
	}
	child.applyKind(child.Name(), child.kind)
	child.native = child.inQueue && isNative(child.kind, owner)
	n.children.insert(child)
	child.parent = n
	if child.participant {
		n.numParticipants++
	}
	if child.native {
		n.numNative++
	}
	if child.inQueue {
		n.queueLen++
	}
	n.updateQueueIndex(child)
	if child.inQueue {
		n.addToQueue(child)
	}
}

func (n *Node) removeChild(child *Node) {
	n.children.remove(child)
	if child.participant {
		n.numParticipants--
	}
	if child.native {
		n.numNative--
	}
	if child.inQueue {
		n.queueLen--
		n.removeFromQueue(child)
	}
}
