package server

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
)

const (
	fsyncsKept   = 7                // readings of the histogram of fsync times; the first and the last are a minute apart
	minFsyncs    = 20               // fewer fsyncs have no meaningful median
	longestFsync = 10 * time.Second // is returned if the median is in the histogram's last bucket, which has no upper bound
)

// fsyncs computes the median time of this member's fsyncs within the last minute.
type fsyncs struct {
	readings [][]quorum.FsyncCount // oldest first
	median   time.Duration         // 0: not known
}

// add adds a reading and computes the median.
func (f *fsyncs) add(counts []quorum.FsyncCount) {
	if f.readings = append(f.readings, counts); len(f.readings) > fsyncsKept {
		f.readings = f.readings[1:]
	}
	f.median = medianBetween(f.readings[0], counts)
}

// medianBetween returns the median of the fsyncs between two readings, or 0 if there were too few fsyncs. Within a
// bucket of the histogram, it assumes that the times are evenly distributed.
func medianBetween(before, after []quorum.FsyncCount) time.Duration {
	if len(before) != len(after) || len(after) == 0 {
		return 0
	}
	last := len(after) - 1
	total := after[last].Count - before[last].Count
	if total < minFsyncs {
		return 0
	}
	half := float64(total) / 2
	var lower time.Duration // the upper bound of the previous bucket
	below := 0.0            // fsyncs that took at most lower
	for i := range last {
		upTo := float64(after[i].Count - before[i].Count)
		if upTo >= half {
			return lower + time.Duration(float64(after[i].AtMost-lower)*(half-below)/(upTo-below))
		}
		lower, below = after[i].AtMost, upTo
	}
	return longestFsync
}
