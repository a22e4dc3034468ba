package znode

// Approximate sizes in a transaction in bytes, without paths, data and ACLs.
const (
	entrySize   = 48  // one change
	keySize     = 72  // a reserve for each change of a znode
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
