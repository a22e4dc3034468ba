package quorum

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// Raft waits for the election timeout because a silent leader may only be slow. A refused connection shows more: the machine
// runs, and the leader's process does not. Followers then need not wait.

const (
	// probeInterval is the pause between two attempts to connect to a leader whose process may be ending.
	probeInterval = 10 * time.Millisecond

	// lateMessages is how often a leader may be heard after the refusal before it counts as alive.
	lateMessages = 2
)

// ReplaceIfEnded begins an election at once if the leader's peer listener refuses connections. Call it when a connection to
// the leader has broken. It returns after an election timeout at the latest.
//
// A mistake changes no leader: this member asks only for pre-votes, and a member that still hears the leader gives none.
func (m *Member) ReplaceIfEnded(ctx context.Context, leader uint64) {
	info, _, err := m.findMember(leader)
	own, voters := m.turnAmongVoters(leader)
	if err != nil || len(info.PeerURLs) == 0 || m.raft == nil || own < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Election)
	defer cancel()
	if before := m.raft.Status(); before.Lead == leader && m.refuses(ctx, info.PeerURLs[0]) {
		m.log.Info("the leader's peer port refuses connections, asking for votes", "leader", info.Name)
		m.campaignInTurns(ctx, own, voters, before.GetTerm())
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

// refuses connects to a peer listener until it answers, refuses the connection, or ctx ends. A reset proves nothing: a process
// that ends causes some first, but so does a firewall.
func (m *Member) refuses(ctx context.Context, address string) bool {
	transport, err := m.cfg.peerTransport()
	if err != nil {
		return false
	}
	defer transport.CloseIdleConnections()
	for {
		err := pingPeer(ctx, transport, address, 0)
		if refused := errors.Is(err, syscall.ECONNREFUSED); refused || err == nil || !clock.Sleep(ctx, probeInterval) {
			return refused
		}
	}
}

// campaignInTurns makes this member give pre-votes, and ask for them whenever it has its turn. Two members that asked at once
// would split the vote, and a single one might lack entries. It returns when the term has ended, because a further
// campaign would disturb the election.
func (m *Member) campaignInTurns(ctx context.Context, own, voters int, term uint64) {
	if m.raft.ForgetLeader(ctx) != nil {
		return
	}
	heard := 0
	pause := probeInterval // until the others have been refused too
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
		pause = m.cfg.Heartbeat / 2 // a message takes less, if the heartbeat is as long as a round trip
	}
}
