// Lockkeeper is a distributed lock service. "lockkeeper serve" runs a member. Most other commands talk to
// members, usually through [clientCommand], or run a command while they hold a lock: see [setUpRun]. [newRoot]
// lists all commands. It builds them with constructors such as [newAccount].
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/grpclog"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/runner"
)

// version can be set by the linker: -ldflags "-X main.version=v1.2.3". If it is empty, [readBuild] uses the version of
// the source tree.
var version string

func main() {
	interruptIgnored := signal.Ignored(os.Interrupt) // NotifyContext changes that
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The first signal cancels ctx. After that, signals have their default effect, so that a second one
	// ends the process at once, unless a command handles it.
	context.AfterFunc(ctx, stop)
	a := newApp(os.Args[1:], os.Environ(), os.Stdout, os.Stderr)
	a.interruptIgnored = interruptIgnored
	log.SetOutput(a.messages) // for the default logger, to which the SDK and libraries write
	grpclog.SetLoggerV2(a.grpcLogger())
	cobra.EnableCommandSorting = false // the help lists commands in the order of newRoot
	err := a.run(ctx)
	stop()
	a.finish(err)
	runner.RaiseInterrupt(err)
	os.Exit(exit.Code(err))
}
