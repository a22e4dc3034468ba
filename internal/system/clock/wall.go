package clock

import (
	"sync/atomic"
	"time"
)

// newWallClock returns a clock for systems that cannot measure suspended time. During a suspend, Go's
// monotonic clock stops and the wall clock continues. The returned clock is the monotonic one plus the
// largest amount by which the wall clock has been ahead of it. Setting the wall clock forward therefore ends holds
// too early, which is safe. Setting it back hides a later suspend of up to the same length.
//
// It starts at the time since 1970, because callers use 0 for "never".
func newWallClock() func() time.Duration {
	started := time.Now()
	c := &wallClock{start: time.Duration(started.UnixNano())}
	return func() time.Duration {
		now := time.Now()
		return c.at(now.Sub(started), now.Round(0).Sub(started.Round(0)))
	}
}

type wallClock struct {
	start    time.Duration
	maxAhead atomic.Int64
}

// at returns the reading when the monotonic clock and the wall clock have advanced by these durations since the start.
func (c *wallClock) at(monotonic, wall time.Duration) time.Duration {
	for {
		known := c.maxAhead.Load()
		ahead := max(known, int64(wall-monotonic))
		if ahead == known || c.maxAhead.CompareAndSwap(known, ahead) {
			return c.start + monotonic + time.Duration(ahead)
		}
	}
}
