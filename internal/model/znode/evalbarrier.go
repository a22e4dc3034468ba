package znode

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/barrierdata"
)

// readyName is the name of the child that exists while a double barrier is open.
const readyName = "ready"

// mustNotExist, as the Version of an [OpBarrierReady], makes the request fail if the znode exists.
const mustNotExist = -1

// barrierReady creates or deletes the znode that opens a double barrier. op.Version selects the action:
//   - N > 0: create the znode if its parent has at least N participants; see participantsFor.
//   - 0: delete it if its parent has no participants.
//   - -1: fail if it exists.
//
// If there is nothing to do, the operation succeeds. Its result then has the path if the znode exists.
func (b *Batch) barrierReady(op *Op) Code {
	if !validPath(op.Path) || isSystemPath(op.Path) || op.Version < mustNotExist {
		return ErrBadArguments
	}
	dir, _ := Split(op.Path)
	parent, exists := b.find(dir), b.isOccupied(op.Path)
	switch {
	case op.Version == mustNotExist && exists:
		return ErrNodeExists
	case op.Version == 0 && exists && parent.numParticipants == 0:
		// With TreatDirectoryAsMissing, the delete and the create also succeed if the znode is the parent of nested names.
		return b.delete(&Op{Kind: OpDelete, Path: op.Path, Version: -1, TreatDirectoryAsMissing: true})
	case op.Version > 0 && !exists && parent != nil && parent.numParticipants >= op.Version && b.participantsFor(dir, op.Version) >= op.Version:
		return b.create(&Op{Kind: OpCreate, Path: op.Path, Data: op.Data, ACL: op.ACL, TreatDirectoryAsMissing: true})
	}
	c := b.addChange(Unchanged)
	if exists {
		c.Path = op.Path
		b.size += len(op.Path)
	}
	return OK
}

// participantsFor returns the number of participants of the double barrier dir, without those that gave a count other
// than count. Package barrier rejects such participants, but maybe only after they have joined.
func (b *Batch) participantsFor(dir string, count int32) (total int32) {
	var paths []string
	if n := b.tree.nodes[dir]; n != nil {
		for child := range n.Children() {
			if child.participant {
				paths = append(paths, child.path)
			}
		}
	}
	for batch := b; batch != nil; batch = batch.previous {
		paths = append(paths, batch.newParticipants[dir]...)
	}
	slices.Sort(paths)
	for _, path := range slices.Compact(paths) {
		if n := b.find(path); n != nil && n.participant && !b.hasOtherCount(n, count) {
			total++
		}
	}
	return total
}

// hasOtherCount reports whether a participant's data, such as {"count":3,"owner":"a"}, has a different count.
// It returns false for data without a count, and for a ZooKeeper client.
func (b *Batch) hasOtherCount(n *batchNode, count int32) bool {
	if other := barrierdata.Count(n.Data); other == 0 || other == int(count) {
		return false
	}
	s, ok := b.Session(n.Owner)
	return !ok || !s.FromZooKeeper()
}
