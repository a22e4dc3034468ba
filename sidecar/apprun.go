package sidecar

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sidecar/internal/presence"
)

// The causes for the end of an [appRun].
var (
	errAppGone    = errors.New("the application is gone")
	errAppInDoubt = errors.New("the application is no longer detected")
	errStopping   = errors.New("the sidecar is stopping")
)

// An appRun is one run of the application, from its detection until it is gone. It has one session at a time.
// If the session is lost, the next request or claim (a configured lock or election) opens a new session.
type appRun struct {
	sidecar *sidecar
	app     *presence.Instance
	ctx     context.Context // ends with the run; its cause is errAppGone, errAppInDoubt or errStopping
	cancel  context.CancelCauseFunc

	releasing      context.Context // for releases; like ctx, but it ends only after drain and the close of the session
	stopReleasing  context.CancelCauseFunc
	releaseCallers releaseCallers

	repeating sync.Map // has the releases that repeatRelease repeats
	unsettled unsettledAcquires
	copies    requestCopies
	enqueued  atomic.Bool // the application may have got a waiter's ticket

	claimExpires atomic.Bool // a claim has left its hold to expire with the session

	survivorNote     string       // for the reason of a loss; set before survivorsKnown is closed
	survivorLoggedAt atomic.Int64 // the minute, counted from 1970, of the last refusal of a survivor in the log

	holds          *requestHolds  // the locks, election terms and permits that the application's requests have acquired
	wg             sync.WaitGroup // counts the run's requests
	claimsEnded    chan struct{}  // closed when the claims have run their last hooks
	survivorsKnown chan struct{}  // closed after ctx, when the application's survivors have had their time to exit
	closing        chan struct{}  // closed when closeSession takes over the holds of an application that is gone
	opening        chan struct{}  // one slot: held while a session is opened
	runningClaims  sync.Map       // has the name of each claim until it has run its last hook

	mu      sync.Mutex
	session *sdk.Session // nil: none yet
}

func newAppRun(s *sidecar, app *presence.Instance) *appRun {
	run := &appRun{sidecar: s, app: app, opening: make(chan struct{}, 1), holds: newRequestHolds(s, app)}
	run.claimsEnded, run.survivorsKnown, run.closing = make(chan struct{}), make(chan struct{}), make(chan struct{})
	run.releasing, run.stopReleasing = context.WithCancelCause(context.Background())
	run.ctx, run.cancel = context.WithCancelCause(run.releasing)
	return run
}

// isActive reports whether the application has been present since the run began, and the sidecar is not stopping.
func (run *appRun) isActive() bool {
	return run.ctx.Err() == nil && run.app.IsPresent()
}

// isAppGone reports whether the application of this run is known to be gone.
func (run *appRun) isAppGone() bool { return run.app.IsGone() }

// isDraining reports whether the run has ended while its application may still work.
func (run *appRun) isDraining() bool { return run.ctx.Err() != nil && !run.isAppGone() }

// lastSession returns the latest session, which may have ended, or nil. It does not change after run.ctx has ended.
func (run *appRun) lastSession() *sdk.Session {
	run.mu.Lock()
	defer run.mu.Unlock()
	return run.session
}

// hasSession reports whether id is that of the latest session.
func (run *appRun) hasSession(id string) bool {
	s := run.lastSession()
	return s != nil && s.ID().String() == id
}

// currentSession returns the session if it is alive, else nil.
func (run *appRun) currentSession() *sdk.Session {
	if s := run.lastSession(); s != nil && s.Err() == nil {
		return s
	}
	return nil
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
	client, err := run.sidecar.upstream.waitForClient(ctx)
	if err != nil {
		return nil, err
	}
	s, err := client.OpenSession(ctx, sdk.WithSessionLabels(run.sidecar.sessionLabels(run.app)))
	if err != nil {
		return nil, err
	}
	run.mu.Lock()
	ended := run.ctx.Err() != nil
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

// maintainClaims holds the claims until the run ends.
func (run *appRun) maintainClaims() {
	defer close(run.claimsEnded)
	if len(run.sidecar.claims) > 0 {
		run.awaitUnknownSurvivors()
	}
	var wg sync.WaitGroup
	for _, c := range run.sidecar.claims {
		run.runningClaims.Store(c.Name, nil)
		wg.Go(func() {
			defer run.runningClaims.Delete(c.Name)
			c.maintain(run)
		})
	}
	wg.Wait()
}

// followApp starts a run each time the application appears, and ends the run when it disappears.
// followApp returns when ctx ends.
func (s *sidecar) followApp(ctx context.Context) {
	for ctx.Err() == nil {
		app, _, changed := s.monitor.Status()
		if app == nil {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		run := newAppRun(s, app)
		s.notifier.publish(Event{Event: AppPresent})
		s.setAppRun(run)
		go run.maintainClaims() // end waits for it
		select {
		case <-app.Absent():
		case <-ctx.Done():
		}
		cause := errStopping
		if !app.IsPresent() {
			reason := app.Reason()
			s.notifier.publish(Event{Event: AppGone, Why: reason})
			if cause = errAppInDoubt; run.isAppGone() {
				cause = errAppGone
			}
			cause = fmt.Errorf("%w: %s", cause, reason)
		}
		run.end(ctx, cause)
	}
}
