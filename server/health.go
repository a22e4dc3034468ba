package server

import (
	"context"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi"
	"github.com/lockkeeper/lockkeeper/znode"
)

const (
	healthInterval = 500 * time.Millisecond
	healthTimeout  = 2 * time.Second // a quorum that does not answer within this time counts as unreachable
	maxHealthyLag  = 5000            // a member that has this many revisions to apply no longer counts as caught up
)

// watchQuorum checks every healthInterval whether the quorum answers, until ctx ends.
func (m *member) watchQuorum(ctx context.Context) {
	tick := time.NewTicker(healthInterval)
	defer tick.Stop()
	for {
		check, cancel := context.WithTimeout(ctx, healthTimeout)
		m.quorumAnswers.Store(m.store.CheckQuorum(check) == nil)
		cancel()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// currentHealth returns the state that probes report.
func (m *member) currentHealth() httpapi.Health {
	if m.progress.Stalled() { // the calls below could block
		return httpapi.Health{Stalled: true, Member: m.cfg.Name, Revision: m.lastRevision.Load()}
	}
	h := httpapi.Health{
		Quorum: m.quorumAnswers.Load(), LeaderUnreachable: m.store.LeaderSilent(), StorageFull: m.store.DiskFull(),
		Member: m.cfg.Name, Revision: m.store.Revision(), Lag: m.store.Lag(), SlowDisk: m.quorum.HandedOver(),
	}
	h.CaughtUp = m.store.CaughtUp() && h.Lag < maxHealthyLag && !m.behind.Load()
	leader := m.quorum.Leader()
	for _, info := range m.quorum.Members() {
		if info.ID == leader {
			h.Leader = info.Name
		}
	}
	if leader == 0 {
		h.Quorum = false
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
