package health

import "time"

// A member whose tree no longer follows the log shows neither grants nor losses. Its clients might not notice: those
// without a session wait for no confirmation. So the member makes them move.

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
	lossy    bool   // see Readings.Lossy
}

// A syncGap measures how long a member has not followed the log.
type syncGap struct {
	last       logPosition
	total      time.Duration // since the last completed Sync
	sameLeader time.Duration // the part of total since the leader has changed, also to none
	unchanged  time.Duration // the part of sameLeader since the tree has grown
	deposed    bool          // this member has failed as leader, and has completed no Sync since
}

// tick takes a reading every Interval. A change of leader gets more time, so that an election disconnects no client.
// A leader that has stalled gets none: its clients have waited for several seconds, and its fault has probably not ended.
// A former leader that loses large packets gets only one round of Sync.
func (g *syncGap) tick(now logPosition, limit, election time.Duration) logState {
	g.total, g.sameLeader, g.unchanged = g.total+Interval, g.sameLeader+Interval, g.unchanged+Interval
	switch {
	case now.syncedAt != g.last.syncedAt:
		g.total, g.sameLeader, g.unchanged = 0, 0, 0
	case now.leader != g.last.leader:
		g.sameLeader, g.unchanged = 0, 0
	case now.revision != g.last.revision:
		g.unchanged = 0
	}
	g.deposed = g.last.stalled || now.lossy && g.total >= missedSync || g.deposed && now.syncedAt == g.last.syncedAt
	g.last = now
	switch {
	case !g.deposed && g.unchanged < limit && g.total < slowSyncLimits*limit:
		return following
	case now.leader != 0 && (g.deposed || g.sameLeader > leaderlessElections*election):
		return behind
	}
	return cutOff
}
