package znode

// The number in its name is a queue entry's place. A sequential create normally gets the last place. But a ZooKeeper
// client can choose the number: without the sequential flag, or with a name such as "x-lock--", which makes the number
// negative. Such an entry can get ahead of the holders.

// DisplacedNote is the [Change].Note for the deletion of a holder that a new queue entry has displaced.
const DisplacedNote = "a ZooKeeper client created a znode ahead of the holder"

// planEntry checks the creation of a znode at path. If the znode is a queue entry with a number of the client's choice,
// and the queue is not empty, the client needs the role operator.
//
// planEntry returns the holders that the entry displaces and that must be deleted. Otherwise their clients would not
// learn of the loss, and would get the lock back with a token below the entry's. The znodes of ZooKeeper clients stay,
// as in ZooKeeper.
func (b *Batch) planEntry(parent *batchNode, path string, op *Op) (displaced []*batchNode, code Code) {
	if parent.queueLen == 0 {
		return nil, OK
	}
	_, name := Split(path)
	key := queueKeyOf(name)
	if key.applyKind(name, op.Node); !key.inQueue || op.Sequential && key.seq == parent.creates {
		return nil, OK
	}
	head := b.queueHead(parent)
	if key.shared && !head.shared && key.seq == head.seq && head.Owner != 0 && head.Owner == b.sessionID {
		return nil, OK // Curator's writer takes the read lock with its own number
	}
	if b.tree.RoleFor(b.auth, path) < Operator {
		b.rejectPath = path
		return nil, ErrNoAuth
	}
	if s, ok := b.Session(b.sessionID); !ok || !s.FromZooKeeper() {
		return nil, OK // members choose no numbers for their own requests
	}
	for n := range b.queue(parent) {
		if n != head && !(n.shared && head.shared) {
			break // the first waiter
		}
		_, _, waitsForPermits := ParsePermitWaiter(n.name())
		if !(key.shared && n.shared) && key.compare(&n.queueKey, path, n.path) < 0 && !b.mustKeepZnode(n) && !waitsForPermits {
			displaced = append(displaced, n)
		}
	}
	return displaced, OK
}

// removeDisplaced deletes the holders that planEntry has returned, with their aliases.
func (b *Batch) removeDisplaced(parent *batchNode, displaced []*batchNode) {
	for _, n := range displaced {
		b.removeRelated(parent, append([]*batchNode{n}, b.aliasesOf(parent, n)...), DisplacedNote)
		b.rememberRepeated(n.Owner, n.Attempts)
	}
}
