package supervise

import (
	"runtime"
	"sync/atomic"
	"time"
)

// A Hook is a short command that runs when a lock is gained or lost. It has no terminal and no input, and all its
// output goes to standard error. The processes that it leaves after a normal end keep running, also those in its group.
type Hook struct {
	Command []string // program and arguments; PATH is searched
	Env     []string // of equal names, the last one counts

	Timeout time.Duration // time from the start to SIGTERM
	Grace   time.Duration // see [Command]

	// Deadline returns when the lock expires unless it is renewed, or the zero time after a loss. The hook's
	// processes are gone by then. If Deadline is nil, the hook needs no lock.
	Deadline func() time.Time
	Margin   time.Duration // see [Command]
}

// guardCommand is a package variable because it describes the program, and so is the same for all callers in a process.
var guardCommand atomic.Value // string

// SetGuardCommand records that this program calls [Serve] when it is started with that subcommand.
// A library needs to know that: it must not start an unknown program a second time.
func SetGuardCommand(subcommand string) { guardCommand.Store(subcommand) }

// GuardCommand returns the subcommand of [SetGuardCommand], or "" if this program has none. The sidecar's hooks have guards
// only on Linux.
func GuardCommand() string {
	if runtime.GOOS != "linux" || Portable {
		return ""
	}
	subcommand, _ := guardCommand.Load().(string)
	return subcommand
}
