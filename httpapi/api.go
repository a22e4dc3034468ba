// Package httpapi serves the REST API of a member, one server of the cluster: locks, sessions, elections,
// semaphores, fences, barriers, data, events, and routes for operators.
//
// Programs may not import this package, because its exported names change freely.
//
// Each member has a copy of the cluster's data, the tree of znodes. A revision is a position in the quorum's
// log: a tree at a revision has all changes up to there.
//
// Handlers do not decide who gets a lock. A handler parses a request, calls an operation of [service.Service], and
// writes the result. routes.go lists every route, and most routes only name a function for each of these three steps.
// errors.go maps errors to RFC 9457 problems.
//
// # Limits and timeouts
//
// [Limits] bounds everything that clients can make grow. A request above a limit gets an error within a second.
// All others end within [Limits.RequestTimeout], except for waits (for example for a lock), streams, snapshots
// and defragmentation. A wait ends when its time has passed, when the client disconnects, or when
// [Server.Close] is called.
package httpapi

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/httpapi/console"
	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/access/usage"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/network/openfiles"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/jobindex"
	"github.com/lockkeeper/lockkeeper/lock/stored"
)

// A Config has the services and settings of an [API]. Services, Health, Status, Revision, Cluster and Endpoints are
// required. If an optional part, such as Members or Snapshot, is nil, the API returns 404 for its routes.
type Config struct {
	service.Services

	Health   func() Health // must not block; called for every probe
	Status   func() Status // must not block
	Revision func() int64  // the revision of this member's tree; must not block

	// WaitCaughtUp waits briefly until this member's tree is recent enough to serve reads. It returns an
	// error if that takes too long or ctx ends. Nil: the tree is always recent enough.
	WaitCaughtUp func(ctx context.Context) error

	// Metrics is the registry for this package's metrics. /metrics returns its contents and those of the
	// default registry. Nil: a new registry.
	Metrics *prometheus.Registry
	Logger  *slog.Logger // nil: no logging
	Limits  Limits       // zero fields have defaults
	Version string       // the program's version

	Connections *openfiles.Budget // limits the connections of a [Server], together with those of other protocols; nil: no limit

	MaxJobSeries    int  // failed jobs, and overdue jobs, with a series of their own in /metrics; 0: the default
	MetricsJobNames bool // these series have the jobs' names also for clients without an account

	BrowserHosts []string // DNS names under which browsers may use the API, besides IP addresses and names without a dot

	Member    uint64          // this member's id; recorded in the sessions that its streams use
	Cluster   func() string   // returns the cluster's id
	Endpoints func() []string // returns the members' HTTP addresses for stream clients

	MaxLockDelay time.Duration // the limit of [lock.Config], for the handshake of streams; 0: not reported

	Accounts       *access.Accounts // who the clients are, and what they may do; may be nil if no listener asks for accounts
	AccountManager *access.Manager  // changes accounts; may be nil if no listener asks for accounts
	Audit          *access.AuditLog // nil: off
	Usage          *usage.Table     // counts the requests of each account; may be nil
	Members        Members
	Maintenance    Maintenance
	Jobs           *jobindex.Index // the scheduled jobs
	Stored         *stored.Names   // lists and deletes stored names

	// Notices returns the cluster's notices (reports of trouble, for operators) that this member has, and the number of
	// those that it lacks. Notices must not block.
	Notices func() (list []notice.Notice, omitted int)

	// OnPause is called when a stream client reports a pause of its process; see [stream.Config]. May be nil.
	OnPause func(session lease.ID, paused time.Duration)

	// Snapshot writes the database, followed by its SHA-256, to w. The snapshot is at least as recent as
	// consistency requires. Snapshot returns early when ctx ends.
	Snapshot func(ctx context.Context, consistency lock.Read, w io.Writer) error

	Commands http.Handler   // the commands of ZooKeeper's AdminServer, at /commands and /commands/{name}
	Console  *console.Files // the web console, at /console/
}

// Validate returns an error that lists every missing required field and every invalid limit.
func (c Config) Validate() error {
	problems := []error{c.Services.Validate()}
	if c.Health == nil || c.Status == nil || c.Revision == nil || c.Cluster == nil || c.Endpoints == nil {
		problems = append(problems, errors.New("httpapi needs Health, Status, Revision, Cluster and Endpoints"))
	}
	return errors.Join(append(problems, c.Limits.Validate())...)
}

// An API handles the REST API's requests. It is safe for concurrent use.
type API struct {
	cfg         Config
	limits      Limits
	log         *slog.Logger
	engine      *gin.Engine
	metrics     *apiMetrics
	crossOrigin *http.CrossOriginProtection

	// Counters of the requests that run now. Each has a limit.
	inFlight       atomic.Int64 // REST requests that do not wait, except those of the route classes renewal and exempt
	streamInFlight atomic.Int64 // requests on WebSocket streams that do not wait
	waiting        atomic.Int64 // waits, for example in a lock's queue, also on streams
	snapshots      atomic.Int64
	diagnoses      atomic.Int64
	eventStreams   atomic.Int64

	turns        turns // enforces the limit of inFlight
	service      *service.Service
	streamServer *stream.Server // serves WebSocket streams
	streamCalls  sync.WaitGroup // counts the calls of the stream's route, which outlive their HTTP connections
	readSlots    chan struct{}  // limits how many long lists are read at the same time; see acquireReadSlot

	shutdownAnnounced atomic.Bool     // AnnounceShutdown has been called
	shutdown          context.Context // done when waits and streams must end
	startShutdown     context.CancelFunc
	waits             atomic.Pointer[waitScope] // of the waits and event streams since the last Disconnect
	streamsSentAway   atomic.Pointer[time.Time] // the last call of SendStreamsAway; nil: none
}

// New returns an API with the settings in cfg. It fails if cfg is invalid or if a metric is already
// registered. It starts no goroutines.
func New(cfg Config) (*API, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	cfg.Metrics = cmp.Or(cfg.Metrics, prometheus.NewRegistry())
	cfg.Connections = cmp.Or(cfg.Connections, openfiles.Unlimited())
	a := &API{
		cfg:         cfg,
		limits:      cfg.Limits.withDefaults(),
		log:         cfg.Logger,
		crossOrigin: http.NewCrossOriginProtection(),
		readSlots:   newReadSlots(),
	}
	a.service = &service.Service{
		Services: cfg.Services, Accounts: cfg.Accounts, Limits: a.limits.text(), Shares: a.limits.shares(),
		Audit: cfg.Audit, Usage: cfg.Usage, Log: a.log,
	}
	a.turns = newTurns(a.limits.MaxInFlight)
	a.shutdown, a.startShutdown = context.WithCancel(context.Background())
	a.waits.Store(newWaitScope(a.shutdown))
	var err error
	if a.metrics, err = newMetrics(a); err != nil {
		return nil, err
	}
	if a.streamServer, err = a.newStreamServer(); err != nil {
		return nil, err
	}
	table := routes()
	if cfg.Console != nil {
		table = append(table, consoleRoute())
	}
	a.engine = a.newRouter(table)
	return a, nil
}

// AnnounceShutdown makes /readyz report that this member is shutting down, and closes each connection after its
// next response. The API still serves every request.
func (a *API) AnnounceShutdown() { a.shutdownAnnounced.Store(true) }

// Handler returns the handler for all routes. Serve it with a [Server], which enforces the limits on
// connections and the HTTP timeouts.
func (a *API) Handler() http.Handler { return a.engine }
