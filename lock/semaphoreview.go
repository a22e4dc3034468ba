package lock

import (
	"context"
	"iter"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
)

// snapshotPermits returns the snapshot of a semaphore's holder or waiter. position is 0 for a holder.
func snapshotPermits(t *znode.Tree, n *znode.Node, position, permits int) contenderSnapshot {
	p := snapshotContender(t, n, position)
	p.permits = permits
	p.sinceUnknown = p.isZooKeeper // such a client can create its permit, and then wait until that is within the limit
	return p
}

// snapshotRequest is like snapshotPermits, but finds the position and the number of permits itself. n is a waiter or
// the first permit of a hold.
func snapshotRequest(t *znode.Tree, n *znode.Node) contenderSnapshot {
	if _, count, waits := znode.ParsePermitWaiter(n.Name()); waits {
		return snapshotPermits(t, n, positionOf(attempt.Permits, n), int(count))
	}
	return snapshotPermits(t, n, 0, countPermits(t, n))
}

// holdsInLeases iterates over the holds in a semaphore's directory "leases", whose children are the permits in use.
// It yields the oldest hold first: the first permit of each hold, and its number of permits.
func holdsInLeases(leases *znode.Node) iter.Seq2[*znode.Node, int] {
	return func(yield func(*znode.Node, int) bool) {
		var first *znode.Node
		count := 0
		for n := range leases.Children() {
			if !n.IsParticipant() {
				// n is not a permit. Locks can use the same path: n is the znode of a lock named ".../leases/x", or a
				// holder or waiter of a lock named ".../leases".
				continue
			}
			if first != nil && n.Czxid() == first.Czxid() && sameHold(first.Name(), n.Name()) {
				count++
				continue
			}
			if first != nil && !yield(first, count) {
				return
			}
			first, count = n, 1
		}
		if first != nil {
			yield(first, count)
		}
	}
}

// sameHold reports whether two permits belong to one request, by the UUIDs in their names.
func sameHold(a, b string) bool {
	x, ok := znode.PermitAcquireID(a)
	y, ok2 := znode.PermitAcquireID(b)
	return ok && ok2 && x == y
}

// countPermits returns the number of permits of the hold whose first permit is n.
func countPermits(t *znode.Tree, n *znode.Node) (count int) {
	dir, name := znode.Split(n.Path())
	id, _ := znode.PermitAcquireID(name)
	for o := range t.OwnChildren(n.Owner(), dir, "_c_"+id+"-") {
		if o.Czxid() == n.Czxid() {
			count++
		}
	}
	return count
}

// semaphoreUsage returns a semaphore's limit, or 0 if it is not set, and the number of permits in use.
func semaphoreUsage(t *znode.Tree, semaphore string) (limit, inUse int) {
	if n, ok := t.Get(znode.SemaphoreLimit(semaphore)); ok {
		limit = int(znode.ParseLimit(n.Data()))
	}
	if n, ok := t.Get(znode.SemaphoreLeases(semaphore)); ok {
		inUse = n.NumParticipants()
	}
	return limit, inUse
}

// publicSemaphoreUsage is semaphoreUsage for lists. The limit is 0 if an ACL protects it; see [znode.Node.PublicData].
func publicSemaphoreUsage(t *znode.Tree, semaphore string) (limit, inUse int) {
	limit, inUse = semaphoreUsage(t, semaphore)
	if n, ok := t.Get(znode.SemaphoreLimit(semaphore)); ok && n.PublicData() == nil {
		limit = 0
	}
	return limit, inUse
}

// Semaphore returns a semaphore's limit, and up to maxListed holders and as many waiters. All are empty for a
// semaphore that was never used. With a token, Holders has only the hold with that token, and Waiters
// is empty.
func (l *Locker) Semaphore(ctx context.Context, name string, token Token, maxListed int, fresh store.Read) (Semaphore, error) {
	dir, err := Path(name)
	if err != nil {
		return Semaphore{}, err
	}
	if err := l.store.WaitFresh(ctx, fresh); err != nil {
		return Semaphore{}, err
	}
	s := Semaphore{Name: name}
	var holders, waiters []contenderSnapshot
	l.store.View(func(t *znode.Tree, revision int64) {
		s.Revision = revision
		s.Limit, s.InUse = publicSemaphoreUsage(t, dir)
		if leases, ok := t.Get(znode.SemaphoreLeases(dir)); ok {
			for n, count := range holdsInLeases(leases) {
				if s.Holding++; len(holders) < maxListed && (token == 0 || n.Czxid() == int64(token)) {
					holders = append(holders, snapshotPermits(t, n, 0, count))
				}
			}
		}
		locks, ok := t.Get(znode.SemaphoreLocks(dir))
		if !ok {
			return
		}
		s.Waiting = locks.QueueLen()
		for n := range locks.Queue() {
			if len(waiters) >= maxListed || token != 0 {
				break
			}
			_, count, _ := znode.ParsePermitWaiter(n.Name())
			waiters = append(waiters, snapshotPermits(t, n, len(waiters)+1, max(1, int(count)))) // Curator's waiters have no count
		}
	})
	s.Holders, s.Waiters = contenders(holders), contenders(waiters)
	return s, nil
}

// isFirstPermit reports whether the permit n is the first of its hold.
func isFirstPermit(t *znode.Tree, n *znode.Node) bool {
	dir, name := znode.Split(n.Path())
	id, _ := znode.PermitAcquireID(name)
	path, _ := t.OwnChild(n.Owner(), dir, "_c_"+id+"-")
	return path == n.Path()
}
