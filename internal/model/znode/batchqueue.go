package znode

import (
	"cmp"
	"iter"
	"slices"
	"sort"
)

// The leader evaluates requests before the tree shows the latest batches. The queue of a lock is
// therefore merged from two sources: the entries in the tree that no batch has deleted, and the entries
// that a batch has created.

// queue yields the queue entries in dir, in order, with the batch's changes so far. The batch must not change
// during the iteration.
func (b *Batch) queue(dir *batchNode) iter.Seq[*batchNode] { return b.merged(dir, (*Node).entries) }

// merged is queue, except that it takes the tree's entries from the set that among returns.
func (b *Batch) merged(dir *batchNode, among func(*Node) *orderedSet[*Node]) iter.Seq[*batchNode] {
	return func(yield func(*batchNode) bool) {
		if dir.queueLen == 0 {
			return
		}
		created := b.newEntriesIn(dir)
		next, more := 0, true
		yieldCreated := func(limit *Node) bool { // yields the created entries before limit, or all if limit is nil
			for ; more && next < len(created) && (limit == nil || created[next].isBefore(limit)); next++ {
				more = yield(created[next])
			}
			return more
		}
		if n := b.tree.nodes[dir.path]; n != nil && n.queueLen > 0 {
			among(n).all(func(child *Node) bool {
				if !child.inQueue {
					return true
				}
				if !yieldCreated(child) {
					return false
				}
				if b.createdOrDeleted(child.path) { // if it still exists, it is in created
					return true
				}
				more = yield(b.find(child.path))
				return more
			})
		}
		yieldCreated(nil)
	}
}

// queueBefore yields the paths and keys of the queue entries in dir whose numbers are below seq, from the last to the first,
// with the batch's changes so far. The batch must not change during the iteration.
func (b *Batch) queueBefore(dir *batchNode, seq int64) iter.Seq2[string, queueKey] {
	return func(yield func(string, queueKey) bool) {
		created := b.newEntriesIn(dir)
		left, more := sort.Search(len(created), func(i int) bool { return created[i].seq >= seq }), true
		yieldCreated := func(limit *Node) bool { // yields the created entries that are not before limit, or all if limit is nil
			for ; more && left > 0 && (limit == nil || !created[left-1].isBefore(limit)); left-- {
				more = yield(created[left-1].path, created[left-1].queueKey)
			}
			return more
		}
		if n := b.tree.nodes[dir.path]; n != nil && n.queueLen > 0 {
			n.entries().descendBefore(&Node{queueKey: queueKey{seq: seq}}, func(child *Node) bool {
				if child.inQueue && yieldCreated(child) && !b.createdOrDeleted(child.path) {
					more = yield(child.path, child.queueKey)
				}
				return more
			})
		}
		yieldCreated(nil)
	}
}

// createdOrDeleted reports whether this batch or the previous one has created or deleted the znode at
// path.
func (b *Batch) createdOrDeleted(path string) bool {
	for batch := b; batch != nil; batch = batch.previous {
		if n, ok := batch.nodes[path]; ok && (!n.exists || n.created) {
			return true
		}
	}
	return false
}

// isBefore reports whether n is before a znode in the tree, in the order of [bySequence].
func (n *batchNode) isBefore(other *Node) bool {
	return n.queueKey.compare(&other.queueKey, n.path, other.path) < 0
}

func compareSequence(a, b *batchNode) int { return a.queueKey.compare(&b.queueKey, a.path, b.path) }

// newEntriesIn returns the queue entries in dir that this batch and the previous one have created, in
// order. The first call builds the list; addNewEntry and removeNewEntry then keep it up to date. Most
// batches never need it.
func (b *Batch) newEntriesIn(dir *batchNode) []*batchNode {
	if entries, ok := b.newEntries[dir.path]; ok {
		return entries
	}
	var entries []*batchNode
	if b.previous != nil {
		for _, found := range b.previous.nodeList {
			if found.inQueue && found.exists && found.created && isChildOf(found.path, dir.path) && b.find(found.path) != nil && !b.nodes[found.path].created {
				entries = append(entries, b.nodes[found.path])
			}
		}
	}
	for _, n := range b.nodeList {
		if n.inQueue && n.exists && n.created && isChildOf(n.path, dir.path) {
			entries = append(entries, n)
		}
	}
	slices.SortFunc(entries, compareSequence)
	b.newEntries[dir.path] = entries
	return entries
}

func isChildOf(path, dir string) bool {
	parent, _ := Split(path)
	return parent == dir
}

// addNewEntry adds a queue entry to the list of newEntriesIn, if that has been built.
func (b *Batch) addNewEntry(parent, n *batchNode) {
	if entries, built := b.newEntries[parent.path]; built {
		i, _ := slices.BinarySearchFunc(entries, n, compareSequence)
		b.newEntries[parent.path] = slices.Insert(entries, i, n)
	}
}

func (b *Batch) removeNewEntry(parent, n *batchNode) {
	if entries, built := b.newEntries[parent.path]; built {
		if i, found := slices.BinarySearchFunc(entries, n, compareSequence); found {
			b.newEntries[parent.path] = slices.Delete(entries, i, i+1)
		}
	}
}

// queueHead returns the first queue entry in dir, or nil.
func (b *Batch) queueHead(dir *batchNode) *batchNode {
	for n := range b.queue(dir) {
		return n
	}
	return nil
}

// firstExclusive returns the first exclusive queue entry in dir, or nil.
func (b *Batch) firstExclusive(dir *batchNode) *batchNode {
	if dir.queueLen == dir.numShared {
		return nil
	}
	for n := range b.merged(dir, func(n *Node) *orderedSet[*Node] { return cmp.Or(n.exclusiveIndex, n.entries()) }) {
		if !n.shared {
			return n
		}
	}
	return nil
}

// holds reports whether a queue entry in dir holds the lock; see [Node.Holds].
func (b *Batch) holds(dir, n *batchNode) bool {
	switch {
	case !n.inQueue || !n.exists:
		return false
	case !n.shared:
		return b.queueHead(dir) == n
	}
	exclusive := b.firstExclusive(dir)
	return exclusive == nil || compareSequence(n, exclusive) < 0
}
