package sidecar

import (
	"context"
	"errors"
	"fmt"
	"sync"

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
	sidecar *sidecar
	ctx     context.Context // ends with the run; its cause is errAppGone or errStopping
	cancel  context.CancelCauseFunc
	holds   *requestHolds  // the locks, election terms and permits that the application's requests have acquired
	wg      sync.WaitGroup // counts the run's claims and requests
	opening chan struct{}  // one slot: held while a session is opened
	gaining sync.RWMutex   // read-locked while an on-gain hook runs

	mu      sync.Mutex
	session *sdk.Session // nil: none yet
	ended   bool         // closeSession was called; a session that opens later is closed at once
}

func newAppRun(s *sidecar) *appRun {
	run := &appRun{sidecar: s, opening: make(chan struct{}, 1), holds: newRequestHolds(s)}
	run.ctx, run.cancel = context.WithCancelCause(context.Background())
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

// closeSession closes the session, which releases everything that it holds.
func (run *appRun) closeSession(ctx context.Context) {
	run.mu.Lock()
	run.ended = true
	s := run.session
	run.mu.Unlock()
	if s == nil {
		return
	}
	if err := s.Close(ctx); err != nil && !errors.Is(err, sdk.ErrSessionLost) {
		run.sidecar.log.Warn("cannot confirm that the session is closed; its locks are released when it expires", "session", s.ID(), "within", s.TTL(), "err", err)
	}
}

// end ends the run. If the application is gone, it ends the on-gain hooks and closes the session, which releases
// everything without waiting for on-loss hooks. If the sidecar is stopping, the claims run their hooks and release their locks first.
func (run *appRun) end(cause error) {
	ctx, cancel := context.WithTimeout(context.Background(), run.sidecar.cfg.Limits.StopTimeout)
	defer cancel()
	run.cancel(cause)
	if errors.Is(cause, errAppGone) {
		run.gaining.Lock() // an on-gain hook must not run beside the next holder
		run.closeSession(ctx)
		run.gaining.Unlock()
	}
	done := make(chan struct{})
	go func() { // ends when all claims and requests have returned; hooks have their own timeouts
		defer close(done)
		run.wg.Wait()
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	run.closeSession(ctx)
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
		run := newAppRun(s)
		s.notifier.publish(Event{Event: AppPresent})
		for _, c := range s.claims {
			run.wg.Go(func() { c.maintain(run) })
		}
		s.setAppRun(run)
		reason, stopping := s.waitForAppGone(ctx, absences)
		s.setAppRun(nil)
		cause := errStopping
		if !stopping {
			cause = fmt.Errorf("%w: %s", errAppGone, reason)
			s.notifier.publish(Event{Event: AppGone, Why: reason})
		}
		run.end(cause)
		if stopping {
			return
		}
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
