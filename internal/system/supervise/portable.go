//go:build darwin || (linux && portableguard)

package supervise

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// Portable reports whether this program has the portable guard, which the package comment describes.
const Portable = true

const (
	// socketBuffer is the size in bytes of a socket's buffer, about as on Linux. The default of macOS is 8 KiB. With
	// that, the call for a command with many variables could time out while the guard starts.
	socketBuffer = 256 << 10
	// raiseTimeout limits the wait for a signal that this process has sent to itself.
	raiseTimeout = time.Second
)

func executable() (string, error) { return os.Executable() }

// socketPair returns two connected sockets that do not block, and that no program inherits.
func socketPair() ([2]int, error) {
	syscall.ForkLock.RLock() // no program starts before CloseOnExec
	defer syscall.ForkLock.RUnlock()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return pair, err
	}
	for _, fd := range pair {
		unix.CloseOnExec(fd)
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, socketBuffer)
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, socketBuffer)
		if err := unix.SetNonblock(fd, true); err != nil {
			return pair, errors.Join(err, unix.Close(pair[0]), unix.Close(pair[1]))
		}
	}
	return pair, nil
}

// start starts the command in a group of its own. If the guard dies, only its caller can kill that group. So the
// caller gets the group's number before the command runs.
func (g *processGroup) start(c *Command, report func(Report)) (err error) {
	_ = unix.Setpgid(0, 0) // if Start has left this process in the caller's group
	if c.LendTerminal {
		g.loan = newTerminalLoan()
	}
	first := call{Run: c}
	if g.loan != nil && g.loan.lent {
		first.TerminalFrom = g.loan.lender
	}
	g.command, err = startThroughHeir(first, func(pid int) error {
		report(Report{Kind: announced, PID: pid})
		if g.loan != nil {
			g.loan.borrower = pid
		}
		return nil
	})
	if err != nil {
		g.loan.end()
	}
	return err
}

// prepareHeir takes the terminal for the group of this process, an heir, if the guard asks for that.
func prepareHeir(first call) {
	if first.TerminalFrom != 0 {
		moveTerminal(first.TerminalFrom, unix.Getpgrp())
		signal.Notify(make(chan os.Signal, 1), syscall.SIGTTOU) // the command would inherit an ignored signal
	}
}

// groupHasEnded reports whether no process of a group runs, given the result of a signal to it. Zombies do not count:
// they are not children of this process, and their parent may never reap them.
func groupHasEnded(pgid int, signalErr error) bool {
	return errors.Is(signalErr, unix.ESRCH) || hasOnlyZombies(pgid, signalErr)
}

// isIgnored knows only of SIGHUP and SIGINT whether this process has inherited them as ignored.
func isIgnored(sig syscall.Signal) bool { return signal.Ignored(sig) }

// Raise ends this process by SIGHUP, SIGINT or SIGTERM, even if the process catches that signal.
func Raise(sig syscall.Signal) {
	signal.Reset(sig)
	_ = unix.Kill(unix.Getpid(), sig)
	clock.Sleep(context.Background(), raiseTimeout) // another thread may get the signal
}
