package lock

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock/deadlock"
)

// While requests wait at a member, it lists all cycles from time to time. One such sweep serves all waiters, and also finds
// cycles that no request has closed, for example because the last wait is a ZooKeeper client's.

// Sweeps are Config.DeadlockReportAfter apart. They delay the apply loop, so after a long one the pause is sweepShare times
// its duration, up to longestSweepPause times the usual pause.
const (
	sweepShare        = 500
	longestSweepPause = 10
)

// deadlockSweeps is the state of the sweeps. The Locker's mutex guards it.
type deadlockSweeps struct {
	next     *time.Timer // nil: no sweep is planned or runs
	stopped  bool
	reported map[Token]bool // has the cycles of the last sweep, by their oldest waits
}

// A foundCycle is a cycle that the member reports, with one of its own waiters.
type foundCycle struct {
	waiter *znode.Node
	links  []deadlock.Link
}

// planSweepLocked plans a sweep after pause, if one is needed and none is planned.
func (l *Locker) planSweepLocked(pause time.Duration) {
	if s := &l.sweeps; s.next == nil && !s.stopped && len(l.signals) > 0 && l.cfg.Deadlocks != DeadlockOff {
		s.next = time.AfterFunc(pause, l.sweep)
	}
}

func (l *Locker) stopSweeps() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sweeps.stopped = true
	if l.sweeps.next != nil {
		l.sweeps.next.Stop()
	}
}

func (l *Locker) sweep() {
	var reported [][]linkSnapshot
	var took time.Duration
	l.viewForSearch(func(t *znode.Tree, revision int64) {
		began := time.Now()
		for _, c := range l.cyclesToReport(t) {
			snapshots := l.snapshotLinks(t, c.links)
			l.publishDeadlock(c.waiter, revision, "reported", snapshots)
			reported = append(reported, snapshots)
		}
		took = time.Since(began)
	})
	for _, snapshots := range reported {
		l.logDeadlock("deadlock detected", blockedActors(snapshots))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sweeps.next = nil
	usual := l.cfg.DeadlockReportAfter
	l.planSweepLocked(min(max(usual, sweepShare*took), longestSweepPause*usual))
}

// cyclesToReport returns each cycle with a waiter of this member once, if the last sweep has found it too. A cycle within one
// lock is not reported: threads that share an actor cause such cycles all the time.
func (l *Locker) cyclesToReport(t *znode.Tree) (found []foundCycle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	components, complete := l.search(t, listLimitFactor*l.cfg.DeadlockSearch).List()
	if !complete {
		l.Stats.countDeadlock("unknown")
	}
	waitsHere := func(n *znode.Node) bool { return l.signals[n.Path()] != nil }
	before := l.sweeps.reported
	l.sweeps.reported = map[Token]bool{}
	for _, c := range components {
		own := slices.IndexFunc(c.Waiters, waitsHere)
		if own < 0 || !c.SeveralLocks {
			continue
		}
		oldest := Token(c.Waiters[len(c.Waiters)-1].Czxid())
		reported, lasts := before[oldest]
		switch {
		case !lasts:
			l.wakeToRefuseLocked(c.Cycle)
		case !reported:
			cycle := foundCycle{c.Waiters[own], c.Cycle}
			if i := slices.IndexFunc(c.Cycle, func(k deadlock.Link) bool { return waitsHere(k.Waits) }); i >= 0 {
				cycle = foundCycle{c.Cycle[i].Waits, slices.Concat(c.Cycle[i:], c.Cycle[:i])}
			}
			found, reported = append(found, cycle), true
		}
		l.sweeps.reported[oldest] = reported
	}
	return found
}

// wakeToRefuseLocked makes the cycle's newest wait check for a deadlock again, if that is a request at this member that
// refuses deadlocks.
func (l *Locker) wakeToRefuseLocked(cycle []deadlock.Link) {
	newest := slices.MaxFunc(cycle, func(a, b deadlock.Link) int { return cmp.Compare(a.Waits.Czxid(), b.Waits.Czxid()) })
	if signal := l.signals[newest.Waits.Path()]; signal != nil && signal.deadlockCheck != nil {
		signal.deadlockCheck.Reset(0)
	}
}
