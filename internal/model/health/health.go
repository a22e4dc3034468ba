// Package health decides whether a member is ready, whether its clients must move, and whether the leader should change.
//
// Package store passes the [Readings] of its probes to [Decide] at each [Tick], and acts on the [Verdict]. Decide counts ticks and
// reads no clock, so a pause of the whole process is no evidence of a fault.
//
// A verdict affects only availability. Any change of leader is safe, and an old tree confirms no keepalive whatever the verdict is.
package health

import (
	"fmt"
	"time"
)

const (
	// Tick is the time between two calls of Decide.
	Tick = 100 * time.Millisecond

	// Interval is the time between two rounds of a probe, and between two repetitions of an action.
	Interval = 5 * Tick

	// missedSync is the time without a completed Sync in which a whole round is missing.
	missedSync = 2 * Interval
)

// Besides ErrStalled, these are the causes for disconnecting clients.
var (
	errBehind   = fmt.Errorf("%w: it does not get the leader's log", ErrStalled)
	errNoQuorum = fmt.Errorf("%w: it has no quorum", ErrStalled)
	errSlowDisk = fmt.Errorf("%w: its disk is slow", ErrStalled)
)

// A Config has a member's fixed settings.
type Config struct {
	Self       uint64        // this member's id
	StallLimit time.Duration // a member or leader without progress for this long is stalled
	Election   time.Duration // raft's election timeout
}

// Readings are the latest results of a member's probes.
type Readings struct {
	Leader        uint64        // the leader that this member knows; 0: none
	Alone         bool          // the cluster has no other member
	QuorumAnswers bool          // the last read index has returned in time
	LeaderSilent  bool          // the leader answers no pings
	Lossy         bool          // this member has led, and loses large packets to its successor
	Loaded        bool          // the tree has reached the quorum's revision since it was last loaded
	Obstacle      string        // why the cluster is too old for this member to begin serving; empty: it is not
	StorageFull   bool          // the disk is nearly full, or the data too large
	Revision      int64         // the tree's revision
	Lag           int64         // number of revisions that the tree still has to apply
	SyncedAt      time.Duration // changes with each completed Sync
	CommitWait    time.Duration // how long this member has waited for a commit as leader
	Wait          Wait
	LeaderCheck   LeaderCheck
	PacketLoss    PacketLoss
	Disk          Disk

	HandingOver bool // the action of Verdict.HandOver still runs
	Replacing   bool // the action of Verdict.Replace still runs
}

// A Wait is a probe's running wait for progress.
type Wait struct {
	Part  string // "disk", "database" or "tree"; empty: the probe does not wait
	Round uint64 // distinguishes the waits for one part
}

// A Verdict is a member's status, and the actions that it must begin now.
type Verdict struct {
	Status
	Behind bool          // the member does not follow the log of a leader that has a quorum
	Part   string        // the part whose progress the member waits for
	Waited time.Duration // the time of that wait

	Reject     error // the answer to new requests; nil: serve them
	Disconnect Disconnect

	TestDisk      bool          // begin the write of Disk.Test
	MuteIfBlocked bool          // drop raft's messages if the disk blocks
	HandOver      time.Duration // hand over to a member whose disk is much faster than an fsync of this time; 0: do not
	Replace       Replacement
	LeaderWait    time.Duration // how long the next LeaderCheck waits for an answer; 0: it asks nothing
}

// A Disconnect names the clients that must move to another member.
type Disconnect struct {
	Cause    error // close ZooKeeper connections for this reason; nil: all clients stay
	Streams  bool  // also break streams
	Waits    bool  // also end REST waits and event streams
	KeepAway bool  // refuse new streams while their clients move
}

// A State is the memory of Decide. The zero State is that of a member that has just started.
type State struct {
	age time.Duration

	syncedAt  time.Duration
	sinceSync time.Duration // since syncedAt has changed

	wait    Wait
	waited  time.Duration
	stalled bool

	gap       syncGap
	log       logState
	nextBreak time.Duration // when a member that is cut off breaks its streams again, by gap.total

	disk   diskWatch
	leader leaderWatch
}

// Decide returns the next state and the verdict, one Tick after the call that has returned s.
func Decide(cfg Config, s State, r Readings) (State, Verdict) {
	var v Verdict
	s.age, s.sinceSync = s.age+Tick, s.sinceSync+Tick
	if r.SyncedAt != s.syncedAt {
		s.syncedAt, s.sinceSync = r.SyncedAt, 0
	}
	s.watchProgress(cfg, r, &v)
	if s.age%Interval == 0 {
		s.watchLog(cfg, r, &v)
	}
	s.disk.tick(cfg, r, s.sinceSync, &v)
	s.leader.tick(cfg, r, &v)

	v.Status, v.Behind = s.Status(r), s.log == behind
	switch {
	case s.stalled && !r.Alone: // the only member lets its clients wait
		v.Reject = ErrStalled
	case v.Behind:
		v.Reject = errBehind
	}
	return s, v
}

// watchProgress finds out whether a part of the member is stalled.
func (s *State) watchProgress(cfg Config, r Readings, v *Verdict) {
	s.waited += Tick
	if r.Wait != s.wait || r.Wait.Part == "" {
		s.wait, s.waited = r.Wait, 0
	}
	s.stalled = s.waited >= cfg.StallLimit
	v.Part, v.Waited = s.wait.Part, s.waited
	if !s.stalled || s.waited%Interval != 0 {
		return
	}
	v.MuteIfBlocked = true
	if !r.Alone {
		v.Disconnect = Disconnect{Cause: ErrStalled, Streams: true, Waits: true}
	}
}

// watchLog finds out whether the member follows the log.
func (s *State) watchLog(cfg Config, r Readings, v *Verdict) {
	// A starting member has no clients yet, and those of the only member have no other. Raft deposes a leader that is cut off.
	leads := r.Leader == cfg.Self
	if !r.Loaded || r.Alone || leads {
		s.gap = syncGap{}
	}
	s.log = s.gap.tick(logPosition{
		syncedAt: r.SyncedAt, revision: r.Revision, leader: r.Leader,
		stalled: leads && r.CommitWait >= cfg.StallLimit, lossy: r.Lossy,
	}, cfg.StallLimit, cfg.Election)
	switch {
	case s.log == following:
		s.nextBreak = 0
	case s.stalled: // watchProgress disconnects all clients
	case s.log == behind:
		v.Disconnect = Disconnect{Cause: errBehind, Streams: true, Waits: true}
	case s.gap.total >= s.nextBreak: // rarely enough for a client that has no other member to read
		v.Disconnect = Disconnect{Cause: errNoQuorum, Streams: true}
		s.nextBreak = s.gap.total + cfg.StallLimit
	default:
		v.Disconnect = Disconnect{Cause: errNoQuorum}
	}
}
