package lock

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/lease"
)

// Changed updates the Locker for one change of the tree, this member's copy of all znodes: it wakes waiters,
// remembers how holds end, and records events. It is part of the store's Observer. The apply loop calls it with the
// tree locked, so it must return quickly.
func (l *Locker) Changed(t *znode.Tree, revision int64, c *znode.Change, e *znode.Effect) {
	l.indexChange(t, c, e.Node)
	if c.Kind != znode.Created && c.Kind != znode.Deleted && c.Kind != znode.DelayStarted && c.Kind != znode.KindSet {
		return
	}
	if l.semaphoreChanged(t, revision, c, e) {
		return
	}
	if e.Node == nil || !e.Node.InQueue() {
		return
	}
	dir, _ := znode.Split(c.Path)
	parent, ok := t.Get(dir)
	if !ok {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trackContended(parent)
	if isSemaphoreQueue(t, dir) { // Curator's clients take a mutex there before they take a permit
		l.semaphoreMutexChanged(parent, c, e.Node)
		return
	}
	switch c.Kind {
	case znode.Created:
		l.contenderJoined(parent, revision, c, e.Node)
	case znode.DelayStarted:
		l.waitStates.RemoveFromSession(parent, e.Node, c.Session)
		l.contenderEnded(parent, revision, c, e.Node, true)
	case znode.Deleted:
		l.contenderLeft(parent, revision, c, e.Node)
	}
}

// The functions up to howEnded run with l.mu locked.

// contenderJoined handles a new contender: a znode in a lock's queue, which holds the lock at once or waits.
// c.Moved is not 0 if an election's hand-over has recreated the znode.
func (l *Locker) contenderJoined(dir *znode.Node, revision int64, c *znode.Change, n *znode.Node) {
	if dir.QueueLen() == 1 {
		l.heldLocks.Set(dir.Path(), struct{}{})
	}
	if c.Moved == 0 {
		l.Stats.observeQueueLength(dir.QueueLen() - 1)
	}
	l.waitStates.Joined(dir, n)
	if c.Token != 0 {
		return // a downgrade: this reader replaces a writer, which is deleted next
	}
	if !n.IsWaiting() {
		l.contenderAcquired(revision, c.Time, n)
		return
	}
	if c.Moved == 0 {
		l.cfg.Usage.BeginWait(n)
		l.events.add(revision, EventWaiting, n, n.Owner(), c.Time, "", "")
	}
}

// contenderLeft handles the deletion of a contender, and finds the contenders that get the lock as a result.
func (l *Locker) contenderLeft(dir *znode.Node, revision int64, c *znode.Change, n *znode.Node) {
	if dir.QueueLen() == 0 {
		l.heldLocks.Delete(dir.Path())
	}
	l.waitStates.Left(dir, n)
	if l.applyHandOver(dir, revision, c, n) {
		return
	}
	held := dir.WouldHold(n)
	reader, downgraded := dir.DowngradedReader(n)
	switch {
	case downgraded: // a downgrade: the hold continues as a reader
		l.wake(n.Path())
		if since, known := l.heldSince[n.Path()]; known { // unknown if the hold began before the tree was rebuilt
			l.heldSince[reader.Path()] = since
			delete(l.heldSince, n.Path())
		}
	case n.Owner() == 0 && n.Kind() == znode.TTL:
		l.wake(n.Path()) // the hold had expired before; this is the end of its lock-delay
	default:
		l.contenderEnded(dir, revision, c, n, held || c.SideEffect && c.Note == znode.DisplacedNote)
	}
	switch {
	case !n.Shared():
		for next := range dir.HoldersAfter(n) {
			if next != reader { // after a downgrade, the reader only continues its hold
				l.contenderAcquired(revision, c.Time, next)
			}
		}
	case held:
		// n was a reader. A writer gets the lock only after the last reader.
		for next := range dir.Holders() {
			if next.Shared() {
				break
			}
			l.contenderAcquired(revision, c.Time, next)
		}
	}
}

// contenderEnded handles the end of a hold or, if held is false, of a wait.
func (l *Locker) contenderEnded(dir *znode.Node, revision int64, c *znode.Change, n *znode.Node, held bool) {
	session, kind, cause := l.recordEnd(c, n)
	if !held {
		l.cfg.Usage.EndWait(n, c.Time)
		l.events.add(revision, EventLeft, n, session, c.Time, cause, c.Note)
		return
	}
	l.recordHoldTime(c, n)
	if kind == EventLost {
		l.Stats.countLost(cause)
		l.groupOf(dir.Path()).countLost(cause)
		l.notifyLost(dir.Path(), session, c, n, cause)
	}
	l.events.add(revision, kind, n, session, c.Time, cause, c.Note)
}

// recordEnd wakes the callers that wait for the contender n, and records how it ended. It returns the contender's
// session and the results of howEnded.
func (l *Locker) recordEnd(c *znode.Change, n *znode.Node) (session lease.ID, kind EventKind, cause string) {
	l.wake(n.Path())
	session = n.Owner()
	if c.Kind == znode.DelayStarted {
		session = c.Session // the session has expired, and the znode remains without it for the lock-delay
	}
	kind, cause = howEnded(c, session)
	l.ended.add(n, session, kind, cause, c.Note)
	return session, kind, cause
}

// notifyLost notifies all subscribers of a lost hold of the lock or semaphore at path.
func (l *Locker) notifyLost(path string, session lease.ID, c *znode.Change, n *znode.Node, cause string) {
	if c.Session == session && c.Note == znode.ForcedCloseNote {
		return // the client is notified of the session's end, and reports its holds as lost with the cause "closed"
	}
	for _, sub := range l.subscribers {
		sub.HoldLost(session, &HoldLostError{Name: lockName(path), Token: Token(n.Czxid()), Cause: cause, Reason: c.Note})
	}
}

func (l *Locker) recordHoldTime(c *znode.Change, n *znode.Node) {
	if since, ok := l.heldSince[n.Path()]; ok {
		delete(l.heldSince, n.Path())
		d := time.Duration(c.Time-since) * time.Millisecond
		l.Stats.observeHold(d)
		dir, _ := znode.Split(n.Path())
		l.groupOf(dir).observeHold(d)
		l.holdTimes.add(dir, d)
	}
}

func (l *Locker) contenderAcquired(revision, at int64, n *znode.Node) {
	l.heldSince[n.Path()] = at
	waited := time.Duration(at-n.Stat().Ctime) * time.Millisecond
	l.Stats.observeWait(waited)
	l.groupOf(n.Parent().Path()).observeWait(waited)
	l.cfg.Usage.EndWait(n, at)
	l.events.add(revision, EventAcquired, n, n.Owner(), at, "", "")
	l.wake(n.Path())
}

// wake notifies the callers that wait for the contender at path.
func (l *Locker) wake(path string) {
	if w := l.signals[path]; w != nil {
		w.changedAt = clock.Boot()
		close(w.changed)
		delete(l.signals, path)
	}
}

// howEnded returns how a contender of the session ended: EventReleased if the session's own client released it
// or closed the session. Otherwise it returns EventLost with the cause for a [HoldLostError].
func howEnded(c *znode.Change, session lease.ID) (EventKind, string) {
	switch {
	case c.Expired:
		return EventLost, "expired"
	case c.Session == session && c.Note != attempt.ForeignNote && c.Note != znode.ForcedCloseNote:
		return EventReleased, ""
	case c.Note != "" || c.Session == 0: // a forced release belongs to no session
		return EventLost, "forced"
	}
	return EventLost, "deleted"
}

// Applied publishes the events of a revision once all its changes are applied.
func (l *Locker) Applied(*znode.Tree, int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events.publish()
}

// Rebuilt replaces the Locker's state after the tree was rebuilt. revision is that of the tree's last
// change. All waiting callers check the tree again, and earlier events are dropped.
func (l *Locker) Rebuilt(t *znode.Tree, revision int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for path := range l.signals {
		l.wake(path)
	}
	clear(l.heldSince)
	clear(l.contended)
	l.rebuiltAt = time.Now().UnixMilli()
	l.heldLocks.Clear()
	l.semaphoresUsed.Clear()
	clear(l.waitStates)
	l.holdTimes.reset()
	l.permits = newPermitHolds()
	l.recipes = recipeIndex{}
	for n := range t.All() {
		if !n.InQueue() {
			l.recipes.update(t, n)
		}
		if n.QueueLen() > 0 {
			l.trackContended(n)
		}
		if n.QueueLen() > 0 && !isSemaphoreQueue(t, n.Path()) {
			l.heldLocks.Set(n.Path(), struct{}{})
			l.waitStates.AddQueue(n)
		}
		if _, isPermit, _ := parseSemaphorePath(n.Path()); isPermit {
			l.permits.add(n)
		}
	}
	l.events.tree, l.ended.tree = t, t
	l.events.reset(revision, t.Zxid() == 0)
	for _, sub := range l.subscribers {
		sub.Rebuilt()
	}
}
