//go:build linux || darwin

package runner

import (
	"context"
	"fmt"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/internal/model/job"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// A jobGrant is the lock of a scheduled job, with the run that it allows.
type jobGrant struct {
	*sdk.Hold
	run *sdk.Run
}

// options returns the SDK's options for the job's flags.
func (o *Once) options() []sdk.LockOption {
	options := []sdk.LockOption{sdk.WithExpect(o.Expect)}
	if o.RetryFailed {
		options = append(options, sdk.WithRetryFailed())
	}
	if o.Forget {
		options = append(options, sdk.WithForget())
	}
	return options
}

// recordFailedStart returns startErr, the reason why this machine cannot run the command. For a scheduled job, it first
// records that failure. It does not take the lock, because healthy machines would then skip the job.
func (c *Config) recordFailedStart(ctx context.Context, startErr error) error {
	if c.Once == nil {
		return startErr
	}
	ctx, cancel := context.WithTimeoutCause(ctx, c.Timeout, noAnswerError(c.Timeout, "--timeout"))
	defer cancel()
	client, err := sdk.Dial(ctx, c.Endpoints, c.DialOptions...)
	if err == nil {
		err = client.Mutex(c.Name, c.Once.options()...).RecordFailedStart(ctx, c.Once.Gap, exit.Code(startErr))
		_ = client.Close(ctx) // it has no session
	}
	if err != nil {
		fmt.Fprintf(redact.Writer{W: c.Messages}, "lockkeeper: the job's failure may not be recorded: %v\n", err)
	}
	return startErr
}

// startJob takes the lock of a scheduled job and records the start of its run, unless the run is to be skipped.
func (r *runner) startJob(ctx context.Context, options []sdk.LockOption) (grant, error) {
	run, err := r.client.Mutex(r.cfg.Name, append(options, r.cfg.Once.options()...)...).StartRun(ctx, r.cfg.Once.Gap)
	if err != nil {
		return nil, err
	}
	return jobGrant{run.Hold(), run}, nil
}

// finishJob records the end of a scheduled job's run. It does nothing for other grants. runErr is the reason why the
// command did not start, or did not end in order; otherwise nil.
func (w *watcher) finishJob(ctx context.Context, runErr error) {
	grant, ok := w.hold.(jobGrant)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeoutCause(ctx, releaseTimeout, sdk.ErrUnavailable)
	defer cancel()
	var err error
	result := w.jobResult(runErr)
	switch {
	case result == sdk.RunNotStarted && !w.lost:
		err = grant.run.RecordFailedStart(ctx, exit.Code(runErr))
	case result == job.Incomplete:
		err = grant.run.Finish(ctx, result, exit.Overtime)
	default:
		err = grant.run.Finish(ctx, result, w.code)
	}
	if err != nil && result != sdk.RunLost { // a loss has its own message
		w.printf("the end of the run may not be recorded, and its gap may remain: %v", err)
	}
}

func (w *watcher) jobResult(runErr error) sdk.RunResult {
	switch code := exit.Code(runErr); {
	case w.started.IsZero(), code == exit.CannotRun, code == exit.NoProgram:
		return sdk.RunNotStarted
	case w.lost, w.keepSession: // with keepSession, processes may still run, so the run must not be repeated
		return sdk.RunLost
	case w.exceededMaxHold():
		return sdk.RunHung
	case w.cutOffWork():
		return job.Incomplete
	case runErr != nil, w.code != 0:
		return sdk.RunFailed
	}
	return sdk.RunSucceeded
}
