package sidecar

import (
	"context"
	"os"

	"golang.org/x/sys/unix"
)

// A processWatch is a file descriptor that becomes readable when a process has ended (pidfd_open(2)). It
// never refers to a later process with the same id.
type processWatch struct{ file *os.File }

func openProcessWatch(pid int) (*processWatch, error) {
	fd, err := unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK)
	if err != nil {
		return nil, err
	}
	return &processWatch{os.NewFile(uintptr(fd), "pidfd")}, nil
}

// waitForExit returns nil when the process has ended, or an error when ctx ends first.
func (w *processWatch) waitForExit(ctx context.Context) error {
	defer context.AfterFunc(ctx, w.close)() // closing the file ends conn.Read
	conn, err := w.file.SyscallConn()
	if err != nil {
		return err
	}
	err = conn.Read(pidfdReadable)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// exited reports whether the process has ended. That includes zombies, whose parent has not waited for them. It also
// returns true after close, because w can then no longer observe the process.
func (w *processWatch) exited() bool {
	conn, err := w.file.SyscallConn()
	if err != nil {
		return true
	}
	var exited bool
	return conn.Control(func(fd uintptr) { exited = pidfdReadable(fd) }) != nil || exited
}

func pidfdReadable(fd uintptr) bool {
	poll := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	n, err := unix.Poll(poll, 0)
	return err == nil && n == 1
}

func (w *processWatch) close() { _ = w.file.Close() }
