// Package stall notices that a part of a member makes no progress, for example because its disk does not answer.
package stall

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"
)

// ErrStalled rejects a request that the member could not finish.
var ErrStalled = errors.New("this member makes no progress")

// interval is the time between two rounds of checks, and the unit in which a Watch counts time.
const interval = 500 * time.Millisecond

// A Check watches one part of a member.
type Check struct {
	Part string                    // its name in the log
	Wait func(ctx context.Context) // returns when the part has made progress or has no work; it may ignore ctx
}

// A Watch runs checks. It takes no mutex, so it works whatever blocks the member. Run needs its exported fields.
type Watch struct {
	Log          *slog.Logger
	Limit        time.Duration // a check that waits for this long makes the member stalled
	WhileStalled func()        // is called twice a second during a stall

	stalled atomic.Bool
}

// Stalled reports whether a check has now been waiting for longer than the limit. It never blocks.
func (w *Watch) Stalled() bool { return w.stalled.Load() }

// Run runs the checks again and again, until ctx has ended and the current check has returned.
func (w *Watch) Run(ctx context.Context, checks ...Check) {
	tick := time.Tick(interval)
	for {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		for _, check := range checks {
			w.run(ctx, check)
		}
	}
}

// run runs one check. It counts ticks and reads no clock, so that a pause of the whole process is not taken for a stall.
func (w *Watch) run(ctx context.Context, check Check) {
	done := make(chan struct{})
	go func() { // the loop below waits for it
		defer close(done)
		check.Wait(ctx)
	}()
	tick := time.Tick(interval)
	for waited := time.Duration(0); ; waited += interval {
		if waited >= w.Limit {
			if !w.stalled.Swap(true) {
				w.Log.Warn("this member makes no progress; check its disk, and restart it if this lasts", "part", check.Part, "waited", waited)
			}
			w.WhileStalled()
		}
		select {
		case <-tick:
		case <-done:
			if w.stalled.Swap(false) {
				w.Log.Info("this member makes progress again", "part", check.Part, "waited", waited)
			}
			return
		}
	}
}
