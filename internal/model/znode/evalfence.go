package znode

// raiseFence checks the token op.Czxid against the fence with the name op.Path. A fence stores the highest token that it
// has seen. It rejects lower ones.
func (b *Batch) raiseFence(op *Op) Code {
	token, highest := op.Czxid, b.highestToken(op.Path)
	switch {
	case op.Path == "" || token <= 0:
		return ErrBadArguments
	case token < highest:
		b.rejectPath, b.rejectValue = op.Path, highest
		return ErrStaleToken
	case token == highest:
		b.addFenceChange(Unchanged, op.Path, token)
		return OK
	case highest == 0 && (!b.hasRoom() || !b.withinStorageShare(true)):
		return ErrFull
	}
	b.setFence(op.Path, highest, token)
	b.addFenceChange(FenceRaised, op.Path, token)
	return OK
}

// deleteFence evaluates an [OpDeleteFence].
func (b *Batch) deleteFence(op *Op) Code {
	switch highest := b.highestToken(op.Path); {
	case op.Path == "" || op.Czxid < 0:
		return ErrBadArguments
	case highest == 0:
		b.addFenceChange(Unchanged, op.Path, 0)
	case op.Czxid != 0 && op.Czxid < highest:
		b.rejectPath, b.rejectValue = op.Path, highest
		return ErrStaleToken
	default:
		b.setFence(op.Path, highest, 0)
		b.addFenceChange(FenceDeleted, op.Path, highest)
	}
	return OK
}

// highestToken returns a fence's highest token as the batch leaves it, or 0 if there is no such fence.
func (b *Batch) highestToken(name string) int64 {
	for batch := b; batch != nil; batch = batch.previous {
		if token, known := batch.fences[name]; known {
			return token
		}
	}
	return b.tree.fences[name]
}

// setFence replaces a fence's token old by token. The token 0 means that there is no such fence.
func (b *Batch) setFence(name string, old, token int64) {
	if b.needsUndo {
		_, known := b.fences[name]
		b.undoFences = append(b.undoFences, undoFence{name, old, known})
	}
	b.fences[name] = token
	b.growth += fenceBytes(name, token) - fenceBytes(name, old)
	b.size += keySize + len(name)
}

func (b *Batch) addFenceChange(kind ChangeKind, name string, token int64) {
	c := b.addChange(kind)
	c.Path, c.Token = name, token
	b.size += len(name)
}
