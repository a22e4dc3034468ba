package lock

import (
	"fmt"
	"math"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/attempt"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/deadlock"
	"github.com/lockkeeper/lockkeeper/znode"
)

// The defaults of the deadlock fields of [Config].
const (
	DefaultDeadlockSearch      = 4096 // holders and waiters that one search may examine
	DefaultDeadlockReportAfter = time.Second
)

// recheckFactor is the time between a waiter's later checks, in multiples of Config.DeadlockReportAfter. A later check
// finds cycles that were closed after the wait began, for example by a ZooKeeper client, whose waits are not
// checked.
const recheckFactor = 10

// maxReportsKept limits how many reported cycles a member remembers in order to report each only once. At
// the limit it forgets all of them, and may report a cycle again.
const maxReportsKept = 1024

// logInterval is the minimum time between two log lines about deadlocks.
const logInterval = time.Second

// deadlockReports records which deadlocks a member has reported. The Locker's mutex guards it.
type deadlockReports struct {
	reported   map[Token]struct{} // by the token of the newest waiter in the cycle
	nextLog    time.Time          // the next log line is allowed at this time
	suppressed int                // log lines left out since the last one
}

func (m DeadlockMode) validate() error {
	switch m {
	case DeadlockDefault, DeadlockRefuse, DeadlockReport:
		return nil
	}
	return &lease.InputError{Field: "deadlock", Problem: fmt.Sprintf("is %.20q", string(m)), Fix: `use "refuse" or "report", or omit it`}
}

// rejectsDeadlock reports whether a request with mode m is rejected if it would close a cycle.
func (l *Locker) rejectsDeadlock(m DeadlockMode) bool {
	switch l.cfg.Deadlocks {
	case DeadlockOff:
		return false
	case DeadlockReport:
		return m == DeadlockRefuse
	}
	return m != DeadlockReport
}

// checkDeadlock returns an error if the contender's wait is part of a cycle and is the newest wait in
// it. So if several waits close a cycle together, only one of them is rejected.
//
// A cycle consists of actors. An actor is a session together with the owner given in its requests. An actor that
// waits only for its own hold gets the error only if delayed is true, which means that the wait has lasted for
// Config.DeadlockReportAfter or longer. Before that, the hold may be left from an earlier request whose caller has
// gone, or may be a short hold of another thread.
func (l *Locker) checkDeadlock(c *attempt.Contender, delayed bool) *DeadlockError {
	e := &DeadlockError{Name: nameOf(c)}
	var snapshots []linkSnapshot
	l.store.View(func(t *znode.Tree, revision int64) {
		e.Revision = revision
		n, ok := t.Get(c.Path)
		if !ok || n.Czxid() != c.Token || !n.IsWaiting() || !l.needsCycleSearch(n) {
			return
		}
		cycle, ok := l.findCycle(n, n.Czxid())
		if !ok || len(cycle) < 2 && !delayed {
			return
		}
		snapshots = l.snapshotLinks(t, cycle)
		l.publishDeadlock(n, revision, "refused", snapshots)
	})
	if snapshots == nil {
		return nil
	}
	e.Cycle = blockedActors(snapshots)
	l.logDeadlock("request rejected: deadlock", e.Cycle)
	return e
}

// firstDelayedCheck returns a channel that receives a value after Config.DeadlockReportAfter, when the waiter's
// first delayed check for cycles is due. For the later checks, see recheckFactor.
//
// The channel is nil if the member ignores deadlocks, or if the waiter waits for permits. A wait for permits can end
// when any one holder releases its permits, so a cycle through one holder is no deadlock.
func (l *Locker) firstDelayedCheck(c *attempt.Contender) <-chan time.Time {
	if l.cfg.Deadlocks == DeadlockOff || c.Kind == attempt.Permits {
		return nil
	}
	return time.After(l.cfg.DeadlockReportAfter)
}

func (l *Locker) needsCycleSearch(n *znode.Node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waitStates.NeedsSearch(n)
}

// findCycle searches for a cycle through n's wait. It ignores waits with a czxid above newest. A search that
// reaches Config.DeadlockSearch finds no cycle and is counted as "unknown".
func (l *Locker) findCycle(n *znode.Node, newest int64) ([]deadlock.Link, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	cycle, complete := l.search(l.cfg.DeadlockSearch).Cycle(n, newest)
	if !complete {
		l.Stats.countDeadlock("unknown")
	}
	return cycle, cycle != nil
}

// search returns a search for deadlocks that examines up to limit contenders. The caller holds l.mu.
func (l *Locker) search(limit int) deadlock.Search {
	return deadlock.Search{Index: l.waitStates, Owner: ownerOf, Limit: limit}
}

// reportDeadlock reports the cycle that a waiter is part of, once for each cycle. It does not report an
// actor that waits only for itself: that is usually two threads of one program.
func (l *Locker) reportDeadlock(c *attempt.Contender) {
	var snapshots []linkSnapshot
	l.store.View(func(t *znode.Tree, revision int64) {
		n, ok := t.Get(c.Path)
		if !ok || n.Czxid() != c.Token || !n.IsWaiting() || !l.needsCycleSearch(n) {
			return
		}
		cycle, ok := l.findCycle(n, math.MaxInt64)
		if !ok || len(cycle) < 2 || !l.recordCycle(cycle) {
			return
		}
		snapshots = l.snapshotLinks(t, cycle)
		l.publishDeadlock(n, revision, "reported", snapshots)
	})
	if snapshots != nil {
		l.logDeadlock("deadlock detected", blockedActors(snapshots))
	}
}

// recordCycle records a cycle by its newest wait, which closed it. It returns false if the cycle was recorded before.
func (l *Locker) recordCycle(cycle []deadlock.Link) bool {
	var newest Token
	for _, link := range cycle {
		newest = max(newest, Token(link.Waits.Czxid()))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, known := l.deadlockReports.reported[newest]; known {
		return false
	}
	if l.deadlockReports.reported == nil || len(l.deadlockReports.reported) >= maxReportsKept {
		l.deadlockReports.reported = map[Token]struct{}{}
	}
	l.deadlockReports.reported[newest] = struct{}{}
	return true
}

// publishDeadlock counts a cycle and adds an event for it, only at this member. cause is "refused" if the
// request was rejected, or "reported". The event's [EventID] has the tree's current revision and the next free
// index. The other events of that revision come from the quorum's log and have their ids already, so those ids stay
// the same at every member.
func (l *Locker) publishDeadlock(n *znode.Node, revision int64, cause string, snapshots []linkSnapshot) {
	l.Stats.countDeadlock(cause)
	text := describeCycle(blockedActors(snapshots))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events.add(max(revision, l.events.revision), EventDeadlock, n, n.Owner(), time.Now().UnixMilli(), cause, text)
	l.events.publish()
}

// logDeadlock logs a cycle, at most once every logInterval. Each line has the number of cycles that were
// left out since the line before.
func (l *Locker) logDeadlock(message string, cycle []BlockedActor) {
	l.mu.Lock()
	now, suppressed := time.Now(), l.deadlockReports.suppressed
	if now.Before(l.deadlockReports.nextLog) {
		l.deadlockReports.suppressed++
		l.mu.Unlock()
		return
	}
	l.deadlockReports.nextLog, l.deadlockReports.suppressed = now.Add(logInterval), 0
	l.mu.Unlock()
	l.log.Warn(message, "lock", cycle[0].Waits.Name, "session", lease.FormatID(cycle[0].Session), "actors", len(cycle), "cycle", describeCycle(cycle), "left_out", suppressed)
}
