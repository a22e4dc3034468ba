package lock

import (
	"context"
	"fmt"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/barrierdata"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
)

// PathForCreate returns the path of the persistent znode called name, for a request that creates it if it is missing.
// The error is a [*lease.InputError] if [Path] rejects the name, or if the znode would be a contender, that is, a holder
// or waiter, of the lock above it; see [RecipePart]. Locks need no such check, because their znodes are containers.
func PathForCreate(ctx context.Context, st *store.Store, name string) (string, error) {
	path, err := Path(name)
	if _, last := znode.Split(path); err != nil || !znode.IsPersistentEntryName(last) {
		return path, err
	}
	part := ""
	err = st.Find(ctx, func(t *znode.Tree, _ int64) bool {
		part = RecipePart(t, path)
		return part == "" // else Find looks again after a Sync: the part's znode may be new
	})
	switch {
	case err != nil:
		return "", err
	case part != "":
		return "", &lease.InputError{
			Field:   "name",
			Problem: fmt.Sprintf("has the part %.100q, which kazoo uses for a waiter of the lock above it", part),
			Fix:     fmt.Sprintf("rename that part, for example to %.100q", part+"x"),
		}
	}
	return path, nil
}

// RecipePart returns the last part of a path if a new persistent znode there would be a contender of the lock above it;
// see [znode.IsPersistentEntryName]. It returns "" otherwise, or if the znode exists. The first part of a path is never
// a contender.
func RecipePart(t *znode.Tree, path string) string {
	dir, part := znode.Split(path)
	if _, exists := t.Get(path); exists || dir == "/" || !znode.IsPersistentEntryName(part) {
		return ""
	}
	return part
}

// BelongsToRecipe reports whether the znode at path is the limit of a semaphore that is in use, or the
// znode "ready" of a double barrier that is in use. Such a znode cannot be used as a barrier or a value.
func BelongsToRecipe(t *znode.Tree, path string) bool {
	dir, name := znode.Split(path)
	parent, ok := t.Get(dir)
	switch {
	case !ok || dir == "/":
		return false
	case name == "ready":
		return HasDoubleBarrier(parent)
	case path == znode.SemaphoreLimit(dir):
		n, ok := t.Get(path)
		return ok && znode.ParseLimit(n.Data()) > 0 && hasSemaphoreDirs(t, dir)
	}
	return false
}

const maxChildrenChecked = 1000

// HasDoubleBarrier reports whether a double barrier's participant is among the first maxChildrenChecked
// children of dir. It ignores other ephemeral znodes: Lockkeeper's participants have a count in their data,
// and those of Curator and kazoo have a UUID as their name.
func HasDoubleBarrier(dir *znode.Node) bool {
	if dir.NumParticipants() == 0 {
		return false
	}
	checked := 0
	for n := range dir.Children() {
		if checked++; checked > maxChildrenChecked {
			break
		}
		uuid := (len(n.Name()) == 32 || len(n.Name()) == 36) && strings.Trim(n.Name(), "0123456789abcdef-") == ""
		if n.IsParticipant() && (uuid || barrierdata.Count(n.Data()) != 0) {
			return true
		}
	}
	return false
}

// KeepsPermits reports whether path is the znode "leases" of a semaphore that has a limit. Its children are the permits
// in use.
func KeepsPermits(t *znode.Tree, path string) bool {
	dir, _ := znode.Split(path)
	if dir == "/" || path != znode.SemaphoreLeases(dir) {
		return false
	}
	limit, _ := semaphoreUsage(t, dir)
	return limit > 0
}

func hasSemaphoreDirs(t *znode.Tree, semaphore string) bool {
	_, ok := t.Get(znode.SemaphoreLeases(semaphore))
	if !ok {
		_, ok = t.Get(znode.SemaphoreLocks(semaphore))
	}
	return ok
}

// checkLockPath rejects a lock whose znode is a semaphore's queue. A holder of such a lock would keep all
// other sessions from the permits.
func (l *Locker) checkLockPath(path string) (err error) {
	dir, _ := znode.Split(path)
	if dir == "/" || path != znode.SemaphoreLocks(dir) {
		return nil
	}
	l.store.View(func(t *znode.Tree, _ int64) {
		if limit, inUse := semaphoreUsage(t, dir); limit > 0 || inUse > 0 {
			err = &lease.InputError{
				Field: "name", Problem: fmt.Sprintf("is the queue of the semaphore %.100q", lockName(dir)),
				Fix: `use a name that does not end in "/locks"`,
			}
		}
	})
	return err
}

// checkSemaphorePath rejects a semaphore if a Lockkeeper client holds the znode of its queue as a lock, or if a
// barrier or a value (see package data) uses one of its znodes.
func (l *Locker) checkSemaphorePath(path string) (err error) {
	l.store.View(func(t *znode.Tree, _ int64) {
		conflict := ""
		// A limit has four bytes. Other data is a value.
		if n, ok := t.Get(znode.SemaphoreLimit(path)); ok && len(n.Data()) > 0 && len(n.Data()) != 4 {
			conflict = n.Path()
		}
		if leases, ok := t.Get(znode.SemaphoreLeases(path)); ok && leases.NumParticipants() > 0 {
			for n := range leases.Children() {
				if _, permit := znode.PermitAcquireID(n.Name()); n.IsParticipant() && !permit {
					conflict = leases.Path() // a participant that is no permit: this is a double barrier
				}
				if n.IsParticipant() {
					break
				}
			}
		}
		limit, _ := semaphoreUsage(t, path)
		if locks, ok := t.Get(znode.SemaphoreLocks(path)); ok && limit == 0 && locks.QueueLen() > 0 {
			n := locks.QueueHead()
			s, open := t.Session(n.Owner())
			if _, _, waits := znode.ParsePermitWaiter(n.Name()); !waits && open && !s.FromZooKeeper() {
				conflict = locks.Path()
			}
		}
		if conflict != "" {
			err = &lease.InputError{
				Field: "name", Problem: fmt.Sprintf("needs %.100q, which is in use as a lock, a barrier or a value", lockName(conflict)),
				Fix: "choose another name for the semaphore",
			}
		}
	})
	return err
}
