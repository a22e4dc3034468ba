package quorum

import (
	"context"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// VoteOut makes the followers elect another leader, if a majority of the voters calls it at the same time. They ignore
// the leader's raft messages until they know another leader, or for a few election timeouts. They must pass the fitness
// test, or they could do no better.
//
// After each search for that majority, VoteOut calls stalls, which should take a moment. It returns if stalls reports
// false, or that member no longer leads. Calls must not overlap.
func (m *Member) VoteOut(ctx context.Context, leader uint64, stalls func() bool) {
	m.suspect.Store(leader)
	defer m.suspect.Store(0)
	for m.Leader() == leader && ctx.Err() == nil {
		majority := m.majoritySuspects(ctx, leader)
		if !stalls() { // also with a majority: the fault may have ended since its members last asked
			return
		}
		if majority && m.Leader() == leader {
			m.ignore(ctx, leader)
			return
		}
	}
}

// majoritySuspects reports whether a majority of the voters, with this member, suspects the leader and is fit.
func (m *Member) majoritySuspects(ctx context.Context, leader uint64) bool {
	voters := 0
	for _, info := range m.Members() {
		if !info.Learner {
			voters++
		}
	}
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Election)
	defer cancel()
	agreeing := 1
	for result := range m.testVoters(ctx, fitnessTest{Suspect: leader}) {
		if result.Write <= health.SlowFsync {
			agreeing++
		}
		if agreeing > voters/2 {
			took, err := m.TestWrite()
			return err == nil && took <= health.SlowFsync && !m.isLearner()
		}
	}
	return false
}

// ProbeLeader reports whether that member leads, and large packets to it are lost. [Member.ReadPacketLoss] then has the loss, and
// the verdict on this member's health begins a VoteOut. So call it only after a follower has long waited for the leader.
//
// Concurrent calls share one probe, which has the context of the first.
func (m *Member) ProbeLeader(ctx context.Context, leader uint64) (lost bool) {
	result, _, _ := m.probes.Do(hexID(leader), func() (any, error) {
		lost := m.Leader() == leader && m.LosesLargePackets(ctx, leader)
		if lost {
			m.packetLoss.Store(&health.PacketLoss{Leader: leader, At: clock.Boot()})
		}
		return lost, nil
	})
	return result.(bool)
}

// ReadPacketLoss returns the last loss that [Member.ProbeLeader] has found. It never blocks.
func (m *Member) ReadPacketLoss() health.PacketLoss {
	if loss := m.packetLoss.Load(); loss != nil {
		return *loss
	}
	return health.PacketLoss{}
}

// ignore drops the leader's raft messages until another member leads. A majority does the same, so the election need not wait
// for its timeout.
func (m *Member) ignore(ctx context.Context, leader uint64) {
	m.log.Warn("ignoring a leader that commits nothing, so that the others can elect another; check its network for lost large packets",
		"leader", hexID(leader))
	m.PausePeer(leader)
	defer m.ResumePeer(leader)
	ctx, cancel := context.WithTimeout(ctx, faultyLeaderElections*m.cfg.Election)
	defer cancel()
	if term := m.termUnder(leader); term != 0 {
		m.campaignInTurns(ctx, leader, term)
	}
	for (m.Leader() == leader || m.Leader() == 0) && clock.Sleep(ctx, m.cfg.Heartbeat) {
	}
}
