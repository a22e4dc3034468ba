//go:build linux || darwin

package supervise

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"time"
)

// hookExtendInterval is the longest time between a renewal of the lock and its report to a hook's guard.
const hookExtendInterval = 50 * time.Millisecond

var errHookOverdue = errors.New("ended, because the lock was not renewed in time")

// Run runs the hook under a guard of its own, which it starts with that subcommand of this program. It returns nil if
// the hook exits with 0. After the timeout, at the deadline or when ctx ends, the guard ends the hook and all its
// descendants, and Run returns when they are gone. Several hooks may run at a time.
//
// If the guard is killed, Run kills the hook's group and the processes with its [Mark]. This process does not become a
// subreaper, because it could not tell the orphans of one hook from the daemons of another.
func (h *Hook) Run(ctx context.Context, subcommand string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	cmd := exec.CommandContext(ctx, h.Command[0], h.Command[1:]...) // only to search PATH and merge the variables
	if cmd.Err != nil {
		return cmd.Err
	}
	mark := NewMark()
	cmd.Env = append(slices.Clone(h.Env), mark.Variable)
	null, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	defer func() { _ = null.Close() }()
	g, err := startGuard(null, os.Stderr, subcommand)
	if err != nil {
		return err
	}
	run := &hookRun{Hook: h, guard: g, timeoutAt: Now() + h.Timeout}
	err = run.watch(ctx, &Command{Path: cmd.Path, Args: cmd.Args, Env: cmd.Environ(), Grace: h.Grace, Margin: h.Margin, KeepProcesses: true})
	if g.running.Load() {
		mark.Kill()
	}
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), killTimeout)
	defer cancel()
	return errors.Join(err, g.Close(closing))
}

// A hookRun is one run of a [Hook].
type hookRun struct {
	*Hook
	guard     *Guard
	timeoutAt time.Duration // as the time since the machine started
}

// deadline returns [Command.Deadline]. It includes the timeout, so that the guard enforces that too.
func (r *hookRun) deadline() time.Duration {
	deadline := r.timeoutAt + r.Grace + r.Margin
	if r.Deadline == nil {
		return deadline
	}
	now := Now() // first: if this process is stopped in between, the deadline is early, not late
	return min(deadline, now+max(0, time.Until(r.Deadline())))
}

// watch starts the command, and returns the hook's result when the guard has ended or does not react.
func (r *hookRun) watch(ctx context.Context, c *Command) (result error) {
	c.Deadline = r.deadline()
	if err := r.guard.run(c); err != nil {
		return err
	}
	extend := time.Tick(hookExtendInterval)
	cancelled := ctx.Done()
	var cause error // why the hook is being ended
	for limit := r.timeoutAt; Now() < limit+r.Grace+killTimeout; {
		select {
		case report, ok := <-r.guard.Reports():
			switch {
			case !ok:
				return errors.New("the process 'lockkeeper guard' was killed, and the hook with it")
			case report.Kind == Failed && report.Why == Overdue:
				return r.overdueError(c.Deadline)
			case report.Kind == Failed:
				return &fs.PathError{Op: "fork/exec", Path: c.Path, Err: report.Errno}
			case report.Kind == Exited:
				result = exitError(report)
			case report.Kind == Ending && report.Why == Overdue && cause == nil:
				cause = r.overdueError(c.Deadline)
			case report.Kind == Gone && cause != nil:
				return cause
			case report.Kind == Gone:
				return result
			}
		case <-extend:
			if deadline := r.deadline(); deadline > c.Deadline {
				c.Deadline = deadline
				_ = r.guard.Extend(deadline) // fails if the guard has died; Reports is then closed
			}
		case <-cancelled:
			cancelled = nil
			cause = context.Cause(ctx)
			limit = Now()
			_ = r.guard.Stop()
		}
	}
	return errors.New("did not end after SIGKILL")
}

// overdueError says which limit has ended the hook. deadline is the last one that the guard was sent.
func (r *hookRun) overdueError(deadline time.Duration) error {
	if deadline < r.timeoutAt+r.Grace+r.Margin {
		return errHookOverdue
	}
	return fmt.Errorf("timed out after %v", r.Timeout)
}

// exitError returns the error for the report [Exited], in the words of package exec.
func exitError(r Report) error {
	switch {
	case r.Signal != 0:
		return fmt.Errorf("signal: %v", r.Signal)
	case r.Code != 0:
		return fmt.Errorf("exit status %d", r.Code)
	}
	return nil
}
