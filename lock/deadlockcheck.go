package lock

import (
	"fmt"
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

// logInterval is the minimum time between two log lines about deadlocks.
const logInterval = time.Second

// deadlockReports limits the log lines about deadlocks. The Locker's mutex guards it.
type deadlockReports struct {
	nextLog    time.Time // the next log line is allowed at this time
	suppressed int       // log lines left out since the last one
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
		cycle, ok := l.findCycle(t, n, n.Czxid())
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

func (l *Locker) needsCycleSearch(n *znode.Node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waitStates.NeedsSearch(n)
}

// findCycle searches for a cycle through n's wait. It ignores waits with a czxid above newest. A search that
// reaches Config.DeadlockSearch finds no cycle and is counted as "unknown".
func (l *Locker) findCycle(t *znode.Tree, n *znode.Node, newest int64) ([]deadlock.Link, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	search := l.search(t, l.cfg.DeadlockSearch)
	if !attempt.IsObject(n.Data()) { // a bare value does not show that its request refuses deadlocks
		search.Standby = func(other *znode.Node) bool { return other != n && isStandby(t, other) }
	}
	cycle, complete := search.Cycle(n, newest)
	if !complete {
		l.Stats.countDeadlock("unknown")
	}
	return cycle, cycle != nil
}

// search returns a search for deadlocks that examines up to limit contenders. The caller holds l.mu.
func (l *Locker) search(t *znode.Tree, limit int) deadlock.Search {
	standby := func(n *znode.Node) bool { return isStandby(t, n) }
	return deadlock.Search{Index: l.waitStates, Owner: ownerOf, Standby: standby, Limit: limit}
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
