package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// Boot returns the time since the machine started, including time spent suspended. Go's monotonic clock
// stops during a suspend, so a suspended lock holder would not notice that its TTL has passed.
// Boot is safe for concurrent use.
func Boot() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		// Never happens: Linux has this clock since 2.6.39, and older kernels cannot run this program.
		return time.Duration(time.Now().UnixNano())
	}
	return time.Duration(ts.Nano())
}
