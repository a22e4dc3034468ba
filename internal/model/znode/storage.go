package znode

// The storage limit counts the data in the tree: znodes, sessions and fences. Clients or operators can delete all of
// these. It does not count the log, former values or unused space in etcd's database. So all members compute the same
// size, also after a restart, and a deletion makes room at once.

// recordBytes is the approximate size of a znode, session or fence in etcd's database, without its texts and data.
const recordBytes = 128

// StoredSize returns the size that a znode counts against the storage limit.
func StoredSize(path string, data []byte, acl []ACL) int64 {
	return int64(recordBytes + len(path) + len(data) + aclSize(acl))
}

func (n *Node) storedBytes() int64      { return StoredSize(n.path, n.data, n.acl) }
func (n *batchNode) storedBytes() int64 { return StoredSize(n.path, n.Data, n.ACL) }

// storedBytes returns the size that a session counts against the storage limit, or 0 if s is nil.
func (s *Session) storedBytes() int64 {
	if s == nil {
		return 0
	}
	size := recordBytes + s.Origin.size()
	for key, value := range s.Labels {
		size += len(key) + len(value)
	}
	return int64(size)
}

// fenceBytes returns the size that a fence counts against the storage limit, or 0 for the token 0: no fence.
func fenceBytes(name string, token int64) int64 {
	if token == 0 {
		return 0
	}
	return int64(recordBytes + len(name))
}

// StoredBytes returns the size of the data that counts against [Batch].MaxBytes: each znode with its path, data and
// ACL, each session with its labels, and each fence with its name, plus 128 bytes for each. It is 0 for a new tree.
func (t *Tree) StoredBytes() int64 { return t.storedBytes }

// countNode adds a znode to the stored bytes if sign is 1, and subtracts it if sign is -1. A znode is subtracted
// before it is changed or deleted, and added after it is created or changed.
func (t *Tree) countNode(n *Node, sign int64) {
	bytes := sign * n.storedBytes()
	t.storedBytes += bytes
	t.uses.add(n.Account(), bytes, 0)
}

// storedBytes returns the value of [Tree.StoredBytes] after the changes of the batch so far.
func (b *Batch) storedBytes() int64 {
	size := b.tree.storedBytes + b.growth
	if previous := b.previous; previous != nil && b.tree.zxid < previous.lastZxid { // not applied yet
		size += previous.growth
	}
	return size
}

// hasRoom reports whether the current request may add data. If not, the operation must fail with [ErrFull]. Every
// operation that adds a znode, a session or a fence, or that enlarges a znode, calls it.
//
// The size before the request decides. So one request may cross the limit, and requests fail only while the limit is
// exceeded, which is when the members report full storage.
func (b *Batch) hasRoom() bool {
	if b.MaxBytes > 0 && b.storedBytes()-(b.growth-b.firstGrowth) > b.MaxBytes {
		b.rejectValue = b.MaxBytes
		return false
	}
	return !b.Full && b.withinStorageShare(false)
}
