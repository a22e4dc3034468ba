//go:build linux || darwin

package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/terminal"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// onLost ends the command because the hold is lost or cannot be renewed. Repeated calls, and calls after
// the end of the command's process group, do nothing.
func (w *watcher) onLost(cause error) {
	if w.lost || w.groupGone {
		return
	}
	w.lost = true
	w.printf("%s is lost: %v; the command gets SIGTERM, and SIGKILL within %v", w.cfg.subject(), lossCause(cause), w.grace.Round(time.Millisecond))
	_ = w.guard.Stop() // fails if the guard has died; watch then finds Reports closed
	w.giveUp = time.After(w.grace + killTimeout)
	w.reportLoss(cause)
}

// reportLoss writes the event "lost" and starts the command of --on-lost.
func (w *watcher) reportLoss(err error) {
	cause, reason := "overdue", ""
	if lost, ok := errors.AsType[*sdk.LostError](err); ok {
		cause, reason = string(lost.Cause), lost.Reason
	}
	w.events.write(runEvent{Event: "lost", Token: w.token, Cause: cause, Reason: reason})
	if len(w.cfg.OnLostCommand) > 0 {
		env := append(w.commandEnvironment(), "LOCKKEEPER_LOST="+cause)
		w.wg.Go(func() { w.runOnLostCommand(env) })
	}
}

// lostBeforeStart handles a hold that was lost before the command started.
func (w *watcher) lostBeforeStart() error {
	err := cmp.Or(w.hold.Err(), errNoRenewal)
	w.lost = true
	w.reportLoss(err)
	return exit.With(exit.Lost, fmt.Errorf("%s was lost before the command could start: %s; the command was not run", w.cfg.subject(), lossCause(err)))
}

// release releases the lock after all processes of the command have ended, and returns the result of the run.
// runErr is the reason why the command did not start or its guard died, otherwise nil.
func (w *watcher) release(ctx context.Context, runErr error) error {
	if w.cfg.Barrier != nil {
		return w.leaveBarrier(ctx, runErr)
	}
	if runErr == nil && !w.lost && !w.keepLock() {
		w.reportLoss(w.hold.Err())
		w.printf("%s was lost after the command, before --keep was over; another machine may run the command again", w.cfg.subject())
		return w.commandResult()
	}
	until, ok := w.bootDeadline()
	heldUntilEnd := ok && supervise.Now() < until
	w.finishJob(ctx, runErr) // before the grace, during which a supervisor may kill this process
	lostInGrace := w.awaitGrace()
	ctx, cancel := context.WithTimeoutCause(ctx, releaseTimeout, fmt.Errorf("no answer within %v", releaseTimeout))
	defer cancel()
	err := w.releaseOrHandOver(ctx)
	if err == nil {
		w.events.write(runEvent{Event: "released", Token: w.token})
	}
	switch {
	case runErr != nil:
		return runErr
	case w.successor.Token != 0 && !w.lost && (lostInGrace != nil || !errors.Is(err, sdk.ErrLost)):
		return w.handedOverError(err)
	case w.lost:
		return exit.With(exit.Lost, fmt.Errorf("%s was lost, %s; others may hold the lock now. Check what the command has done, or run it again", w.cfg.subject(), w.endText()))
	case heldUntilEnd && hasExpired(err): // no member has accepted the release
		w.printf("%s was not released, but has expired since the command ended", w.cfg.subject())
		return w.unconfirmedResult()
	case lostInGrace != nil:
		w.reportLoss(lostInGrace)
		w.printf("%s was lost after the command, before the grace was over: %s", w.cfg.subject(), lossCause(lostInGrace))
	case errors.Is(err, sdk.ErrLost):
		w.reportLoss(err)
		return exit.With(exit.Lost, fmt.Errorf("%s was lost while the command ran: %s; the command has ended (exit code %d), but others may have held the lock meanwhile", w.cfg.subject(), lossCause(err), w.code))
	case err != nil:
		w.printf("the release of %s is not confirmed: %v; it is free after at most %v",
			w.cfg.subject(), err, w.hold.Session().TTL()+w.cfg.LockDelay)
		return w.unconfirmedResult()
	}
	return w.commandResult()
}

// endText says how the command ended after a loss or a request to hand over.
// If the command exited first, its daemons may still run.
func (w *watcher) endText() string {
	if w.interrupted {
		return fmt.Sprintf("so the command was ended (exit code %d)", w.code)
	}
	return fmt.Sprintf("and the command ended by itself (exit code %d)", w.code)
}

// hasExpired reports whether err is the loss of a hold whose session has expired.
func hasExpired(err error) bool {
	lost, ok := errors.AsType[*sdk.LostError](err)
	return ok && lost.Cause == sdk.CauseExpired
}

// unconfirmedResult is like commandResult, but also returns an error if the command's exit code is 0.
func (w *watcher) unconfirmedResult() error {
	return cmp.Or(w.commandResult(),
		exit.With(exit.RunUncertain, errors.New("the command returned 0, but no member can confirm that it held the lock until its end; see 'lockkeeper status'")))
}

// commandResult returns the command's exit code as an error, or nil for 0.
func (w *watcher) commandResult() error {
	if w.exceededMaxHold() {
		return w.maxHoldError()
	}
	if w.cutOffWork() {
		return w.cutOffError()
	}
	if w.code != 0 {
		return exit.With(w.code, exit.ErrSilent)
	}
	return nil
}

// keepLock holds the lock until --keep has passed since the command's start, or until a signal asks this
// process to end. It returns false if the lock is lost during that time.
func (w *watcher) keepLock() bool {
	left := w.cfg.KeepFor - time.Since(w.started)
	if left <= 0 || w.stopping || w.hold.Err() != nil {
		return true // if the lock was lost earlier, watcher.release reports that
	}
	if terminal.IsTerminal(w.cfg.Stderr) {
		w.printf("the command has ended; holding %s for another %v (--keep)", w.cfg.subject(), left.Round(time.Second))
	}
	signal.Reset(syscall.SIGTSTP, syscall.SIGCONT) // there is no command to forward them to
	kept := time.After(left)
	for {
		select {
		case <-kept:
			return true
		case <-w.hold.Lost():
			return false
		case sig := <-w.signals:
			if endsPrograms(sig) {
				return true
			}
		}
	}
}
