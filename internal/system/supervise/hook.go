package supervise

import (
	"context"
	"runtime"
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

type guardKey struct{}

// WithGuard returns a context which says that this program calls [Serve] when it is started with that subcommand.
// A library needs to know that: it must not start an unknown program a second time.
func WithGuard(ctx context.Context, subcommand string) context.Context {
	return context.WithValue(ctx, guardKey{}, subcommand)
}

// GuardOf returns the subcommand of [WithGuard], or "" if this program has none. The sidecar's hooks have guards only on Linux.
func GuardOf(ctx context.Context) string {
	if runtime.GOOS != "linux" || Portable {
		return ""
	}
	subcommand, _ := ctx.Value(guardKey{}).(string)
	return subcommand
}
