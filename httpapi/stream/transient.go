package stream

import (
	"maps"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// An enqueued waiter keeps its place when its stream closes, so that its client can continue at another member. If the
// client has died, the waiter would get the lock in its turn, and block it until the session expires. So clients mark
// the requests of a wait as transient, and the member withdraws such a wait unless its client comes back.

// A pausedWait is a transient wait that has no request in progress.
type pausedWait struct {
	session      lease.ID
	name, ticket string
}

func isTransient(f *wire.Frame) bool { return f.Transient && f.RequestID != "" }

// pauseTransientLocked runs just before j is answered. It records a transient wait that goes on without a request: after
// its ENQUEUE, after an error that the client may retry, or because the stream has ended.
func (s *stream) pauseTransientLocked(j *job) {
	f, answer := &j.request, &j.answer
	if !isTransient(f) {
		return
	}
	goesOn := answer.Kind == wire.OK && answer.State == wire.Waits || answer.Kind == wire.Error && answer.RetryMS > 0
	isFull := len(s.paused) >= s.server.limits.MaxWaiting
	if !s.ended && (!goesOn || isFull) {
		return
	}
	if f.Kind == wire.Await {
		s.paused[f.RequestID] = pausedWait{lock.TicketSession(f.Ticket), lock.TicketName(f.Ticket), f.Ticket}
	} else {
		s.paused[f.RequestID] = pausedWait{lease.ID(f.Session), f.Name, answer.Ticket}
	}
}

// resumeTransientLocked forgets the paused wait that a new request continues or ends. The answer may be the grant, which
// must then never be withdrawn.
func (s *stream) resumeTransientLocked(f *wire.Frame) {
	delete(s.paused, f.RequestID)
	if f.Kind == wire.Await && !isTransient(f) {
		maps.DeleteFunc(s.paused, func(_ string, w pausedWait) bool { return w.ticket == f.Ticket })
	}
}

// withdrawTransient withdraws the transient waits of a stream that has ended, after acquire.ReconnectGrace. sessions are those
// that were attached to it. The waiters of a member that is stopping keep their places.
func (s *stream) withdrawTransient(sessions map[lease.ID]streamSession) {
	srv, waits := s.server, s.paused
	if len(waits) == 0 {
		return
	}
	srv.serving.Go(func() {
		var waiting []lease.ID
		for _, w := range waits {
			waiting = append(waiting, w.session)
		}
		if !srv.cfg.Service.Locks.AwaitSessions(srv.running, acquire.ReconnectGrace, waiting) {
			return
		}
		for requestID, w := range waits {
			r := lock.Release{Name: w.name, Session: w.session, RequestID: requestID, Generation: sessions[w.session].generation}
			srv.mu.Lock() // after Drain, the locker may be closing
			if r.Generation != 0 && !srv.draining {
				srv.cfg.Service.Locks.WithdrawInBackground(r)
			}
			srv.mu.Unlock()
		}
	})
}
