package health

import (
	"cmp"
	"time"
)

// Each change of leader restarts all TTLs. If every hiccup of a disk caused one, a dead holder's lock would never be freed.

const (
	// SlowFsync is the time above which an fsync counts as slow. The answer to a keepalive waits for several.
	SlowFsync = 300 * time.Millisecond

	slowFsyncsInARow = 2 // before each search for a successor

	// A leader hands over after minSlowness. Each of the cluster's recent hand-overs multiplies that by slownessFactor. A member
	// remembers at most maxRecent of them, and forgets one in each forgetAfter.
	minSlowness    = 3 * time.Second
	slownessFactor = 3
	maxRecent      = 2
	forgetAfter    = 5 * time.Minute
)

// Disk has the readings of a member's disk, and of the hand-overs that slow disks cause.
type Disk struct {
	Fsyncs     Fsyncs        // only a leader needs to read them
	Test       time.Duration // the time of the write that the last Verdict.TestDisk has begun; 0: it still runs
	Searches   uint64        // how often a leader, also another member, has searched for a faster disk
	HandOvers  uint64        // number of hand-overs that this member has begun
	HandedOver bool          // no test write has been fast since the last of them
}

// Fsyncs are the number of the log's fsyncs since the process started, and the sum of their times. Zero: not read.
type Fsyncs struct {
	Count uint64
	Sum   time.Duration
}

// since returns the number of fsyncs after an earlier reading, and their mean time.
func (f Fsyncs) since(before Fsyncs) (count uint64, mean time.Duration) {
	if before.Count == 0 || f.Count <= before.Count {
		return 0, 0
	}
	count = f.Count - before.Count
	return count, (f.Sum - before.Sum) / time.Duration(count)
}

// A slowRun is a sequence of slow fsyncs at a leader. It is zero after a fast one.
type slowRun struct {
	lasted time.Duration // since the first began
	fsync  time.Duration // the time of the last
	count  uint64        // their number since the last search for a successor
}

// add adds count fsyncs that have just ended, and each took so long.
func (r *slowRun) add(count uint64, took time.Duration) {
	switch {
	case count == 0:
	case took <= SlowFsync:
		*r = slowRun{}
	default:
		*r = slowRun{cmp.Or(r.lasted, took), took, r.count + count}
	}
}

// A diskWatch decides when a leader with a slow disk hands over, and when it sends its clients away.
type diskWatch struct {
	last Disk
	run  slowRun

	testing   bool          // a test write runs
	sinceTest time.Duration // since it began, or else since it ended

	leader   uint64        // the last one that this member knew
	searched bool          // that leader has searched for a faster disk
	recent   time.Duration // until all hand-overs are forgotten

	sendAway bool // a hand-over has begun, and the running test write decides about the clients
	sentAway bool // that write was slow, and so was each since
}

func (w *diskWatch) tick(cfg Config, r Readings, sinceSync time.Duration, v *Verdict) {
	w.countHandOvers(cfg, r)
	w.measure(cfg, r)
	// The search is the last part of the evidence: the leader stays unless one more write of its own is slow.
	if w.run.count >= slowFsyncsInARow && w.run.lasted+SlowFsync >= w.neededSlowness(sinceSync) && !r.HandingOver {
		v.HandOver, w.run.count = w.run.fsync, 0
	}

	// An idle member has no fsyncs that would show the end of the slowness.
	v.TestDisk = (w.run.lasted > 0 || r.Disk.HandedOver) && !w.testing && w.sinceTest >= Interval
	switch {
	case !r.Disk.HandedOver:
		w.sendAway, w.sentAway = false, false
	case r.Disk.HandOvers != w.last.HandOvers && !w.sentAway:
		w.sendAway, v.TestDisk = true, true
	case w.sendAway && (w.testing && w.sinceTest > SlowFsync || r.Disk.Test > SlowFsync):
		w.sendAway, w.sentAway = false, true
		v.Disconnect.Cause, v.Disconnect.KeepAway = errSlowDisk, true
	}
	if v.TestDisk {
		w.testing, w.sinceTest = true, 0
	}
	w.last = r.Disk
}

// countHandOvers counts a change of leader as a hand-over if the former leader has searched for a faster disk. A search asks all
// voters, so they count alike.
func (w *diskWatch) countHandOvers(cfg Config, r Readings) {
	w.recent = max(0, w.recent-Tick)
	w.searched = w.searched || r.Disk.Searches != w.last.Searches
	if r.Leader == 0 || r.Leader == w.leader {
		return
	}
	if w.searched {
		w.recent = min(w.recent+forgetAfter, maxRecent*forgetAfter)
	}
	w.leader, w.searched = r.Leader, false
	if r.Leader == cfg.Self { // no member would serve its clients better now
		w.sendAway, w.sentAway = false, false
	}
}

// measure adds the readings of one tick.
func (w *diskWatch) measure(cfg Config, r Readings) {
	w.sinceTest += Tick
	if w.run.lasted > 0 {
		w.run.lasted += Tick
	}
	if w.testing && r.Disk.Test > 0 {
		w.testing, w.sinceTest = false, 0
		w.run.add(1, r.Disk.Test)
	}
	w.run.add(r.Disk.Fsyncs.since(w.last.Fsyncs))
	if r.Leader != cfg.Self || r.Alone {
		w.run = slowRun{}
	}
}

// neededSlowness returns how long the disk must be slow before a hand-over.
//
// Live holds come first, so recent hand-overs count only while keepalives are confirmed in time. A confirmation waits for the same
// steps as a Sync. A very slow fsync shows a late one in advance.
func (w *diskWatch) neededSlowness(sinceSync time.Duration) time.Duration {
	needed := minSlowness
	if sinceSync >= minSlowness || w.run.fsync > 2*SlowFsync {
		return needed
	}
	for rest := w.recent; rest > 0; rest -= forgetAfter {
		needed *= slownessFactor
	}
	return needed
}
