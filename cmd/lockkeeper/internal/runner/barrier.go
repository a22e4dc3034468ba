//go:build linux || darwin

package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// A participant is the [grant] of a double barrier.
type participant struct {
	session *sdk.Session
	barrier *sdk.DoubleBarrier
}

func (p participant) Token() sdk.Token { return 0 }

func (p participant) Session() *sdk.Session { return p.session }

func (p participant) Deadline() time.Time { return p.session.Deadline() }

func (p participant) Lost() <-chan struct{} { return p.session.Lost() }

func (p participant) Err() error { return p.session.Err() }

// Unlock leaves the barrier and waits until the others have left.
func (p participant) Unlock(ctx context.Context) error { return p.barrier.Leave(ctx) }

// enterBarrier waits until all participants are at the double barrier.
func (r *runner) enterBarrier(ctx context.Context, line *waitLine) (grant, error) {
	for first := true; ; first = false {
		s, err := r.client.OpenSession(ctx)
		if err != nil {
			return nil, r.barrierError(ctx, err)
		}
		b := s.DoubleBarrier(r.cfg.Name, r.cfg.Barrier.Count)
		if first {
			if err := r.printParticipants(ctx, b); err != nil {
				return nil, r.barrierError(ctx, err)
			}
			line.markAnswered()
		}
		err = b.Enter(ctx)
		if err == nil {
			return participant{s, b}, nil
		}
		if ctx.Err() != nil || !errors.Is(err, sdk.ErrSessionLost) {
			return nil, err
		}
		// The session was lost during the wait. Continue with a new one.
	}
}

// barrierError returns err or, if the time of --wait is over, an error that says that no member answered.
func (r *runner) barrierError(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), errWaitTimeout) {
		return noAnswerError(r.cfg.Wait, "--wait")
	}
	return err
}

// printParticipants says how many participants are there, unless this one does not have to wait.
func (r *runner) printParticipants(ctx context.Context, b *sdk.DoubleBarrier) error {
	g, err := b.State(ctx)
	if err != nil {
		return err
	}
	if present := g.Total + 1; !g.Open && present < r.cfg.Barrier.Count {
		r.printf("waiting at %s: %d of %d participants are there", r.cfg.subject(), present, r.cfg.Barrier.Count)
		r.events.write(runEvent{Event: "waiting", Position: r.cfg.Barrier.Count - present})
	}
	return nil
}

// barrierTimeoutError reports that too few participants came within --wait.
func (r *runner) barrierTimeoutError() error {
	return exit.With(exit.NotAcquired, fmt.Errorf("%s was not entered within %v (--wait): fewer than %d participants came. The command was not run", r.cfg.subject(), r.cfg.Wait, r.cfg.Barrier.Count))
}

// printRemaining says how many participants have not left yet, if a member answers.
func (w *watcher) printRemaining(ctx context.Context) {
	ctx, stop := context.WithTimeout(ctx, time.Second)
	defer stop()
	if g, err := w.hold.(participant).barrier.State(ctx); err == nil && g.Total > 1 {
		w.printf("the command has ended (exit code %d); waiting for %d more to leave %s", w.code, g.Total-1, w.cfg.subject())
	}
}

// errOthersRemain is the cause with which the wait for the others is cancelled when the time of
// --leave-wait is over.
var errOthersRemain = errors.New("others are still there")

// leaveBarrier leaves the barrier after all processes of the command have ended, waits for the
// others, and returns the result of the run. runErr is not nil if the command did not start, or if
// its parent, the guard process (see run.go), died.
func (w *watcher) leaveBarrier(ctx context.Context, runErr error) error {
	err := w.hold.Err()
	switch {
	case runErr != nil:
		return runErr // closing the session leaves the barrier
	case w.lost:
		return exit.With(exit.Lost, fmt.Errorf("the session at %s was lost, %s; the others count this participant as gone", w.cfg.subject(), w.endText()))
	case err != nil:
		w.reportLoss(err)
		return exit.With(exit.Lost, fmt.Errorf("the session at %s was lost while the command ran: %s; the command ended by itself (exit code %d)", w.cfg.subject(), lossCause(err), w.code))
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer w.cancelOnSignal(cancel)()
	wait := w.cfg.Barrier.LeaveWait
	if w.stopping {
		wait = 0 // a signal asked the command to end: do not wait for the others
	}
	w.events.write(runEvent{Event: "leaving"})
	if wait != 0 {
		w.printRemaining(ctx)
	}
	if wait >= 0 {
		var stop context.CancelFunc
		ctx, stop = context.WithTimeoutCause(ctx, wait, errOthersRemain)
		defer stop()
	}
	err = w.hold.Unlock(ctx) // leaves even if ctx has already ended, as with --leave-wait 0s
	timedOut := errors.Is(err, errOthersRemain)
	if err == nil || timedOut { // after a time-out, this participant has left all the same
		w.events.write(runEvent{Event: "left"})
	}
	by, interrupted := errors.AsType[*signalError](context.Cause(ctx))
	switch {
	case err == nil, timedOut && wait == 0: // as intended: return the command's result
	case timedOut:
		w.printf("%v at %s after %v (--leave-wait)", errOthersRemain, w.cfg.subject(), wait)
		if w.code == 0 {
			return exit.With(exit.OthersRemain, exit.ErrSilent)
		}
	case interrupted:
		return exit.With(by.exitCode(), fmt.Errorf("%w while waiting for the others to leave %s; the command had ended (exit code %d)", by, w.cfg.subject(), w.code))
	default:
		w.printf("cannot confirm that the others have left %s: %v", w.cfg.subject(), err)
		if w.code == 0 {
			return exit.With(exit.RunUncertain, exit.ErrSilent)
		}
	}
	return w.commandResult()
}
