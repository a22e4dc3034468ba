package health

import "time"

// calmChecks is the number of checks without a stall after which a follower waits only for the stall limit again.
const calmChecks = 20

// A LeaderCheck is the result of one question that only a working leader can answer.
type LeaderCheck struct {
	Number    uint64 // distinguishes the checks
	Leader    uint64
	Committed bool       // the tree has got a batch since the previous check
	Halves    [2]Silence // the wait has two halves, because a pause of this process can spoil one
}

// A Silence describes a wait for the leader's answer. It is zero if the leader has answered, or was not asked.
type Silence struct {
	Unanswered bool
	Busy       bool // this member's own database or tree made no progress
	Committed  bool // the tree got a batch
	Pinged     bool // the leader answered a ping
	Synced     bool // this member completed a Sync
}

// Stalls reports whether the silence is the leader's fault. A leader that commits and answers pings is only slow. One that answers
// no ping commits only the requests of other members.
func (s Silence) Stalls() bool { return s.Unanswered && !s.Busy && !(s.Committed && s.Pinged) }

// fit reports whether this member could lead. Without answers to pings, the fault may be in its own network.
func (s Silence) fit() bool { return s.Pinged && s.Synced }

// A PacketLoss is the last probe that has found large packets to the leader lost, after this follower or another has
// waited for the leader's answer for several seconds.
type PacketLoss struct {
	Leader uint64        // 0: none
	At     time.Duration // distinguishes the probes
}

// A Replacement demands the vote-out of a stalled leader, which needs a majority.
type Replacement struct {
	Leader uint64        // 0: the leader stays
	Waited time.Duration // the time without its answer
	Fit    bool          // this member first asks for leadership
}

// A leaderWatch decides when a follower replaces a leader that commits nothing.
//
// After each replacement it waits twice as long. Otherwise a request that keeps every leader busy for longer than the limit
// would pass from one leader to the next for ever.
type leaderWatch struct {
	checked   uint64 // the number of the last check
	loss      PacketLoss
	suspect   uint64 // the leader of the running Replacement; 0: none
	doublings int
	calm      int // checks without a stall since the last doubling
}

func (w *leaderWatch) tick(cfg Config, r Readings, v *Verdict) {
	check, isNew := r.LeaderCheck, r.LeaderCheck.Number != w.checked
	losesPackets := r.PacketLoss != w.loss && r.PacketLoss.Leader == r.Leader
	w.checked, w.loss = check.Number, r.PacketLoss
	first, second := check.Halves[0], check.Halves[1]
	switch {
	case r.Replacing:
	case w.suspect != 0:
		if r.Leader != w.suspect && r.Leader != 0 {
			w.doublings, w.calm = w.doublings+1, 0
		}
		w.suspect = 0
	case losesPackets: // raft's transfer would wait for the lost entries
		w.suspect = r.Leader
		v.Replace = Replacement{Leader: r.Leader, Waited: cfg.StallLimit}
	case !isNew:
	case first.Stalls() && second.Stalls() && check.Leader == r.Leader:
		w.suspect = check.Leader
		v.Replace = Replacement{check.Leader, cfg.StallLimit << w.doublings, first.fit() && second.fit()}
	case check.Leader != cfg.Self || check.Committed: // a leader does not see its own stall
		w.calm++
		if w.calm == calmChecks {
			w.doublings = 0
		}
	}
	if w.suspect == 0 {
		v.LeaderWait = cfg.StallLimit << w.doublings
	}
}
