package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/httpapi"
	"github.com/lockkeeper/lockkeeper/httpapi/console"
	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/access/issuer"
	"github.com/lockkeeper/lockkeeper/internal/access/usage"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/network/openfiles"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/quorum/damage"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/lock/jobindex"
	"github.com/lockkeeper/lockkeeper/lock/mismatch"
	"github.com/lockkeeper/lockkeeper/lock/stored"
	"github.com/lockkeeper/lockkeeper/zkapi"
)

// closeTimeout limits the close of the embedded etcd, which is the last part to close.
const closeTimeout = 10 * time.Second

// Addresses are the addresses on which a running member listens, with the actual ports. The address of a
// disabled listener is empty. ZooKeeper is the first address of [Config.ZooKeeperListen].
type Addresses struct {
	HTTP, ZooKeeper, Client, Peer, Status string
}

// Run runs a member until ctx ends. It then drains the clients, closes the member and returns nil. Run
// calls ready, if not nil, when the member has joined its quorum and all listeners are open. The HTTP
// listeners open earlier, so that probes can report the state of the startup.
//
// Run returns an error if a part cannot start, fails later, or does not close in time. After some failures, for
// example on a full disk, parts of the member cannot be closed. Run then returns without closing them, and the
// process should exit.
func Run(ctx context.Context, cfg Config, ready func(Addresses)) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	cfg.warnUnprotected()
	m := newMember(cfg)
	done := make(chan error, 1)
	go func() { // Run waits for it, unless the member cannot be closed
		defer close(m.closed)
		done <- m.run(ctx, ready)
	}()
	select {
	case err := <-done:
		return err
	case err := <-m.stuck:
		return err
	}
}

func (m *member) run(ctx context.Context, ready func(Addresses)) (err error) {
	if m.certificates, err = openCertificates(&m.cfg, m.log); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.certificates.close()) }()
	defer m.certificates.watch()() // also while the member waits for others, perhaps because of its certificate
	if m.issuer, err = m.newIssuer(); err != nil {
		return err
	}
	if m.cfg.Console {
		if m.console, err = console.Load(); err != nil {
			return err
		}
	}
	release, err := LockDataDir(m.cfg.DataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, release()) }()
	m.audit = access.StartAudit(m.cfg.Audit, m.cfg.AuditFile, m.log)
	defer m.audit.Close()

	defer func() { err = errors.Join(err, m.close()) }()
	if err := m.open(ctx); err != nil {
		if ctx.Err() != nil && errors.Is(err, context.Cause(ctx)) {
			return nil // ctx ended while the member waited for the others
		}
		return err
	}
	select {
	case <-m.quorum.Ready():
		if ready != nil {
			ready(m.addresses)
		}
	case err := <-m.failed:
		return err
	case err := <-m.store.Failed():
		return fmt.Errorf("store: %w", err)
	case <-m.quorum.Stopped():
		return fmt.Errorf("quorum: %w", m.quorum.Err())
	case <-ctx.Done():
		// The member may already have clients, if Ready was closed at about the same time.
		if h := m.currentHealth(); h.Quorum && h.CaughtUp {
			m.prepareShutdown()
		}
		return nil
	}
	select {
	case err := <-m.failed:
		return err
	case err := <-m.store.Failed():
		return fmt.Errorf("store: %w", err)
	case <-m.quorum.Stopped():
		return fmt.Errorf("quorum: %w", m.quorum.Err())
	case <-ctx.Done():
		m.prepareShutdown()
		return nil
	}
}

// A member holds the components that Run starts: the quorum, the store, the services and the listeners.
type member struct {
	cfg           Config
	log           *slog.Logger
	addresses     Addresses
	serving       atomic.Bool            // api is set, and clients may connect
	stalledLeader atomic.Pointer[string] // name of a leader that this member has found stalled, until noticeWatch takes it

	store       *store.Store
	sessions    *lease.Sessions
	locks       *lock.Locker
	barriers    *barrier.Barriers
	values      *data.Values
	jobs        *jobindex.Index
	elections   *election.Elections
	quorum      *quorum.Member // nil: not started
	noticeWatch *noticeWatch   // finds this member's notices, which are reports of trouble
	api         *httpapi.API
	http        *httpapi.Server // nil: not started
	usage       *usage.Table
	mismatches  *mismatch.Detector
	zk          *zkapi.Server // nil: not started or disabled

	audit         *access.AuditLog // nil: off
	certificates  *certificates
	issuer        *issuer.Issuer     // nil: clients use no JWTs
	console       *console.Files     // nil: off
	connections   *openfiles.Budget  // of all clients' listeners
	httpListeners []httpapi.Listener // those that are open
	zkListeners   []net.Listener     // those that are open

	cancel context.CancelFunc // ends the background work, after the clients are drained
	wg     sync.WaitGroup     // counts the member's goroutines
	failed chan error         // receives the error of a listener that has failed; one slot for each listener
	stuck  chan error         // receives the error of the embedded etcd if the member cannot be closed after that error
	closed chan struct{}      // closed when run has returned
}

// newMember returns a member that is not open.
func newMember(cfg Config) *member {
	m := &member{cfg: cfg, log: cfg.Logger, stuck: make(chan error, 1), closed: make(chan struct{})}
	m.failed = make(chan error, 3+len(cfg.zooKeeperAddresses()))
	limits := &m.cfg.Limits
	m.store = store.New(store.Config{
		Logger:      m.log.With("component", "store"),
		MinFreeDisk: uint64(limits.MinFreeDisk), MaxDatabase: limits.MaxDatabaseBytes,
		TokensAbove: cfg.FirstTokenAbove, Window: limits.CommitWindow, StallLimit: cfg.stallLimit(), Election: cfg.Election,
		ContainerCheck: cfg.ZooKeeper.ContainerCheck, EnforceQuota: cfg.ZooKeeper.EnforceQuota, AccountShare: limits.AccountShare,
	})
	m.sessions = lease.New(lease.Config{Store: m.store, MinTTL: limits.MinTTL, MaxTTL: limits.MaxTTL, MaxSessions: limits.MaxSessions})
	m.usage = usage.New()
	m.locks = lock.New(lock.Config{
		Store: m.store, Sessions: m.sessions, Logger: m.log, Usage: m.usage, MetricsPrefixes: cfg.MetricsPrefixes,
		MaxWaiters: limits.MaxWaiters, MaxPermits: limits.MaxPermits, MaxSubscriptions: limits.MaxEventStreams,
		MaxLockDelay: limits.MaxLockDelay, MaxEntries: limits.MaxEntries, MaxNames: limits.MaxNames,
		Deadlocks: lock.DeadlockMode(cfg.Deadlocks), DeadlockSearch: limits.DeadlockSearch, DeadlockReportAfter: limits.DeadlockReport,
	})
	m.barriers = barrier.New(barrier.Config{Store: m.store, Sessions: m.sessions, MaxParticipants: limits.MaxParticipants, Logger: m.log})
	m.values = data.New(data.Config{Store: m.store, Locks: m.locks, MaxBytes: limits.MaxValueBytes})
	m.jobs = jobindex.New(m.store)
	m.mismatches = mismatch.New(m.store.Member)
	m.elections = election.New(election.Config{Store: m.store, Sessions: m.sessions, Locks: m.locks, MaxObservers: limits.MaxEventStreams})
	return m
}

// The time that a member may take to close after its embedded etcd has failed. After an error of the disk, it is only
// enough to send the last answers: the end of the process makes all clients and members move on.
const (
	crashCloseTimeout = 3 * time.Second
	diskCloseTimeout  = 200 * time.Millisecond
)

// watchCrash sends an error to stuck if the member is not closed in time after its embedded etcd has failed.
// etcd ends the goroutine that met a fatal error without releasing its mutexes, so other goroutines can
// block forever.
func (m *member) watchCrash() {
	select {
	case <-m.quorum.Stopped():
	case <-m.closed:
		return
	}
	err, timeout := m.quorum.Err(), crashCloseTimeout
	switch {
	case err == nil:
		return // a regular close
	case errors.Is(err, quorum.ErrRemoved):
		timeout += m.cfg.DrainTimeout // nothing is broken, so the clients are drained first
	case damage.IsDiskError(err):
		timeout = diskCloseTimeout
	}
	select {
	case <-m.closed:
	case <-time.After(timeout):
		m.stuck <- fmt.Errorf("quorum: %w", err)
	}
}

// open opens all parts. If it fails, the caller must call close, which closes the parts that are open.
func (m *member) open(ctx context.Context) error {
	backgroundCtx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // background work continues during the shutdown
	m.cancel = cancel
	m.connections = openfiles.ForProcess()
	if err := m.listenHTTP(); err != nil {
		return err
	}
	if err := m.listenZooKeeper(backgroundCtx); err != nil {
		return errors.Join(err, m.closeHTTPListeners(), m.closeZooKeeperListeners())
	}
	if err := m.openCore(ctx); err != nil {
		return errors.Join(err, m.closeHTTPListeners(), m.closeZooKeeperListeners())
	}
	m.serving.Store(true)
	m.wg.Go(func() { m.reloadFiles(backgroundCtx) })
	m.wg.Go(func() { m.noticeWatch.run(backgroundCtx) })
	m.wg.Go(func() { m.noticeWatch.measurer.watchClocks(backgroundCtx) })
	m.wg.Go(func() { m.noticeWatch.measurer.measure(backgroundCtx) })
	m.wg.Go(func() { m.jobs.Run(backgroundCtx, m.mayForgetJobs) })
	if m.issuer != nil {
		m.wg.Go(func() { m.issuer.Run(backgroundCtx) })
	}
	for _, l := range m.zkListeners {
		m.wg.Go(func() {
			if err := m.zk.Serve(l); err != nil {
				m.failed <- fmt.Errorf("ZooKeeper listener: %w", err)
			}
		})
	}
	m.http = httpapi.NewServer(m.api)
	for _, l := range m.httpListeners {
		m.wg.Go(func() {
			if err := m.http.Serve(l); err != nil {
				m.failed <- fmt.Errorf("HTTP listener: %w", err)
			}
		})
	}
	m.reportAnswering()
	return nil
}

// reportAnswering calls Config.OnAnswering.
func (m *member) reportAnswering() {
	if m.cfg.OnAnswering != nil {
		m.cfg.OnAnswering()
	}
}

// clockSettles is how long a leader forgets no job after its clock was set forward, which may be a mistake.
const clockSettles = 10 * time.Minute

// mayForgetJobs reports whether this member is the one that deletes the jobs whose gaps have ended.
func (m *member) mayForgetJobs() bool {
	return m.quorum.IsLeader() && time.Since(m.noticeWatch.measurer.clockSetAt()) > clockSettles
}

// reloadFiles reopens the audit log's file and reloads the certificates whenever it receives from Config.ReloadFiles.
// It returns when ctx ends. Independently, [certificates.watch] reads them every second.
func (m *member) reloadFiles(ctx context.Context) {
	for {
		select {
		case <-m.cfg.ReloadFiles:
			m.audit.Reopen()
		case <-ctx.Done():
			return
		}
		for _, files := range m.certificates.all() {
			files.reload()
		}
	}
}

// openCore starts the quorum, the store and the APIs, but does not serve the HTTP and ZooKeeper listeners yet. It blocks
// while the quorum waits for other members.
func (m *member) openCore(ctx context.Context) (err error) {
	if m.quorum, err = m.startQuorum(ctx); err != nil {
		return err
	}
	go m.watchCrash() // returns when run returns
	m.addresses.Client, m.addresses.Peer = m.cfg.ClientListen, m.cfg.PeerListen
	if err := m.store.Open(ctx, m.storeParts()); err != nil {
		return m.explainStoreError(ctx, err)
	}

	metrics := prometheus.NewRegistry()
	m.store.Register(metrics)
	m.sessions.Register(metrics)
	m.locks.Register(metrics)
	if m.zk != nil {
		m.zk.Register(metrics)
	}
	m.audit.Register(metrics)
	m.registerMetrics(metrics)
	m.noticeWatch = newNoticeWatch(m)
	m.noticeWatch.register(metrics)
	m.api, err = httpapi.New(httpapi.Config{
		Services: service.Services{
			Sessions: m.sessions, Locks: m.locks, Fences: m.locks, Names: m.locks, Barriers: m.barriers, Values: m.values, Elections: m.elections,
			Subscribe: service.Subscriber(m.locks.Subscribe), WaitFresh: m.store.WaitFresh,
		},
		Accounts: m.accounts(), AccountManager: &access.Manager{Store: m.store}, Audit: m.audit, Usage: m.usage, Jobs: m.jobs,
		Stored:  &stored.Names{Store: m.store, Locks: m.locks, Jobs: m.jobs},
		Members: members{m}, Snapshot: m.writeSnapshot, Maintenance: maintenance{m}, Notices: m.noticeWatch.notices, OnPause: m.noticeWatch.pauses.add,
		Health: m.currentHealth, Status: m.status, Revision: m.store.Revision, WaitCaughtUp: m.waitCaughtUp,
		BrowserHosts: m.cfg.browserHosts(), MaxJobSeries: m.cfg.Limits.MaxJobSeries, MetricsJobNames: m.cfg.MetricsJobNames,
		Metrics: metrics, Logger: m.log.With("component", "http"), Limits: m.httpLimits(), Version: m.cfg.Version,
		Member: m.quorum.ID(), Cluster: m.clusterID, Endpoints: m.endpoints, Commands: m.adminCommands(), Console: m.console,
		Connections: m.connections, MaxLockDelay: m.cfg.Limits.MaxLockDelay,
	})
	return err
}

// explainStoreError returns the reason why the store did not open. Without another cause, the data may be damaged.
func (m *member) explainStoreError(ctx context.Context, err error) error {
	if cause := m.quorum.Err(); cause != nil {
		return fmt.Errorf("quorum: %w", cause)
	}
	if _, later := errors.AsType[*record.FormatError](err); !later && ctx.Err() == nil && !errors.Is(err, quorum.ErrStopped) {
		err = damage.Explain(err, m.cfg.DataDir, m.cfg.Name)
	}
	return fmt.Errorf("store: %w", err)
}

// close closes the parts that are open: the HTTP and ZooKeeper listeners first, the quorum last.
func (m *member) close() error {
	errs := []error{m.drainClients()}
	if m.cancel != nil {
		m.cancel()
	}
	m.wg.Wait()
	m.elections.Close()
	m.locks.Close()
	m.barriers.Close()
	m.store.Close()
	if m.quorum != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		if err := m.quorum.Close(ctx); err != nil {
			errs = append(errs, fmt.Errorf("quorum: %w", err))
		}
	}
	return errors.Join(errs...)
}

// adminCommands returns the handler of the commands of ZooKeeper's AdminServer. It is nil if ZooKeeper
// clients are not served.
func (m *member) adminCommands() http.Handler {
	if m.zk == nil {
		return nil
	}
	return m.zk
}

// errTreeReloaded is the reason for closing ZooKeeper connections after this member has reloaded its znode tree,
// usually because it had missed revisions of the log. The connections' watches were lost with the old tree.
var errTreeReloaded = errors.New("this member has loaded its tree again")

// storeParts connects the store to the quorum and the services.
func (m *member) storeParts() store.OpenConfig {
	c := store.OpenConfig{
		Quorum: m.quorum, Registration: m.registration(),
		Tracker: m.sessions.Deadlines, OnConfirmed: m.sessions.Confirmed, Serves: m.sessions.Serves,
		Observers:     []store.Observer{store.ChangeFunc(m.sessions.Changed), m.usage, m.locks, m.barriers, m.elections, m.jobs},
		OnLeaderStall: func(leader string) { m.stalledLeader.Store(&leader) },
		Disconnect:    m.disconnect,
	}
	if m.zk != nil {
		c.Observers = append(c.Observers, m.zk, m.mismatches)
		c.OnConfirmed = func(id znode.SessionID, sent time.Duration) {
			m.sessions.Confirmed(id, sent)
			m.zk.KeepAliveConfirmed(id, sent)
		}
		c.OnReload = func() { m.zk.CloseConnections(errTreeReloaded) } // clients reconnect and set their watches again
	}
	return c
}
