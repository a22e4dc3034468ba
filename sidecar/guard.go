package sidecar

import (
	"context"
	"fmt"
	"os"
	"strconv"

	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
)

// guardArgument is the first argument of a program that [Run] has started as the guard of a hook.
const guardArgument = "lockkeeper-guard"

// WithGuard makes all later calls of [Run] in this process run each command of a [Hook] under a guard process, on Linux. The
// guard ends the command and its descendants even if this program hangs or is killed. WithGuard returns ctx unchanged.
//
// The guard is this program, started again with special arguments. In that process, WithGuard does the guard's work, and
// then returns true for wasGuard: the program must exit.
// So call it at the start of main, before the program reads its arguments or does anything else.
func WithGuard(ctx context.Context) (guarded context.Context, wasGuard bool) {
	if len(os.Args) != 3 || os.Args[1] != guardArgument {
		supervise.SetGuardCommand(guardArgument)
		return ctx, false
	}
	fd, err := strconv.Atoi(os.Args[2])
	if err == nil {
		err = supervise.Serve(fd)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, guardArgument+":", err)
	}
	return ctx, true
}
