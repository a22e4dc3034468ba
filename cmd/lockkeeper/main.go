// Lockkeeper is a distributed lock service. "lockkeeper serve" runs a member. Most other commands talk to
// members, usually through [clientCommand], or run a command while they hold a lock: see [setUpRun]. [newRoot]
// lists all commands. It builds them with constructors such as [newAccount].
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"google.golang.org/grpc/grpclog"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/runner"
	"github.com/lockkeeper/lockkeeper/internal/logqueue"
	"github.com/lockkeeper/lockkeeper/internal/redact"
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
	err := a.run(ctx)
	stop()
	a.finish(err)
	runner.RaiseInterrupt(err)
	os.Exit(exit.Code(err))
}

// newApp returns the state for one command line. environ is the whole environment, so that unknown variables can be
// detected.
func newApp(args, environ []string, stdout, stderr io.Writer) *app {
	a := &app{args: args, environ: environ, stdout: stdout, stderr: stderr}
	a.messages = logqueue.New(stderr, a.reportDropped)
	a.readyOut = logqueue.New(stdout, func(uint64) {}) // its only line always fits
	return a
}

// keepSignalsIgnored ignores SIGINT again if the caller had it ignored, so that the user's command inherits that. A
// shell ignores SIGINT and SIGQUIT together, for a script's background jobs. Go's runtime does not reveal whether
// SIGQUIT was ignored, so SIGQUIT follows SIGINT.
func (a *app) keepSignalsIgnored() {
	if a.interruptIgnored {
		signal.Ignore(os.Interrupt, syscall.SIGQUIT)
	}
}

// finish prints the command's error, and gives queued lines a limited time to be written.
func (a *app) finish(err error) {
	if err != nil && !errors.Is(err, exit.ErrSilent) {
		out := a.stderr
		if a.unattended {
			out = a.messages
		}
		fmt.Fprintln(out, "lockkeeper:", redact.Text(err.Error()))
	}
	deadline := time.Now().Add(logqueue.ExitTimeout)
	a.messages.Flush(time.Until(deadline))
	a.readyOut.Flush(time.Until(deadline))
}

// run runs the command line until it is done or ctx ends.
func (a *app) run(ctx context.Context) error {
	root := newRoot(a)
	root.SetArgs(a.args)
	root.SetOut(a.stdout)
	root.SetErr(redact.Writer{W: a.stderr})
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
