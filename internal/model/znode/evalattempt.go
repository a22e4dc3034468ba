package znode

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
)

// The leader decides what the withdrawal of an [Attempt] removes. An attempt that has returned a hold is never
// withdrawn, so the hold's znode keeps at least one attempt. docs/adr/0015 has the reasons for each rule.

// attempts returns the attempts of a znode that the operation creates.
func (op *Op) attempts() []Attempt {
	if op.Attempt.ID == 0 {
		return nil
	}
	return []Attempt{op.Attempt}
}

// hasEnded reports whether the operation is a late attempt of a request that has ended.
func (b *Batch) hasEnded(op *Op) bool {
	if op.Attempt.Number == 0 || b.Rules.Off(rule.RejectEndedRequests) {
		return false
	}
	s, ok := b.Session(b.sessionID)
	return ok && slices.Contains(s.Ended, op.Attempt.Key)
}

// recordUse records that an operation, which has found or written n, uses that znode.
func (b *Batch) recordUse(op *Op, n *batchNode) {
	a := op.Attempt
	switch {
	case a.ID != 0 && len(n.Attempts) == 0 && b.Rules.On(rule.MarkUnknownAttempts): // n is older than storage format 3
		b.setAttempts(n, []Attempt{{}, a})
	case a.ID != 0:
		b.setAttempts(n, withAttempt(n.Attempts, a))
	case len(n.Attempts) == 0:
	case a.Reentrant: // the release of one acquire
		b.dropRequest(n, a.Key)
	case b.Rules.On(rule.MarkUnknownAttempts): // for example, from a member whose tree does not show storage format 3 yet
		marks := []Attempt{{}}
		for _, o := range n.Attempts {
			marks = withMark(marks, o)
		}
		b.setAttempts(n, marks)
	}
}

// dropRequest removes the attempts of one request that has ended from a reentrant hold.
func (b *Batch) dropRequest(n *batchNode, key uint64) {
	b.rememberRepeated(n.Owner, withoutAttempts(n.Attempts, func(o Attempt) bool { return o.Key != key }))
	b.setAttempts(n, withoutAttempts(n.Attempts, func(o Attempt) bool { return o.Key == key }))
}

func (b *Batch) setAttempts(n *batchNode, attempts []Attempt) {
	if len(attempts) == 0 {
		attempts = nil
	}
	b.saveForUndo(n)
	n.Attempts = attempts
	b.addNodeChange(AttemptsSet, n).SideEffect = true
}

// withdraw evaluates an [OpWithdraw].
func (b *Batch) withdraw(op *Op) Code {
	n := b.find(op.Path)
	switch {
	case n == nil, n.Czxid != op.Czxid:
		return ErrNoNode
	case n.Owner == 0 || n.Owner != b.sessionID:
		return ErrNotOwner
	case op.Version != -1 && op.Version != n.Version:
		return ErrBadVersion
	}
	a := &op.Attempt
	own := slices.IndexFunc(n.Attempts, func(o Attempt) bool { return o.ID == a.ID })
	inUse := own < 0
	for i, o := range n.Attempts {
		if i != own && a.sameRequest(o) && (!op.TimeUp || !a.outranks(o, i < own)) {
			inUse = true
		}
	}
	switch {
	case inUse && op.TimeUp:
		return ErrInUse
	case inUse && b.Rules.On(rule.WithdrawOwnAttempt):
		b.addChange(Unchanged)
		if own >= 0 {
			b.setAttempts(n, slices.Delete(slices.Clone(n.Attempts), own, own+1))
		}
		return OK
	}
	// If only the caller has gone, the client may still repeat the request. So the request has not ended.
	if op.TimeUp {
		b.rememberRepeated(n.Owner, withoutAttempts(n.Attempts, func(o Attempt) bool { return !a.sameRequest(o) }))
	}
	if op.Data != nil {
		b.writeData(n, op.Data)
		b.setAttempts(n, withoutAttempts(n.Attempts, func(o Attempt) bool { return o.Key == a.Key }))
		return OK
	}
	dir, _ := Split(n.path)
	b.removeWithRelated(b.find(dir), n, op.Note)
	return OK
}

// checkWaiting evaluates an [OpCheckWaiting].
func (b *Batch) checkWaiting(op *Op) Code {
	n := b.find(op.Path)
	if n == nil || n.Czxid != op.Czxid || !n.inQueue {
		return ErrNoNode
	}
	if dir, _ := Split(n.path); b.holds(b.find(dir), n) {
		return ErrNoNode
	}
	b.addChange(Unchanged)
	return OK
}

// endAttempts evaluates an [OpEndRequest].
func (b *Batch) endAttempts(op *Op) Code {
	if b.sessionID == 0 || op.Attempt.Key == 0 {
		return ErrBadArguments
	}
	if b.findProtectedChild(op.Path, op.Protected) != "" && b.Rules.On(rule.EndOnlyWithoutZnode) {
		return ErrInUse
	}
	b.addChange(Unchanged)
	b.rememberEnded(b.sessionID, op.Attempt.Key)
	return OK
}

// rememberRepeated handles the end of the requests that have made these attempts. If a client has repeated its
// request, an earlier attempt may still be on its way.
func (b *Batch) rememberRepeated(session SessionID, attempts []Attempt) {
	for _, a := range attempts {
		if a.Number > 1 && session != 0 {
			b.rememberEnded(session, a.Key)
		}
	}
}

func (b *Batch) rememberEnded(session SessionID, key uint64) {
	s := b.session(session)
	if !b.isOpen(s.record) || slices.Contains(s.record.Ended, key) {
		return
	}
	record := s.record.withEnded(key)
	b.setRecord(s, &record)
	c := b.addChange(RequestEnded)
	c.Owner, c.Token, c.SideEffect = session, int64(key), true
}

// hasAPart reports whether the current request, which has failed an [OpCheckFree], is in the queue of another of its
// locks. A refusal would wrongly tell the client that it has nothing to release.
func (b *Batch) hasAPart() bool {
	failed := b.request.Ops[b.opIndex].Path
	for i := range b.request.Ops {
		if op := &b.request.Ops[i]; op.Kind == OpCreate && op.Attempt.ID != 0 {
			if dir, _ := Split(op.Path); dir != failed && b.findProtectedChild(dir, op.Protected) != "" {
				return true
			}
		}
	}
	return false
}

// waitsForAPart reports whether the current request is for several locks, has found its entries in some queues, and
// has joined another one as a waiter. Its entries would then differ in their order relative to another request's,
// and the two requests could wait for each other forever.
func (b *Batch) waitsForAPart() bool {
	if b.found == 0 || len(b.request.Ops) < 2 || b.Rules.Off(rule.RejectPartialRequests) {
		return false
	}
	return slices.ContainsFunc(b.changes[b.firstChange:], func(c Change) bool {
		if c.Kind != Created || c.Attempts == nil {
			return false
		}
		dir, _ := Split(c.Path)
		return !b.holds(b.find(dir), b.find(c.Path))
	})
}
