package sidecar

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/internal/system/supervise"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sidecar/internal/presence"
)

// errStopped ends the requests that are still in progress after the sidecar has released its locks.
var errStopped = errors.New("the sidecar has stopped")

// A sidecar is the state of one call of [Run].
type sidecar struct {
	cfg          Config
	log          *slog.Logger
	guard        string // the subcommand of this program that runs the guard of a hook; empty: it has none
	monitor      *presence.Monitor
	connections  *presence.Connections // nil unless they are the detector
	notifier     *notifier
	claims       []*claim // the configured locks and elections
	metrics      *metrics
	registry     *prometheus.Registry
	upstream     *upstream
	hookClient   *http.Client  // for hooks that are URLs
	requestSlots chan struct{} // one slot for each running request
	releaseSlots chan struct{} // in its place for releases and keepalives, which waiting requests must not keep out

	stop <-chan struct{} // closed when the context of Run has ended, or a listener has failed

	appAddr       net.Addr // of the application's listener; nil: it is off
	identity      string   // see identityAt; set before the SDK client connects
	sessions      sessionHistory
	closing       sync.WaitGroup // counts the runs that have ended, until their sessions are closed
	warnedOfWatch sync.Once      // see warnOfUnlimitedHold

	mu         sync.Mutex
	run        *appRun       // the application's current run, from its detection until the end of its drain; nil: none
	runChanged chan struct{} // closed when run changes
}

// Run runs a sidecar until ctx ends or a listener fails. Before it returns, it reports the holds of requests as
// lost, and waits for their releases for up to Limits.StopTimeout. Holds that the application keeps expire with the session.
// Run also waits for the hooks and the grace of a claim that it gives up, and for the grace of an application that is gone.
//
// Run calls ready, if not nil, as soon as the listeners are open, without waiting for a member. It returns
// nil after ctx has ended, and an [*InputError] if the configuration is invalid. Other errors name the
// listener that has failed, or the event file (Config.Notify.File) that cannot be opened.
func Run(ctx context.Context, cfg Config, ready func(Addresses)) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	cfg.Endpoints, _ = sdk.ParseEndpoints(cfg.Endpoints) // Validate has checked them
	err := checkCredentials(&cfg)
	if err != nil {
		return err
	}
	s := &sidecar{
		cfg: cfg, log: cfg.logger(), guard: supervise.GuardCommand(), monitor: presence.NewMonitor(cfg.logger()),
		upstream: newUpstream(cfg), hookClient: newHTTPClient(),
		requestSlots: make(chan struct{}, cfg.Limits.MaxRequests), releaseSlots: make(chan struct{}, cfg.Limits.MaxRequests),
		runChanged: make(chan struct{}),
	}
	if cfg.App.Watch == WatchConnection {
		s.connections = s.monitor.WatchConnections()
	}
	s.metrics = newMetrics(s)
	if s.notifier, err = newNotifier(&cfg, s.countEvent); err != nil {
		return err
	}
	for _, c := range cfg.Claims {
		s.claims = append(s.claims, &claim{Claim: c, sidecar: s, demoted: make(chan struct{})})
	}
	return s.serve(ctx, ready)
}

func (s *sidecar) serve(ctx context.Context, ready func(Addresses)) (err error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	// When ctx ends, the client and requests must still work until all locks are released.
	running, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(errStopped)
	s.stop = ctx.Done()
	servers, addrs, err := s.openListeners(running, fail)
	if err != nil {
		s.notifier.close(ctx)
		return err
	}
	s.identity = identityAt(addrs.Listen)
	if ready != nil {
		ready(addrs)
	}
	var wg sync.WaitGroup
	wg.Go(func() { s.detectApp(running) })
	wg.Go(func() { s.dial(running) })
	wg.Go(func() { s.demoteAfterRestart(ctx) })
	stopBegan := make(chan time.Time, 1)
	context.AfterFunc(ctx, func() { stopBegan <- time.Now() })
	s.followApp(ctx) // returns after ctx and the last run have ended
	s.closing.Wait()

	closing, cancelClosing := context.WithTimeout(context.WithoutCancel(ctx), s.cfg.Limits.StopTimeout)
	defer cancelClosing()
	cancel(errStopped)
	wg.Wait()
	if c := s.upstream.client.Load(); c != nil {
		// A run may have given up waiting for the close of its session, perhaps before the stop. That close gets the rest of the time.
		rest, cancelRest := context.WithDeadline(closing, (<-stopBegan).Add(s.cfg.Limits.StopTimeout))
		defer cancelRest()
		_ = c.Close(rest)
	}
	s.notifier.close(closing)
	for _, srv := range servers {
		err = errors.Join(err, srv.close(closing))
	}
	s.hookClient.CloseIdleConnections()
	if cause := context.Cause(ctx); errors.Is(cause, errListenerFailed) {
		err = errors.Join(cause, err)
	}
	return err
}

// isStopping reports whether the stop has begun. It is true before any step of the stop, such as an on-loss hook.
func (s *sidecar) isStopping() bool {
	select {
	case <-s.stop:
		return true
	default:
		return false
	}
}

// dial connects to the first member that answers, and retries until ctx ends.
func (s *sidecar) dial(ctx context.Context) {
	options := []sdk.Option{
		sdk.WithTTL(s.cfg.TTL), sdk.WithTTLMax(s.cfg.TTLMax), sdk.WithGrace(s.cfg.sessionGrace()),
		sdk.WithLogger(s.log), sdk.WithLabels(s.cfg.Labels),
		sdk.WithCA(s.cfg.CAFile), sdk.WithCertificate(s.cfg.CertFile, s.cfg.KeyFile), sdk.WithSecretFile(s.cfg.SecretFile),
		sdk.WithProgram(s.identity), sdk.WithEagerRenewal(), sdk.WithOnConnect(func(string) { s.upstream.failure.Store(nil) }),
		sdk.WithForwarding(restframe.Forwarding{
			OnDialFailure: s.upstream.noteFailure, OnHandshake: s.upstream.noteHandshake, MaxResponseBytes: s.cfg.Limits.MaxResponseBytes,
		}),
	}
	if s.cfg.Owner != "" {
		options = append(options, sdk.WithOwner(s.cfg.Owner))
	}
	slow := time.AfterFunc(s.cfg.Limits.StartTimeout, func() {
		s.log.Warn("no member answers yet", "endpoints", redact.Text(strings.Join(s.cfg.Endpoints, ",")))
	})
	defer slow.Stop()
	for {
		c, err := sdk.Dial(ctx, s.cfg.Endpoints, options...)
		if err == nil {
			s.upstream.setClient(c)
			return
		}
		if ctx.Err() != nil {
			return
		}
		// The members reject the sidecar's credentials, or belong to different clusters. Retry, because an operator may fix that.
		s.log.Error("cannot connect to the members", "err", err)
		s.upstream.noteFailure(err)
		if !clock.Sleep(ctx, rejectedDelay) {
			return
		}
	}
}

// rejectedDelay is the pause after a dial has failed.
const rejectedDelay = time.Second

// setAppRun sets the run that new requests belong to; nil: there is none.
func (s *sidecar) setAppRun(run *appRun) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.run = run
	close(s.runChanged)
	s.runChanged = make(chan struct{})
}

// joinAppRun returns the application's current run and adds the caller to its wait group wg. The caller must
// call wg.Done. A request that begins something waits during a drain, unless no other run can follow.
//
// If no application is detected before Limits.StartTimeout has passed or ctx ends, joinAppRun returns nil.
// With WatchConnection, applications must open GET /app before they send requests. So joinAppRun returns nil at once
// if no such connection is open. If one is, it waits, because the previous run's hooks may delay the start of the new run.
func (s *sidecar) joinAppRun(ctx context.Context, e effect) *appRun {
	for end := time.Now().Add(s.cfg.Limits.StartTimeout); ; {
		s.mu.Lock()
		run, changed := s.run, s.runChanged
		joins := run != nil && (!e.begins() || run.isActive() || s.isStopping() && run.ctx.Err() != nil)
		if joins {
			run.wg.Add(1)
		}
		s.mu.Unlock()
		if joins {
			return run
		}
		app, _, presenceChanged := s.monitor.Status()
		if app == nil && s.cfg.App.Watch == WatchConnection {
			return nil
		}
		select {
		case <-changed:
		case <-presenceChanged:
		case <-time.After(time.Until(end)):
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// currentAppRun returns the application's current run, which may be in its drain, or nil.
func (s *sidecar) currentAppRun() *appRun {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.run
}
