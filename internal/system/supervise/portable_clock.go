//go:build darwin || (linux && portableguard)

package supervise

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// maxAlarmInterval is the longest time for which the guard does not notice that the machine has slept.
const maxAlarmInterval = 50 * time.Millisecond

// Now reads the clock of [Command.Deadline]: the time since the machine started, which is the same in all processes.
// It counts sleep on macOS, but not on Linux.
func Now() time.Duration {
	now, _ := readClock() // after an error, the guard starts no command: see newBootClock
	return now
}

func readClock() (time.Duration, error) {
	var ts unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &ts)
	return time.Duration(ts.Nano()), err
}

// A bootClock is the clock of [Now] with an alarm. Go's timers do not count sleep, so the alarm goes off early, after
// at most maxAlarmInterval. The guard then reads the clock, and sets the alarm again.
type bootClock struct {
	timer *time.Timer
	wake  chan struct{} // receives a value when the alarm goes off
}

// newBootClock returns a clock whose alarm is off. The caller must close it.
func newBootClock() (*bootClock, error) {
	if _, err := readClock(); err != nil {
		return nil, fmt.Errorf("read the clock: %w", err)
	}
	wake := make(chan struct{}, 1)
	ring := func() {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
	return &bootClock{timer: time.AfterFunc(never, ring), wake: wake}, nil
}

func (c *bootClock) now() time.Duration { return Now() }

func (c *bootClock) alarm() <-chan struct{} { return c.wake }

func (c *bootClock) set(at time.Duration) error {
	c.timer.Reset(min(at-Now(), maxAlarmInterval))
	return nil
}

func (c *bootClock) close() { c.timer.Stop() }
