package znode

import (
	"slices"
	"strings"
)

// acquirePermits takes permits for the request's session if enough are free and the queue is empty.
// Otherwise it fails if the request must not wait, or adds a waiter to the queue. It creates the znodes that
// the semaphore lacks. A repeated request has the same id in op.Protected. It returns the first permit, or the
// waiter, of the original one.
func (b *Batch) acquirePermits(op *Op) Code {
	p := &op.Permits
	switch {
	case b.sessionID == 0:
		return ErrSessionExpired
	case !b.validPermitOp(op), p.Count < 1, p.Limit < 0:
		return ErrBadArguments
	case int64(p.Count)*int64(2*len(op.Path)+permitBytes) > maxGrantBytes:
		return ErrTooLarge
	}
	paths := pathsOfSemaphore(op.Path)
	for _, dir := range []string{paths.leases, paths.locks} {
		if earlier := b.findProtectedChild(dir, op.Protected); earlier != "" {
			return b.answerRepeated(op, b.find(earlier))
		}
	}
	if b.hasEnded(op) {
		return ErrRequestEnded
	}
	acl, ok := expandACL(op.ACL, b.auth)
	if !ok {
		return ErrInvalidACL
	}
	limit, code := b.ensureLimit(op, &paths)
	if code != OK {
		return code
	}
	inUse := b.permitsInUse(&paths)
	locks := b.find(paths.locks)
	free := (locks == nil || locks.queueLen == 0) && inUse+int64(p.Count) <= int64(limit)
	if !free && p.Try {
		b.rejectPath, b.rejectValue = op.Path, inUse
		return ErrNoPermits
	}
	content := Content{Data: op.Data, ACL: acl, Kind: Ephemeral, Owner: b.sessionID, Attempts: op.attempts()}
	if free {
		leases, code := b.makeParents(paths.leases)
		if code != OK {
			return code
		}
		if !b.withinQuota(paths.leases, int(p.Count), len(op.Data)) {
			return ErrQuotaExceeded
		}
		b.createLeases(leases, op.Protected, p.Count, content)
		return OK
	}
	if locks, code = b.makeParents(paths.locks); code != OK {
		return code
	}
	path := appendSequence(waiterStem(paths.locks, op.Protected, p.Count), locks.creates)
	switch {
	case op.isAtLimit(locks.queueLen):
		return ErrAtLimit
	case b.find(path) != nil:
		return ErrNodeExists
	case !b.withinQuota(path, 1, len(op.Data)):
		return ErrQuotaExceeded
	}
	b.insertNode(locks, path, content)
	return OK
}

// validPermitOp reports whether the operation names a semaphore and an id for the permits.
func (b *Batch) validPermitOp(op *Op) bool {
	return validPath(op.Path) && !isSystemPath(op.Path) && len(op.Protected) == idLength &&
		strings.IndexByte(op.Protected, '/') < 0 && validPath(Join(op.Path, op.Protected))
}

// ensureLimit returns the semaphore's limit. If there is none yet, it stores that of the request. It fails if
// neither has a limit, if the two limits differ, or if the request asks for more permits than the limit.
func (b *Batch) ensureLimit(op *Op, paths *semaphorePaths) (limit int32, code Code) {
	p := &op.Permits
	n := b.find(paths.limit)
	if n != nil && !Permits(n.ACL, b.auth, PermRead) {
		return 0, ErrNoAuth
	}
	if n == nil || len(n.Data) == 0 { // a znode without data sets no limit; it may be a lock called "limit"
		switch {
		case p.Limit == 0:
			return 0, ErrNoLimit
		case p.Count > p.Limit:
			b.rejectPath, b.rejectValue = op.Path, int64(p.Limit)
			return 0, ErrTooManyPermits
		}
		first := len(b.changes)
		code := b.storeLimit(op.Path, paths, p.Limit)
		if code == OK {
			for i := range b.changes[first:] {
				b.changes[first+i].SideEffect = true
			}
		}
		return p.Limit, code
	}
	limit = ParseLimit(n.Data)
	switch {
	case p.Limit != 0 && p.Limit != limit:
		code = ErrLimitDiffers
	case p.Count > limit:
		code = ErrTooManyPermits
	default:
		return limit, OK
	}
	b.rejectPath, b.rejectValue = op.Path, int64(limit)
	return 0, code
}

// storeLimit sets the semaphore's limit. The limit's znode is persistent, so it stays while the semaphore is
// unused.
func (b *Batch) storeLimit(path string, paths *semaphorePaths, limit int32) Code {
	data := formatLimit(limit)
	if n := b.find(paths.limit); n != nil {
		return b.setLimit(n, data)
	}
	parent, code := b.makeParents(path)
	switch {
	case code != OK:
		return code
	case !b.withinQuota(paths.limit, 1, len(data)):
		return ErrQuotaExceeded
	}
	b.insertNode(parent, paths.limit, Content{Data: data, ACL: OpenACL})
	return OK
}

func (b *Batch) setLimit(n *batchNode, data []byte) Code {
	switch {
	case n.isDirectory():
		return b.directoryToPersistent(n, data)
	case !Permits(n.ACL, b.auth, PermWrite):
		return ErrNoAuth
	case !b.withinQuota(n.path, 0, len(data)-len(n.Data)):
		return ErrQuotaExceeded
	}
	b.writeData(n, data)
	return OK
}

func (b *Batch) permitsInUse(paths *semaphorePaths) int64 {
	if leases := b.find(paths.leases); leases != nil {
		return int64(leases.numParticipants)
	}
	return 0
}

// createLeases creates a znode for each granted permit, which Curator calls a lease. All have the same zxid,
// and only the first has data.
func (b *Batch) createLeases(leases *batchNode, id string, count int32, content Content) {
	stem := leaseStem(leases.path, id)
	seq := leases.creates
	for i := range count {
		path := appendSequence(stem, seq)
		for b.find(path) != nil { // a client has created a znode of exactly this name
			seq++
			path = appendSequence(stem, seq)
		}
		seq++
		b.insertNode(leases, path, content)
		b.lastChange().SideEffect = i > 0
		content.Data, content.Version, content.Attempts = []byte{}, 0, nil // for the further permits
	}
}

// releasePermits releases all permits that a session has under one id, or removes its waiter from the
// queue. op.Version refers to the first permit, or to the waiter.
func (b *Batch) releasePermits(op *Op) Code {
	owner := op.Session.ID
	if owner == 0 {
		owner = b.sessionID
	}
	if owner == 0 || !b.validPermitOp(op) {
		return ErrBadArguments
	}
	paths := pathsOfSemaphore(op.Path)
	for _, dir := range []string{paths.leases, paths.locks} {
		list := b.protectedEphemerals(owner, dir, op.Protected)
		if len(list) == 0 {
			continue
		}
		parent := b.find(dir)
		switch {
		case !Permits(parent.ACL, b.auth, PermDelete):
			return ErrNoAuth
		case op.Czxid != 0 && op.Czxid != list[0].Czxid:
			return ErrNoNode
		case op.Version != -1 && op.Version != list[0].Version:
			return ErrBadVersion
		}
		for i, n := range list {
			b.removeNode(parent, n, op.Note).SideEffect = i > 0
		}
		b.rememberRepeated(owner, list[0].Attempts)
		return OK
	}
	return ErrNoNode
}

func (b *Batch) setPermits(op *Op) Code {
	if !validPath(op.Path) || isSystemPath(op.Path) || op.Permits.Limit < 1 {
		return ErrBadArguments
	}
	paths := pathsOfSemaphore(op.Path)
	if n := b.find(paths.limit); n != nil && slices.Equal(n.Data, formatLimit(op.Permits.Limit)) {
		if !Permits(n.ACL, b.auth, PermWrite) {
			return ErrNoAuth
		}
		b.addChange(Unchanged)
		return OK
	}
	return b.storeLimit(op.Path, &paths, op.Permits.Limit)
}

// permitsGrantedWith returns the other permits that were granted together with n. They are also released
// together, whichever of them a client deletes. So no client ever holds only a part of the permits that
// it asked for.
func (b *Batch) permitsGrantedWith(parent, n *batchNode) []*batchNode {
	if n.Owner == 0 || parent.children == 1 || !strings.HasSuffix(parent.path, "/"+leasesName) {
		return nil
	}
	id, ok := PermitAcquireID(n.name())
	if !ok {
		return nil
	}
	list := b.protectedEphemerals(n.Owner, parent.path, id)
	return slices.DeleteFunc(list, func(o *batchNode) bool { return o == n || o.Czxid != n.Czxid })
}
