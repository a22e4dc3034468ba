package stream

import (
	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lock"
)

// fillHold copies a hold, or a place in the queue, to the answer for the client that it belongs to.
func fillHold(j *job, h lock.Hold) {
	f := &j.answer
	f.State, f.Token, f.Position = wireState(h.State), int64(h.Token), int64(h.Position)
	f.SinceMS, f.TTLMS = unixMillis(h.Since), h.TTL.Milliseconds()
	f.Revision, f.RepeatedRequest, f.Permits = h.Revision, h.Repeated, int64(h.Permits)
	f.Mode = string(h.Mode)
	if h.Count > 1 {
		f.Count = int64(h.Count)
	}
	f.Ahead, f.ExpectedMS = f.Position, h.ExpectedWait.Milliseconds()
}

// fillPlace is fillHold for a place in the queue, which has a ticket.
func fillPlace(j *job, h lock.Hold) {
	fillHold(j, h)
	j.answer.Ticket = h.Ticket
}

// fillAwaited is fillHold for AWAIT, whose request has only a ticket.
func fillAwaited(j *job, h lock.Hold) {
	fillHold(j, h)
	j.answer.Name, j.answer.Session, j.answer.Ticket = h.Name, uint64(h.Session), j.request.Ticket
}

func fillRelease(j *job, d lock.ReleaseResult) {
	a := &j.answer
	a.Name, a.Token, a.Revision, a.RepeatedRequest, a.Count = d.Name, int64(d.Token), d.Revision, d.Repeated, int64(d.Count)
}

// fillHolds puts the holds of an ACQUIRE_ALL into the answer's field Contenders, sorted by the locks' names.
func fillHolds(j *job, holds []lock.Hold) {
	a := &j.answer
	a.State, a.TTLMS, a.Mode = wire.Held, holds[0].TTL.Milliseconds(), string(j.in.Mode)
	for i := range holds {
		h := &holds[i]
		a.Contenders = append(a.Contenders, wire.Contender{Token: int64(h.Token), State: wireState(h.State), SinceMS: unixMillis(h.Since), Znode: h.Znode})
		a.Names = append(a.Names, h.Name)
		a.Revision = max(a.Revision, h.Revision)
		a.RepeatedRequest = a.RepeatedRequest || h.Repeated
	}
}

func fillAllReleased(j *job, results []lock.ReleaseResult) {
	a := &j.answer
	for _, d := range results {
		a.Contenders = append(a.Contenders, wire.Contender{Token: int64(d.Token)})
		a.Names = append(a.Names, d.Name)
		a.Revision = max(a.Revision, d.Revision)
	}
}

func fillQueue(j *job, q lock.Queue) {
	j.answer.Name, j.answer.Total, j.answer.Revision = q.Name, int64(q.Total), q.Revision
	j.answer.Contenders = j.stream.wireContenders(q.Contenders)
}

func fillFence(j *job, f lock.Fence) {
	j.answer.Name, j.answer.Token, j.answer.Revision = f.Name, int64(f.Token), f.Revision
}

func fillSemaphore(j *job, v lock.Semaphore) {
	a := &j.answer
	a.Name, a.PermitLimit, a.InUse, a.Revision = v.Name, int64(v.Limit), int64(v.InUse), v.Revision
	a.Total, a.Waiters = int64(v.Holding+v.Waiting), int64(v.Waiting)
	a.Contenders = j.stream.wireContenders(append(v.Holders, v.Waiters...))
}

func fillLimit(j *job, set lock.LimitSet) {
	j.answer.Name, j.answer.PermitLimit, j.answer.Revision = set.Name, int64(set.Limit), set.Revision
}

func fillRevision(j *job, revision int64) { j.answer.Revision = revision }

// wireContenders converts the holders and waiters in list, as many as contentLimit allows, but at least one.
func (s *stream) wireContenders(list []lock.Contender) []wire.Contender {
	room := s.contentLimit()
	var made []wire.Contender
	for i := range list {
		c := &list[i]
		// Numbers, tags and lengths take at most 100 bytes, plus 12 for each metadata pair.
		room -= 100 + len(c.Owner) + len(c.Value) + len(c.Reason) + len(c.Protocol) + len(c.Znode) + service.PairsSize(c.Metadata) + 12*len(c.Metadata)
		if room < 0 && i > 0 {
			break
		}
		made = append(made, wireContender(c))
	}
	return made
}

// wireContender converts a holder or waiter to the form that all clients see.
func wireContender(c *lock.Contender) wire.Contender {
	value := c.Value
	if value == c.Owner {
		value = "" // both are the data of a ZooKeeper client's znode: send it once
	}
	return wire.Contender{
		Value: value, Priority: c.Priority,
		Token: int64(c.Token), Session: uint64(c.Session), State: wireState(c.State), Position: int64(c.Position),
		Owner: c.Owner, Reason: c.Reason, Metadata: c.Metadata, Door: c.Protocol,
		EnqueuedMS: unixMillis(c.Enqueued), SinceMS: unixMillis(c.Since), Znode: c.Znode, Permits: int64(c.Permits),
		Mode: string(c.Mode), RestsUntilMS: unixMillis(c.DelayedUntil), SinceUnknown: c.SinceUnknown,
		Ahead: int64(c.Position), ExpectedMS: c.ExpectedWait.Milliseconds(),
	}
}

func wireState(s lock.State) wire.State {
	switch s {
	case lock.Held:
		return wire.Held
	case lock.Waiting:
		return wire.Waits
	case lock.Delayed:
		return wire.Rests
	}
	return 0
}
