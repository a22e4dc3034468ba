package lock

import (
	"iter"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/znode"
)

// semaphoreRecipe is the [recipe] of semaphores: it says how a request for permits uses znodes. The acquisition's
// dir is the directory with the permits in use.
type semaphoreRecipe struct {
	permits, limit int // of a request for permits
}

func (semaphoreRecipe) dir(path string) string { return znode.SemaphoreLeases(path) }

// dirsOfPermits returns the directory with the permits in use, and the directory with the queue.
func dirsOfPermits(dir string) [2]string {
	semaphore, _ := znode.Split(dir)
	return [2]string{dir, znode.SemaphoreLocks(semaphore)}
}

// find returns the first permit of a hold, or a waiter.
func (semaphoreRecipe) find(t *znode.Tree, dir string, session lease.ID, uuid string, token Token) *znode.Node {
	for _, d := range dirsOfPermits(dir) {
		var oldest *znode.Node
		for n := range t.OwnChildren(session, d, uuidPrefix(uuid)) {
			if isPermitName(n.Name()) && (token == 0 || n.Czxid() == int64(token)) && (oldest == nil || n.Czxid() < oldest.Czxid()) {
				oldest = n
			}
		}
		if oldest != nil {
			return oldest
		}
	}
	return nil
}

func (semaphoreRecipe) contenders(t *znode.Tree, dir string) iter.Seq[*znode.Node] {
	return func(yield func(*znode.Node) bool) {
		for _, d := range dirsOfPermits(dir) {
			parent, ok := t.Get(d)
			if !ok {
				continue
			}
			for n := range parent.Children() {
				if (d == dir && n.IsParticipant() || d != dir && n.InQueue()) && !yield(n) {
					return
				}
			}
		}
	}
}

func (semaphoreRecipe) position(n *znode.Node) int {
	if _, held := znode.PermitAcquireID(n.Name()); held {
		return 0
	}
	ahead, _ := n.Parent().Position(n.Name())
	return 1 + ahead
}

func (semaphoreRecipe) snapshot(_ *Locker, t *znode.Tree, n *znode.Node) contenderSnapshot {
	return snapshotRequest(t, n)
}

// removal returns an operation that finds the contender by its UUID, so it also releases the permits if a waiter
// has got them meanwhile.
func (semaphoreRecipe) removal(dir, path string, _ int64) znode.Op {
	semaphore, _ := znode.Split(dir)
	return znode.Op{Kind: znode.OpReleasePermits, Path: semaphore, Protected: uuidOf(path), Version: -1}
}

func (r semaphoreRecipe) rejectedError(l *Locker, a *acquisition, _ []znode.Op, out znode.Outcome) error {
	kind := permitCodes[out.Code]
	if kind == nil {
		return l.codeError(out.Code, a.Session)
	}
	e := r.permitsError(l, a)
	e.Err, e.Revision = kind, out.Revision
	// The leader uses the field Token for the number that explains the rejection.
	if value := int(out.Results[out.Failed].Token); out.Code == znode.ErrNoPermits {
		e.InUse = value
	} else {
		e.Limit = value
	}
	return e
}

func (r semaphoreRecipe) waitingError(l *Locker, a *acquisition) error { return r.permitsError(l, a) }

// permitsError returns the error for a request that is not granted, with the semaphore's state in this
// member's tree.
func (r semaphoreRecipe) permitsError(l *Locker, a *acquisition) *PermitsError {
	e := &PermitsError{Err: ErrNoPermits, Name: a.request.Name, Permits: r.permits, Asked: r.limit}
	semaphore, _ := znode.Split(a.dir)
	l.store.View(func(t *znode.Tree, revision int64) {
		e.Revision = revision
		e.Limit, e.InUse = semaphoreUsage(t, semaphore)
		if locks, ok := t.Get(znode.SemaphoreLocks(semaphore)); ok {
			e.Waiting = locks.QueueLen()
		}
	})
	return e
}

// isPermitName reports whether name is that of a permit, or of a waiter for permits.
func isPermitName(name string) bool {
	_, ok := znode.PermitAcquireID(name)
	if !ok {
		_, _, ok = znode.ParsePermitWaiter(name)
	}
	return ok
}
