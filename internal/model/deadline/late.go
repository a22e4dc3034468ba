package deadline

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/lifetime"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// LateAfter returns after how long without a keepalive a session with this TTL is late: two thirds of the TTL.
// Clients send a keepalive after each third, so one more lost keepalive can end a late session.
func LateAfter(ttl time.Duration) time.Duration { return ttl / 3 * 2 }

// A session can be late only if its client has sent keepalives for at least TTL/renewalDivisor, and the session is
// older than its TTL. So clients that never renew their sessions, such as short scripts, are not reported.
const renewalDivisor = 3

// lateSlot is the precision with which late sessions are found.
const lateSlot = 100 * time.Millisecond

// A Late describes the late sessions at one moment. It leaves out empty sessions; see [Set.SetEmpty].
type Late struct {
	Members  []MemberSessions // first the sessions without a connection, then each member that serves or has served sessions
	Sessions []LateSession    // the sessions that have been late for the longest time
}

// A MemberSessions counts the sessions that are attached to connections of one member.
type MemberSessions struct {
	Member     uint64 // id; 0: the sessions that are attached to no connection, like those of REST clients
	Open, Late int
}

// A LateSession is a session that is late.
type LateSession struct {
	ID     znode.SessionID
	Member uint64        // as in a MemberSessions
	Silent time.Duration // time since its last keepalive
	TTL    time.Duration
}

// lateSessions knows which sessions are late. Like the heap of a [Set], it is not updated by most keepalives, which
// change only lastKeepAlive. It examines a session again when the session could be late. It needs no exact order,
// so it groups sessions in time slots of length lateSlot instead of a second heap. Sessions that end within their
// first TTL, like those of most locks, never get into a slot.
type lateSessions struct {
	slots   map[int64][]*entry // sessions by the slot in which they may be late; an entry is outdated if entry.slot differs from its key
	next    int64              // the first slot that check has not examined
	late    []*entry           // in the order in which they became late; nil: no longer late
	count   int                // number of late sessions, including empty ones
	members []MemberSessions   // by entry.member
}

// reset removes all sessions.
func (l *lateSessions) reset(now time.Duration) {
	*l = lateSessions{slots: map[int64][]*entry{}, next: int64(now / lateSlot), members: []MemberSessions{{}}}
}

// leaderPaused handles a pause of the leader, in which it received no keepalives. After a long pause, the client must prove
// again that it sends keepalives.
func (l *lateSessions) leaderPaused(e *entry, gap time.Duration) {
	isLong := gap > e.ttl/renewalDivisor
	if isLong {
		e.slot, e.unproven = 0, true
	}
	if e.lateIndex != 0 {
		l.removeLate(e)
		if !isLong {
			l.watch(e)
		}
	}
}

// opened records a new session.
func (l *lateSessions) opened(e *entry, s *znode.Session) {
	e.reserved = lifetime.IsReservation(s.Labels)
	l.add(e, s.Owner.Member)
}

// add counts a session at a member.
func (l *lateSessions) add(e *entry, member uint64) {
	e.member = l.indexOf(member)
	l.tally(e, 1, 0)
}

// tally adds to the counts of a session's member, unless the session is empty.
func (l *lateSessions) tally(e *entry, open, late int) {
	if !e.empty {
		l.members[e.member].Open += open
		l.members[e.member].Late += late
	}
}

// move counts a session at the member that serves it now.
func (l *lateSessions) move(e *entry, member uint64) {
	if l.members[e.member].Member == member {
		return
	}
	if e.lateIndex != 0 {
		l.resumed(e) // no longer late at the old member; without a keepalive, check finds it late at the new one
	}
	l.tally(e, -1, 0)
	l.add(e, member)
}

func (l *lateSessions) indexOf(member uint64) uint16 {
	for i := range l.members {
		if l.members[i].Member == member {
			return uint16(i)
		}
	}
	if len(l.members) > 1000 { // limit the list: it keeps members that were replaced since this member began to lead
		return 0 // count the session as one without a connection
	}
	l.members = append(l.members, MemberSessions{Member: member})
	return uint16(len(l.members) - 1)
}

// remove forgets a session that has ended.
func (l *lateSessions) remove(e *entry) {
	l.removeLate(e)
	e.slot = 0
	l.tally(e, -1, 0)
}

func (l *lateSessions) removeLate(e *entry) {
	if e.lateIndex == 0 {
		return
	}
	l.late[e.lateIndex-1] = nil
	e.lateIndex = 0
	l.count--
	l.tally(e, 0, -1)
}

// extended is called when Due finds that later keepalives have extended the session. It starts to watch the session if the
// last keepalive came at least a third of the TTL after the keepalive from which e.due was computed. After a long
// pause of the leader, the first call only clears e.unproven.
func (l *lateSessions) extended(e *entry) {
	before := e.due - e.ttl - Grace(e.ttl) // the last keepalive when e.due was set
	switch {
	case e.reserved, e.slot != 0, e.lateIndex != 0:
	case e.unproven:
		e.unproven = false // the next call will show whether the client sends keepalives
	case e.lastKeepAlive-before >= e.ttl/renewalDivisor:
		l.watch(e)
	}
}

// watch puts a session into the slot in which it would become late without another keepalive.
func (l *lateSessions) watch(e *entry) {
	slot := max(int64((e.lastKeepAlive+LateAfter(e.ttl))/lateSlot)+1, l.next)
	if uint32(slot) == 0 {
		slot++
	}
	l.slots[slot] = append(l.slots[slot], e)
	e.slot = uint32(slot)
}

// check examines the sessions that may be late by now.
func (l *lateSessions) check(now time.Duration) {
	for current := int64(now / lateSlot); l.next <= current; {
		slot, list := uint32(l.next), l.slots[l.next]
		delete(l.slots, l.next)
		l.next++
		for _, e := range list {
			if e.slot != slot {
				continue // it has ended, or is in another slot by now
			}
			if e.slot = 0; e.ttl < 0 {
				continue // it is ending
			}
			if e.lastKeepAlive+LateAfter(e.ttl) > now {
				l.watch(e)
				continue
			}
			l.late = append(l.late, e)
			e.lateIndex = int32(len(l.late))
			l.count++
			l.tally(e, 0, 1)
		}
	}
}

// resumed handles the keepalive of a late session.
func (l *lateSessions) resumed(e *entry) {
	l.removeLate(e)
	l.watch(e)
}

// compact removes the gaps in late if they are many.
func (l *lateSessions) compact() {
	if len(l.late) <= 2*l.count {
		return
	}
	kept := l.late[:0]
	for _, e := range l.late {
		if e != nil {
			kept = append(kept, e)
			e.lateIndex = int32(len(kept))
		}
	}
	clear(l.late[len(kept):])
	l.late = kept
}

// SetEmpty records whether a session has no ephemeral znode. Such a session has nothing to lose, and healthy programs let it
// expire, so Late leaves it out. Its deadline does not change. Takeover and Opened add sessions as not empty.
func (d *Set) SetEmpty(id znode.SessionID, empty bool) {
	e := d.sessions[id]
	if e == nil {
		return
	}
	late := 0
	if e.lateIndex != 0 {
		late = 1
	}
	d.late.tally(e, -1, -late)
	e.empty = empty
	d.late.tally(e, 1, late)
}

// CheckLate finds the sessions that are late by now. The leader calls it every 100 ms or so, so that each call has little
// to do.
func (d *Set) CheckLate(now time.Duration) { d.late.check(now) }

// Late returns the late sessions that CheckLate has found, at most limit of them.
func (d *Set) Late(now time.Duration, limit int) Late {
	l := &d.late
	l.compact()
	result := Late{Members: append([]MemberSessions(nil), l.members...)}
	for _, e := range l.late {
		if len(result.Sessions) == limit {
			break
		}
		if e != nil && !e.empty {
			result.Sessions = append(result.Sessions, LateSession{ID: e.id, Member: l.members[e.member].Member, Silent: now - e.lastKeepAlive, TTL: e.ttl})
		}
	}
	return result
}
