package quorum

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/etcdhttp"
	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
)

// The member serves etcd's handlers on the peer listener itself, because it must be able to close their connections.

// These limits are those of etcd's own server.
const (
	peerRequestTimeout = 5 * time.Minute // for reading one request
	peerCloseTimeout   = time.Second     // for the requests that still run when the member closes
)

// listenForPeers opens the peer listener. Connections wait there until servePeers.
func (r *resolvedConfig) listenForPeers(conf *embed.Config) (net.Listener, error) {
	own := *conf                           // a copy, because StartEtcd changes conf while handshakes run
	if err := own.Validate(); err != nil { // also makes PeerTLSInfo log failed handshakes
		return nil, err
	}
	return r.openPeerListener(&own.PeerTLSInfo, transport.WithTimeout(rafthttp.ConnReadTimeout, rafthttp.ConnWriteTimeout))
}

// openPeerListener listens on the peer address, with TLS if its scheme is https.
func (r *resolvedConfig) openPeerListener(info *transport.TLSInfo, options ...transport.ListenerOption) (net.Listener, error) {
	tcp, err := transport.NewListenerWithOpts(r.peerListen.Host, "http", options...)
	if err != nil {
		return nil, err
	}
	plain := retryingListener{tcp, r.Logger}
	if r.peerListen.Scheme != "https" {
		return plain, nil
	}
	secure, err := transport.NewTLSListener(plain, info)
	if err != nil {
		_ = plain.Close() // it may be closed already
	}
	return secure, err
}

// A retryingListener returns no error that net/http would retry, such as a lack of file descriptors. Etcd's TLS listener stops
// accepting at its first error and then repeats that error, so net/http would retry for ever.
type retryingListener struct {
	net.Listener
	log *slog.Logger
}

func (l retryingListener) Accept() (net.Conn, error) {
	for first := true; ; first = false {
		conn, err := l.Listener.Accept()
		if e, ok := errors.AsType[*net.OpError](err); !ok || !e.Temporary() {
			return conn, err
		}
		if first {
			l.log.Warn("cannot accept a connection on --peer-listen; retrying", "err", err)
		}
		time.Sleep(retryInterval) //nolint:forbidigo // Accept has no context; after Close, the next attempt returns
	}
}

// serveBeforeEtcd serves one route on the peer listener until stop is called. It verifies certificates
// as etcd does later.
func (r *resolvedConfig) serveBeforeEtcd(pattern string, handler http.HandlerFunc) (stop func(), err error) {
	info := r.PeerTLS.transportInfo()
	l, err := r.openPeerListener(&info)
	if err != nil {
		return nil, fmt.Errorf("--peer-listen: %w", err)
	}
	mux := http.NewServeMux()
	mux.HandleFunc(pattern, handler)
	server := &http.Server{
		Handler: mux, ReadTimeout: foundingTimeout, WriteTimeout: foundingTimeout,
		ErrorLog: slog.NewLogLogger(r.Logger.Handler(), slog.LevelDebug),
	}
	r.guardPeers(server)
	done := make(chan struct{})
	go func() { // stop waits for it
		defer close(done)
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			r.Logger.Error("peer listener failed while waiting for other members", "err", err)
		}
	}()
	return func() {
		_ = server.Close() // another founder asks again if an answer is lost
		<-done
	}, nil
}

// servePeers serves the other members until stop is called, which closes the listener. If the listener fails, the member stops.
func (m *Member) servePeers(listener net.Listener) (stop func()) {
	server := &http.Server{
		Handler: &streamReplacer{next: etcdhttp.NewPeerHandler(m.etcd.GetLogger(), m.server)},
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, conn)
		},
		ReadTimeout: peerRequestTimeout,
		ErrorLog:    slog.NewLogLogger(m.log.Handler(), slog.LevelDebug),
	}
	m.cfg.guardPeers(server)
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true) // so that each stream has its own connection
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			m.exit.setCause(fmt.Errorf("%w: --peer-listen: %w", ErrStopped, err))
		}
	})
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), peerCloseTimeout)
		defer cancel()
		_ = server.Shutdown(ctx) // a request that outlasts it fails, because etcd has stopped
		serving.Wait()
	}
}

// connKey is the context key of a request's connection.
type connKey struct{}

// A streamReplacer closes the connection of a raft stream when etcd accepts the stream's successor. After an outage, the former
// connection is dead, and TCP may not notice that for many seconds. Etcd would use the new one only after a blocked write to the
// former has timed out.
type streamReplacer struct {
	next  http.Handler
	conns sync.Map // of the open streams, by their path, which names the kind of stream and the other member
}

func (s *streamReplacer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	conn, ok := r.Context().Value(connKey{}).(net.Conn)
	if !ok || !strings.HasPrefix(r.URL.Path, rafthttp.RaftStreamPrefix) {
		s.next.ServeHTTP(w, r)
		return
	}
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn() // the close of a TLS connection writes, and so can block too
	}
	defer s.conns.CompareAndDelete(r.URL.Path, conn)
	s.next.ServeHTTP(streamResponse{w, func() {
		former, _ := s.conns.Swap(r.URL.Path, conn)
		if former, ok := former.(net.Conn); ok {
			_ = former.Close() // it may be closed already
		}
	}}, r)
}

// A streamResponse reports that etcd accepts a stream. A rejected request, such as one for another member, replaces nothing.
type streamResponse struct {
	http.ResponseWriter
	accepted func()
}

func (w streamResponse) WriteHeader(status int) {
	if status == http.StatusOK {
		w.accepted()
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w streamResponse) Flush() {
	_ = http.NewResponseController(w.ResponseWriter).Flush() // the next Write fails too
}
