//go:build linux

package supervise

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// pollInterval is the interval between checks whether processes are gone.
	pollInterval = 10 * time.Millisecond
	// pollsBeforeLeft is the number of checks before the processes that remain are reported as [Left].
	pollsBeforeLeft = 5
)

// A processGroup is the command's process group. It also controls the command's descendants that have left the
// group.
type processGroup struct {
	command *os.Process // the command itself
	pgid    int         // number of the group, which is the command's pid
	events  chan Report // Stopped, Exited, Left, Gone; closed after Gone
	strays  *strays

	keep, mainOnly bool // see [Command.KeepProcesses] and [Command.SignalMainOnly]

	mu   sync.Mutex
	gone bool // the group is empty; the kernel may reuse its number
}

// startInGroup starts a program that leads its own process group and shares the standard streams. The kernel kills
// it when the calling thread ends, so the caller must have called runtime.LockOSThread.
func startInGroup(path string, args, env []string, foreground bool) (*os.Process, error) {
	return os.StartProcess(path, args, &os.ProcAttr{
		Env:   env,
		Files: []*os.File{os.Stdin, os.Stdout, os.Stderr},
		Sys: &syscall.SysProcAttr{
			Setpgid:    true,
			Foreground: foreground, // set between fork and exec, so the program always sees it
			Ctty:       int(os.Stdin.Fd()),
			Pdeathsig:  syscall.SIGKILL,
		},
	})
}

// startGroup starts the command with startInGroup. The caller must run waitAll until it returns.
func startGroup(c *Command) (*processGroup, error) {
	p, err := startInGroup(c.Path, c.Args, c.Env, c.Foreground)
	if err != nil {
		return nil, err
	}
	return &processGroup{
		command: p, pgid: p.Pid, events: make(chan Report), strays: newStrays(p.Pid, c.EndDescendants),
		keep: c.KeepProcesses, mainOnly: c.SignalMainOnly,
	}, nil
}

// signal sends a signal to the whole group. SIGTERM and SIGKILL also reach the strays, if they are included.
func (g *processGroup) signal(sig syscall.Signal) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.gone {
		_ = unix.Kill(-g.pgid, sig)
	}
	if sig == syscall.SIGKILL {
		_ = g.command.Kill() // the command may have moved to another group; the handle never refers to a later process
	}
	g.strays.signal(sig)
}

// forward sends a signal of the caller. Job control always applies to the whole group.
func (g *processGroup) forward(sig syscall.Signal) {
	if !g.mainOnly || sig == syscall.SIGTSTP || sig == syscall.SIGCONT {
		g.signal(sig)
		return
	}
	_ = g.command.Signal(sig) // the command may have ended
}

func (g *processGroup) includeStrays() { g.strays.include() }

// moveTerminal moves the terminal from callerGroup to the group, or back. It does nothing unless the terminal belongs
// to the group that is to give it up.
func (g *processGroup) moveTerminal(callerGroup int, toGroup bool) {
	if toGroup {
		moveTerminal(callerGroup, g.pgid)
	} else {
		moveTerminal(g.pgid, callerGroup)
	}
}

// isEmpty reports whether the group is empty. While it is not, the kernel does not reuse its number.
func (g *processGroup) isEmpty() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.gone = g.gone || errors.Is(unix.Kill(-g.pgid, 0), unix.ESRCH)
	return g.gone
}

// waitAll waits for the processes and sends reports about them to events. It returns when all of them are
// gone.
func (g *processGroup) waitAll() {
	defer close(g.events)
	defer g.strays.close()
	for {
		var status unix.WaitStatus
		// Wait for any child: this process is a subreaper, so it also gets orphans.
		pid, err := unix.Wait4(-1, &status, unix.WUNTRACED, nil)
		switch {
		case errors.Is(err, unix.EINTR), err == nil && pid != g.pgid:
			continue
		case err == nil && status.Stopped():
			g.events <- Report{Kind: Stopped, Signal: status.StopSignal()}
			continue
		case err == nil && status.Signaled():
			g.strays.include()
			g.events <- Report{Kind: Exited, Code: 128 + int(status.Signal()), Signal: status.Signal()}
		default: // err is nil, because this process always has a child here
			g.events <- Report{Kind: Exited, Code: status.ExitStatus()}
		}
		break
	}
	if !g.keep || g.strays.isIncluded() {
		g.waitOthers()
	}
	g.events <- Report{Kind: Gone}
}

// waitOthers waits for the processes that the command has left behind. It polls, because not all of them need
// be children of this process. It does not report those that end right after the command, such as the other
// parts of a pipeline.
func (g *processGroup) waitOthers() {
	poll := time.Tick(pollInterval)
	for polls := 0; ; polls++ {
		var err error
		for pid := 1; pid > 0; {
			pid, err = unix.Wait4(-1, nil, unix.WNOHANG, nil)
		}
		// Orphaned descendants become children of this process, because it is a subreaper. So without
		// children there are no descendants.
		childless := errors.Is(err, unix.ECHILD)
		if g.isEmpty() && (childless || !g.strays.isIncluded()) {
			return
		}
		if polls == pollsBeforeLeft {
			g.events <- Report{Kind: Left, All: g.strays.isIncluded()}
			g.strays.onCommandExit()
		}
		<-poll
	}
}
