// Lockkeeper is a distributed lock service. "lockkeeper serve" runs a member. Most other commands talk to
// members, usually through [clientCommand], or run a command while they hold a lock: see [setUpRun]. [newRoot]
// lists all commands. It builds them with constructors such as [newAccount].
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/internal/redact"
)

// version can be set by the linker: -ldflags "-X main.version=v1.2.3". If it is empty, [readBuild] uses the version of
// the source tree.
var version string

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The first signal cancels ctx. After that, signals have their default effect, so that a second one
	// ends the process at once, unless a command handles it.
	context.AfterFunc(ctx, stop)
	err := run(ctx, os.Args[1:], os.Environ(), os.Stdout, os.Stderr)
	stop()
	if err != nil && !errors.Is(err, exit.ErrSilent) {
		fmt.Fprintln(os.Stderr, "lockkeeper:", redact.Text(err.Error()))
	}
	os.Exit(exit.Code(err))
}

// run runs one command line until it is done or ctx ends. environ is the whole environment, so that unknown
// variables can be detected.
func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) error {
	a := &app{args: args, environ: environ, stdout: stdout, stderr: stderr}
	root := newRoot(a)
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(redact.Writer{W: stderr})
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return nil
	}
	if _, coded := errors.AsType[*exit.Error](err); !a.accepted && !coded { // cobra rejected a flag or an argument; the command set no exit code
		return &exit.UsageError{Command: cmd.CommandPath(), Err: err}
	}
	if usage, ok := errors.AsType[*exit.UsageError](err); ok && usage.Command == "" {
		usage.Command = cmd.CommandPath()
	}
	return err
}
