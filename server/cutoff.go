package server

import (
	"context"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/internal/stall"
)

// A member whose tree no longer follows the log shows neither grants nor losses. Its clients might not notice: those
// without a session wait for no confirmation. So the member makes them move; see logState.

var (
	errBehind   = fmt.Errorf("%w: it does not get the leader's log", stall.ErrStalled)
	errNoQuorum = fmt.Errorf("%w: it has no quorum", stall.ErrStalled)
	errSlowDisk = fmt.Errorf("%w: its disk is slow", stall.ErrStalled)
)

// slowProgress is the time from which a check of the disk and the tree explains why a member is behind.
const slowProgress = 300 * time.Millisecond

// A logState says how well a member follows the log.
type logState int

const (
	following logState = iota

	// The member has made no progress for the stall limit. The others may have no quorum either, so it only disconnects
	// clients that repeat their requests by themselves. It still accepts connections, and answers reads.
	cutOff

	// The member is cut off, and has known a leader for longer than one without a quorum could last. It turns all
	// clients away.
	behind
)

const (
	// leaderlessElections is the number of election timeouts after which a follower knows that the quorum is lost: two
	// until the leader steps down, and two until the follower notices.
	leaderlessElections = 4

	// slowSyncLimits is how many stall limits a Sync may take while the tree grows, as it does if all disks are slow.
	slowSyncLimits = 3
)

// A logPosition is one reading of a follower's progress.
type logPosition struct {
	syncedAt time.Duration
	revision int64
	leader   uint64 // 0: none
	stalled  bool   // this member leads, and has waited for a commit for the stall limit
}

// A syncGap measures how long a member has not followed the log. It counts ticks and reads no clock, so that a pause of the
// whole process does not count.
type syncGap struct {
	last       logPosition
	total      time.Duration // since the last completed Sync
	sameLeader time.Duration // the part of total since the leader has changed, also to none
	unchanged  time.Duration // the part of sameLeader since the tree has grown
	deposed    bool          // this member has stalled as leader, and has completed no Sync as a follower
}

// tick takes a reading every healthInterval. A change of leader gets more time, so that an election disconnects no client.
// A leader that has stalled gets none: its clients have waited for several seconds, and its fault has probably not ended.
func (g *syncGap) tick(now logPosition, limit, election time.Duration) logState {
	g.total, g.sameLeader, g.unchanged = g.total+healthInterval, g.sameLeader+healthInterval, g.unchanged+healthInterval
	switch {
	case now.syncedAt != g.last.syncedAt:
		g.total, g.sameLeader, g.unchanged = 0, 0, 0
	case now.leader != g.last.leader:
		g.sameLeader, g.unchanged = 0, 0
	case now.revision != g.last.revision:
		g.unchanged = 0
	}
	g.deposed = g.last.stalled || g.deposed && now.syncedAt == g.last.syncedAt
	g.last = now
	switch {
	case !g.deposed && g.unchanged < limit && g.total < slowSyncLimits*limit:
		return following
	case now.leader != 0 && (g.deposed || g.sameLeader > leaderlessElections*election):
		return behind
	}
	return cutOff
}

// watchSyncs disconnects the clients while this member does not follow the log, until ctx ends.
func (m *member) watchSyncs(ctx context.Context) {
	var gap syncGap
	var nextAbort time.Duration // by gap.total
	handedOver := false
	for limit := m.cfg.stallLimit(); clock.Sleep(ctx, healthInterval); {
		// Each answer waits for this member's slow disk, and another member is known to be faster.
		before := handedOver
		if handedOver = m.quorum.HandedOver(); handedOver && !before {
			m.api.SendStreamsAway()
			m.closeZooKeeperConnections(errSlowDisk)
		}
		// A starting member has no clients yet, and those of the only member have no other. Raft deposes a leader that is cut off.
		leader := m.quorum.Leader()
		leads := leader == m.quorum.ID()
		if !m.store.CaughtUp() || len(m.quorum.Members()) == 1 || leads {
			gap = syncGap{}
		}
		now := logPosition{m.store.SyncedAt(), m.store.Revision(), leader, leads && m.store.CommitWait() >= limit}
		state := gap.tick(now, limit, m.cfg.Election)
		switch was := m.behind.Swap(state == behind); {
		case state == behind && !was:
			m.log.Warn("this member is behind the leader, and turns its clients away")
			m.wg.Go(func() { m.explainBehind(ctx) })
		case state != behind && was:
			m.log.Info("this member no longer turns its clients away")
		}
		switch state {
		case following:
			nextAbort = 0
		case behind:
			m.disconnectClients()
		case cutOff:
			m.closeZooKeeperConnections(errNoQuorum)
			if gap.total >= nextAbort { // rarely enough for a client that has no other member to read
				m.api.DisconnectStreams()
				nextAbort = gap.total + limit
			}
		}
	}
}

// explainBehind logs why this member is probably behind. It waits for a blocked disk or tree, which watchProgress reports.
func (m *member) explainBehind(ctx context.Context) {
	began := clock.Boot()
	m.syncOneFile(ctx)
	m.quorum.WaitProgress(ctx)
	if m.store.Lag() > 0 || clock.Boot()-began > slowProgress {
		m.log.Warn("this member applies the log too slowly; check its disk and its load")
		return
	}
	m.log.Warn("this member does not get the leader's log; check its network for a slow link or lost large packets")
}
