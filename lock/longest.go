package lock

import (
	"cmp"
	"context"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
)

// An Order says what [Locker.Longest] compares.
type Order string

// The orders of locks.
const (
	LongestWait  Order = "waiting" // how long the first waiter has waited
	LongestHold  Order = "held"    // how long the lock has been held; of several readers, the first one counts
	LongestQueue Order = "queue"   // the number of waiters

	LongestWaitOfAll Order = "waiting-all" // LongestWait, with elections and locks held for an application's life
	LongestHoldOfAll Order = "held-all"    // LongestHold, likewise
)

// A Summary describes a lock by its first holder and its first waiter.
type Summary struct {
	Queue                 // its Contenders has only the first holder
	FirstWaiter Contender // its Token is 0 if no session waits
}

// locksPerView is the maximum number of locks that Longest examines in one [store.Store.View], which blocks the
// apply loop.
const locksPerView = 1000

// Longest returns the locks with the longest waits, holds or queues, the longest first: at most limit of those whose
// names start with prefix. It leaves out the names for which mayRead returns false, unless mayRead is nil. fresh says
// how recent the data must be. The error is [store.ErrBusy] if ctx ends before all locks are examined.
//
// LongestWait and LongestHold leave out elections, and locks that are held for an application's whole life. Their
// holders and standbys stay for weeks, and would hide a lock that is stuck.
func (l *Locker) Longest(ctx context.Context, order Order, prefix string, limit int, mayRead func(name string) bool, fresh store.Read) (list []Summary, revision int64, err error) {
	if err := l.store.WaitFresh(ctx, fresh); err != nil {
		return nil, 0, err
	}
	var longest []rankedLock // sorted
	for after := ""; ; {
		found, last := l.rankLocks(order, prefix, after)
		for _, r := range found {
			at, _ := slices.BinarySearchFunc(longest, r, rankedLock.compare)
			if at < limit && (mayRead == nil || mayRead(lockName(r.dir))) {
				longest = slices.Insert(longest[:min(len(longest), limit-1)], at, r)
			}
		}
		if last == "" {
			break
		}
		if ctx.Err() != nil {
			return nil, 0, store.ErrBusy
		}
		after = last
	}
	list, revision = l.summarize(order, longest)
	return list, revision, nil
}

// rankLocks returns the ranks of the next locks after the given name. last is the name of the last lock that it has
// examined, or "" at the end.
func (l *Locker) rankLocks(order Order, prefix, after string) (found []rankedLock, last string) {
	l.store.View(func(t *znode.Tree, _ int64) {
		dirs := l.listPaths(prefix, after, locksPerView)
		found = l.rankAll(t, order, dirs)
		if len(dirs) == locksPerView {
			last = lockName(dirs[len(dirs)-1])
		}
	})
	return found, last
}

// rankAll returns the ranks of the locks at dirs, without the locks that have no rank.
func (l *Locker) rankAll(t *znode.Tree, order Order, dirs []string) (found []rankedLock) {
	for _, dir := range dirs {
		if n, ok := t.Get(dir); ok {
			if rank, ok := l.rank(t, order, n); ok {
				found = append(found, rankedLock{dir, rank})
			}
		}
	}
	return found
}

// rank returns a number that is lower for longer waits, holds or queues. ok is false if the lock at dir has no
// rank, because it lacks the waiter or holder that the order compares, or because its hold is open-ended.
func (l *Locker) rank(t *znode.Tree, order Order, dir *znode.Node) (rank int64, ok bool) {
	all := order == LongestWaitOfAll || order == LongestHoldOfAll
	switch order {
	case LongestWait, LongestWaitOfAll:
		if first := dir.FirstWaiter(); first != nil && (all || !isOpenEnded(t, dir.QueueHead())) {
			return first.Stat().Ctime, true
		}
	case LongestHold, LongestHoldOfAll:
		if head := dir.QueueHead(); head != nil {
			first := livingHolder(t, head)
			// A TTL znode is an expired holder in its lock-delay.
			return l.holdStart(first), first.Kind() != znode.TTL && (all || !isOpenEnded(t, first))
		}
	case LongestQueue:
		waiting := dir.QueueLen() - dir.NumHolders()
		return -int64(waiting), waiting > 0
	}
	return 0, false
}

// holdStart returns the time when the holder n got the lock, in Unix milliseconds. If that is not known, it returns the
// time when n joined the queue, so it suits only ranks and estimates. A [Contender] marks that case.
func (l *Locker) holdStart(n *znode.Node) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cmp.Or(l.heldSince[n.Path()], n.Stat().Ctime)
}

// summarize describes the locks, in the order of their current ranks. It leaves out those that no longer have a rank.
func (l *Locker) summarize(order Order, locks []rankedLock) (list []Summary, revision int64) {
	dirs := make([]string, len(locks))
	for i, r := range locks {
		dirs[i] = r.dir
	}
	var snapshots []contenderSnapshot // of each lock: its first holder, and its first waiter or an empty one
	l.store.View(func(t *znode.Tree, at int64) {
		revision = at
		current := l.rankAll(t, order, dirs)
		slices.SortFunc(current, rankedLock.compare)
		for _, r := range current {
			q := Queue{Name: lockName(r.dir), Revision: at}
			snapshots = append(snapshots, l.readHolder(t, &q, r.dir)...)
			waiter := contenderSnapshot{}
			n, _ := t.Get(r.dir)
			if first := n.FirstWaiter(); first != nil {
				waiter = l.snapshotWaiter(t, first, q.Holding, 1)
			}
			list, snapshots = append(list, Summary{Queue: q}), append(snapshots, waiter)
		}
	})
	for i := range list {
		list[i].Contenders = contenders(snapshots[2*i : 2*i+1])
		if waiter := &snapshots[2*i+1]; waiter.path != "" {
			list[i].FirstWaiter = waiter.contender()
		}
	}
	return list, revision
}

// A rankedLock is a lock with its rank, a number that is lower for those that come first.
type rankedLock struct {
	dir  string
	rank int64
}

func (r rankedLock) compare(other rankedLock) int {
	return cmp.Or(cmp.Compare(r.rank, other.rank), cmp.Compare(r.dir, other.dir))
}
