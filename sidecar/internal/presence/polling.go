package presence

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// WatchHealth calls check at each interval until ctx ends. One success makes the application present. It is in doubt after
// maxFailures consecutive failures. While it is absent, failures only change the reason.
func (m *Monitor) WatchHealth(ctx context.Context, interval time.Duration, maxFailures int, check func() error) {
	failures := 0
	for {
		err := check()
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			failures = 0
			m.SetPresent()
		default:
			failures++
			if app, _, _ := m.Status(); app == nil || failures >= maxFailures {
				m.SetAbsent(fmt.Sprintf("%d failed health checks in a row; last error: %v", failures, err))
			}
		}
		if !clock.Sleep(ctx, interval) {
			return
		}
	}
}

// WatchHeartbeat polls the modification time of a file until ctx ends. Without the file, the application is in doubt
// at once. A heartbeat's age is the time since the sidecar noticed the change, so later changes of the wall
// clock do not matter. When a file appears, the age counts from its modification time.
func (m *Monitor) WatchHeartbeat(ctx context.Context, interval time.Duration, file string, maxAge time.Duration) {
	var lastModTime, changedAt time.Time
	for {
		info, err := os.Stat(file)
		switch {
		case err != nil:
			m.SetAbsent(err.Error())
			lastModTime, changedAt = time.Time{}, time.Time{}
		case lastModTime.IsZero():
			lastModTime, changedAt = info.ModTime(), time.Now().Add(-max(0, time.Since(info.ModTime())))
		case !info.ModTime().Equal(lastModTime):
			lastModTime, changedAt = info.ModTime(), time.Now()
		}
		if err == nil {
			if age := time.Since(changedAt); age <= maxAge {
				m.SetPresent()
			} else {
				m.SetAbsent(fmt.Sprintf("%s was last updated %v ago", file, age.Round(time.Second)))
			}
		}
		if !clock.Sleep(ctx, interval) {
			return
		}
	}
}
