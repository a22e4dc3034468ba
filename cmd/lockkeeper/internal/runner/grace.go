//go:build linux || darwin

package runner

import (
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// noteStops starts to note the signals that ask the command to end. The returned function stops that, and reports whether
// one has arrived. systemd and a terminal signal the command too, so it can exit before watch has read the signal.
func noteStops() (arrived func() bool) {
	stops := make(chan os.Signal, 1)
	supervise.NotifyUnlessIgnored(stops, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM)
	return func() bool {
		handlePendingSignals()
		signal.Stop(stops) // waits for the signals that the runtime is delivering
		return len(stops) > 0
	}
}

// graceAfterEnd returns how long the lock stays held after the command's processes have ended. It is 0 unless the command
// or its background work was cut short, in which case another service may still be working on its last request. The time
// is capped, because --grace is also the time until SIGKILL, which a server with a slow shutdown sets much higher.
func (w *watcher) graceAfterEnd() time.Duration {
	diedWithGuard := w.launched && !w.exited
	failedAtStop := w.code != 0 && (w.stopping || w.interrupted)
	if w.signaled || diedWithGuard || failedAtStop || w.cutOffWork() {
		return min(w.grace, maxDefaultGrace)
	}
	return 0
}

// awaitGrace keeps the lock until the end of the grace, or until nothing is left to keep. No signal shortens the wait,
// because supervisors and the program timeout can send theirs twice. It returns the hold's error if the hold is lost meanwhile.
func (w *watcher) awaitGrace() (lost error) {
	left := time.Until(w.graceEnd)
	gone := w.hold.Lost()
	if len(w.cfg.Also) > 0 { // the loss of one lock leaves the others held
		gone = w.hold.Session().Lost()
	}
	if left <= 0 || isClosed(gone) {
		return nil
	}
	lostEarlier := w.hold.Err() != nil
	w.printf("the command was interrupted, so %s stays held for a grace of %v", w.cfg.subject(), min(w.grace, maxDefaultGrace).Round(time.Millisecond))
	signal.Reset(syscall.SIGTSTP, syscall.SIGCONT) // there is no command to forward them to
	for over := time.After(left); over != nil && !isClosed(gone); {
		select {
		case <-over:
			over = nil
		case <-gone:
		case sig := <-w.signals:
			w.stopping = w.stopping || endsPrograms(sig)
			w.publishStatus()
		}
	}
	if lostEarlier {
		return nil
	}
	return w.hold.Err()
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
