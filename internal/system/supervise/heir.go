//go:build linux || darwin

package supervise

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// startThroughHeir starts the command of first in two steps, so that the guard can act between them. The heir, a second
// process of this program, starts and waits. When prepare has succeeded with its pid, the heir becomes the command.
func startThroughHeir(first call, prepare func(pid int) error) (*os.Process, error) {
	heir, err := Start(os.Args[1 : len(os.Args)-1]...)
	if err != nil {
		return nil, err
	}
	defer heir.wg.Wait()
	defer func() { _ = heir.socket.Close() }()
	first.Parent = os.Getpid()
	err = prepare(heir.cmd.Process.Pid)
	if err == nil {
		err = heir.enc.Encode(first)
	}
	heir.closeWrite()
	for r := range heir.reports { // a successful exec closes the socket
		err = r.Errno
	}
	if err != nil {
		_ = heir.cmd.Wait()
		return nil, err
	}
	return heir.cmd.Process, nil
}

// become replaces this process, an heir, by the command. It returns only after an error.
func become(first call) error {
	prepareHeir(first)
	c := first.Run
	// The guard may have died, or this process may have been suspended with its group until the deadline.
	if os.Getppid() != first.Parent || Now() >= c.Deadline-c.Margin {
		return unix.Kill(os.Getpid(), unix.SIGKILL)
	}
	return syscall.Exec(c.Path, c.Args, c.Env)
}
