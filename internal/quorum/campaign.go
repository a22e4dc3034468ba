package quorum

import (
	"context"
	"slices"

	"go.etcd.io/raft/v3"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// Followers that have given up their leader need not wait for the election timeout. A mistake changes no leader: a member asks
// only for pre-votes, and one that still hears the leader gives none.

// lateMessages is how often a leader may be heard during a campaign before it counts as alive.
const lateMessages = 2

// termUnder returns the raft term in which this member follows leader, or 0 if it does not, or cannot campaign.
func (m *Member) termUnder(leader uint64) uint64 {
	if m.raft == nil || m.isLearner() {
		return 0
	}
	if status := m.raft.Status(); status.Lead == leader {
		return status.GetTerm()
	}
	return 0
}

// campaignInTurns makes this member give pre-votes, and ask for them whenever it has its turn. Two members that asked at once
// would split the vote, and a single one might lack entries. It returns when the term has ended, because a further
// campaign would disturb the election. Members that begin at different times can still split a vote, which costs the timeout.
func (m *Member) campaignInTurns(ctx context.Context, leader, term uint64) {
	own, voters := m.turnAmongVoters(leader)
	if own < 0 || m.raft.ForgetLeader(ctx) != nil {
		return
	}
	heard := 0
	pause := probeInterval // until the others have given up the leader too
	for turn := 0; clock.Sleep(ctx, pause); turn++ {
		status := m.raft.Status()
		if status.Lead != raft.None {
			heard++
		}
		if status.GetTerm() != term || heard > lateMessages || m.raft.ForgetLeader(ctx) != nil {
			return
		}
		if turn%voters == own && raftCaughtUp(status) && m.raft.Campaign(ctx) != nil {
			return
		}
		pause = m.cfg.Heartbeat // twice the time of a message, if the heartbeat is as long as a round trip
	}
}

// turnAmongVoters returns this member's index among the voters other than leader, and their number. A learner gets -1.
func (m *Member) turnAmongVoters(leader uint64) (own, voters int) {
	var ids []uint64
	for _, info := range m.Members() {
		if !info.Learner && info.ID != leader {
			ids = append(ids, info.ID)
		}
	}
	slices.Sort(ids)
	return slices.Index(ids, m.ID()), len(ids)
}
