// Package stream serves the stream API, GET /v1/stream: one WebSocket connection for each client. It
// carries many concurrent requests, whose answers come in any order, and reports lost sessions and holds
// immediately. Package wire defines the messages, and docs/reference/stream.md describes the protocol.
//
// Programs may not import this package, because its exported names change freely.
//
// Like the REST API, the package contains no lock logic: most requests become one call of [service.Do] with a
// method of [service.Service]. The handlers for attached sessions and for subscriptions bypass service.Do, and check the
// client's rights themselves. A sidecar's requests of kind REST go to the REST API's router.
//
// # Cost of a stream
//
// A stream has one goroutine that reads, one that writes, one for each subscription, and a pool of workers. An acquire of a
// free lock and a release need no worker: the reader begins them, and the writer answers them. Any other request occupies
// a worker until it is answered, also while it waits, but needs no timer or context of its own. Frames that are ready together leave in one message.
//
// # Lock order
//
// Lock the store's tree (this member's copy of the znodes) first, then the mutex of package lease, lock or election,
// then Server.mu, then stream.mu. Package store has the complete list. The store's apply loop, which applies the log to
// the tree, notifies a Server while it holds the tree's lock and the mutex of the notifying package.
package stream

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// Errors with which [Server.Serve] rejects a request.
var (
	// ErrNotWebSocket is returned for a request that does not ask for a WebSocket.
	ErrNotWebSocket = errors.New("this path accepts WebSocket connections only; a proxy must pass on the headers Upgrade and Connection")
	// ErrTooManyStreams is returned when Limits.MaxStreams are open.
	ErrTooManyStreams = errors.New("too many streams are open at this member; use another member, and only one stream for each process")
)

// A Config configures a [Server]. Service, Revision and ErrorCode are required.
type Config struct {
	Service *service.Service

	// REST serves the REST requests that streams carry. Its writer is a [*RESTWriter], and the request's context has the
	// values of the one that has opened the stream. Nil: streams carry none.
	REST         http.HandlerFunc
	MaxBodyBytes int // REST rejects each longer body by its ContentLength, so the stream keeps no more of it

	Member   uint64       // this member's numeric id; [Hello] has its name
	Hello    func() Hello // returns the data for the answer to HELLO; nil: none
	Revision func() int64 // returns the revision that this member's tree has applied

	// AcquireReadSlot limits how many long answers are built at a time. It waits until an answer with up to limit
	// entries may be built. The caller calls done when it has built the answer. AcquireReadSlot may also wait until the
	// tree is as fresh as read demands. It then sets read to the zero Read. Nil: there is no limit.
	AcquireReadSlot func(ctx context.Context, limit int, read *lock.Read) (done func(), err error)

	// OnPause is called when a client reports, with a keepalive of the session, that its process was paused. It is
	// called before the keepalive is sent to the leader, and again if the client repeats the report. It must not block
	// and may be called concurrently. Nil: such reports are ignored.
	OnPause func(session lease.ID, paused time.Duration)

	// ErrorCode returns the code of an error, and whether the same request may succeed later.
	ErrorCode func(err error) (code string, retry bool)
	InFlight  Slots // for requests in progress; a stream can always use its equal part, and send keepalives
	Waiting   Slots // for waiting requests; shared with other APIs

	Metrics prometheus.Registerer // nil: metrics are not registered
	Logger  *slog.Logger          // nil: nothing is logged
	Limits  Limits                // zero fields take their defaults
}

// A Hello describes the member and its cluster in the answer to HELLO.
type Hello struct {
	Member    string   // the member's name, not its id
	Cluster   string   // the cluster's id
	Version   string   // the member's version of Lockkeeper
	Endpoints []string // HTTP addresses of all members

	MaxLockDelay time.Duration // the longest lock-delay that the member accepts; 0: not reported
}

// A Server serves streams. It is safe for concurrent use. Close stops it.
type Server struct {
	cfg     Config
	limits  Limits
	log     *slog.Logger
	metrics *metrics

	numStreams atomic.Int64 // len(streams), for callers that hold a stream's mutex

	running context.Context // ends with Drain
	stop    context.CancelFunc

	mu          sync.Mutex // guards the fields below; never block under it: the apply loop waits for it
	draining    bool       // Drain was called
	streams     map[*stream]struct{}
	attachments map[lease.ID]attachment
	serving     sync.WaitGroup // counts streams, and the withdrawals of their transient waits
}

// New returns a Server and subscribes it to the sessions, locks and elections of cfg. It starts no goroutine.
// It fails if a service is missing, if [Limits.Validate] fails, or if the metrics cannot be registered.
func New(cfg Config) (*Server, error) {
	if err := errors.Join(cfg.Service.Validate(), cfg.Limits.Validate()); err != nil {
		return nil, err
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Hello == nil {
		cfg.Hello = func() Hello { return Hello{} }
	}
	srv := &Server{
		cfg: cfg, limits: cfg.Limits.withDefaults(), log: cfg.Logger,
		streams: map[*stream]struct{}{}, attachments: map[lease.ID]attachment{},
	}
	var err error
	if srv.metrics, err = newMetrics(srv); err != nil {
		return nil, err
	}
	srv.running, srv.stop = context.WithCancel(context.Background())
	cfg.Service.Sessions.AddSubscriber(srv)
	cfg.Service.Locks.AddSubscriber(srv)
	cfg.Service.Elections.AddSubscriber(srv)
	return srv, nil
}

// Serve upgrades the request to a WebSocket and serves the stream. It returns when the stream has ended and
// all its goroutines have returned. If it returns an error, which matches [ErrNotWebSocket], [ErrTooManyStreams] or
// [store.ErrClosed], it has written nothing to w. If the upgrade fails, the client gets the reason, and Serve
// returns nil.
func (srv *Server) Serve(w http.ResponseWriter, r *http.Request) error {
	if !strings.EqualFold(r.Header.Get("Upgrade"), "websocket") {
		return ErrNotWebSocket
	}
	s := newStream(srv, access.ClientOf(r.Context()))
	s.remoteAddr, s.upgraded = r.RemoteAddr, r.WithContext(context.WithoutCancel(r.Context()))
	s.account = access.AccountOf(r.Context())
	slot, err := srv.cfg.Service.Shares.Streams.Take(s.account)
	if err != nil {
		return err
	}
	defer slot.Release()
	if err := srv.add(s); err != nil {
		return err
	}
	defer srv.remove(s)
	if s.upgrade(w, r) {
		s.run()
	}
	return nil
}

func (srv *Server) add(s *stream) error {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	switch {
	case srv.draining:
		return store.ErrClosed
	case len(srv.streams) >= srv.limits.MaxStreams:
		return ErrTooManyStreams
	}
	srv.streams[s] = struct{}{}
	srv.numStreams.Add(1)
	srv.serving.Add(1)
	return nil
}

func (srv *Server) remove(s *stream) {
	srv.mu.Lock()
	delete(srv.streams, s)
	srv.numStreams.Add(-1)
	srv.mu.Unlock()
	srv.serving.Done()
}

// Drain rejects new streams and requests, ends waits and subscriptions, and sends all clients GOING, so that they
// connect to another member. It does not block.
func (srv *Server) Drain() {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.draining {
		return
	}
	srv.draining = true
	srv.stop()
	for s := range srv.streams {
		s.startDrain()
	}
}

// Close calls Drain and waits until every stream has answered its open requests and ended. If ctx ends first,
// Close aborts the remaining connections and returns ctx's cause.
func (srv *Server) Close(ctx context.Context) error {
	srv.Drain()
	done := make(chan struct{})
	go func() {
		srv.serving.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
	}
	srv.Abort()
	<-done
	return context.Cause(ctx)
}

// Abort breaks the connections of all open streams, without waiting for their requests.
func (srv *Server) Abort() {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	for s := range srv.streams {
		s.abort()
	}
}

// Len returns the number of open streams.
func (srv *Server) Len() int { return int(srv.numStreams.Load()) }
