package stream

import (
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lock"
)

// reportWait records that j has begun to wait, and sends the client the position of its ticket in the queue. A wait
// without a queue, such as one for a barrier, has no ticket. A request for several locks begins a new wait for each.
func (s *stream) reportWait(j *job, ticket string) {
	name := ""
	if len(j.request.Names) > 0 {
		name = lock.TicketName(ticket)
	}
	if !s.startWait(j, ticket, name) {
		return
	}
	if ticket != "" {
		s.reportPosition(waitSnapshot{j, j.request.ID, ticket, name, nil})
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sendFrameLocked(&wire.Frame{Kind: wire.Waiting, ID: j.request.ID})
}

// startWait counts j as a waiting request instead of one in progress, and reports whether j may wait. If there are
// too many waits or GOING was sent, it cancels j. If j waits already, startWait only records the new ticket.
func (s *stream) startWait(j *job, ticket, name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	j.queueChanged = nil
	switch {
	case j.waiting:
		j.ticket, j.lockName, j.reportedPosition = ticket, name, -1
	case s.draining:
		j.cancel(errShuttingDown)
	default:
		if err := s.admitWaitLocked(j); err != nil {
			j.cancel(err)
			return false
		}
		j.waiting, j.ticket, j.lockName = true, ticket, name
		s.waitCount++
	}
	return j.waiting
}

// A waitSnapshot identifies a wait while the stream's mutex is not held. Meanwhile the wait may end, and its
// job may be reused for another request.
type waitSnapshot struct {
	job          *job
	id           uint64
	ticket       string
	lockName     string      // the lock that is waited for, if the request names several; else empty
	queueChanged func() bool // see lock.Locker.WatchQueue; nil in the first report of a wait
}

// snapshotWaitLocked returns the wait of j. Most waits end before the first call, and so need no watch of their queue.
func (s *stream) snapshotWaitLocked(j *job) waitSnapshot {
	if j.queueChanged == nil {
		j.queueChanged = s.server.cfg.Service.Locks.WatchQueue(j.ticket)
	}
	return waitSnapshot{j, j.request.ID, j.ticket, j.lockName, j.queueChanged}
}

// maxReportsPerTick limits the changed positions that a stream reports at once. Each hand-over moves all waiters, and
// thousands of reports would delay the next grant, in the writer and in the client.
const maxReportsPerTick = 256

// reportPositions reports changed positions. The waits come from a map, so each tick begins with others.
func (s *stream) reportPositions(waits []waitSnapshot) {
	for sent := 0; len(waits) > 0 && sent < maxReportsPerTick; waits = waits[1:] {
		if w := waits[0]; w.queueChanged() && s.reportPosition(w) {
			sent++
		}
	}
}

// reportPosition sends the client the position of a wait if the client does not know it yet.
func (s *stream) reportPosition(w waitSnapshot) (changed bool) {
	position, holder, ok := s.server.cfg.Service.Locks.QueuePosition(w.ticket)
	if !ok || position == 0 || !s.positionChanged(w, position) { // 0: the waiter holds the lock
		return false
	}
	f := wire.Frame{Kind: wire.Waiting, ID: w.id, Name: w.lockName, Position: int64(position), Ticket: w.ticket, Contenders: []wire.Contender{wireContender(&holder)}}
	f.Ahead, f.ExpectedMS = f.Position, s.server.cfg.Service.Locks.ExpectedWait(w.ticket).Milliseconds()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.positionChangedLocked(w, position) {
		w.job.reportedPosition = position
		s.sendFrameLocked(&f)
	}
	return true
}

// positionChanged reports whether the wait continues and the client does not know this position yet.
func (s *stream) positionChanged(w waitSnapshot, position int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.positionChangedLocked(w, position)
}

func (s *stream) positionChangedLocked(w waitSnapshot, position int) bool {
	return s.inFlight[w.id] == w.job && w.job.ticket == w.ticket && w.job.reportedPosition != position
}
