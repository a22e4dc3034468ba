package health

import "time"

const (
	// SlowFsync is the time above which an fsync counts as slow. The answer to a keepalive waits for several.
	SlowFsync = 300 * time.Millisecond

	slowFsyncsInARow = 2 // before each search for a successor
)

// Disk has the readings of a member's disk.
type Disk struct {
	Fsyncs    Fsyncs // only a leader needs to read them
	HandOvers uint64 // number of hand-overs that this member has begun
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

// A diskWatch decides when a leader with a slow disk hands over, and sends its clients away.
type diskWatch struct {
	last     Disk
	slow     uint64        // consecutive slow fsyncs
	yielding time.Duration // the rest of the minute after a hand-over
	lost     bool          // that hand-over has succeeded
}

func (w *diskWatch) yields() bool { return w.yielding > 0 }

func (w *diskWatch) tick(cfg Config, r Readings, v *Verdict) {
	count, took := r.Disk.Fsyncs.since(w.last.Fsyncs)
	w.yielding -= Tick
	if r.Disk.HandOvers != w.last.HandOvers {
		if !w.yields() {
			v.Disconnect.Cause, v.Disconnect.KeepAway = errSlowDisk, true
		}
		w.yielding = time.Minute
	}
	w.last, w.lost = r.Disk, w.yields() && (w.lost || r.Leader != cfg.Self)
	w.slow += count
	if r.Leader != cfg.Self || r.Alone || r.HandingOver || w.lost || count > 0 && took <= SlowFsync {
		w.slow = 0
	}
	if w.slow >= slowFsyncsInARow {
		v.HandOver, w.slow = took, 0
	}
}
