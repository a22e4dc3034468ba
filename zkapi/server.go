// Package zkapi serves ZooKeeper's client protocol. Programs written for an Apache ZooKeeper 3.9 ensemble
// connect unchanged, and share znodes and sessions with the clients of the other protocols. The clients of all
// protocols also share locks (docs/programs/zookeeper-compatibility.md). The package
// implements no recipes, such as locks: ZooKeeper's clients bring their own.
//
// Programs may not import this package, because its exported names change freely.
//
// # Connections
//
// Two goroutines serve each connection. The reader receives requests, and answers reads and pings itself if
// no earlier request is unanswered. The writer sends the other replies and the events, unless the reader is writing
// anyway. Replies are sent in the order of the requests. Events and replies are sent in the order in which the store
// applies changes.
//
// While a client sends requests or pings, the member sends keepalives for its session to the quorum's leader,
// which confirms them. A session lives for at least one timeout after a confirmed keepalive was sent. The
// member writes to the client only during the first third of that time. A ZooKeeper client gives up a
// connection after two thirds of the timeout without data. So a client that considers itself connected has a
// live session.
package zkapi

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/lockkeeper/lockkeeper/internal/access/share"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// A Server serves ZooKeeper clients at one member. It is safe for concurrent use.
type Server struct {
	cfg            Config
	log            *slog.Logger
	largeFrames    *semaphore.Weighted // limits the memory for large frames to largeFrameMemory
	counters       counters            // of all connections together
	limitCounts    limitCounts         // of connections
	rejectedCounts limitCounts         // of requests
	trace          atomic.Int64        // ZooKeeper's trace mask: clients can read and set it, but it has no effect
	appliedZxid    atomic.Int64        // the highest zxid in this member's tree, for use without locking the tree
	outdatedImport sync.Once           // logs the first errOutdatedImport

	draining context.Context // done once Drain or Close is called
	drain    context.CancelFunc

	ctx    context.Context // done once Close is called
	cancel context.CancelCauseFunc
	wg     sync.WaitGroup // connections and running syncs

	watchBytes  int64        // memory for all watches; guarded by the lock of the store's watches
	watchShares *share.Limit // of watchBytes

	// Used only by the store's apply loop, which applies the log to the tree.
	batchZxid int64 // like appliedZxid, but includes the batch being applied
	quotaLog  quotaLog

	// mu guards the fields below. The store's apply loop locks it, too, so do not block while holding it.
	mu            sync.Mutex
	conns         map[*conn]struct{}
	sessions      map[lease.ID]*conn // each session's connection, from its handshake on
	byIP          map[string]int     // number of connections by client address
	limitWarnings warnLimiter        // by flag and client address
}

// ErrClosed is the reason for closing connections when the Server drains or closes.
var ErrClosed = errors.New("ZooKeeper listener is closed")

// New returns a Server that does not serve yet. In the [store.OpenConfig], Observers must include the Server,
// OnConfirmed must call [Server.KeepAliveConfirmed], and OnReload must call [Server.CloseConnections].
func New(cfg Config) *Server {
	cfg.setDefaults()
	srv := &Server{
		cfg: cfg, log: cfg.Logger,
		conns: map[*conn]struct{}{}, sessions: map[lease.ID]*conn{}, byIP: map[string]int{}, limitWarnings: warnLimiter{},
	}
	srv.quotaLog = quotaLog{srv.log, warnLimiter{}}
	srv.watchShares = share.New(share.Rule{Share: share.Percent(cfg.AccountShare), Flag: limitFlags[limitAllWatches], Max: int64(cfg.MaxAllWatches)})
	srv.counters.since = time.Now()
	srv.trace.Store(defaultTraceMask)
	srv.largeFrames = semaphore.NewWeighted(largeFrameMemory)
	srv.ctx, srv.cancel = context.WithCancelCause(context.Background())
	srv.draining, srv.drain = context.WithCancel(srv.ctx)
	cfg.Sessions.AddSubscriber(srv)
	return srv
}

// Serve accepts connections from l until Drain or Close is called, and then closes l. After Drain, it
// still waits for Close. It then returns nil. It returns an error only if something else closes l. It may run
// for several listeners at once.
func (srv *Server) Serve(l net.Listener) error {
	if srv.cfg.Policy.RequireAccount && srv.hasImportedSessions() {
		srv.warnNoAccounts()
	}
	ctx, cancel := context.WithCancel(srv.ctx)
	var sweeper sync.WaitGroup
	sweeper.Go(func() { srv.sweep(ctx) })
	defer sweeper.Wait()
	defer cancel()
	stop := context.AfterFunc(srv.draining, func() { _ = l.Close() })
	defer stop()
	for {
		nc, err := l.Accept()
		switch {
		case srv.draining.Err() != nil:
			if err == nil {
				_ = nc.Close()
			}
			<-srv.ctx.Done() // open connections need sweep until Close
			return nil
		case errors.Is(err, net.ErrClosed):
			return err
		case err != nil: // most likely out of file descriptors; retry
			srv.log.Warn("cannot accept ZooKeeper connection", "error", err)
			select {
			case <-time.After(acceptPause):
			case <-srv.draining.Done():
			}
			continue
		}
		srv.serveConn(nc)
	}
}

const acceptPause = 50 * time.Millisecond // after a failed accept

// serveConn starts to serve a connection, or closes it if the budget or addConn rejects it.
func (srv *Server) serveConn(nc net.Conn) {
	ip, _, err := net.SplitHostPort(nc.RemoteAddr().String())
	if err != nil {
		ip = nc.RemoteAddr().String()
	}
	release, ok := srv.cfg.Connections.AdmitLongLived()
	if !ok {
		srv.cfg.Connections.CountRefusal()
		_ = nc.Close()
		srv.warnOfOpenFiles(ip)
		return
	}
	c, err := srv.addConn(nc, ip)
	if err != nil {
		if e := limitOf(err); e != nil {
			srv.reportLimited(ip, e)
		}
		_ = nc.Close()
		release()
		return
	}
	go func() {
		defer srv.wg.Done()
		c.serve()
		release()
		srv.removeConn(c)
		close(c.removed)
	}()
}

// addConn registers a connection. It fails if the client's address has too many connections, or if the Server
// is draining.
func (srv *Server) addConn(nc net.Conn, ip string) (*conn, error) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	switch most := srv.cfg.MaxClientCnxns; {
	case srv.draining.Err() != nil:
		return nil, ErrClosed
	case most > 0 && srv.byIP[ip] >= most:
		return nil, &limitError{limitConnections, most}
	}
	c := newConn(srv, nc, ip)
	srv.conns[c] = struct{}{}
	srv.byIP[ip]++
	c.counters.since = time.Now()
	srv.wg.Add(1)
	return c, nil
}

// removeConn removes a connection that has ended, with its watches.
func (srv *Server) removeConn(c *conn) {
	c.mu.Lock()
	c.closeAfterOut, c.calls = true, nil // outcomes that arrive later are dropped
	c.releaseReserved(c.reservedBytes)
	c.mu.Unlock()
	if c.everWatched.Load() {
		c.dropWatches()
	}
	srv.mu.Lock()
	defer srv.mu.Unlock()
	delete(srv.conns, c)
	if srv.byIP[c.ip]--; srv.byIP[c.ip] == 0 {
		delete(srv.byIP, c.ip)
	}
	if srv.sessions[c.session] == c {
		delete(srv.sessions, c.session)
	}
}

// Len returns the number of connections.
func (srv *Server) Len() int {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return len(srv.conns)
}

// allConns returns the connections in no particular order.
func (srv *Server) allConns() []*conn {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return slices.Collect(maps.Keys(srv.conns))
}

// Drain stops accepting connections and reading requests. It waits until the requests that were read are
// answered and all connections are closed, or until ctx is done. Requests that were sent but not read are not
// executed. Sessions stay open, so that clients can continue at other members.
func (srv *Server) Drain(ctx context.Context) {
	srv.drain()
	list := srv.allConns()
	for _, c := range list {
		c.drain()
	}
	for _, c := range list {
		select {
		case <-c.removed:
		case <-ctx.Done():
			return
		}
	}
}

// Close closes all connections and waits until their goroutines have ended. Sessions stay open.
func (srv *Server) Close() {
	srv.cancel(ErrClosed)
	srv.CloseConnections(ErrClosed)
	srv.wg.Wait()
}

// CloseConnections closes all connections with the given cause. Clients then reconnect and set their watches
// again. CloseConnections does not block, and may be called inside the store's apply loop.
func (srv *Server) CloseConnections(cause error) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	for c := range srv.conns {
		c.disconnect(cause)
	}
}

// Changed logs a warning if a change exceeds a quota, and drains the connections of a changed account. It is part of
// the [store.Observer].
func (srv *Server) Changed(t *znode.Tree, _ int64, c *znode.Change, _ *znode.Effect) {
	srv.batchZxid = max(srv.batchZxid, c.Zxid)
	if c.Kind != znode.Rejected {
		srv.accountChanged(t, c.Path)
	}
	if c.Kind == znode.Created || c.Kind == znode.DataSet {
		srv.quotaLog.check(t, c.Path)
	}
}

// Applied is part of the [store.Observer].
func (srv *Server) Applied(*znode.Tree, int64) { srv.advanceZxid(srv.batchZxid) }

// Rebuilt is part of the [store.Observer].
func (srv *Server) Rebuilt(t *znode.Tree, _ int64) { srv.advanceZxid(t.Zxid()) }

// advanceZxid raises appliedZxid to zxid. It never lowers appliedZxid.
func (srv *Server) advanceZxid(zxid int64) {
	for {
		now := srv.appliedZxid.Load()
		if now >= zxid || srv.appliedZxid.CompareAndSwap(now, zxid) {
			return
		}
	}
}

// Reasons for closing a connection.
var (
	errSessionEnded = errors.New("session ended")
	errSessionMoved = errors.New("session moved to another connection")
)

// SessionEnded is part of [lease.Subscriber]. It closes the session's connection, unless the client has asked
// to close the session and waits for the reply.
func (srv *Server) SessionEnded(id lease.ID, _ lease.Cause) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if c := srv.sessions[id]; c != nil && !c.closeRequested.Load() {
		c.disconnect(errSessionEnded)
	}
}

// SessionMoved is part of [lease.Subscriber]. It closes the connection that the session has left.
func (srv *Server) SessionMoved(id lease.ID, owner znode.Owner) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if c := srv.sessions[id]; c != nil && c.owner != owner {
		c.disconnect(errSessionMoved)
	}
}

// Serves implements lease.Subscriber. It reports whether the session is attached to an open connection.
func (srv *Server) Serves(id lease.ID) bool {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return srv.sessions[id] != nil
}
