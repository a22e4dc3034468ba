//go:build linux || darwin

package runner

import (
	"errors"
	"os"
	"os/signal"
	"syscall"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// interruptCode is the exit code that a shell reports for a process that SIGINT has ended.
const interruptCode = 128 + int(syscall.SIGINT)

// An interruptError is the result of a run that a SIGINT to this process has ended.
type interruptError struct{ error }

func (e interruptError) Unwrap() error { return e.error }

// NoteInterrupts starts to note SIGINT. The returned function stops that, and marks the result of the run for
// [RaiseInterrupt].
func NoteInterrupts() (mark func(err error) error) {
	interrupts := make(chan os.Signal, 1)
	supervise.NotifyUnlessIgnored(interrupts, syscall.SIGINT)
	return func(err error) error {
		signal.Stop(interrupts)
		if len(interrupts) > 0 && exit.Code(err) == interruptCode {
			return interruptError{err}
		}
		return err
	}
}

// RaiseInterrupt ends this process by SIGINT if that signal has ended the run whose result is err. Otherwise it returns.
// A shell goes on with its script after Ctrl-C if the program only exits, even with 130.
func RaiseInterrupt(err error) {
	if _, ok := errors.AsType[interruptError](err); ok {
		supervise.Raise(syscall.SIGINT)
	}
}

// passOnInterrupt sends SIGINT to this process's group, with the calling script, if Ctrl-C has ended a command that
// had borrowed the terminal. Like a shell, it infers Ctrl-C from the command's end, unless it has forwarded a signal itself.
func (w *watcher) passOnInterrupt(exited supervise.Report) {
	if exited.HadTerminal && exited.Code == interruptCode && !w.stopping && !w.interrupted {
		w.stopping = true
		_ = syscall.Kill(0, syscall.SIGINT)
	}
}

// onJobControl is called after a signal was forwarded.
func (w *watcher) onJobControl(sig os.Signal) {
	switch sig {
	case syscall.SIGCONT:
		w.suspending = false
	case syscall.SIGTSTP:
		w.suspending = true
		w.suspendWithCommand()
	}
}

// onStopped handles the report that a signal has suspended the command. Programs such as top answer SIGTSTP with a
// SIGSTOP to themselves. SIGTTIN and SIGTTOU need no handling: the terminal sends them to this process too.
func (w *watcher) onStopped(by syscall.Signal) {
	if by == syscall.SIGTSTP || w.suspending {
		w.suspendWithCommand()
	}
}

// suspendWithCommand suspends this process if the command is suspended on a terminal, so that the shell shows its
// prompt. The lock is then not renewed: unless the user continues both processes in time, the guard ends the command.
func (w *watcher) suspendWithCommand() {
	if !w.onTerminal || !w.guard.Suspended() {
		return
	}
	w.suspending = false
	w.printf("stopped: the lock is not renewed, and the command is ended at %s unless you continue it", w.killTime())
	w.flush()                // a stopped process writes nothing
	if w.guard.Suspended() { // the shell does not wait for this process if a script has started it, and may have continued both
		supervise.Raise(syscall.SIGTSTP)
	}
	if w.guard.Suspended() { // no shell could continue this process, or SIGCONT was sent only to it
		_ = w.guard.Signal(syscall.SIGCONT)
	}
}
