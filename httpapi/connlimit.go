package httpapi

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/network/openfiles"
)

// rejectionTimeout limits the time for sending the response to a rejected client and reading its request.
const rejectionTimeout = 500 * time.Millisecond

// rejection is the response to a connection above the limit. rejectConn writes it directly to the connection.
// net/http would read the request's header first, which a slow client can delay.
const rejection = "HTTP/1.1 503 Service Unavailable\r\n" +
	"Content-Type: application/problem+json\r\n" +
	"Connection: close\r\n" +
	"Retry-After: 1\r\n" +
	"\r\n" +
	`{"type":"urn:lockkeeper:problem:too_many_connections","title":"Too many connections are open","status":503,"code":"too_many_connections","detail":"too many connections are open at this member"}`

// A Listener accepts clients for a [Server].
type Listener struct {
	net.Listener
	TLS    *tls.Config   // nil: plain text
	Policy access.Policy // which clients the listener serves
}

// A limitedListener closes an idle connection for each one above [Limits.MaxConns], or else rejects the new one. If it
// stopped accepting instead, clients would wait in the kernel's accept queue without an error. Each listener has a count
// of its own, so that its clients cannot lock out another listener's clients, such as a local administrator. It treats a
// connection beyond [Config.Connections] in the same way.
type limitedListener struct {
	Listener
	server  *Server
	gate    *openfiles.Gate
	open    atomic.Int64 // number of open connections
	waiting atomic.Int64 // number of those with a wait or an event stream
	crowded atomic.Bool  // the last connection above the limit was rejected
}

func (s *Server) limit(l Listener) *limitedListener {
	forOperators := l.Policy.LocalAdmin || l.Policy.StatusOnly
	return &limitedListener{Listener: l, server: s, gate: s.api.cfg.Connections.NewGate(forOperators, s.api.metrics.evictedConns.Inc)}
}

// listenerKey is the context key of a request's *limitedListener.
type listenerKey struct{}

// takeTurns returns a handler that calls h. While the request's listener rejects new connections, it closes the connection
// after the response. Otherwise clients that are never idle would keep out a holder's keepalives and its release.
func takeTurns(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		l := r.Context().Value(listenerKey{}).(*limitedListener)
		a := l.server.api
		if l.crowded.Load() && l.open.Load() >= int64(a.limits.MaxConns) || a.cfg.Connections.Crowded() {
			w.Header().Set("Connection", "close")
		}
		h.ServeHTTP(w, r)
	})
}

// An openConn is the state of an open connection.
type openConn struct {
	listener *limitedListener
	used     atomic.Bool // a request has begun
}

// Accept returns the next connection within the limit and counts it as open. Server.connState removes it from
// the count.
func (l *limitedListener) Accept() (net.Conn, error) {
	s := l.server
	for {
		accepted, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		conn, ok := l.admit(accepted)
		if !ok {
			s.rejectConn(accepted, l.TLS != nil)
			continue
		}
		if l.TLS != nil {
			conn = tls.Server(conn, l.TLS) // the handshake runs with the first read
		}
		s.openConns.Add(1)
		s.conns.Store(conn, &openConn{listener: l})
		return conn, nil
	}
}

// admit counts a new connection as open. Above a limit, it closes the connection that has been idle longest. If there
// is none, it counts nothing and returns false.
func (l *limitedListener) admit(accepted net.Conn) (conn net.Conn, ok bool) {
	if l.open.Load() >= int64(l.server.api.limits.MaxConns) { // only this goroutine raises the count
		evicted := l.gate.CloseIdle()
		l.crowded.Store(!evicted)
		if !evicted {
			return nil, false
		}
	}
	conn, ok = l.gate.Admit(accepted)
	if ok {
		l.open.Add(1)
	}
	return conn, ok
}

// rejectConn sends the rejection and closes conn. It does not block. If the client expects TLS, it closes conn without
// a response, because a handshake for each surplus connection would cost too much. It does the same while
// [openfiles.MaxRejections] others are being sent.
func (s *Server) rejectConn(conn net.Conn, usesTLS bool) {
	s.api.cfg.Connections.CountRefusal()
	if usesTLS {
		_ = conn.Close()
		return
	}
	select {
	case s.rejectionSlots <- struct{}{}:
	default:
		_ = conn.Close()
		return
	}
	s.connWG.Go(func() {
		defer func() { <-s.rejectionSlots }()
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(rejectionTimeout))
		// Wait for the request's first byte. A client takes earlier data for the greeting of another protocol.
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			return
		}
		if _, err := io.WriteString(conn, rejection); err != nil {
			return
		}
		// The rest of the request is still unread. If the connection were closed now, the kernel would send a
		// reset, and the client could lose the response.
		if c, ok := conn.(interface{ CloseWrite() error }); ok {
			_ = c.CloseWrite()
			_, _ = io.CopyN(io.Discard, conn, maxHeaderBytes)
		}
	})
}
