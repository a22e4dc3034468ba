//go:build linux || darwin

package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
	"github.com/lockkeeper/lockkeeper/sdk"
)

var (
	// errWaitTimeout is the cause with which a wait is cancelled when the time of --wait is over.
	errWaitTimeout = errors.New("not acquired in time")
	// errNoRenewal is the cause of a loss if no renewal succeeded in time.
	errNoRenewal = errors.New("it was not renewed in time; 'lockkeeper status' may show the reason")
)

// noAnswerError reports that no member answered within the time of a flag.
func noAnswerError(timeout time.Duration, flag string) error {
	return fmt.Errorf("%w: no answer within %v (%s)", sdk.ErrUnavailable, timeout, flag)
}

// noAnswerText is the message for a wait during which no member answers.
func (r *runner) noAnswerText() string {
	return fmt.Sprintf("waiting for %s, but no member has answered: the members are unreachable or have no quorum; see 'lockkeeper status'", r.cfg.subject())
}

// timeoutError reports who holds the lock after --wait.
func (r *runner) timeoutError(last sdk.Wait) error {
	if r.cfg.Barrier != nil {
		return r.barrierTimeoutError()
	}
	text := fmt.Sprintf("%s was not acquired within %v (--wait)", r.cfg.subject(), r.cfg.Wait)
	if who := heldByText(last.Holder, time.Now()); who != "" {
		text += "; it is " + who
	}
	inspect := shell.Lockkeeper(r.cfg.kind().inspect, r.cfg.Name)
	return r.cfg.conflictError(fmt.Errorf("%s. The command was not run; %s shows the waiters", text, inspect))
}

func (c *Config) conflictError(err error) error {
	if c.Quiet {
		err = exit.ErrSilent
	}
	return exit.With(c.ConflictCode, err)
}

// acquireError adds the exit code and a remedy to an error of [runner.acquire].
func (r *runner) acquireError(ctx context.Context, err error) error {
	if by, ok := errors.AsType[*signalError](context.Cause(ctx)); ok {
		return exit.With(by.exitCode(), fmt.Errorf("%w while waiting for %s; the command was not run", by, r.cfg.subject()))
	}
	held, isHeld := errors.AsType[*sdk.HeldError](err)
	early, isEarly := errors.AsType[*sdk.TooSoonError](err)
	switch {
	case isEarly:
		return r.skip(ctx, runEvent{Cause: "gap", NotBefore: early.NotBefore},
			"it has run recently, and may not start again before "+early.NotBefore.Format(time.DateTime+" MST")+" (--gap)", sdk.Contender{})
	case isHeld && r.cfg.Once != nil:
		who := cmp.Or(heldByText(held.Holder, time.Now()), "not free")
		return r.skip(ctx, holderEvent(held.Holder, runEvent{Cause: "held"}), "its lock is "+who, held.Holder)
	case isHeld && held.Name == "", errors.Is(err, sdk.ErrNoPermits):
		return r.cfg.conflictError(fmt.Errorf("%w. The command was not run; to wait, leave out --try", err))
	case isHeld:
		who := heldByText(held.Holder, time.Now())
		if who == "" {
			who = "not free: others wait for it"
		}
		subject := r.cfg.subject()
		if len(r.cfg.Also) > 0 {
			subject = fmt.Sprintf("lock %q", held.Name)
		}
		return r.cfg.conflictError(fmt.Errorf("%s is %s. The command was not run; to wait, leave out --try", subject, who))
	case errors.Is(err, sdk.ErrInput), errors.Is(err, sdk.ErrUnauthenticated), errors.Is(err, sdk.ErrNotPermitted),
		errors.Is(err, sdk.ErrOtherCluster):
		return exit.With(exit.RunFailure, fmt.Errorf("%w. The command was not run", err))
	case errors.Is(err, sdk.ErrUncertain):
		return exit.With(exit.RunUncertain, fmt.Errorf(
			"%w: %s may stay held for %v; the command was not run. Run it again later", err, r.cfg.subject(), r.cfg.TTL))
	case errors.Is(err, sdk.ErrUnreachable):
		return exit.With(exit.RunUnavailable, fmt.Errorf("%w. The command was not run", err))
	case errors.Is(err, sdk.ErrUnavailable), errors.Is(err, sdk.ErrShuttingDown),
		errors.Is(err, context.DeadlineExceeded), errors.Is(err, errWaitTimeout):
		return exit.With(exit.RunUnavailable, fmt.Errorf(
			"%s: %w\nThe command was not run. See 'lockkeeper status', or name other members with --endpoints", r.cfg.subject(), err))
	default:
		return exit.With(exit.RunFailure, fmt.Errorf("%s: %w. The command was not run", r.cfg.subject(), err))
	}
}

// heldByText says who holds a lock, for how long and why. It is empty if the holder is unknown.
func heldByText(c sdk.Contender, now time.Time) string {
	if c.Token != 0 && c.Znode != "" && c.Session == 0 && !c.Holds && c.Position == 0 {
		return "in its lock-delay, because its holder's session has expired"
	}
	if c.Owner == "" && c.Session == 0 {
		return ""
	}
	text := "held by " + terminal.Printable(c.Who())
	if !c.Since.IsZero() {
		text += " for " + terminal.HoldText(now, c.Since, c.SinceUnknown)
	}
	if c.Reason != "" {
		text += " (" + terminal.Printable(c.Reason) + ")"
	}
	return text
}

// lossCause returns the cause of a loss, for messages that already name the lock: "forced (host-7 is gone)".
func lossCause(err error) string {
	lost, ok := errors.AsType[*sdk.LostError](err)
	if !ok {
		return err.Error()
	}
	text := string(lost.Cause)
	if lost.Reason != "" {
		text += " (" + terminal.Printable(lost.Reason) + ")"
	}
	return text
}
