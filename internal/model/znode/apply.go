package znode

import "fmt"

// An Effect is the result of applying one [Change].
type Effect struct {
	// Result is the result of the change's operation. It has no meaning if the change is a SideEffect.
	Result Result
	// Node is the znode that was created, changed or deleted, or nil. A deleted one is no longer in the
	// tree.
	Node *Node
	// Parent is the parent of a znode that was created or deleted, or nil.
	Parent *Node
	// Err is a [*MismatchError] if the change does not fit the tree. The tree is then unchanged.
	Err error
}

// A MismatchError reports a change that does not fit the tree: the log is corrupt, changes were skipped or applied
// twice, or only later versions of Lockkeeper know this kind of change. The tree must be rebuilt from etcd's keys.
type MismatchError struct {
	Kind ChangeKind
	Path string // of the znode or fence; empty if the change concerns neither
	Zxid int64
}

// Error names the change that does not fit.
func (e *MismatchError) Error() string {
	return fmt.Sprintf("change of kind %d for %q at zxid %#x does not fit the tree", e.Kind, e.Path, e.Zxid)
}

// Apply makes one change. The tree keeps the strings and slices of the change.
func (t *Tree) Apply(c *Change) Effect {
	if t.diff != nil {
		t.diff.recordChange(c)
	}
	var e Effect
	fits := true
	switch c.Kind {
	case Created:
		fits = t.applyCreated(c, &e)
	case Deleted:
		fits = t.applyDeleted(c, &e)
	case DataSet:
		fits = t.applyDataSet(c, &e)
	case ACLSet:
		fits = t.applyACLSet(c, &e)
	case SessionOpened, SessionMoved:
		if _, open := t.Session(c.Record.ID); open != (c.Kind == SessionMoved) {
			fits = false
			break
		}
		record := c.Record
		if old, moved := t.Session(record.ID); moved {
			record.Ended, record.ImportedZxid = old.Ended, old.ImportedZxid
		}
		t.setSession(record)
		e.Result.Session = c.Record
	case DelayStarted:
		fits = t.applyDelayStarted(c, &e)
	case KindSet:
		fits = t.applyKindSet(c, &e)
	case AttemptsSet:
		fits = t.applyAttemptsSet(c)
	case RequestEnded:
		fits = t.applyRequestEnded(c)
	case SessionClosed:
		fits = t.applyClosed(c)
	case FenceRaised:
		t.setFence(c.Path, c.Token)
		e.Result.Token = c.Token
	case FenceDeleted:
		t.setFence(c.Path, 0)
		e.Result.Token = c.Token
	case Unchanged:
		t.applyUnchanged(c, &e)
	case Rejected:
		t.applyRejected(c, &e)
	default:
		fits = false
	}
	if !fits {
		if t.diff != nil {
			t.diff.recordMisfit(c)
		}
		e.Err = &MismatchError{c.Kind, c.Path, c.Zxid}
		return e
	}
	t.zxid = max(t.zxid, c.Zxid)
	return e
}

func (t *Tree) applyCreated(c *Change, e *Effect) bool {
	dir, _ := Split(c.Path)
	parent := t.nodes[dir]
	if parent == nil || t.nodes[c.Path] != nil {
		return false
	}
	var owner *Session
	if c.Owner != 0 {
		owner, _ = t.Session(c.Owner)
		if owner == nil {
			return false
		}
	}
	n := t.newNode(c.Path)
	n.data, n.acl, n.attempts = c.Data, shareOpenACL(c.ACL), c.Attempts
	n.kind, n.ttl, n.owner = c.Node, c.TTL, c.Owner
	n.chargeTo(c.Account)
	n.czxid, n.mzxid, n.pzxid = c.Zxid, c.Zxid, c.Zxid
	if c.Token != 0 { // in an OpDowngrade, the new reader gets the writer's czxid; an alias that is added later gets its entry's
		n.czxid, n.pzxid = c.Token, c.Token
	}
	n.ctime, n.mtime = c.Time, c.Time
	n.version, n.aversion, n.dataLength = c.Version, c.Aversion, c.Length
	t.dataSize += int64(len(n.data))
	t.countNode(n, 1)

	t.untrackReapable(parent)
	parent.addChild(n, owner)
	t.countPermitWaiter(parent, n, 1)
	parent.creates++
	parent.pzxid = c.Zxid
	t.trackReapable(n)
	if n.owner != 0 {
		t.addEphemeral(n)
	}
	t.addUsage(n.path, 1, len(n.data))
	t.setQuota(n)
	t.setAccount(n)
	e.Node, e.Parent = n, parent
	e.Result.Path = n.path
	e.Result.Stat = n.Stat()
	return true
}

func (t *Tree) applyDeleted(c *Change, e *Effect) bool {
	n := t.nodes[c.Path]
	if n == nil || n.parent == nil || n.NumChildren() > 0 {
		return false
	}
	t.untrackReapable(n)
	delete(t.nodes, n.path)
	t.dataSize -= int64(len(n.path) + len(n.data))
	t.countNode(n, -1)
	parent := n.parent
	parent.removeChild(n)
	t.countPermitWaiter(parent, n, -1)
	parent.pzxid = c.Zxid
	t.trackReapable(parent)
	if n.owner != 0 {
		entry := t.sessionEntryFor(n.owner)
		entry.ephemerals.remove(n)
		t.numEphemerals--
	}
	t.addUsage(n.path, -1, -len(n.data))
	t.removeQuota(n.path)
	t.removeAccount(n.path)
	e.Node, e.Parent = n, parent
	e.Result.Stat = n.Stat()
	return true
}

func (t *Tree) applyDataSet(c *Change, e *Effect) bool {
	n := t.nodes[c.Path]
	if n == nil {
		return false
	}
	t.untrackReapable(n)
	t.dataSize += int64(len(c.Data) - len(n.data))
	t.addUsage(n.path, 0, len(c.Data)-len(n.data))
	t.countNode(n, -1)
	n.data = c.Data
	n.chargeTo(c.Account)
	t.countNode(n, 1)
	t.setQuota(n)
	n.dataLength, n.version = c.Length, c.Version
	n.mzxid, n.mtime = c.Zxid, c.Time
	t.setAccount(n)
	t.trackReapable(n)
	e.Node = n
	e.Result.Stat = n.Stat()
	if c.Repeated {
		e.Result.Path, e.Result.Repeated = n.path, true
	}
	return true
}

// applyDelayStarted turns the ephemeral znode of an expired holder into a TTL znode without a session. It
// keeps the lock from others until the lock-delay is over.
func (t *Tree) applyDelayStarted(c *Change, e *Effect) bool {
	n := t.nodes[c.Path]
	if n == nil || n.kind != Ephemeral || n.owner != c.Session {
		return false
	}
	t.sessionEntryFor(n.owner).ephemerals.remove(n)
	t.numEphemerals--
	n.kind, n.owner = TTL, 0
	n.version, n.mzxid, n.mtime = c.Version, c.Zxid, c.Time
	t.trackReapable(n)
	e.Node = n
	return true
}

func (t *Tree) applyACLSet(c *Change, e *Effect) bool {
	n := t.nodes[c.Path]
	if n == nil {
		return false
	}
	t.untrackReapable(n)
	t.countNode(n, -1)
	n.acl = shareOpenACL(c.ACL)
	n.chargeTo(c.Account)
	t.countNode(n, 1)
	n.aversion = c.Aversion
	if c.Token == tokenMadePersistent {
		n.kind = Persistent
	}
	t.trackReapable(n)
	e.Node = n
	e.Result.Stat = n.Stat()
	return true
}

func (t *Tree) applyClosed(c *Change) bool {
	entry := t.sessionEntries[c.Session]
	if entry == nil || entry.record == nil || entry.ephemerals.len() > 0 {
		return false
	}
	delete(t.sessionEntries, c.Session)
	t.sessions.remove(entry.record)
	t.uses.replaceSession(entry.record, nil)
	t.storedBytes -= entry.record.storedBytes()
	return true
}

// applyUnchanged sets the result to the token of a fence, or to the path that an [OpBarrierReady] has found.
// Other operations have neither.
func (t *Tree) applyUnchanged(c *Change, e *Effect) { e.Result.Path, e.Result.Token = c.Path, c.Token }

func (t *Tree) applyRejected(c *Change, e *Effect) {
	e.Result.Code = c.Code
	switch c.Code {
	case ErrStaleToken, ErrNoPermits, ErrLimitDiffers, ErrTooManyPermits:
		e.Result.Token = c.Token
	case ErrFull: // the log has only this code for all limits
		switch {
		case c.Token == tokenShareFull && c.Path == pathFenceShare:
			e.Result.Code = errFenceShare
		case c.Token == tokenShareFull:
			e.Result.Code = ErrStorageShare
		case c.Token != 0:
			e.Result.Code = ErrDataLimit
		}
	case ErrSessionExists:
		if s, ok := t.Session(c.Session); ok {
			e.Result.Session = *s
		}
	case ErrHeld:
		// c.Path is the lock or, for a reader, the exclusive queue entry that the reader would wait for.
		if n := t.nodes[c.Path]; n != nil {
			if first := n.QueueHead(); first != nil {
				n = first
			}
			e.Result.Path, e.Result.Stat = n.path, n.Stat()
		}
	case ErrNotHolder:
		if dir := t.nodes[c.Path]; dir != nil {
			if first := dir.QueueHead(); first != nil {
				e.Result.Path, e.Result.Stat = first.path, first.Stat()
			}
		}
	}
}

func (t *Tree) applyKindSet(c *Change, e *Effect) bool {
	n := t.nodes[c.Path]
	if n == nil || n.owner != 0 {
		return false
	}
	t.untrackReapable(n)
	n.kind = c.Node
	t.trackReapable(n)
	e.Node = n
	return true
}
