package lock

import (
	"iter"
	"strings"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// A recipe says how an [acquisition] uses znodes: as a lock, which includes elections, or as a semaphore. In its
// methods, dir is the acquisition's field dir, and a contender is a holder or a waiter.
type recipe interface {
	// dir returns the directory with the holders of the lock or semaphore at path.
	dir(path string) string
	// find returns the session's contender with the UUID and the token, if they are given. If neither is given, it
	// returns a hold, or else the oldest waiter. The result is nil if there is none.
	find(t *znode.Tree, dir string, session lease.ID, uuid string, token Token) *znode.Node
	// contenders yields the contenders of all sessions, first the holders, then the waiters.
	contenders(t *znode.Tree, dir string) iter.Seq[*znode.Node]
	// position returns a contender's position, as in a [Contender].
	position(n *znode.Node) int
	// snapshot reads a contender to describe it to its own client.
	snapshot(l *Locker, t *znode.Tree, n *znode.Node) contenderSnapshot
	// removal returns the operation with which a session deletes its contender at path.
	removal(dir, path string, czxid int64) znode.Op
	// rejectedError returns the error for a request that the leader has rejected.
	rejectedError(l *Locker, a *acquisition, ops []znode.Op, out znode.Outcome) error
	// waitingError returns the error for a request that would have to wait longer than it may.
	waitingError(l *Locker, a *acquisition) error
}

// lockRecipe is the recipe of locks and elections.
type lockRecipe struct{}

func (lockRecipe) dir(path string) string { return path }

func (lockRecipe) find(t *znode.Tree, dir string, session lease.ID, uuid string, token Token) *znode.Node {
	prefix := uuidPrefix(uuid)
	if token != 0 {
		// Search by token: a session can have thousands of waiters in one queue, for example one for each
		// goroutine.
		if d, ok := t.Get(dir); ok {
			if n, ok := d.QueueEntryByCzxid(int64(token)); ok && n.Owner() == session && strings.HasPrefix(n.Name(), prefix) {
				return n
			}
		}
		return nil
	}
	var oldest *znode.Node
	for n := range t.OwnChildren(session, dir, prefix) {
		if uuid != "" || n.InQueue() && !n.IsWaiting() {
			return n
		}
		if n.InQueue() && (oldest == nil || n.Czxid() < oldest.Czxid()) {
			oldest = n
		}
	}
	return oldest
}

func (lockRecipe) contenders(t *znode.Tree, dir string) iter.Seq[*znode.Node] {
	n, ok := t.Get(dir)
	if !ok {
		return func(func(*znode.Node) bool) {}
	}
	return n.Queue()
}

func (lockRecipe) position(n *znode.Node) int {
	if !n.IsWaiting() {
		return 0
	}
	ahead, _ := n.Parent().Position(n.Name())
	return ahead
}

func (r lockRecipe) snapshot(l *Locker, t *znode.Tree, n *znode.Node) contenderSnapshot {
	position := r.position(n)
	if position == 0 {
		return l.snapshot(t, n, 0)
	}
	return l.snapshotWaiter(t, n, position, turnsAhead(n))
}

func (lockRecipe) removal(_, path string, czxid int64) znode.Op {
	return znode.Op{Kind: znode.OpDelete, Path: path, Version: -1, Czxid: czxid, Own: true}
}

func (lockRecipe) rejectedError(l *Locker, a *acquisition, ops []znode.Op, out znode.Outcome) error {
	switch {
	case out.Code == znode.ErrHeld:
		return l.heldErrorFromOutcome(lockName(ops[out.Failed].Path), &out)
	case out.Code == znode.ErrNodeExists && a.request.Compat == CompatAll: // the first request had no compat=all, so it made no extra znodes for kazoo
		return &lease.InputError{Field: "compat", Problem: "was not set when this request_id was first used", Fix: "repeat the request unchanged, or use a new request_id"}
	}
	return l.codeError(out.Code, a.Session)
}

// heldErrorFromOutcome returns the error for a lock that was held when the leader evaluated the request.
func (l *Locker) heldErrorFromOutcome(name string, out *znode.Outcome) error {
	e := &HeldError{Name: name, Position: 1, Revision: out.Revision}
	r := out.Results[out.Failed]
	e.Holder = Contender{
		Token: Token(r.Stat.Czxid), Session: lease.ID(r.Stat.EphemeralOwner), State: Held,
		Enqueued: fromMillis(r.Stat.Ctime), Since: fromMillis(r.Stat.Ctime), Znode: r.Path,
	}
	turns := 1
	l.store.View(func(t *znode.Tree, _ int64) {
		n, ok := t.Get(r.Path)
		if !ok || n.Czxid() != r.Stat.Czxid {
			return
		}
		e.Holder = l.DescribeHolder(t, n)
		if dir, ok := t.Get("/" + name); ok {
			e.Position, turns = dir.QueueLen(), turnsBefore(dir, dir.QueueLen())
		}
	})
	e.ExpectedWait = l.expectedWait("/"+name, turns)
	return e
}

// waitingError returns a [*HeldError] with the holder and position in this member's tree.
func (r lockRecipe) waitingError(l *Locker, a *acquisition) error {
	e := &HeldError{Name: a.request.Name}
	turns := 0
	l.store.View(func(t *znode.Tree, revision int64) {
		e.Revision = revision
		if n, ok := t.Get(a.Path); ok {
			e.Position, turns = r.position(n), turnsAhead(n)
		}
		for first := range r.contenders(t, a.dir) {
			if first.Path() != a.Path {
				e.Holder = l.DescribeHolder(t, first)
			}
			return
		}
	})
	e.ExpectedWait = l.expectedWait(a.dir, turns)
	return e
}
