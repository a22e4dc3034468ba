package quorum

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// Raft waits for the election timeout because a silent leader may only be slow. A refused connection shows more: the machine
// runs, and the leader's process does not. Followers then need not wait.

// probeInterval is the pause between two attempts to connect to a leader whose process may be ending.
const probeInterval = 10 * time.Millisecond

// ReplaceIfEnded begins an election at once if the leader's peer listener refuses connections. Call it when a connection to
// the leader has broken. It returns after an election timeout at the latest.
func (m *Member) ReplaceIfEnded(ctx context.Context, leader uint64) {
	info, _, err := m.findMember(leader)
	if err != nil || len(info.PeerURLs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Election)
	defer cancel()
	if term := m.termUnder(leader); term != 0 && m.refuses(ctx, info.PeerURLs[0]) {
		m.log.Info("the leader's peer port refuses connections, asking for votes", "leader", info.Name)
		m.campaignInTurns(ctx, leader, term)
	}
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
		err := pingPeer(ctx, transport, address)
		if refused := errors.Is(err, syscall.ECONNREFUSED); refused || err == nil || !clock.Sleep(ctx, probeInterval) {
			return refused
		}
	}
}
