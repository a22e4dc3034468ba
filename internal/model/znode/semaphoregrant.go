package znode

import "strings"

// The leader grants permits without a request. It checks a semaphore again whenever a permit is
// released, a waiter leaves the queue, or the limit is set. An unnecessary check does no harm.

// DueSemaphores returns the paths of the semaphores that Grant must check, in the order in which they were
// added. The slice is valid until Reset.
func (b *Batch) DueSemaphores() []string { return b.dueSemaphores }

// AddDueSemaphore adds a semaphore that the next [Batch.Grant] must check.
func (b *Batch) AddDueSemaphore(semaphore string) {
	if _, known := b.dueSet[semaphore]; known {
		return
	}
	b.dueSet[semaphore] = struct{}{}
	b.dueSemaphores = append(b.dueSemaphores, semaphore)
}

// Grant checks the semaphores in DueSemaphores until one has enough free permits for its first waiter. It
// grants them to this waiter, uses zxid and returns true. The next call then continues. If there is nothing to
// grant, it changes nothing and returns false.
//
// Waiters do not overtake each other: all wait while the first one needs more permits than are free, or
// is a Curator client.
func (b *Batch) Grant(zxid, now int64) bool {
	for len(b.dueSemaphores) > 0 {
		if b.grantFirst(b.dueSemaphores[0], zxid, now) {
			return true
		}
		delete(b.dueSet, b.dueSemaphores[0])
		b.dueSemaphores = b.dueSemaphores[1:]
	}
	return false
}

func (b *Batch) grantFirst(semaphore string, zxid, now int64) bool {
	paths := pathsOfSemaphore(semaphore)
	locks := b.find(paths.locks)
	if locks == nil {
		return false
	}
	first, limit := b.queueHead(locks), b.find(paths.limit)
	if first == nil || first.Owner == 0 || limit == nil {
		return false
	}
	if s, _ := b.Session(first.Owner); !b.isOpen(s) {
		return false // the session's close removes the waiter soon, and the semaphore is checked again
	}
	id, count, isPermitWaiter := ParsePermitWaiter(first.name())
	if !isPermitWaiter || b.permitsInUse(&paths)+int64(count) > int64(ParseLimit(limit.Data)) {
		return false
	}
	leases := b.find(paths.leases)
	if leases != nil && leases.Kind == Ephemeral {
		return false
	}
	b.beginRequest(&Request{Session: first.Owner}, zxid, now)
	if leases == nil { // the leader has deleted it while no permits were in use
		leases = b.insertNode(b.find(semaphore), paths.leases, Content{Data: []byte{}, ACL: OpenACL, Kind: Container})
		b.lastChange().SideEffect = true
	}
	// The first permit keeps the waiter's version. A member that cleans up after an acquire sees from the version
	// whether the client has repeated the acquire; see answerRepeated.
	b.createLeases(leases, id, count, Content{Data: first.Data, ACL: first.ACL, Kind: Ephemeral, Owner: first.Owner, Version: first.Version, Attempts: first.Attempts})
	b.removeNode(locks, first, "").SideEffect = true
	b.endRequest()
	return true
}

// onChildDeleted makes Grant check a semaphore if dir is the parent of its waiters or of its permits in use.
func (b *Batch) onChildDeleted(dir string) {
	if strings.HasSuffix(dir, "/"+leasesName) || strings.HasSuffix(dir, "/"+locksName) {
		if semaphore, ok := SemaphoreOf(dir); ok {
			b.AddDueSemaphore(semaphore)
		}
	}
}

// onDataChanged makes Grant check a semaphore if the znode at path stores its limit.
func (b *Batch) onDataChanged(path string) {
	if strings.HasSuffix(path, "/"+limitName) {
		if semaphore, ok := SemaphoreOf(path); ok {
			b.AddDueSemaphore(semaphore)
		}
	}
}
