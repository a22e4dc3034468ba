package presence

import (
	"context"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// processInterval is the time between two checks of the watched process, and between two searches for its survivors.
const processInterval = 100 * time.Millisecond

// A watchedProcess is the application's process. The kernel does not record when a process has exited, and a busy sidecar
// may notice that only after a supervisor has started the next one. So the time of the last sighting takes its place.
type watchedProcess struct {
	supervise.Process

	// pidfd reports the exit without a delay. It is nil if the system has none.
	pidfd *pidfd

	// mu guards the fields below.
	mu sync.Mutex

	// seen is when the process was last known to run, as the time since the machine started.
	seen time.Duration

	// checked is the time of the last check, up to the one that has found the exit.
	checked time.Duration

	// ended is true once a check has found the exit.
	ended bool
}

// newWatchedProcess starts to watch a process that has just been found. The caller must call awaitExit.
func newWatchedProcess(process supervise.Process) *watchedProcess {
	return &watchedProcess{Process: process, seen: clock.Boot(), pidfd: openPidfd(process)}
}

// check reports whether the process runs now, and when it was last known to run.
func (w *watchedProcess) check() (runs bool, seen time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.ended {
		w.checked = clock.Boot()
		if w.ended = w.hasEndedNow(); !w.ended {
			w.seen = w.checked
		}
	}
	return !w.ended, w.seen
}

// exitTime returns when a check has found the exit, as the time since the machine started.
func (w *watchedProcess) exitTime() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.checked
}

func (w *watchedProcess) hasEndedNow() bool {
	if w.pidfd != nil {
		if ended, known := w.pidfd.hasEnded(); known {
			return ended
		}
	}
	return w.HasEnded()
}

// awaitExit waits until the process has ended, and calls whileRunning after each check. It returns false if ctx ends first.
func (w *watchedProcess) awaitExit(ctx context.Context, whileRunning func()) bool {
	if w.pidfd != nil {
		defer w.pidfd.close()
	}
	for ctx.Err() == nil {
		if runs, _ := w.check(); !runs {
			return true
		}
		whileRunning()
		if w.pidfd == nil || !w.pidfd.wait(processInterval) {
			clock.Sleep(ctx, processInterval)
		}
	}
	return false
}
