package znode

import "slices"

// checkFree succeeds if a new queue entry would hold the lock at once. It also succeeds if the session
// already has an entry with the same Protected id. The request is then a repeated one, and its create
// returns that entry.
func (b *Batch) checkFree(op *Op) Code {
	if !validPath(op.Path) {
		return ErrBadArguments
	}
	if n := b.find(op.Path); n != nil {
		if !Permits(n.ACL, b.auth, PermRead) {
			return ErrNoAuth
		}
		ahead := n.queueLen
		if op.Shared {
			ahead -= n.numShared
		}
		if ahead > 0 && b.findProtectedChild(op.Path, op.Protected) == "" {
			if b.hasAPart() {
				return ErrRequestEnded
			}
			b.rejectPath = n.path // the lock's path; Tree.Apply reports its first queue entry
			if op.Shared && n.numShared > 0 {
				b.rejectPath = b.firstExclusive(n).path
			}
			return ErrHeld
		}
	}
	b.addChange(Unchanged)
	return OK
}

// checkHolder succeeds if the queue entry with the token op.Czxid holds the lock. Entries without a session
// do not count, such as an expired holder in its lock-delay.
func (b *Batch) checkHolder(op *Op) Code {
	if !validPath(op.Path) || op.Czxid <= 0 {
		return ErrBadArguments
	}
	b.rejectPath = op.Path
	dir := b.find(op.Path)
	if dir == nil {
		return ErrNotHolder
	}
	if !Permits(dir.ACL, b.auth, PermRead) {
		return ErrNoAuth
	}
	if !b.hasHolder(dir, op.Czxid) {
		return ErrNotHolder
	}
	b.addChange(Unchanged)
	return OK
}

// hasHolder reports whether an entry in dir with a session and this czxid holds the lock.
func (b *Batch) hasHolder(dir *batchNode, czxid int64) bool {
	matches := func(n *batchNode) bool { return n != nil && n.Czxid == czxid && n.Owner != 0 && b.holds(dir, n) }
	if t := b.tree.nodes[dir.path]; t != nil && t.numShared > maxSliceItems { // do not pass all readers
		for n := range t.entriesWithCzxid(czxid) {
			if matches(b.find(n.path)) {
				return true
			}
		}
		return slices.ContainsFunc(b.newEntriesIn(dir), matches)
	}
	for n := range b.queue(dir) {
		if matches(n) {
			return true
		}
		if !n.shared {
			break // no entry behind it holds the lock
		}
	}
	return false
}

// downgrade replaces a writer that holds the lock by a reader with the same id, sequence number and data. Readers
// behind it may then hold the lock too, and writers cannot pass it. The reader keeps the czxid, which is
// the hold's token: a new token would be greater than those of the waiters, which get the lock later. The
// reader is created before the writer is deleted, so the lock always has a holder.
func (b *Batch) downgrade(op *Op) Code {
	if !validPath(op.Path) {
		return ErrBadArguments
	}
	dir, _ := Split(op.Path)
	parent, n := b.find(dir), b.find(op.Path)
	switch {
	case n == nil, op.Czxid != 0 && op.Czxid != n.Czxid:
		return ErrNoNode
	case n.Owner == 0 || n.Owner != b.sessionID:
		return ErrNotOwner
	}
	head, digits := cutSequence(n.name())
	id, ok := nameGroups[writerGroup][0].id(head)
	switch {
	case !ok:
		return ErrBadArguments
	case !b.holds(parent, n):
		b.rejectPath = dir
		return ErrNotHolder
	}
	aliases := b.aliasesOf(parent, n)
	seq := parseSequence(digits)
	names := nameGroups[readerGroup][:1]
	if len(aliases) > 0 {
		names = nameGroups[readerGroup]
	}
	var paths []string
	for i, p := range names {
		paths = append(paths, Join(dir, appendSequence(p.stem(id), seq+int64(i))))
	}
	if b.anyExists(paths) {
		return ErrNodeExists
	}
	for i, path := range paths {
		content := n.Content
		content.Version, content.Aversion = 0, 0
		if i > 0 {
			content.Attempts = nil
		}
		reader := b.insertNode(parent, path, content)
		reader.Czxid, reader.pzxid = n.Czxid, n.Czxid
		c := b.lastChange()
		c.Token, c.SideEffect = n.Czxid, i > 0
	}
	for _, old := range append([]*batchNode{n}, aliases...) {
		b.removeNode(parent, old, "").SideEffect = true
	}
	return OK
}
