package streamapi

import (
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// endedHolds returns those of a keepalive's holds that have ended for certain. It ignores the holds of sessions that
// are not attached to this stream. If the member has reported the end of such a hold, the report is already queued.
func (s *stream) endedHolds(holds []wire.HoldID) (ended []wire.HoldID) {
	locker, ok := s.server.cfg.Service.Locks.(*lock.Locker)
	if !ok || len(holds) == 0 {
		return nil
	}
	own := make([]lock.HoldID, 0, len(holds))
	s.mu.Lock()
	for _, h := range holds {
		if _, attached := s.sessions[lease.ID(h.Session)]; attached {
			own = append(own, lock.HoldID{Session: lease.ID(h.Session), Name: h.Name, Token: lock.Token(h.Token)})
		}
	}
	s.mu.Unlock()
	for _, h := range locker.EndedAmong(own) {
		ended = append(ended, wire.HoldID{Session: uint64(h.Session), Name: h.Name, Token: int64(h.Token)})
	}
	return ended
}
