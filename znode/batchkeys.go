package znode

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// Approximate sizes in a transaction in bytes, without paths, data and ACLs.
const (
	entrySize   = 48  // one change
	keySize     = 72  // one key that is put or deleted
	sessionSize = 160 // one session's key and change, without labels
)

// maxNodeBytes is the maximum size of a znode after a change of its data or ACL. A checkpoint must write the whole
// znode in one transaction of at most quorum.MaxTxnBytes. New znodes need no check, because each was created in one
// transaction.
const maxNodeBytes = 31 << 20

// tooLarge reports whether a znode would exceed maxNodeBytes with this data and ACL.
func (n *batchNode) tooLarge(data []byte, acl []ACL) bool {
	return len(n.path)+len(data)+aclSize(acl) > maxNodeBytes
}

func aclSize(list []ACL) int {
	size := 0
	for _, a := range list {
		size += 8 + len(a.Scheme) + len(a.ID)
	}
	return size
}

// Size returns the approximate size of the batch's transaction in bytes. It is usually too high.
func (b *Batch) Size() int { return b.size }

// Nodes yields the final value of each znode's etcd key that the batch changes, in the order of the paths.
// Nil means that the key must be deleted. The contents are valid until the next request.
func (b *Batch) Nodes() iter.Seq2[string, *Content] {
	return func(yield func(string, *Content) bool) {
		for _, n := range b.sortedNodes() {
			var content *Content
			switch {
			case !n.nodeDirty, !n.exists && !n.existedBefore:
				continue
			case n.exists:
				content = &n.Content
			}
			if !yield(n.path, content) {
				return
			}
		}
	}
}

// Counters yields the final values of the child-counter keys that the batch changes, in the order of their
// paths. Nil means that the key must be deleted. Only znodes that have had a child have such a key.
func (b *Batch) Counters() iter.Seq2[string, *Counters] {
	return func(yield func(string, *Counters) bool) {
		for _, n := range b.sortedNodes() {
			var counters *Counters
			switch {
			case !n.countersDirty:
				continue
			case n.exists && n.creates > 0:
				counters = &Counters{n.creates, n.pzxid}
			case !n.hadCounters:
				continue
			}
			if !yield(n.path, counters) {
				return
			}
		}
	}
}

// Sessions yields the final values of the sessions' keys that the batch changes, in the order of their ids.
// Nil means that the key must be deleted.
func (b *Batch) Sessions() iter.Seq2[SessionID, *Session] {
	dirty := make([]*batchSession, 0, len(b.sessions))
	for _, s := range b.sessions {
		if s.dirty && (s.record != nil || s.existedBefore) {
			dirty = append(dirty, s)
		}
	}
	slices.SortFunc(dirty, func(x, y *batchSession) int { return cmp.Compare(x.id, y.id) })
	return func(yield func(SessionID, *Session) bool) {
		for _, s := range dirty {
			if !yield(s.id, s.record) {
				return
			}
		}
	}
}

// Fences yields the fences that the batch changes, with their new tokens, in the order of their names. The token 0
// means that the key must be deleted.
func (b *Batch) Fences() iter.Seq2[string, int64] {
	names := make([]string, 0, len(b.fences))
	for name := range b.fences {
		names = append(names, name)
	}
	slices.Sort(names)
	return func(yield func(string, int64) bool) {
		for _, name := range names {
			if !yield(name, b.fences[name]) {
				return
			}
		}
	}
}

// sortedNodes returns all znodes that the batch has read or changed, in the order of their paths.
func (b *Batch) sortedNodes() []*batchNode {
	if !b.sorted {
		slices.SortFunc(b.nodeList, func(x, y *batchNode) int { return strings.Compare(x.path, y.path) })
		b.sorted = true
	}
	return b.nodeList
}
