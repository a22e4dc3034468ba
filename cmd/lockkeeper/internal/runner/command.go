//go:build linux || darwin

package runner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// The time between a renewal and its report to the guard is at most a hundredth of the TTL, within these bounds.
const minExtendInterval, maxExtendInterval = 50 * time.Millisecond, 500 * time.Millisecond

// A watcher runs the user's command once, and watches the hold, the guard and signals meanwhile. The guard is the
// command's parent process. It ends the command before a deadline, which each renewal of the session extends.
type watcher struct {
	*runner
	hold      grant
	token     sdk.Token
	started   time.Time            // when the command started; zero if the guard has not received it
	grace     time.Duration        // between SIGTERM and SIGKILL
	margin    time.Duration        // between SIGKILL and the session's expiry
	deadline  time.Duration        // last deadline sent to the guard, as the time since the machine started
	jeopardy  bool                 // a renewal is overdue, and this has been reported
	lost      bool                 // the loss is reported, and the command is being ended
	requests  <-chan sdk.Contender // candidates that ask for leadership; nil if they are ignored
	successor sdk.Contender        // candidate that gets leadership after the command; zero if none
	lostHold  <-chan struct{}      // closed when the hold is lost; nil after it was read
	giveUp    <-chan time.Time     // fires if the command's processes survive SIGKILL after a loss
	code      int                  // the command's exit code
	diedOf    syscall.Signal       // the signal that has ended the command, or 0
	groupGone bool                 // all processes of the command have ended

	killDelay   time.Duration    // the time for a nested command's own grace, by which SIGKILL comes later
	killChecks  <-chan time.Time // ticks while a nested command is being stopped; see postponeKill
	killOverdue <-chan time.Time // fires when SIGKILL should have ended the command's processes
	lastSignal  time.Time        // when the command last got a signal that can cut a step short; zero if never
	signalSent  chan struct{}    // gets a value after such a signal; see warnOfUnreachable
	graceLeft   time.Duration    // how long the lock stays held after the end of the command's processes
	graceEnd    time.Time        // the lock is not released before this time

	background  backgroundWork
	stopArrived func() bool // see noteStops

	onTerminal  bool // there is a terminal, so the command shares the process group of this process
	suspending  bool // SIGTSTP was forwarded to the command, and this process is not suspended yet
	terminated  bool // SIGTERM was forwarded to the command
	overtime    bool // the guard was told to end the command because of --max-hold
	launched    bool // the guard has started the command
	exited      bool // the command itself has ended
	interrupted bool // the guard began to end the command while it ran, and so ends all its descendants
}

// runCommand runs the command while the lock is held. It releases the lock after all processes of the
// command have ended, and after the grace if it was interrupted. Its error has an exit code.
func (r *runner) runCommand(ctx context.Context, hold grant) error {
	w := &watcher{runner: r, hold: hold, token: hold.Token(), lostHold: hold.Lost()}
	w.requests = r.handOverRequests()
	until := hold.Deadline()
	r.events.write(runEvent{Event: r.cfg.kind().startEvent, Token: w.token, Deadline: until})
	r.warnOfPortableGuard()
	r.flush() // the command's output follows ours
	w.stopArrived = noteStops()
	err := w.startCommand()
	if err == nil {
		err = w.watch()
	}
	survivors := r.closeGuard()
	if w.stopArrived() { // a supervisor can signal all processes, which may then end before watch has read the signal
		r.stopping, w.background.signaled = true, true
	}
	w.noteUnreadSignals()
	w.graceLeft = w.graceAfterEnd()
	w.graceEnd = time.Now().Add(w.graceLeft)
	if survivors != nil {
		// Keep the lock for as long as possible: until the session expires.
		r.stopping, r.keepSession = true, true
		w.finishJob(ctx, survivors)
		return exit.With(exit.Lost, fmt.Errorf("%w; %s is not released, and expires within %v", survivors, r.cfg.subject(), hold.Session().TTL()))
	}
	return w.release(ctx, err)
}

// warnOfPortableGuard prints the limits of the portable guard before the first run of the command.
func (r *runner) warnOfPortableGuard() {
	if supervise.Portable && !r.cfg.Quiet && !r.warned {
		r.warned = true
		r.printf("for development only on this system: a child in another process group can outlive the lock, " +
			"and so can the command if both lockkeeper processes are killed or suspended (--quiet hides this)")
	}
}

// startCommand sends the command to the guard, which starts it.
func (w *watcher) startCommand() error {
	ttl := w.hold.Session().TTL()
	grace, margin, err := w.cfg.killTimes(ttl)
	if err != nil {
		return exit.With(exit.RunFailure, fmt.Errorf("the service granted a TTL of %v: %w", ttl, err))
	}
	deadline, ok := w.bootDeadline()
	if !ok {
		return w.lostBeforeStart()
	}
	w.grace, w.margin, w.deadline = grace, margin, deadline
	// Forward these signals only from now on. A SIGCONT that was meant for this process during its wait for
	// the lock could otherwise continue a command that has just been stopped.
	supervise.NotifyUnlessIgnored(w.signals, syscall.SIGTSTP, syscall.SIGCONT)
	w.onTerminal = supervise.CanShareTerminal()
	started := time.Now()
	err = w.guard.Run(supervise.Command{
		Path: w.cfg.program, Args: w.cfg.Command, Env: w.commandEnvironment(), SignalMainOnly: w.cfg.SignalMainOnly,
		Deadline: deadline, Grace: grace, Margin: margin,
		ShareGroup: w.onTerminal, LendTerminal: true, Linger: true, EndDescendants: w.cfg.EndDescendants,
	})
	if err != nil {
		return exit.With(exit.RunFailure, fmt.Errorf("%w; the command was not run", err))
	}
	w.started = started
	return nil
}

// bootDeadline returns the hold's deadline as the time since the machine started, or false if the hold is
// lost.
func (w *watcher) bootDeadline() (time.Duration, bool) {
	// Read the clock first. If this process is stopped in between, the deadline is early, not late.
	now := supervise.Now()
	until := w.hold.Deadline()
	return now + time.Until(until), !until.IsZero()
}

// commandEnvironment returns this process's environment with the lock's name and token.
func (w *watcher) commandEnvironment() []string {
	env := append(slices.Clone(w.cfg.Environ), w.cfg.kind().variable+"="+w.cfg.Name)
	if w.token != 0 {
		env = append(env, "LOCKKEEPER_TOKEN="+strconv.FormatInt(int64(w.token), 10))
	}
	return env
}

// watch forwards renewals and signals to the guard and handles its reports until the
// command's group has ended.
func (w *watcher) watch() error {
	ttl := w.hold.Session().TTL()
	extend := time.Tick(min(max(ttl/100, minExtendInterval), maxExtendInterval))
	maxHold := w.maxHoldTimer()
	defer w.warnOfUnreachable()()
	defer w.status.running.Store(nil)
	for {
		w.publishStatus()
		select {
		case r, ok := <-w.guard.Reports():
			if !ok {
				w.launched = true // the guard may have died between the start and its report
				return w.guardDiedError()
			}
			if err := w.handleReport(r); err != nil || w.groupGone {
				return err
			}
		case sig := <-w.signals:
			w.forwardSignal(sig)
		case <-extend:
			if until, ok := w.bootDeadline(); ok && until > w.deadline {
				w.deadline = until
				_ = w.guard.Extend(until) // fails if the guard has died; Reports is then closed
			}
		case s := <-w.states:
			w.onStateChange(s)
		case <-w.lostHold:
			w.lostHold = nil
			w.onLost(w.hold.Err())
		case by := <-w.requests:
			w.onHandOverRequest(by)
		case <-maxHold:
			w.onMaxHold()
		case <-w.killChecks:
			w.postponeKill()
		case <-w.killOverdue:
			w.reportSurvivors()
		case <-w.giveUp:
			return nil // closeGuard returns the error
		}
	}
}

func (w *watcher) handleReport(r supervise.Report) error {
	switch r.Kind {
	case supervise.Started:
		w.launched = true
	case supervise.Failed:
		if r.Why == supervise.Overdue {
			w.started = time.Time{}
			return w.lostBeforeStart()
		}
		return w.cfg.startError(r.Errno)
	case supervise.Stopped:
		w.onStopped(r.Signal)
	case supervise.Ending:
		w.interrupted = !w.exited
		w.noteSignal(syscall.SIGTERM)
		w.killOverdue = time.After(w.grace + w.killDelay + killLatency)
		if r.Why == supervise.Overdue {
			w.onLost(errNoRenewal)
		}
	case supervise.Left:
		w.onLeftovers(r)
	case supervise.Exited:
		w.code, w.exited, w.diedOf = r.Code, true, r.Signal
		w.background.followsSuccess = r.Code == 0 && !w.wasToldToStop()
		w.passOnInterrupt(r)
		w.events.write(runEvent{Event: "ended", Token: w.token, ExitCode: &w.code})
	case supervise.Gone:
		w.groupGone, w.background.existed, w.background.terminated = true, r.Lingered, r.Terminated
	}
	return nil
}

// forwardSignal sends a signal to the command's group.
func (w *watcher) forwardSignal(sig os.Signal) {
	w.noteSignal(sig)
	if w.exited && endsPrograms(sig) {
		w.background.signaled = true
	}
	if endsPrograms(sig) && sig != syscall.SIGHUP { // many programs reload their files on SIGHUP
		w.stopping = true
	}
	switch {
	case sig == syscall.SIGTERM: // a suspended command would not handle it, and would keep the lock for ever
		w.terminated = true
		_ = w.guard.Signal(syscall.SIGTERM)
		_ = w.guard.Signal(syscall.SIGCONT)
	case sig == syscall.SIGTSTP && w.terminated:
		// Drop it. It may have been sent before the SIGTERM, because Go reports pending signals in numerical order.
	default:
		_ = w.guard.Signal(sig.(syscall.Signal))
		w.onJobControl(sig)
	}
}

// stopCommand ends the command and all its descendants while the lock is healthy, and returns the time until SIGKILL.
// The lock is renewed until they are gone, however long that takes.
func (w *watcher) stopCommand() time.Duration {
	if w.cfg.nested { // SIGKILL during its grace would leave its lock held until the session expires
		w.killDelay, w.killChecks = maxDefaultGrace, time.Tick(killCheckInterval)
	}
	_ = w.guard.StopSlowly(w.killDelay) // fails if the guard has died; watch then finds Reports closed
	return (w.grace + w.killDelay).Round(time.Millisecond)
}

// killTime returns the time of day at which the guard ends the command unless a renewal succeeds.
func (w *watcher) killTime() string {
	return time.Now().Add(w.deadline - w.grace - w.margin - supervise.Now()).Format(time.TimeOnly)
}

// onStateChange reports an overdue renewal, and the next one that succeeds.
func (w *watcher) onStateChange(s sdk.State) {
	switch {
	case s == sdk.Jeopardy:
		w.jeopardy = true
		w.events.write(runEvent{Event: "jeopardy", Token: w.token, Deadline: w.hold.Deadline()})
		w.printf("a renewal of the lock is overdue; unless one succeeds, the command is ended at %s", w.killTime())
	case s == sdk.Held && w.jeopardy:
		w.jeopardy = false
		w.events.write(runEvent{Event: "held", Token: w.token, Deadline: w.hold.Deadline()})
		w.printf("the lock is renewed again")
	}
}

// guardDiedError is the result if the guard was killed. The kernel then kills the command, and
// closeGuard kills its descendants. With the portable guard, closeGuard kills the command's group.
func (w *watcher) guardDiedError() error {
	return exit.With(exit.RunFailure, fmt.Errorf("the process 'lockkeeper guard' was killed, and the command with it; %s is released. Find out what killed the guard", w.cfg.subject()))
}

// lookUpProgram finds the command in PATH, so that a typing error is reported before the wait for the lock.
func (c *Config) lookUpProgram() error {
	path, err := exec.LookPath(c.Command[0])
	if err == nil || errors.Is(err, exec.ErrDot) { // PATH may include the working directory
		c.program, c.nested = path, isNested(path, c.Command[1:])
		if c.Once != nil { // under the lock, the error would make healthy machines skip the job
			if hasUnknownFormat(path) {
				return c.startError(syscall.ENOEXEC)
			}
			return lookUpInterpreter(path)
		}
		return checkLineEnds(path) // a missing interpreter may be one that the present holder is installing
	}
	if outer, ok := errors.AsType[*exec.Error](err); ok {
		err = outer.Err
	}
	return programError(c.Command[0], err)
}

// startError explains why the kernel does not start the command.
func (c *Config) startError(errno syscall.Errno) error {
	if errno == syscall.ENOEXEC && hasByteOrderMark(c.program) {
		return programError(c.Command[0], errByteOrderMark)
	}
	return programError(c.Command[0], errno)
}

// programError explains why a program cannot run, with the exit code that shells use.
func programError(program string, err error) error {
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return exit.With(exit.NoProgram, fmt.Errorf("there is no program %q in PATH; the command was not run", program))
	case errors.Is(err, fs.ErrNotExist):
		return exit.With(exit.NoProgram, fmt.Errorf("%s, or the interpreter in its first line, does not exist; the command was not run", program))
	case errors.Is(err, syscall.ENOEXEC):
		return exit.With(exit.CannotRun, fmt.Errorf("%s cannot be run: a script must begin with a line such as #!/bin/sh", program))
	default:
		return exit.With(exit.CannotRun, fmt.Errorf("%s cannot be run: %w", program, err))
	}
}
