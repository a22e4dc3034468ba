package quorum

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// VoteOut makes this member ignore the raft messages of a leader, until it knows another leader, ctx ends, or limit has
// passed. If a majority does that at once, it elects another leader. A member that is alone in it only misses entries.
//
// VoteOut does nothing if that member no longer leads, or if the others could not do without it: they must be a majority
// whose disks are fast, and whose large packets reach this member.
func (m *Member) VoteOut(ctx context.Context, leader uint64, limit time.Duration) {
	if m.Leader() != leader || !m.fitMajorityWithout(ctx, leader) || m.Leader() != leader {
		return
	}
	m.log.Warn("ignoring a leader that commits nothing, so that the others can elect another; check its network for lost large packets",
		"leader", hexID(leader))
	m.PausePeer(leader)
	defer m.ResumePeer(leader)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for (m.Leader() == leader || m.Leader() == 0) && clock.Sleep(ctx, m.cfg.Heartbeat) {
	}
}

// fitMajorityWithout reports whether this member and others than leader are a majority that passes the fitness test.
func (m *Member) fitMajorityWithout(ctx context.Context, leader uint64) bool {
	voters := 0
	for _, info := range m.Members() {
		if !info.Learner {
			voters++
		}
	}
	if took, err := m.testWrite(ctx); err != nil || took > slowFsync || m.isLearner() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Election)
	defer cancel()
	fit := 1
	for result := range m.testVoters(ctx, leader, 0) {
		if result.Write <= slowFsync {
			fit++
		}
		if fit > voters/2 {
			return true
		}
	}
	return false
}
