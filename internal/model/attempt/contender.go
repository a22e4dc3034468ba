package attempt

import (
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A Kind says how a request uses znodes.
type Kind uint8

// The kinds.
const (
	Lock        Kind = iota // a queue entry of a lock or an election
	Permits                 // a waiter in a semaphore's queue, which the leader replaces by permits
	Participant             // a child of a double barrier
)

// A Contender identifies a request's holder, waiter or participant. Its znode can be replaced, in an election's
// hand-over or when a waiter gets its permits. The session and the UUID stay the same.
type Contender struct {
	Kind    Kind
	Dir     string // the znode of the lock or barrier, or the directory with a semaphore's permits in use
	Session znode.SessionID
	UUID    string // in the znode's name; empty for participants and some ZooKeeper clients
	Entry   string // identifies one acquire of a reentrant hold; see [EntryFor]; empty: not reentrant

	Path  string // of the znode, or of the first permit; empty: not known yet
	Token int64  // the znode's czxid; 0: not known yet
}

// Use makes n the contender's znode.
func (c *Contender) Use(n *znode.Node) {
	c.Path, c.Token, c.Session, c.UUID = n.Path(), n.Czxid(), n.Owner(), UUIDOf(n.Path())
}

// Locate returns the contender's znode, and follows the contender to a newer one. It returns false if there is none,
// or if the session has expired and the znode stays only for the lock-delay.
//
// A newer znode can also belong to another attempt, which has begun the request again.
func (c *Contender) Locate(t *znode.Tree) (*znode.Node, bool) {
	if n, ok := t.Get(c.Path); ok && (c.Token == 0 || c.Token == n.Czxid()) {
		return n, n.Owner() != 0 && (c.Session == 0 || c.Session == n.Owner())
	}
	if c.Session == 0 || c.UUID == "" {
		return nil, false
	}
	n := c.Find(t, c.UUID, 0)
	if n == nil || n.Czxid() <= c.Token || !c.isIn(n) {
		return nil, false
	}
	c.Path, c.Token = n.Path(), n.Czxid()
	return n, true
}

// Exists reports whether Locate finds the contender's znode, and a reentrant one still has the contender's entry.
func (c *Contender) Exists(t *znode.Tree) bool {
	n, ok := c.Locate(t)
	return ok && (c.Entry == "" || c.isIn(n))
}

// isIn reports whether n, which has the contender's UUID, belongs to its request. All reentrant acquires of a session
// and owner have the same UUID, so the entries decide.
func (c *Contender) isIn(n *znode.Node) bool {
	entries := Entries(n.Data())
	if c.Entry == "" {
		return len(entries) == 0
	}
	return indexOfEntry(entries, c.Entry) >= 0
}

// Find returns the session's znode with the UUID and the token, if they are given. If neither is given, it returns a
// hold, or else the oldest waiter. Of several permits, it returns the first. The result is nil if there is none.
func (c *Contender) Find(t *znode.Tree, uuid string, token int64) *znode.Node {
	switch c.Kind {
	case Participant:
		if n, ok := t.Get(c.Path); ok && n.Owner() == c.Session && (token == 0 || n.Czxid() == token) {
			return n
		}
		return nil
	case Permits:
		return c.findPermits(t, uuid, token)
	}
	prefix := uuidPrefix(uuid)
	if token != 0 {
		// Search by token: a session can have thousands of waiters in one queue, for example one for each
		// goroutine.
		if d, ok := t.Get(c.Dir); ok {
			if n, ok := d.QueueEntryByCzxid(token); ok && n.Owner() == c.Session && strings.HasPrefix(n.Name(), prefix) {
				return n
			}
		}
		return nil
	}
	var oldest *znode.Node
	for n := range t.OwnChildren(c.Session, c.Dir, prefix) {
		if uuid != "" || n.InQueue() && !n.IsWaiting() {
			return n
		}
		if n.InQueue() && (oldest == nil || n.Czxid() < oldest.Czxid()) {
			oldest = n
		}
	}
	return oldest
}

func (c *Contender) findPermits(t *znode.Tree, uuid string, token int64) *znode.Node {
	for _, d := range dirsOfPermits(c.Dir) {
		var oldest *znode.Node
		for n := range t.OwnChildren(c.Session, d, uuidPrefix(uuid)) {
			if IsPermitName(n.Name()) && (token == 0 || n.Czxid() == token) && (oldest == nil || n.Czxid() < oldest.Czxid()) {
				oldest = n
			}
		}
		if oldest != nil {
			return oldest
		}
	}
	return nil
}

// All yields the znodes of all sessions at the contender's lock or semaphore, first the holders, then the waiters.
func (c *Contender) All(t *znode.Tree) iter.Seq[*znode.Node] {
	dirs := []string{c.Dir}
	if c.Kind == Permits {
		both := dirsOfPermits(c.Dir)
		dirs = both[:]
	}
	return func(yield func(*znode.Node) bool) {
		for _, d := range dirs {
			parent, ok := t.Get(d)
			if !ok {
				continue
			}
			inUse := c.Kind == Permits && d == c.Dir
			among := parent.Queue()
			if inUse {
				among = parent.Children()
			}
			for n := range among {
				if (!inUse || n.IsParticipant()) && !yield(n) {
					return
				}
			}
		}
	}
}

// Waits reports whether n, a znode of a lock or semaphore, is a waiter.
func (k Kind) Waits(n *znode.Node) bool {
	if k == Permits {
		_, held := znode.PermitAcquireID(n.Name())
		return !held
	}
	return n.IsWaiting()
}

// dirsOfPermits returns the directory with the permits in use, and the directory with the queue.
func dirsOfPermits(dir string) [2]string {
	semaphore, _ := znode.Split(dir)
	return [2]string{dir, znode.SemaphoreLocks(semaphore)}
}

// IsPermitName reports whether name is that of a permit, or of a waiter for permits.
func IsPermitName(name string) bool {
	_, ok := znode.PermitAcquireID(name)
	if !ok {
		_, _, ok = znode.ParsePermitWaiter(name)
	}
	return ok
}

// uuidPrefix returns the start of the name of a znode with this UUID. If uuid is empty, it returns the start that all
// names with a UUID have in common.
func uuidPrefix(uuid string) string {
	if uuid == "" {
		return "_c_"
	}
	return "_c_" + uuid + "-"
}

// UUIDFor returns the UUID in the name of a request's holder or waiter.
func UUIDFor(requestID string) string {
	sum := sha256.Sum256([]byte(requestID))
	sum[6] = sum[6]&0x0f | 0x40 // the form of a version 4 UUID, as in Curator's names
	sum[8] = sum[8]&0x3f | 0x80
	var h [32]byte
	hex.Encode(h[:], sum[:16])
	return string(h[:8]) + "-" + string(h[8:12]) + "-" + string(h[12:16]) + "-" + string(h[16:20]) + "-" + string(h[20:])
}

// ReentrantUUID returns the UUID that all reentrant acquires of a session and an owner share. session is the id in text form.
func ReentrantUUID(session, owner string) string {
	return UUIDFor("reentrant\x00" + session + "\x00" + owner)
}

// UUIDOf returns the UUID in the name of a holder or waiter, or "" if it has none.
func UUIDOf(path string) string {
	const length = 36 // of a UUID in text form
	_, name := znode.Split(path)
	rest, ok := strings.CutPrefix(name, "_c_")
	if !ok || len(rest) <= length || rest[length] != '-' {
		return ""
	}
	return rest[:length]
}

// readyOp returns the operation on the child "ready" of a participant's barrier. See [znode.OpBarrierReady] for
// action.
func (c *Contender) readyOp(action int32) znode.Op {
	return znode.Op{Kind: znode.OpBarrierReady, Path: znode.Join(c.Dir, "ready"), Version: action}
}

// The actions of readyOp.
const (
	closeIfEmpty = 0
	failIfOpen   = -1
)

// IsObject reports whether the data of a REST or stream client's znode is a JSON object that a member has written.
// Other data is a candidate's value, which never begins with "{".
func IsObject(data []byte) bool { return len(data) > 0 && data[0] == '{' }

// OwnData returns the data of an ephemeral znode, or nil if a ZooKeeper client has created it. That client's data can
// look like a member's, but means nothing to Lockkeeper.
func OwnData(t *znode.Tree, n *znode.Node) []byte {
	if s, ok := t.Session(n.Owner()); ok && s.FromZooKeeper() {
		return nil
	}
	return n.Data()
}
