package sidecar

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// The causes for the end of an [appRun].
var (
	errAppGone  = errors.New("the application is gone")
	errStopping = errors.New("the sidecar is stopping")
)

// An appRun is one run of the application, from its detection until it is gone. It has one session at a time.
// If the session is lost, the next request or claim (a configured lock or election) opens a new session.
type appRun struct {
	sidecar  *sidecar
	absences int             // the monitor's count when the run began
	ctx      context.Context // ends with the run; its cause is errAppGone or errStopping
	cancel   context.CancelCauseFunc

	releasing     context.Context // for releases; like ctx, but a stopping sidecar ends it only after drain
	stopReleasing context.CancelCauseFunc

	repeating sync.Map // has the releases that repeatRelease repeats
	unsettled unsettledAcquires

	holds   *requestHolds  // the locks, election terms and permits that the application's requests have acquired
	wg      sync.WaitGroup // counts the run's claims and requests
	opening chan struct{}  // one slot: held while a session is opened
	gaining sync.RWMutex   // read-locked while an on-gain hook runs

	mu      sync.Mutex
	session *sdk.Session // nil: none yet
	ended   bool         // closeSession was called; a session that opens later is closed at once
}

func newAppRun(s *sidecar, absences int) *appRun {
	run := &appRun{sidecar: s, absences: absences, opening: make(chan struct{}, 1), holds: newRequestHolds(s)}
	run.releasing, run.stopReleasing = context.WithCancelCause(context.Background())
	run.ctx, run.cancel = context.WithCancelCause(run.releasing)
	return run
}

// currentSession returns the session if it is alive, else nil.
func (run *appRun) currentSession() *sdk.Session {
	run.mu.Lock()
	defer run.mu.Unlock()
	if run.session == nil || run.session.Err() != nil {
		return nil
	}
	return run.session
}

// openSession returns the run's session, and opens one if there is none. It waits for a member until ctx
// ends.
func (run *appRun) openSession(ctx context.Context) (*sdk.Session, error) {
	select {
	case run.opening <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	defer func() { <-run.opening }()
	if s := run.currentSession(); s != nil {
		return s, nil
	}
	client, err := run.sidecar.waitForClient(ctx)
	if err != nil {
		return nil, err
	}
	s, err := client.OpenSession(ctx) // with the client's TTL and labels
	if err != nil {
		return nil, err
	}
	run.mu.Lock()
	ended := run.ended
	if !ended {
		run.session = s
		run.holds.ledger.Store(newLedger(s, run.sidecar.cfg.Limits.MaxHolds, run.sidecar.log))
		run.sidecar.sessions.add(s)
	}
	run.mu.Unlock()
	run.holds.forgetCandidates() // the previous session has ended
	if ended {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), run.sidecar.cfg.Limits.StopTimeout)
		defer cancel()
		_ = s.Close(closing) // it holds nothing
		return nil, context.Cause(run.ctx)
	}
	return s, nil
}

// closeSession closes the session, which releases everything that it holds. It waits until the deadline, but for at least
// releaseTimeout, because hooks may have used up the time.
func (run *appRun) closeSession(deadline time.Time) {
	ctx, cancel := context.WithTimeout(context.Background(), max(time.Until(deadline), releaseTimeout))
	defer cancel()
	run.mu.Lock()
	s, again := run.session, run.ended
	run.ended = true
	run.mu.Unlock()
	if s == nil || again {
		return
	}
	if err := s.Close(ctx); err != nil && !errors.Is(err, sdk.ErrSessionLost) {
		run.sidecar.log.Warn("cannot confirm that the session is closed; its locks are released when it expires", "session", s.ID(), "within", s.TTL(), "err", err)
	}
}

// drainTimeout is how long a stopping sidecar keeps the holds of requests after it has reported them as lost.
const drainTimeout = 5 * time.Second

// drain reports the holds of requests as lost, and waits until they or the application are gone, or the deadline has passed.
// The session is renewed meanwhile, so the application can stop its work before another client gets its locks.
func (run *appRun) drain(deadline time.Time) {
	ctx, cancel := context.WithTimeout(context.Background(), min(time.Until(deadline), drainTimeout))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() {
		run.sidecar.waitForAppGone(ctx, run.absences)
		cancel()
	})
	holds := run.holds.revoke()
	names := make([]string, len(holds))
	for i, t := range holds {
		names[i] = t.hold.Name()
		run.sidecar.notifier.publish(t.event(Lost, errStopping.Error()))
	}
	for _, t := range holds {
		select {
		case <-t.hold.Context().Done():
		case <-ctx.Done():
		}
	}
	_ = run.holds.awaitReleases(ctx, names) // the stream may show the end of a hold before its release is answered
	if run.holds.unwatched.Load() {
		<-ctx.Done()
	}
}

// end ends the run. If the application is gone, it ends the on-gain hooks and closes the session, which releases
// everything without waiting for on-loss hooks. If the sidecar is stopping, the claims run their hooks and release their
// locks first, and the application has time to release its own.
func (run *appRun) end(cause error) {
	deadline := time.Now().Add(run.sidecar.cfg.Limits.StopTimeout)
	if errors.Is(cause, errStopping) {
		run.cancel(cause)
		run.drain(deadline)
		run.sidecar.setAppRun(nil)
	}
	run.stopReleasing(cause)
	if errors.Is(cause, errAppGone) {
		run.gaining.Lock() // an on-gain hook must not run beside the next holder
		run.closeSession(deadline)
		run.gaining.Unlock()
	}
	done := make(chan struct{})
	go func() { // ends when all claims and requests have returned; hooks have their own timeouts
		defer close(done)
		run.wg.Wait()
	}()
	select {
	case <-done:
	case <-time.After(time.Until(deadline)):
	}
	run.closeSession(deadline)
	<-done
}

// followApp starts a run each time the application appears, and ends the run when it disappears.
// followApp returns when ctx ends.
func (s *sidecar) followApp(ctx context.Context) {
	for {
		absences := s.monitor.absences()
		present, _, changed := s.monitor.status()
		if !present {
			select {
			case <-changed:
				continue
			case <-ctx.Done():
				return
			}
		}
		run := newAppRun(s, absences)
		s.notifier.publish(Event{Event: AppPresent})
		for _, c := range s.claims {
			run.wg.Go(func() { c.maintain(run) })
		}
		s.setAppRun(run)
		reason, stopping := s.waitForAppGone(ctx, absences)
		if stopping {
			run.end(errStopping)
			return
		}
		s.setAppRun(nil)
		s.notifier.publish(Event{Event: AppGone, Why: reason})
		run.end(fmt.Errorf("%w: %s", errAppGone, reason))
	}
}

// waitForAppGone waits until the application is gone or ctx ends. absencesAtStart is the monitor's count of
// absences when the run began. A higher count means that the application was gone, even if it has come back.
func (s *sidecar) waitForAppGone(ctx context.Context, absencesAtStart int) (reason string, stopping bool) {
	for {
		present, reason, changed := s.monitor.status()
		if !present || s.monitor.absences() != absencesAtStart {
			return reason, false
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return "", true
		}
	}
}
