package server

import (
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
)

// stallElections is the number of election timeouts after which a member without progress counts as stalled.
const stallElections = 3

// stallLimit returns the time after which a member without progress counts as stalled.
func (c *Config) stallLimit() time.Duration {
	return max(stallElections*c.Election, store.DefaultStallLimit)
}

// currentHealth returns the state that probes report.
func (m *member) currentHealth() httpapi.Health {
	s := m.store.Health()
	h := httpapi.Health{
		Stalled: s.Stalled, Quorum: s.Quorum, LeaderUnreachable: s.LeaderUnreachable, CaughtUp: s.CaughtUp,
		Obstacle: s.Obstacle, StorageFull: s.StorageFull, SlowDisk: s.SlowDisk, Late: s.Late,
		Member: m.cfg.Name, Revision: s.Revision, Lag: s.Lag,
	}
	if h.Stalled { // the calls below could block
		return h
	}
	leader := m.quorum.Leader()
	for _, info := range m.quorum.Members() {
		if info.ID == leader {
			h.Leader = info.Name
		}
	}
	return h
}

// status returns the state for operators.
func (m *member) status() httpapi.Status {
	h := m.currentHealth()
	s := httpapi.Status{
		Member: h.Member, MemberID: hex(m.quorum.ID()), Version: m.cfg.Version, Leader: h.Leader,
		Epoch: int64(m.store.Epoch()), Revision: h.Revision, Locks: m.locks.Len(),
	}
	m.store.View(func(t *znode.Tree, _ int64) { s.Sessions = t.NumSessions() })
	s.Members = m.memberList()
	return s
}

func hex(id uint64) string { return fmt.Sprintf("%016x", id) }

// clusterID returns the cluster's id in hexadecimal. It is empty until the cluster has had its first leader.
func (m *member) clusterID() string {
	if id := m.store.Identity().ID; id != 0 {
		return hex(id)
	}
	return ""
}
