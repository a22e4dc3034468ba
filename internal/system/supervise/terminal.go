//go:build linux && !portableguard

package supervise

import (
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// openTerminal opens the controlling terminal, which need not be one of the standard streams.
func openTerminal() (fd int, err error) {
	return unix.Open("/dev/tty", unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
}

// CanShareTerminal reports whether this process has a controlling terminal, and may use [Command.ShareGroup]. The guard
// finds the processes of a shared group in /proc, so /proc must show this pid namespace.
func CanShareTerminal() bool {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return false
	}
	fd, err := openTerminal()
	if err != nil {
		return false
	}
	_ = unix.Close(fd)
	return true
}

// isForeground reports whether fd is a terminal and group is its foreground group.
func isForeground(fd, group int) bool {
	foreground, err := unix.IoctlGetUint32(fd, unix.TIOCGPGRP)
	return err == nil && int(foreground) == group
}

// reclaimTerminal makes this process's group the foreground group if the group from still is. An interactive shell
// takes the terminal for a group of its own, and cannot give it back if it is killed.
func reclaimTerminal(from int) {
	fd, err := openTerminal()
	if err != nil {
		return
	}
	defer func() { _ = unix.Close(fd) }()
	if isForeground(fd, from) {
		// If a background process calls TIOCSPGRP, the kernel stops it with SIGTTOU, unless it blocks that signal.
		withSignalsBlocked(func() { _ = unix.IoctlSetPointerInt(fd, unix.TIOCSPGRP, unix.Getpgrp()) })
	}
}

// A terminalLoan does nothing: with this guard, the command shares the group that has the terminal.
type terminalLoan struct{}

func (*terminalLoan) onStopped(syscall.Signal) {}

func (*terminalLoan) end() (hadTerminal bool) { return false }
