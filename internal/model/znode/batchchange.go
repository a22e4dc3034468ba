package znode

// insertNode creates a znode under parent. It replaces the zxids and times in content by the current ones.
func (b *Batch) insertNode(parent *batchNode, path string, content Content) *batchNode {
	n := b.nodeFor(path)
	b.saveForUndo(parent)
	b.saveForUndo(n)
	content.Czxid, content.Mzxid = b.zxid, b.zxid
	content.Ctime, content.Mtime = b.now, b.now
	b.charge(&content)
	n.Content = content
	n.queueKey = queueKeyOf(n.name())
	n.applyKind(n.name(), n.Kind)
	n.creates, n.pzxid, n.children, n.queueLen, n.numShared, n.numNative, n.numParticipants = 0, b.zxid, 0, 0, 0, 0, 0
	n.exists, n.created = true, true
	b.addEphemeral(n)
	b.trackUsage(n, 1)

	parent.creates++
	parent.children++
	parent.pzxid = b.zxid
	if n.participant {
		parent.numParticipants++
		b.newParticipants[parent.path] = append(b.newParticipants[parent.path], path)
	}
	if n.inQueue {
		parent.queueLen++
		if n.shared {
			parent.numShared++
		}
		owner, _ := b.Session(n.Owner)
		n.native = isNative(n.Kind, owner)
		if n.native {
			parent.numNative++
		}
		b.addNewEntry(parent, n)
	}

	c := b.addNodeChange(Created, n)
	c.Node, c.Owner, c.TTL = n.Kind, n.Owner, n.TTL
	b.size += keySize + len(path) + len(n.Data) + aclSize(n.ACL)
	b.onDataChanged(path)
	return n
}

func (b *Batch) writeData(n *batchNode, data []byte) {
	b.saveForUndo(n)
	b.trackUsage(n, -1)
	n.Data = data
	b.charge(&n.Content)
	b.trackUsage(n, 1)
	b.incrementVersion(DataSet, n)
	b.onDataChanged(n.path)
}

// incrementVersion gives a znode its next version, and adds a change of the given kind. Call saveForUndo first.
func (b *Batch) incrementVersion(kind ChangeKind, n *batchNode) *Change {
	n.Version++
	n.Mzxid, n.Mtime = b.zxid, b.now
	b.size += keySize + len(n.path) + len(n.Data)
	return b.addNodeChange(kind, n)
}

// removeNode deletes a znode that has no children, and returns the change. note is its [Change].Note.
func (b *Batch) removeNode(parent, n *batchNode, note string) *Change {
	b.saveForUndo(parent)
	b.saveForUndo(n)
	b.removeEphemeral(n)
	b.trackUsage(n, -1)
	n.exists = false

	parent.children--
	parent.pzxid = b.zxid
	if n.participant {
		parent.numParticipants--
	}
	if n.inQueue {
		parent.queueLen--
		if n.shared {
			parent.numShared--
		}
		if n.native {
			parent.numNative--
		}
		b.removeNewEntry(parent, n)
	} else if n.queueName {
		b.deletedAliases = append(b.deletedAliases, n)
	}

	c := b.addNodeChange(Deleted, n)
	c.Node, c.Owner, c.Note = n.Kind, n.Owner, note
	b.size += keySize + len(n.path) + len(note)
	b.onChildDeleted(parent.path)
	return c
}

func (b *Batch) addNodeChange(kind ChangeKind, n *batchNode) *Change {
	c := b.addChange(kind)
	c.Path, c.Version, c.Aversion, c.Length = n.path, n.Version, n.Aversion, n.dataLength()
	switch kind {
	case Created:
		c.Data, c.ACL, c.Attempts, c.Account = n.Data, n.ACL, n.Attempts, n.Account
	case AttemptsSet:
		c.Attempts = n.Attempts
	case DataSet:
		c.Data, c.Account = n.Data, n.Account
	case ACLSet:
		c.ACL, c.Account = n.ACL, n.Account
	}
	b.size += len(n.path) + len(c.Account) + attemptSize*len(c.Attempts)
	return c
}
