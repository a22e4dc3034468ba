//go:build !linux

package presence

import (
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// A pidfd needs Linux, so openPidfd returns nil.
type pidfd struct{}

func openPidfd(supervise.Process) *pidfd     { return nil }
func (*pidfd) wait(time.Duration) bool       { return false }
func (*pidfd) hasEnded() (ended, known bool) { return false, false }
func (*pidfd) close()                        {}
