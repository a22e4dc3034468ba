package znode

import "strings"

// Lock names are paths, so a znode can be a barrier or hold data, and also be the parent of other names. For
// example, deploy can be a barrier while deploy/x is a lock.
//
// A container without data is called a directory. It exists only for its children, and the leader deletes it
// after the last one, unless it is adopted; see [Node.IsAdopted]. A directory can become another znode, and the reverse:
//   - directoryToPersistent makes it persistent when a Lockkeeper client closes a barrier, writes data or sets a
//     semaphore's limit at its path.
//   - persistentToDirectory reverses that if the znode still has children when the barrier or the data is
//     deleted.
//   - keepDirectory makes it persistent for some ZooKeeper clients.
//   - A ZooKeeper client can write data into it. It is then a container with data, and no directory.
//
// The last two also close a barrier at that path: a barrier is open only if its znode is missing or is a directory.
//
// A znode never changes its kind in these ways if that would make it join or leave a lock's queue (see keepsKind).

// IsDirectory reports whether the znode is a container without data.
func (n *Node) IsDirectory() bool { return n.kind == Container && n.dataLength == 0 }

func (n *batchNode) isDirectory() bool { return n.Kind == Container && len(n.Data) == 0 }

// IsAdopted reports whether the znode is a container that Lockkeeper has created as a missing parent, and that now has a
// client's data or ACL. The leader does not delete it, because that client never asked for a container.
//
// It stays a container, so the log has no further change, and members of all versions have the same tree. A persistent
// znode with only an ACL would also close the barrier of its name.
func (n *Node) IsAdopted() bool { return isAdopted(n.kind, n.ttl, int(n.dataLength), n.aversion) }

func (n *batchNode) isAdopted() bool { return isAdopted(n.Kind, n.TTL, len(n.Data), n.Aversion) }

func isAdopted(kind Kind, ttl int64, dataLength int, aversion int32) bool {
	return kind == Container && ttl != ClientContainerTTL && (dataLength > 0 || aversion != 0)
}

// keepsKind reports whether the znode's kind decides that it is a queue entry, or an alias of one; see applyKind.
func (n *batchNode) keepsKind() bool {
	return n.queueName && (n.Kind == TTL || IsPersistentEntryName(n.name()))
}

// isOccupied reports whether path has a znode that is more than a directory.
func (b *Batch) isOccupied(path string) bool {
	n := b.find(path)
	return n != nil && !n.isDirectory()
}

// directoryToPersistent turns a directory into the persistent znode that an operation wants to create
// in its place.
func (b *Batch) directoryToPersistent(n *batchNode, data []byte) Code {
	switch {
	case !n.isDirectory(), n.keepsKind():
		return ErrNodeExists
	case !Permits(n.ACL, b.auth, PermWrite):
		return ErrNoAuth
	case n.tooLarge(data, n.ACL):
		return ErrTooLarge
	case !b.withinQuota(n.path, 0, len(data)):
		return ErrQuotaExceeded
	case !b.hasRoom():
		return ErrFull
	}
	b.saveForUndo(n)
	n.Version = -1 // writeData increments it to 0, the version of a new znode
	b.writeData(n, data)
	b.setKind(n, Persistent)
	return OK
}

// persistentToDirectory handles the deletion of a znode that has children and is no directory, such as a persistent
// znode or a container with data. The znode loses its data and stays as their directory. That needs the right to write it:
// in ZooKeeper, the right to delete cannot change a znode that has children.
func (b *Batch) persistentToDirectory(n *batchNode) Code {
	if n.isDirectory() || n.keepsKind() {
		return ErrNotEmpty
	}
	if !Permits(n.ACL, b.auth, PermWrite) {
		return ErrNoAuth
	}
	b.writeData(n, []byte{})
	b.setKind(n, Container)
	return OK
}

// setKind changes a znode's kind with a [KindSet]. keepDirectory uses an [ACLSet] instead; see tokenMadePersistent.
func (b *Batch) setKind(n *batchNode, kind Kind) {
	b.saveForUndo(n)
	n.Kind = kind
	c := b.addNodeChange(KindSet, n)
	c.Node, c.SideEffect = kind, true
}

// ClientContainerTTL, in the TTL field of a container, is a mark and not a duration: a client has created the
// container explicitly. Containers that were created as missing parents have 0.
const ClientContainerTTL = 1

// isMissingParent reports whether the request creates the container at path only as a parent of the Java library's queue entry.
// ZooKeeper's protocol has no [Op.Parents], so that library creates the missing parents, the entry and its aliases in one transaction.
func (b *Batch) isMissingParent(path string) bool {
	last := &b.request.Ops[len(b.request.Ops)-1]
	if last.Kind != OpCreate || !last.Sequential || !strings.HasPrefix(last.Path, path+"/") {
		return false
	}
	_, stem := Split(last.Path)
	return isAliasName(stem)
}

// tokenMadePersistent is the Token of an [ACLSet] that makes a container persistent and does not change its ACL.
// keepDirectory writes it instead of a [KindSet].
const tokenMadePersistent = 1

// keepDirectory makes a container persistent after a ZooKeeper client has created a child in it. kazoo's
// recipes check only once whether their directory exists, and fail for ever if the leader deletes it later. In
// ZooKeeper, kazoo's directories are persistent too, so no more znodes remain here than there. The znode stays a
// container if a client has created it as such, or if the child shows that its client copes with containers.
func (b *Batch) keepDirectory(dir, child *batchNode) {
	if dir.Kind != Container || dir.TTL == ClientContainerTTL || dir.keepsKind() || recreatesDirectory(child) {
		return
	}
	if first := &b.request.Ops[0]; first.Kind == OpCheck && strings.HasPrefix(first.Path, dir.path+"/") {
		return // the client relies on another child, not on the directory; the Java library writes a job's values in this way
	}
	if dir.name() == limitName {
		// A persistent znode with this name is a semaphore's limit. Package lock looks for a new limit only in
		// other kinds of changes, not in an ACLSet.
		return
	}
	if s, ok := b.Session(b.sessionID); !ok || !s.FromZooKeeper() {
		return
	}
	b.saveForUndo(dir)
	dir.Kind = Persistent
	c := b.addNodeChange(ACLSet, dir)
	c.Token, c.SideEffect = tokenMadePersistent, true
	b.size += keySize + len(dir.path) + len(dir.Data) + 2*aclSize(dir.ACL)
}

// recreatesDirectory reports whether the client that has created a child creates a missing directory again. The Java library
// does. Unlike kazoo, it creates containers and aliases.
func recreatesDirectory(child *batchNode) bool {
	stem, _ := cutSequence(child.name())
	return child.Kind == Container || isAliasName(stem) || isCuratorName(child.name())
}

// isCuratorName reports whether a name begins like those of Curator's recipes or of go-zookeeper's
// locks. Both create a missing directory again.
func isCuratorName(name string) bool {
	return strings.HasPrefix(name, protectedPrefix) || len(name) >= idLength && isID(name[:idLength])
}
