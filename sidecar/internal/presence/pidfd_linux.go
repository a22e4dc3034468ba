package presence

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// A pidfd is a file that becomes readable when a process has ended: see pidfd_open(2).
type pidfd struct{ file *os.File }

// openPidfd returns nil if the process has ended or the call fails, as it does before Linux 5.10 and in some sandboxes.
func openPidfd(process supervise.Process) *pidfd {
	fd, err := unix.PidfdOpen(process.PID, unix.PIDFD_NONBLOCK)
	if err != nil {
		return nil
	}
	p := &pidfd{os.NewFile(uintptr(fd), "pidfd")}
	if process.HasEnded() { // so the file may refer to a later process with its id
		p.close()
		return nil
	}
	return p
}

// wait returns when the process has ended, or after the timeout. It returns false if the file cannot wait.
func (p *pidfd) wait(timeout time.Duration) bool {
	conn, err := p.file.SyscallConn()
	if err != nil || p.file.SetReadDeadline(time.Now().Add(timeout)) != nil {
		return false
	}
	err = conn.Read(func(fd uintptr) bool { return pollOnce(fd) > 0 })
	return err == nil || errors.Is(err, os.ErrDeadlineExceeded)
}

// hasEnded reports whether the process has ended. That is not known after close, or if the call fails.
func (p *pidfd) hasEnded() (ended, known bool) {
	ready := -1
	if conn, err := p.file.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { ready = pollOnce(fd) })
	}
	return ready > 0, ready >= 0
}

// pollOnce returns 1 if the file is readable, 0 if it is not, and -1 after an error.
func pollOnce(fd uintptr) int {
	n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
	return n
}

func (p *pidfd) close() { _ = p.file.Close() }
