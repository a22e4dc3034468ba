package server

import (
	"context"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/internal/stall"
)

// A member whose tree no longer follows the log shows neither grants nor losses. Its clients might not notice: those
// without a session wait for no confirmation. So the member makes them move when it has completed no Sync for the stall
// limit. What it still serves depends on the cause:
//
//   - It knows a leader, but does not get the log. It is *behind*, and turns all clients away.
//   - It knows no leader. The others may have none either, so it still accepts connections, answers reads, and keeps REST
//     waits.

var (
	errBehind   = fmt.Errorf("%w: it does not get the leader's log", stall.ErrStalled)
	errNoQuorum = fmt.Errorf("%w: it has no quorum", stall.ErrStalled)
)

// slowProgress is the time from which a check of the disk and the tree explains why a member is behind.
const slowProgress = 300 * time.Millisecond

// A syncGap measures how long a member has completed no Sync. It counts ticks and reads no clock, so that a pause of the
// whole process does not count.
type syncGap struct {
	syncedAt   time.Duration
	leader     uint64
	total      time.Duration
	sameLeader time.Duration // since the leader has last changed, also to none
}

// tick reports whether the member is cut off from the log. A change of leader gets more time, so that an election
// disconnects no client.
func (g *syncGap) tick(syncedAt time.Duration, leader uint64, limit time.Duration) bool {
	g.total += healthInterval
	g.sameLeader += healthInterval
	if syncedAt != g.syncedAt {
		g.total, g.sameLeader = 0, 0
	}
	if leader != g.leader {
		g.sameLeader = 0
	}
	g.syncedAt, g.leader = syncedAt, leader
	return g.sameLeader >= limit || g.total >= 3*limit
}

// watchSyncs disconnects the clients while this member is cut off from the log, until ctx ends.
func (m *member) watchSyncs(ctx context.Context) {
	var gap syncGap
	var nextAbort time.Duration // by gap.total
	for limit := m.cfg.stallLimit(); clock.Sleep(ctx, healthInterval); {
		leader := m.quorum.Leader()
		if !m.store.CaughtUp() || len(m.quorum.Members()) == 1 { // it has no clients yet, or they have no other member
			gap = syncGap{}
		}
		cutOff := gap.tick(m.store.SyncedAt(), leader, limit)
		behind := gap.sameLeader >= limit && leader != 0 && leader != m.quorum.ID()
		switch was := m.behind.Swap(behind); {
		case behind && !was:
			m.wg.Go(func() { m.logBehind(ctx) })
		case was && !cutOff:
			m.log.Info("this member no longer turns its clients away")
		}
		switch {
		case !cutOff:
			nextAbort = 0
		case behind:
			m.disconnectClients()
		default:
			m.closeZooKeeperConnections(errNoQuorum)
			if gap.total >= nextAbort { // rarely enough for a client that has no other member to read
				m.api.DisconnectStreams()
				nextAbort = gap.total + limit
			}
		}
	}
}

// logBehind logs that this member is behind, and the likely cause. It waits for a blocked disk or tree, which
// watchProgress reports.
func (m *member) logBehind(ctx context.Context) {
	began := clock.Boot()
	m.syncOneFile(ctx)
	m.quorum.WaitProgress(ctx)
	if m.store.Lag() > 0 || clock.Boot()-began > slowProgress {
		m.log.Warn("this member applies the log too slowly, and turns its clients away; check its disk and its load")
		return
	}
	m.log.Warn("this member does not get the leader's log, and turns its clients away; check its network for a slow link or lost large packets")
}
