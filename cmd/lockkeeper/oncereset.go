package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// runReset is 'lockkeeper once NAME --reset'.
func runReset(a *app, cmd *cobra.Command, members *clientConfig, args []string) error {
	err := members.load(cmd.Flags(), a.environ)
	if len(args) != 1 {
		err = errors.New("--reset: give the job's name and no command: lockkeeper once NAME --reset")
	}
	if cmd.Flags().Changed("expect") || cmd.Flags().Changed("forget") {
		err = errors.New("--reset: only ends the gap; give --expect and --forget to a run with a command")
	}
	if err != nil {
		return exit.With(exit.RunFailure, &exit.UsageError{Command: cmd.CommandPath(), Err: err})
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), members.timeout)
	defer cancel()
	name := lockName(args[0])
	switch err := resetJob(ctx, members, name); {
	case err == nil:
		fmt.Fprintf(a.stdout, "job %q is reset: its gap is over\n", terminal.Printable(name))
		return nil
	case errors.Is(err, sdk.ErrNoValue):
		fmt.Fprintf(a.stdout, "job %q has no gap to reset\n", terminal.Printable(name))
		return nil
	case errors.Is(err, sdk.ErrUncertain), errors.Is(err, sdk.ErrVersion):
		return exit.With(exit.RunUncertain, fmt.Errorf("%w; the job may have been reset, or a run has begun since; see %s", err, shell.Lockkeeper("inspect", name)))
	case exit.Code(sdkError(err)) == exit.Unavailable, errors.Is(err, context.DeadlineExceeded):
		return exit.With(exit.RunUnavailable, err)
	default:
		return exit.With(exit.RunFailure, err)
	}
}

// resetJob moves the end of the job's gap into the past. It does not delete the value: the next run would create it
// with version 0 again, so a late copy of the request could end the gap of that run.
func resetJob(ctx context.Context, members *clientConfig, name string) error {
	client, err := members.dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close(ctx)                             //nolint:errcheck // it has no session
	last, _ := client.Data(name + job.LastRun).Get(ctx) // a reset needs no record
	notBefore := client.Data(name + job.NotBefore)
	old, err := notBefore.Get(ctx)
	if err != nil {
		return err
	}
	end, isTime := job.ParseNotBefore(old.Data)
	if isTime && job.ParseRecord(last.Data).Forget && time.Since(time.UnixMilli(end)) > job.ForgetMargin {
		return sdk.ErrNoValue // the leader may delete the job now, and the gap of its next run could have the same version
	}
	_, err = notBefore.Put(ctx, []byte("0"), sdk.IfVersion(old.Version))
	return err
}
