// Package deadline records the last keepalive of each session and finds overdue sessions. It does no
// I/O and reads no clock: callers pass the time, as the duration since any fixed moment.
package deadline

import (
	"container/heap"
	"iter"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

const maxGrace = time.Second

// Grace returns how long after its TTL a silent session expires: a sixth of the TTL, at most a
// second. A ZooKeeper client may notice a lost connection only at its timeout. The grace covers short
// network delays and pauses of the client, so that the client notices before its session expires. After a longer
// pause, the client may notice too late.
func Grace(ttl time.Duration) time.Duration { return min(ttl/6, maxGrace) }

// A Set decides which sessions are overdue while its member leads. It is not safe for concurrent use.
//
// A keepalive costs one map access and does not change the heap. So a session's deadline in the heap
// may be too early. Due corrects such a deadline when it is reached.
type Set struct {
	rules    rule.Set // all, except in the simulation in internal/store/replication
	sessions map[znode.SessionID]*entry
	queue    deadlineHeap
	// OnOverdue, if not nil, is called with the time between a session's deadline and its detection as
	// overdue.
	OnOverdue func(time.Duration)

	late lateSessions // see Late
}

// An entry is the state of one session. Points in time are as in the package comment.
type entry struct {
	id            znode.SessionID
	lastKeepAlive time.Duration // from when the TTL counts: the last keepalive, a takeover, or later after Shift
	heard         time.Duration // when the last keepalive really arrived or, with inherited, the time of the takeover
	ttl           time.Duration // the TTL in the tree when last read; negative: see Moved
	due           time.Duration // when Due checks the session; never later than its real deadline
	index         int32         // index in the heap; -1: not in it
	closing       bool          // Due has returned the session, so keepalives no longer count
	inherited     bool          // no keepalive has arrived since the takeover

	// These fields belong to lateSessions.
	reserved  bool   // the session is that of a reservation, so it is never late
	empty     bool   // the session has no ephemeral znode, so it is neither counted nor reported
	unproven  bool   // the leader has had a long pause since Due last examined this session
	member    uint16 // index in lateSessions.members
	lateIndex int32  // index in lateSessions.late, from 1; 0: it is not late
	slot      uint32 // the low bits of its key in lateSessions.slots; 0: it is in no slot
}

// New returns an empty Set. Production code passes [rule.All].
func New(rules rule.Set) *Set {
	d := &Set{rules: rules, sessions: map[znode.SessionID]*entry{}}
	d.late.reset(0)
	return d
}

func (d *Set) grace(ttl time.Duration) time.Duration {
	if d.rules.Off(rule.AddGrace) {
		return 0
	}
	return Grace(ttl)
}

// Takeover replaces all sessions, when this member becomes the leader. The last keepalive of each
// session is set to now.
func (d *Set) Takeover(now time.Duration, sessions iter.Seq[*znode.Session]) {
	old := d.sessions
	d.sessions = make(map[znode.SessionID]*entry, len(old))
	d.queue = d.queue[:0]
	d.late.reset(now)
	for s := range sessions {
		e := &entry{id: s.ID, lastKeepAlive: now, heard: now, inherited: true, ttl: s.TTL}
		d.late.opened(e, s)
		if o := old[s.ID]; o != nil && d.rules.Off(rule.ResetKeepAlives) {
			e.lastKeepAlive = o.lastKeepAlive
		}
		if o := old[s.ID]; o != nil && d.rules.Off(rule.ForgetClosingMarks) && o.closing {
			e.lastKeepAlive = o.lastKeepAlive
		}
		d.sessions[s.ID] = e
		d.push(e)
	}
}

func (d *Set) push(e *entry) {
	e.due = e.lastKeepAlive + e.ttl + d.grace(e.ttl)
	heap.Push(&d.queue, e)
}

// KeepAlive records a keepalive. If the session is unknown, closing or ended, it records nothing and
// returns false.
func (d *Set) KeepAlive(id znode.SessionID, now time.Duration) bool {
	e := d.sessions[id]
	if e == nil || e.closing && d.rules.On(rule.IgnoreClosingSessions) || e.ttl < 0 && d.rules.On(rule.RejectEndedSessions) {
		return false
	}
	e.lastKeepAlive = max(e.lastKeepAlive, now)
	e.heard, e.inherited = max(e.heard, now), false
	if e.lateIndex != 0 {
		d.late.resumed(e)
	}
	return true
}

// Opened adds a session after the tree has applied its opening, which counts as a keepalive at now.
func (d *Set) Opened(s *znode.Session, now time.Duration) {
	if d.sessions[s.ID] != nil {
		return // Takeover has found it in the tree already
	}
	e := &entry{id: s.ID, lastKeepAlive: now, heard: now, ttl: s.TTL}
	d.late.opened(e, s)
	d.sessions[s.ID] = e
	d.push(e)
}

// Moved updates a session's TTL after the tree has applied a change of the session, such as its
// attachment to another connection. A negative TTL means that the session has ended, but has so many ephemeral
// znodes that further batches of changes must delete the rest. Such a session is due at once, and is due again
// after each batch until it is closed.
func (d *Set) Moved(s *znode.Session) {
	e := d.sessions[s.ID]
	if e == nil {
		return
	}
	d.late.move(e, s.Owner.Member)
	if e.ttl == s.TTL || d.rules.Off(rule.UseNewTTL) {
		return
	}
	e.ttl = s.TTL
	if e.index >= 0 {
		heap.Remove(&d.queue, int(e.index))
	}
	if e.ttl < 0 {
		e.closing = false
	}
	if !e.closing {
		d.push(e)
	}
}

// Closed removes a session after the tree has applied its close.
func (d *Set) Closed(id znode.SessionID) {
	e := d.sessions[id]
	if e == nil {
		return
	}
	delete(d.sessions, id)
	d.late.remove(e)
	if e.index >= 0 {
		heap.Remove(&d.queue, int(e.index))
	}
}

// Due returns up to limit overdue sessions and marks them as closing. ttl returns a session's TTL
// in the tree, which decides the deadline, or false if the tree does not have the session.
func (d *Set) Due(now time.Duration, limit int, ttl func(znode.SessionID) (time.Duration, bool)) []znode.SessionID {
	var due []znode.SessionID
	for d.Overdue(now) && len(due) < limit {
		e := heap.Pop(&d.queue).(*entry)
		t, ok := ttl(e.id)
		if !ok {
			delete(d.sessions, e.id)
			d.late.remove(e)
			continue
		}
		if d.rules.On(rule.UseNewTTL) {
			e.ttl = t
		}
		end := e.lastKeepAlive + e.ttl + d.grace(e.ttl)
		if end > now {
			d.late.extended(e)
			d.push(e)
			continue
		}
		e.closing = true
		due = append(due, e.id)
		if d.OnOverdue != nil && e.ttl >= 0 {
			d.OnOverdue(now - end)
		}
	}
	return due
}

// Overdue reports whether Due may return a session.
func (d *Set) Overdue(now time.Duration) bool {
	return len(d.queue) > 0 && d.queue[0].due <= now
}

// Reopen removes the closing marks of sessions whose close was not committed or needs another batch, so that
// Due returns them again.
func (d *Set) Reopen(ids []znode.SessionID) {
	for _, id := range ids {
		if e := d.sessions[id]; e != nil && e.closing {
			e.closing = false
			d.push(e)
		}
	}
}

// Shift moves every last keepalive forward by gap, at most to now. The leader calls it after a gap
// in which it could not receive keepalives.
func (d *Set) Shift(gap, now time.Duration) {
	for _, e := range d.sessions {
		e.lastKeepAlive = max(e.lastKeepAlive, min(e.lastKeepAlive+gap, now))
		d.late.leaderPaused(e, gap)
	}
}

// Len returns the number of sessions known.
func (d *Set) Len() int { return len(d.sessions) }

// A deadlineHeap orders sessions by due, the earliest first.
type deadlineHeap []*entry

func (h deadlineHeap) Len() int           { return len(h) }
func (h deadlineHeap) Less(i, j int) bool { return h[i].due < h[j].due }
func (h deadlineHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = int32(i), int32(j)
}

// Push implements [heap.Interface].
func (h *deadlineHeap) Push(x any) {
	e := x.(*entry)
	e.index = int32(len(*h))
	*h = append(*h, e)
}

// Pop implements [heap.Interface].
func (h *deadlineHeap) Pop() any {
	old := *h
	e := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	e.index = -1
	return e
}
