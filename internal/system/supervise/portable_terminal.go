//go:build darwin || (linux && portableguard)

package supervise

import (
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// A terminalLoan makes the command's group the terminal's foreground group, in place of the caller's group.
//
// If standard input and output are the terminal, the command gets it before it starts: on macOS, a call that changes
// the terminal's settings from the background fails with EINTR, even if the process then gets the terminal. Any other
// command gets it at its first use, because another program of its pipeline may need it instead.
//
// A nil terminalLoan does nothing.
type terminalLoan struct {
	lender, borrower int  // the groups of the caller and the command
	lent             bool // the borrower has got the terminal, or takes it at its start
}

// newTerminalLoan returns a loan from the group of this process's parent, or nil if there is no terminal.
func newTerminalLoan() *terminalLoan {
	lender, err := unix.Getpgid(unix.Getppid())
	if err != nil || lender <= 1 || foreground() == 0 { // a signal cannot address the groups 0 and 1
		return nil
	}
	return &terminalLoan{lender: lender, lent: foregroundOf(unix.Stdin) == lender && foregroundOf(unix.Stdout) == lender}
}

// onStopped is called when a signal has suspended the command.
func (l *terminalLoan) onStopped(by syscall.Signal) {
	switch {
	case l == nil:
	case by == syscall.SIGTSTP, foreground() == l.borrower:
		// Undo Ctrl-Z, which programs such as top answer with SIGSTOP. The shell sees only the caller, and would show no prompt.
		_ = unix.Kill(-l.borrower, unix.SIGCONT)
	case by == syscall.SIGTTIN, by == syscall.SIGTTOU:
		l.lent = moveTerminal(l.lender, l.borrower)
		if l.lent {
			_ = unix.Kill(-l.borrower, unix.SIGCONT)
		} else {
			_ = unix.Kill(-l.lender, by) // suspends the background job; after fg, the caller forwards SIGCONT
		}
	}
}

// end returns the terminal after the command has ended, unless a shell has taken it meanwhile. It reports whether it did.
func (l *terminalLoan) end() (hadTerminal bool) {
	if l == nil || !l.lent {
		return false
	}
	// When the foreground group has ended, macOS reports a number that no group has.
	group := foreground()
	if group == l.borrower || group > 1 && groupHasEnded(group, unix.Kill(-group, 0)) {
		return moveTerminal(group, l.lender)
	}
	return false
}

// reclaimTerminal makes this process's group the foreground group if the group from still is.
func reclaimTerminal(from int) { moveTerminal(from, unix.Getpgrp()) }

// moveTerminal changes the foreground group if that is from, and reports whether it did. This process then ignores
// SIGTTOU. Otherwise the kernel would reject the change from the background.
func moveTerminal(from, to int) (moved bool) {
	withTerminal(func(fd int) {
		if foregroundOf(fd) == from {
			signal.Ignore(syscall.SIGTTOU)
			moved = unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, to) == nil
		}
	})
	return moved
}

// foreground returns the foreground group of the controlling terminal, or 0 without a terminal.
func foreground() (group int) {
	withTerminal(func(fd int) { group = foregroundOf(fd) })
	return group
}

// foregroundOf returns the foreground group of fd, or 0 if fd is not the controlling terminal.
func foregroundOf(fd int) int {
	group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	if err != nil {
		return 0
	}
	return group
}

// withTerminal calls fn with the controlling terminal, if there is one.
func withTerminal(fn func(fd int)) {
	fd, err := unix.Open("/dev/tty", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err == nil {
		fn(fd)
		_ = unix.Close(fd)
	}
}
