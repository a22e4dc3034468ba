package znode

import "github.com/lockkeeper/lockkeeper/internal/model/rule"

// A Batch evaluates the requests that the leader commits together. It evaluates them one after the other,
// against a [Tree] and the changes of the requests before. Each request becomes either a list of changes or
// one rejection.
//
// A Batch is not safe for concurrent use. Between its first request and [Batch.Reset], the tree may apply
// only this batch and the previous one; see [Batch.SetPrevious].
type Batch struct {
	// Full makes the batch reject new znodes, sessions and fences, and changes that enlarge a znode, with [ErrFull].
	Full bool
	// MaxBytes has the effect of Full while [Tree.StoredBytes], with the changes so far, exceeds it. 0 means no limit.
	MaxBytes int64
	// EnforceQuota makes the batch reject creates and sets that grow a znode with [ErrQuotaExceeded] if
	// they would exceed a quota's hard limit.
	EnforceQuota bool
	// A session with CloseLimit or more ephemerals is closed in several batches. Each of them deletes at most
	// CloseLimit of its ephemerals. 0 means no limit.
	CloseLimit int
	// Rules has the protocol's rules in force: all, except in the simulation in package internal/store/replication.
	Rules rule.Set

	tree            *Tree
	previous        *Batch // the batch before this one, if the tree may not show it yet; otherwise nil
	nodes           map[string]*batchNode
	nodeList        []*batchNode // all of nodes; its free capacity holds batchNodes of earlier batches for reuse
	sessions        map[SessionID]*batchSession
	fences          map[string]int64        // new tokens of the fences that this batch changes, by the fence's name; 0: deleted
	newEntries      map[string][]*batchNode // new queue entries, by the lock's path; see newEntriesIn
	newParticipants map[string][]string     // paths of new participants, by the barrier's path; may contain duplicates and deleted ones
	usage           map[string]Usage        // usage that this batch adds to each quota, by the quota's path
	changes         []Change
	size            int         // see Size
	growth          int64       // of the tree's StoredBytes by this batch; may be negative
	share           int64       // see SetAccountShare; 0: none
	uses            accountUses // by which this batch changes the tree's; nil without a share
	lastZxid        int64       // the highest zxid used
	changesSettings bool
	dueSemaphores   []string            // semaphores that may have permits to grant
	dueSet          map[string]struct{} // the same as dueSemaphores
	pivot           batchNode           // the start of a search by path; a field, so that a search does not allocate it

	// The current request.
	request        *Request
	auth           []Credential // of its client; see setAuth
	limited        bool         // auth limits the client's rights
	opIndex        int32        // index of the current operation
	sessionID      SessionID    // the request's session, or the one that it has opened
	sessionChecked bool         // checkSession has accepted the session, or the request has opened it
	zxid, now      int64
	found          int    // queue entries of an earlier attempt that the request has found
	expired        bool   // the leader closes the session because it is overdue
	zxidUsed       bool   // a change has the zxid
	rejectPath     string // Path of the Rejected change, if the request is rejected
	rejectValue    int64  // Token of the Rejected change: a fence's highest token, a semaphore's limit or permits in use, or MaxBytes
	needsUndo      bool   // the request can be rejected after its first change, which must then be undone
	requestCount   uint64 // identifies the request in the savedBy fields
	firstChange    int    // index of the request's first change
	firstSize      int    // size before the request
	firstGrowth    int64  // growth before the request

	deletedAliases []*batchNode // by the current request; see passAliasesOn

	undoNodes    []undoNode
	undoSessions []undoSession
	undoFences   []undoFence
}

// NewBatch returns an empty batch on t.
func NewBatch(t *Tree) *Batch {
	return &Batch{
		tree:            t,
		nodes:           make(map[string]*batchNode),
		sessions:        make(map[SessionID]*batchSession),
		fences:          make(map[string]int64),
		newEntries:      make(map[string][]*batchNode),
		newParticipants: make(map[string][]string),
		usage:           make(map[string]Usage),
		dueSet:          make(map[string]struct{}),
	}
}

// maxReusedNodes is the largest number of znodes or changes for which Reset keeps a batch's memory.
const maxReusedNodes = 4096

// SetPrevious makes this empty batch evaluate its requests against the changes of the previous batch, too.
// Both batches have the same tree. The tree must show all batches before the previous one, and may or may not show
// the previous one yet. The previous batch must be known to be committed, and must not change quotas or accounts.
// Do not Reset the previous batch before the tree has applied it.
func (b *Batch) SetPrevious(previous *Batch) {
	previous.previous = nil // the tree shows all batches before previous
	b.previous = previous
}

// Reset empties the batch for reuse. Call it when the tree has applied the batch or never will. It
// invalidates everything that the batch has returned, and keeps the settings in the exported fields.
func (b *Batch) Reset() {
	if len(b.nodeList) > maxReusedNodes || cap(b.changes) > maxReusedNodes {
		fresh := NewBatch(b.tree)
		fresh.Full, fresh.EnforceQuota, fresh.CloseLimit, fresh.Rules = b.Full, b.EnforceQuota, b.CloseLimit, b.Rules
		fresh.MaxBytes = b.MaxBytes
		fresh.share, fresh.uses = b.share, b.uses
		clear(fresh.uses)
		*b = *fresh
		return
	}
	b.previous = nil
	for _, n := range b.nodeList {
		*n = batchNode{}
	}
	b.nodeList = b.nodeList[:0]
	clear(b.nodes)
	clear(b.sessions)
	clear(b.fences)
	clear(b.newEntries)
	clear(b.newParticipants)
	clear(b.usage)
	clear(b.uses)
	clear(b.changes)
	b.changes = b.changes[:0]
	b.size, b.growth, b.lastZxid, b.changesSettings = 0, 0, 0, false
	b.dueSemaphores = nil
	clear(b.dueSet)
}

// Evaluate evaluates a request at the time now, in milliseconds since 1970. It appends the request's
// changes to the batch, or exactly one [Rejected] change, and returns [OK] or the code of the rejection.
// The batch keeps the request's strings and slices.
//
// zxid must be greater than all zxids used before. If used is false, the request has not used it, so the
// next request can get the same one. If used is true, the next zxid must be greater than [Batch.LastZxid],
// because a request can use several.
func (b *Batch) Evaluate(r *Request, zxid, now int64) (code Code, used bool) {
	b.beginRequest(r, zxid, now)
	if len(r.Ops) == 0 { // the request only checks its session
		if code = b.checkSession(); code == OK {
			b.addChange(Unchanged)
		}
	}
	for i := range r.Ops {
		b.opIndex = int32(i)
		if code = b.authorize(&r.Ops[i]); code == OK {
			code = b.evaluateOp(&r.Ops[i])
		}
		if code != OK {
			break
		}
	}
	if code == OK && b.waitsForAPart() {
		code = ErrRequestEnded
	}
	switch {
	case code != OK:
		b.reject(code)
	case len(r.Ops) > 0 && r.Ops[0].closesUnusedSession():
		b.closeIfUnused()
	}
	b.endRequest()
	return code, b.zxidUsed
}

// Reject appends a [Rejected] change for a request that the leader rejects without evaluating it. step
// is the index of the operation at fault. Reject uses no zxid.
func (b *Batch) Reject(r *Request, step int, code Code) {
	b.beginRequest(r, 0, b.now)
	b.needsUndo = false
	b.opIndex = int32(step)
	b.reject(code)
	b.endRequest()
}

// DropLastRejection removes the change of the last request, which must have been rejected. Only the
// simulation in package internal/store/replication uses it.
func (b *Batch) DropLastRejection() { b.changes = b.changes[:b.firstChange] }

// Expire closes an overdue session. The caller decides which session is overdue. If a session has too many
// ephemerals for one batch, it still exists after Expire, or after an [OpCloseSession]. An Expire in the next
// batch then continues; see the field CloseLimit. Expire uses zxid and returns true. If there is no such
// session, it does nothing and returns false.
func (b *Batch) Expire(id SessionID, zxid, now int64) bool {
	s := b.session(id)
	if s.record == nil {
		return false
	}
	b.beginRequest(&Request{Session: id}, zxid, now)
	b.expired = true
	b.endSession(s, false)
	b.endRequest()
	return true
}

// Changes returns the changes so far.
func (b *Batch) Changes() []Change { return b.changes }

// Session returns a session's record as the batch leaves it, even if the session is closing.
func (b *Batch) Session(id SessionID) (*Session, bool) {
	for batch := b; batch != nil; batch = batch.previous {
		if s, ok := batch.sessions[id]; ok {
			return s.record, s.record != nil
		}
	}
	return b.tree.sessionRecord(id)
}

// LastZxid returns the highest zxid that the batch has used, or 0. Most requests use one zxid. An
// [OpHandOver], which passes a lock to one of its waiters, uses one more for each other waiter.
func (b *Batch) LastZxid() int64 { return b.lastZxid }

func (b *Batch) beginRequest(r *Request, zxid, now int64) {
	b.request, b.sessionID, b.zxid, b.now = r, r.Session, zxid, now
	b.opIndex, b.sessionChecked, b.expired, b.zxidUsed = 0, false, false, false
	b.rejectPath, b.rejectValue, b.found = "", 0, 0
	// Only these requests can fail after their first change.
	b.needsUndo = len(r.Ops) > 1 || len(r.Ops) == 1 && (r.Ops[0].Parents || r.Ops[0].Kind == OpAcquirePermits || r.Ops[0].Kind == OpSetPermits)
	b.setAuth(r.Auth)
	b.requestCount++
	b.firstChange, b.firstSize, b.firstGrowth = len(b.changes), b.size, b.growth
}

// endRequest ends the current request, which must have added a change.
func (b *Batch) endRequest() {
	b.passAliasesOn()
	b.deletedAliases = b.deletedAliases[:0]
	b.lastChange().Last = true
	if b.zxidUsed {
		b.lastZxid = b.zxid
	}
	b.request = nil
	clear(b.undoNodes)
	b.undoNodes = b.undoNodes[:0]
	clear(b.undoSessions)
	b.undoSessions = b.undoSessions[:0]
	b.undoFences = b.undoFences[:0]
}

func (b *Batch) reject(code Code) {
	if b.needsUndo {
		b.undo()
	}
	b.zxidUsed, b.deletedAliases = false, nil
	c := b.addChange(Rejected)
	c.Code, c.Path, c.Token = code, b.rejectPath, b.rejectValue
	b.size += len(c.Path)
}

// addChange appends a change of the current operation.
func (b *Batch) addChange(kind ChangeKind) *Change {
	b.changes = append(b.changes, Change{
		Kind: kind, Request: b.request.ID, Step: b.opIndex, Session: b.sessionID, Time: b.now, Expired: b.expired,
	})
	c := b.lastChange()
	if kind != Unchanged && kind != Rejected {
		c.Zxid = b.zxid
		b.zxidUsed = true
	}
	b.size += entrySize
	return c
}

// lastChange returns the change that was added last. The pointer is valid until the next one is added.
func (b *Batch) lastChange() *Change { return &b.changes[len(b.changes)-1] }

// checkSession checks the request's session, if it has one. The session must be open, and the client must have
// the right to use it. If the request names its connection in Owner, the session must belong to that connection.
func (b *Batch) checkSession() Code {
	if b.sessionID == 0 || b.sessionChecked {
		return OK
	}
	record, _ := b.Session(b.sessionID)
	if !b.isOpen(record) {
		return ErrSessionExpired
	}
	if b.request.Owner != (Owner{}) && b.request.Owner != record.Owner && b.Rules.On(rule.CheckOwner) {
		return ErrSessionMoved
	}
	if !b.mayUseSession(record) {
		return ErrNoAuth
	}
	b.sessionChecked = true
	return OK
}
