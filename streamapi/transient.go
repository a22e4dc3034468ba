package streamapi

import (
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// An enqueued waiter keeps its place when its stream closes, so that its client can continue at another member. If the
// client has died, the waiter would get the lock in its turn, and block it until the session expires. So clients mark
// the requests of a wait as transient, and the member withdraws such a wait unless its client comes back.

// transientGrace is the time that a client has to attach its session again, after its stream has closed.
const transientGrace = 2 * time.Second

// trackTransientLocked runs just before j is answered. It records a transient wait that goes on without a request:
// until the AWAIT after its ENQUEUE is answered, or because the stream has ended. Any other answer that the client may
// get ends the record, so a grant that was sent is never withdrawn.
func (s *stream) trackTransientLocked(j *job) {
	f := &j.request
	waits := j.answer.Kind == wire.OK && j.answer.State == wire.Waits && len(s.transient) < s.server.limits.MaxWaiting
	goesOn := f.Transient && f.RequestID != "" && (waits || s.ended)
	switch {
	case goesOn && f.Kind == wire.Await:
		s.transient[f.RequestID] = lock.Release{Name: lock.TicketName(f.Ticket), Session: lock.TicketSession(f.Ticket)}
	case goesOn:
		s.transient[f.RequestID] = lock.Release{Name: f.Name, Session: lease.ID(f.Session)}
	case !s.ended:
		delete(s.transient, f.RequestID)
	}
}

// withdrawTransient withdraws the transient waits of a stream that has ended, after transientGrace. sessions are those
// that were attached to it. The waiters of a member that is stopping keep their places.
func (s *stream) withdrawTransient(sessions map[lease.ID]streamSession) {
	srv, waits := s.server, s.transient
	locker, ok := srv.cfg.Service.Locks.(*lock.Locker)
	if !ok || len(waits) == 0 {
		return
	}
	time.AfterFunc(transientGrace, func() {
		for requestID, r := range waits {
			r.RequestID, r.Generation = requestID, sessions[r.Session].generation
			srv.mu.Lock() // after Drain, the locker may be closing
			if r.Generation != 0 && !srv.draining {
				locker.WithdrawInBackground(r)
			}
			srv.mu.Unlock()
		}
	})
}
