package znode

// raiseFence checks the token op.Czxid against the fence with the name op.Path. A fence stores the highest token that it
// has seen. It rejects lower ones.
func (b *Batch) raiseFence(op *Op) Code {
	token := op.Czxid
	if op.Path == "" || token <= 0 {
		return ErrBadArguments
	}
	highest, known := b.fences[op.Path]
	if !known {
		highest = b.previousToken(op.Path)
	}
	if token < highest {
		b.rejectPath, b.rejectValue = op.Path, highest
		return ErrStaleToken
	}
	if highest == 0 { // a new fence
		if !b.hasRoom() || !b.withinStorageShare(true) {
			return ErrFull
		}
		b.growth += fenceBytes(op.Path)
	}
	kind := Unchanged
	if token > highest {
		kind = FenceRaised
		if b.needsUndo {
			b.undoFences = append(b.undoFences, undoFence{op.Path, highest, known})
		}
		b.fences[op.Path] = token
		b.size += keySize + len(op.Path)
	}
	c := b.addChange(kind)
	c.Path, c.Token = op.Path, token
	b.size += len(op.Path)
	return OK
}

// previousToken returns the fence's highest token before this batch.
func (b *Batch) previousToken(name string) int64 {
	if b.previous != nil {
		if token, known := b.previous.fences[name]; known {
			return token
		}
	}
	return b.tree.fences[name]
}
