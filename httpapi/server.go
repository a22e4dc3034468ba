package httpapi

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/network/idleconn"
	"github.com/lockkeeper/lockkeeper/internal/network/localuser"
	"github.com/lockkeeper/lockkeeper/internal/network/openfiles"
)

// maxHeaderBytes limits a request's header. It is enough for a name of the default maximum length with
// every byte percent-encoded.
const maxHeaderBytes = 16 << 10

// A Server serves an [API] on listeners. It limits the number of connections and sets their timeouts. Its
// methods are safe for concurrent use.
type Server struct {
	api  *API
	http *http.Server

	mu        sync.Mutex
	closed    bool
	listeners []net.Listener // those passed to Serve
	serving   sync.WaitGroup // counts running calls of Serve; only they add to connWG

	openConns      atomic.Int64   // number of open connections
	connWG         sync.WaitGroup // counts the goroutines of connections, rejected ones included
	conns          sync.Map       // the open connections, each with its *openConn
	rejectionSlots chan struct{}  // has an element for each rejection that is being sent
}

// NewServer returns a Server for a. Call Serve to start it.
func NewServer(a *API) *Server {
	l := &a.limits
	s := &Server{api: a, rejectionSlots: make(chan struct{}, openfiles.MaxRejections)}
	users := localuser.NewGuard(a.log, "--http-listen")
	s.http = &http.Server{
		Handler:           takeTurns(a.Handler()),
		ReadHeaderTimeout: l.HeaderTimeout,
		ReadTimeout:       l.ReadTimeout,
		// net/http counts this time from the request's header. So a response has at least Limits.WriteTimeout,
		// however long the request took to arrive and to run. Waits and streams set their own deadlines.
		WriteTimeout:   l.ReadTimeout + l.RequestTimeout + l.WriteTimeout,
		IdleTimeout:    l.IdleTimeout,
		MaxHeaderBytes: maxHeaderBytes,
		BaseContext: func(l net.Listener) context.Context {
			return access.WithPolicy(context.WithValue(context.Background(), listenerKey{}, l), l.(*limitedListener).Policy)
		},
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			if access.PolicyOf(ctx) != (access.Policy{}) {
				return ctx
			}
			return users.ConnContext(ctx, conn) // a listener without accounts is on loopback; see identifyClient
		},
		ConnState: s.connState,
		ErrorLog:  slog.NewLogLogger(a.log.Handler(), slog.LevelDebug), // all of these errors are caused by clients
	}
	return s
}

// connState updates the counts of connections. net/http calls it when the state of a connection changes. A
// connection that becomes a WebSocket stream (StateHijacked) no longer counts.
func (s *Server) connState(conn net.Conn, state http.ConnState) {
	value, _ := s.conns.Load(conn)
	c := value.(*openConn) // stored by limitedListener.Accept
	idleconn.SetState(conn, state)
	switch state {
	case http.StateNew:
		s.connWG.Add(1)
	case http.StateActive:
		c.used.Store(true)
	case http.StateClosed, http.StateHijacked:
		s.conns.Delete(conn)
		c.listener.open.Add(-1)
		s.openConns.Add(-1)
		s.connWG.Done()
	}
}

// Serve accepts connections on l and handles their requests. It returns nil after Close, or else the error
// with which l failed. Serve closes l. It can run for several listeners at the same time. The context of each request
// has the policy of its listener.
func (s *Server) Serve(l Listener) error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		_ = l.Close()
		return nil
	}
	s.serving.Add(1)
	s.listeners = append(s.listeners, l)
	s.mu.Unlock()
	defer s.serving.Done()
	err := s.http.Serve(s.limit(l))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// drainGrace is how long idle connections stay open after the listeners are closed. A request that arrives
// in this time gets a response, and then its connection closes.
const drainGrace = 200 * time.Millisecond

// Close shuts the server down. It closes the listeners, ends all waits and streams, rejects new ones, and
// waits for the other requests in flight. If ctx ends first, Close closes the connections of these requests, which
// cancels the requests' contexts, and returns the error of ctx. No request is running when Close returns.
func (s *Server) Close(ctx context.Context) error {
	s.mu.Lock()
	s.closed = true
	listen := s.listeners
	s.mu.Unlock()
	s.api.AnnounceShutdown()
	var errs []error
	for _, l := range listen {
		if err := l.Close(); !errors.Is(err, net.ErrClosed) {
			errs = append(errs, err)
		}
	}
	s.api.startShutdown()
	s.api.streamServer.Drain() // stream clients connect to another member while the other requests finish
	s.drain(ctx)
	if err := s.http.Shutdown(ctx); err != nil && !errors.Is(err, net.ErrClosed) { // Shutdown closes the listeners again
		errs = append(errs, err, s.http.Close())
	}
	errs = append(errs, s.api.streamServer.Close(ctx)) // s.http does not know the connections of streams
	s.serving.Wait()
	s.connWG.Wait()
	s.api.streamCalls.Wait()
	return errors.Join(errs...)
}

// drain waits up to drainGrace for the connections to close after their next response. Then it closes those
// that have never sent a request, because [http.Server.Shutdown] would wait several seconds for their first
// request.
func (s *Server) drain(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainGrace)
	defer cancel()
	tick := time.NewTicker(drainGrace / 40)
	defer tick.Stop()
	for s.openConns.Load() > 0 && ctx.Err() == nil {
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	s.conns.Range(func(conn, c any) bool {
		if !c.(*openConn).used.Load() {
			_ = conn.(net.Conn).Close()
		}
		return true
	})
}
