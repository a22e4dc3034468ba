package lock

import (
	"maps"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

const (
	locksPerScan     = 4096           // maximum number of locks that one call of LongScan.Next examines, besides those found before
	locksPerScanView = 100            // maximum number of locks in one View, which blocks the apply loop; low, because chains of waits can be long
	maxLongLocks     = 256            // maximum number of locks with a long hold or wait that a LongScan remembers
	longestHold      = 24 * time.Hour // longer holds are not reported: the holder is a service, or operators have seen the notice
)

// A LongScan finds locks that are held, or that a client waits for, much longer than usual. Each call of Next
// examines the next locks in the order of their names, and examines again the locks that it has found before. So
// the scan adds no work to acquires and releases. A LongScan is not safe for concurrent use.
type LongScan struct {
	locker *Locker
	view   func(func(t *znode.Tree, revision int64)) // of the store
	after  string                                    // name of the last lock that was examined; empty: begin with the first
	found  map[string]longLock                       // by the lock's path
}

// A longLock has the long hold of a lock or, if the hold is not long, the long wait of its first waiter.
type longLock struct {
	hold *notice.Hold
	wait *notice.Wait
}

// NewLongScan returns a LongScan that has found nothing yet.
func (l *Locker) NewLongScan() *LongScan {
	return &LongScan{locker: l, view: l.store.View, found: map[string]longLock{}}
}

// Next examines the next locks, and returns all long holds and waits that are known. now is the wall-clock time.
// clockSet is when the clock was last set forward, or zero if never. Next ignores holds that began before clockSet,
// because they would seem too long.
func (s *LongScan) Next(now, clockSet time.Time) (holds []notice.Hold, waits []notice.Wait) {
	for part := range slices.Chunk(slices.Collect(maps.Keys(s.found)), locksPerScanView) {
		s.examine(part, now, clockSet)
	}
	for left := locksPerScan; left > 0 && len(s.found) < maxLongLocks; {
		limit := min(left, locksPerScanView)
		dirs := s.locker.listPaths("", s.after, limit)
		if left -= limit; len(dirs) < limit {
			left, s.after = 0, ""
		} else {
			s.after = lockName(dirs[limit-1])
		}
		s.examine(slices.DeleteFunc(dirs, func(dir string) bool { _, known := s.found[dir]; return known }), now, clockSet)
	}
	for _, found := range s.found {
		if found.hold != nil {
			holds = append(holds, *found.hold)
		} else if !s.isExplained(found.wait) {
			waits = append(waits, *found.wait)
		}
	}
	return holds, waits
}

// isExplained reports whether a known long hold is the reason for a wait.
func (s *LongScan) isExplained(w *notice.Wait) bool {
	return slices.ContainsFunc(w.Blockers, func(b notice.Blocker) bool { return s.found["/"+b.Holds].hold != nil })
}

// examine updates s.found for some locks. It decodes the data of znodes after it has unlocked the tree.
func (s *LongScan) examine(dirs []string, now, clockSet time.Time) {
	var candidates []longCandidate
	s.view(func(t *znode.Tree, _ int64) {
		for _, dir := range dirs {
			if c, ok := s.locker.longCandidate(t, dir, now.UnixMilli(), clockSet.UnixMilli()); ok {
				candidates = append(candidates, c)
			}
		}
	})
	for _, dir := range dirs {
		delete(s.found, dir)
	}
	for i := range candidates {
		if len(s.found) < maxLongLocks {
			s.found[candidates[i].dir] = candidates[i].describe()
		}
	}
}

// A longCandidate is a lock with a long hold or wait.
type longCandidate struct {
	dir     string
	usual   notice.Usual
	held    time.Duration
	waiters int
	holder  contenderSnapshot

	waited time.Duration // 0: the hold is long, not the wait
	waiter contenderSnapshot
	chain  []linkSnapshot
	cycle  bool
}

// longCandidate checks the lock at dir. now and clockSet are in Unix milliseconds.
func (l *Locker) longCandidate(t *znode.Tree, dir string, now, clockSet int64) (c longCandidate, ok bool) {
	n, ok := t.Get(dir)
	if !ok {
		return c, false
	}
	holder := n.QueueHead()
	if holder == nil || holder.Owner() == 0 {
		return c, false // free, or in its lock-delay
	}
	l.mu.Lock()
	since, known := l.heldSince[holder.Path()]
	earliest := since
	if !known { // the hold began after its holder had joined the queue, and before this member rebuilt its tree
		since, earliest = l.rebuiltAt, holder.Stat().Ctime
	}
	usual := l.holdTimes.usual(dir)
	l.mu.Unlock()
	if since < clockSet || now-earliest > longestHold.Milliseconds() {
		return c, false
	}
	c = longCandidate{dir: dir, usual: usual, held: time.Duration(now-since) * time.Millisecond, waiters: n.QueueLen() - n.NumHolders()}
	if limit, ok := usual.LongHold(); !ok || c.held <= limit {
		if c.waiters == 0 || !l.findLongWait(t, n, since, now, &c) {
			return c, false
		}
	}
	c.holder = l.snapshot(t, holder, 0)
	return c, !isOpenEnded(t, holder) && !c.holder.reservation // a reservation whose work hangs is not renewed, and expires
}

// isOpenEnded reports whether a hold may last for weeks: it is the term of an election's leader, or lasts for an
// application's whole life.
func isOpenEnded(t *znode.Tree, holder *znode.Node) bool {
	return isCandidate(t, holder) || lastsForApplication(t, holder)
}

// isFromZooKeeper reports whether a contender is that of a ZooKeeper client.
func isFromZooKeeper(t *znode.Tree, n *znode.Node) bool {
	s, ok := t.Session(n.Owner())
	return ok && s.FromZooKeeper()
}

// findLongWait reports whether the first waiter of the lock n has waited long for the holder, and describes the wait.
// Behind a ZooKeeper client, that needs a history of the lock: most of their elections look like locks.
func (l *Locker) findLongWait(t *znode.Tree, n *znode.Node, since, now int64, c *longCandidate) bool {
	limit, hasHistory := c.usual.LongWait()
	if c.held <= limit || !hasHistory && isFromZooKeeper(t, n.QueueHead()) {
		return false
	}
	waiter := n.FirstWaiter()
	if waiter == nil {
		return false
	}
	c.waited = time.Duration(now-max(since, waiter.Stat().Ctime)) * time.Millisecond
	if c.waited <= limit {
		return false
	}
	links, cycle, _ := l.blockerChain(t, n, 0, waiter)
	c.waiter, c.chain, c.cycle = l.snapshot(t, waiter, 1), l.snapshotLinks(t, links), cycle
	return true
}

// describe returns the long hold or wait.
func (c *longCandidate) describe() longLock {
	holder := c.holder.contender()
	if c.waited == 0 {
		return longLock{hold: &notice.Hold{
			Name: lockName(c.dir), Session: lease.FormatID(holder.Session), Owner: holder.Owner,
			Held: c.held, Usual: c.usual.Mean, Waiters: c.waiters,
		}}
	}
	waiter := c.waiter.contender()
	w := &notice.Wait{Name: lockName(c.dir), Session: lease.FormatID(waiter.Session), Owner: waiter.Owner, Waited: c.waited, Cycle: c.cycle}
	for _, a := range blockedActors(c.chain) {
		if a.Holds.Name != "" {
			w.Blockers = append(w.Blockers, notice.Blocker{
				Session: lease.FormatID(a.Session), Owner: a.Owner, Holds: a.Holds.Name, Queued: a.Holds.State == Waiting,
			})
		}
	}
	return longLock{wait: w}
}
