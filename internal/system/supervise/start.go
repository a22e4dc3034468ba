//go:build linux && !portableguard

package supervise

import (
	"errors"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Portable reports whether this program has the portable guard, which the package comment describes.
const Portable = false

// selfPath is the running program, even if its file has been replaced.
const selfPath = "/proc/self/exe"

func executable() (string, error) { return selfPath, nil }

// socketPair returns two connected sockets that do not block, and that no program inherits.
func socketPair() ([2]int, error) {
	return unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
}

// startProcess starts a program that shares the standard streams. The kernel kills it when the calling thread ends,
// so the caller must have called runtime.LockOSThread.
func startProcess(path string, args, env []string, sys syscall.SysProcAttr) (*os.Process, error) {
	sys.Pdeathsig = syscall.SIGKILL
	return os.StartProcess(path, args, &os.ProcAttr{Env: env, Files: []*os.File{os.Stdin, os.Stdout, os.Stderr}, Sys: &sys})
}

// start starts the command with startProcess, in a group of its own or in the caller's.
func (g *processGroup) start(c *Command, _ func(Report)) (err error) {
	if c.ShareGroup {
		g.shared, err = newSharedGroup()
		if err != nil {
			return err
		}
		g.command, err = g.shared.start(c)
	} else {
		_ = unix.Setpgid(0, 0) // if Start has left this process in the caller's group
		g.command, err = startProcess(c.Path, c.Args, c.Env, syscall.SysProcAttr{Setpgid: true})
	}
	return err
}

// prepareHeir makes the kernel kill this process, an heir, when the guard dies.
func prepareHeir(call) { _ = unix.Prctl(unix.PR_SET_PDEATHSIG, uintptr(unix.SIGKILL), 0, 0, 0) }

// groupHasEnded reports whether a process group is empty, given the result of a signal to it.
func groupHasEnded(_ int, signalErr error) bool { return errors.Is(signalErr, unix.ESRCH) }
