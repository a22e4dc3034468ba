package presence

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// survivorGrace is the time that survivors get to exit. In a clean stop, workers often exit just after their master.
const survivorGrace = time.Second

var errNoProcess = errors.New("the detector watches no process")

// An Instance is the application from one detection on. Once absent, it never becomes present again, because the next
// detection may be that of another process. Its methods may run concurrently.
type Instance struct {
	// absent is closed when the instance is no longer detected.
	absent chan struct{}

	// reason says why. It is set before absent is closed.
	reason string

	// gone is true once nothing of the instance can work any more.
	gone atomic.Bool

	// processes is nil unless the detector watches a process.
	processes *processSet
}

// Absent returns a channel that is closed when the instance is no longer detected.
func (app *Instance) Absent() <-chan struct{} { return app.absent }

// Reason waits until the instance is absent, and says why.
func (app *Instance) Reason() string {
	<-app.absent
	return app.reason
}

// IsPresent reports whether the instance is still detected. It checks a watched process anew, so it can return false just
// before Absent is closed. After true, a process that has sent a request cannot be a restart of the watched one.
func (app *Instance) IsPresent() bool {
	if app.processes != nil {
		runs, _ := app.processes.watched.check()
		return runs
	}
	select {
	case <-app.absent:
		return false
	default:
		return true
	}
}

// IsGone reports whether the instance is known to have ended. If it has left survivors, only a wait for them finds that out.
func (app *Instance) IsGone() bool { return app.gone.Load() }

// AwaitGone waits until the instance is gone or ctx ends. Only a doubt about surviving processes can end.
func (app *Instance) AwaitGone(ctx context.Context) {
	select {
	case <-app.absent:
	case <-ctx.Done():
	}
	for !app.IsGone() && clock.Sleep(ctx, processInterval) {
		if app.processes != nil {
			app.findSurvivor()
		}
	}
}

// findSurvivor returns the id of a survivor of the watched process, which has ended. Without one, the instance is gone.
func (app *Instance) findSurvivor() int {
	survivor := app.processes.findSurvivor()
	if survivor == 0 {
		app.gone.Store(true)
	}
	return survivor
}

// AwaitSurvivors gives the survivors of a watched process that has ended a second to exit, and returns the id of one that
// stays. Otherwise it returns 0 at once.
func (app *Instance) AwaitSurvivors() int {
	if app.processes == nil || app.IsPresent() {
		return 0
	}
	ctx, cancel := context.WithTimeout(context.Background(), survivorGrace)
	defer cancel()
	app.AwaitGone(ctx)
	if app.IsGone() {
		return 0
	}
	return app.findSurvivor()
}

// EarlierSurvivors returns the ids of the processes that earlier instances have left behind, and that still run.
func (app *Instance) EarlierSurvivors() []int {
	s := app.processes
	if s == nil || len(s.earlier) == 0 || s.earlierEnded.Load() {
		return nil
	}
	survivors := supervise.FindSurvivors(s.earlier, s.watched.Process, s.restart)
	if len(survivors) == 0 {
		s.earlierEnded.Store(true)
	}
	return survivors
}

// Signal sends a signal to the watched process and its successors, but never to a process that started after its exit.
func (app *Instance) Signal(sig syscall.Signal) error {
	if app.processes == nil {
		return errNoProcess
	}
	return app.processes.signal(sig)
}

// ProcessName returns the id and the start time of the watched process, such as "812@4711230ms", or "" if they are unknown.
func (app *Instance) ProcessName() string {
	if app.processes == nil || !app.processes.watched.HasStart {
		return ""
	}
	return fmt.Sprintf("%d@%dms", app.processes.watched.PID, app.processes.watched.Start.Milliseconds())
}
