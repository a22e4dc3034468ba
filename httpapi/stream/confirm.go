package stream

import (
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// endedHolds returns those of a keepalive's holds that have ended for certain. If the member has reported such an
// end, the report is already queued. A session that has ended is no longer attached, so its holds need the right to read.
func (s *stream) endedHolds(holds []wire.HoldID) (ended []wire.HoldID) {
	if len(holds) == 0 {
		return nil
	}
	own := make([]lock.HoldID, 0, len(holds))
	for _, h := range holds {
		if _, err := s.generation(h.Session); err == nil || s.server.cfg.Service.Accounts.Allows(s.client, znode.Viewer, h.Name) {
			own = append(own, lock.HoldID{Session: lease.ID(h.Session), Name: h.Name, Token: lock.Token(h.Token)})
		}
	}
	for _, h := range s.server.cfg.Service.Locks.EndedAmong(own) {
		ended = append(ended, wire.HoldID{Session: uint64(h.Session), Name: h.Name, Token: int64(h.Token)})
	}
	return ended
}
