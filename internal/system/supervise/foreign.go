package supervise

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// clockTick is the unit of a process's start time: see proc_pid_stat(5).
const clockTick = time.Second / 100

// A Process is a process that another program has started. With a start time, it never refers to a later one with its id.
type Process struct {
	PID int

	// Start is the time between the starts of the machine and of the process, rounded down to 10 ms.
	Start time.Duration

	// HasStart is true if Start is known. That needs Linux, and a /proc that does not hide the process.
	HasStart bool

	// Group and Session are the ids of its process group and its Unix session when it was found. They are only known on Linux.
	Group, Session int

	// Ancestors has the ids of its parent, grandparent and so on when it was found. They are only known on Linux.
	Ancestors []int
}

// StartedBefore reports whether the process is known to have started before that time since the machine's start.
func (p Process) StartedBefore(t time.Duration) bool { return p.HasStart && p.Start+clockTick <= t }

// HasEnded reports whether the process is known to have ended. On Linux, that includes a zombie.
func (p Process) HasEnded() bool { return errors.Is(p.Signal(0), os.ErrProcessDone) }

// Signal sends a signal to the process. It returns [os.ErrProcessDone] if that has ended.
func (p Process) Signal(sig syscall.Signal) error {
	handle, err := os.FindProcess(p.PID)
	if err != nil {
		return err
	}
	defer func() { _ = handle.Release() }()
	if p.isZombieOrReplaced() {
		return os.ErrProcessDone
	}
	return handle.Signal(sig)
}
