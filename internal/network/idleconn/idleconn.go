// Package idleconn finds the HTTP connection that has been idle longest, so that a server at its limit can close it
// for a new one.
package idleconn

import (
	"container/list"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// After is how long a connection must be unused before it can be closed. A client that uses its connection more often is
// probably sending its next request, and could not know whether that request has taken effect.
const After = time.Second

// A Set has the idle connections of a listener. The zero value is empty. It is safe for concurrent use.
type Set struct {
	mu   sync.Mutex
	idle list.List // of *conn, longest idle first
}

// A conn is idle from its accept, and after each response, until it reads a byte. The states of net/http are not
// enough: it reports a request only after its whole header. Below TLS, a byte may belong to a handshake that never ends, so
// a new connection stays idle until net/http reports its first request.
type conn struct {
	net.Conn
	set       *Set
	onClose   func() // nil: none
	closeOnce sync.Once
	busy      atomic.Bool // lets Read skip the mutex; written under it
	newTLS    atomic.Bool // the connection is below TLS, and has had no request

	// Guarded by set.mu.
	element   *list.Element // in set.idle; nil: not idle
	idleSince time.Time
	evicted   bool // CloseOldest has chosen the connection
}

// Track returns c as a connection of the set. The server must serve it, directly or below TLS, and report its states to
// [SetState].
func (s *Set) Track(c net.Conn) net.Conn { return s.TrackUntilClose(c, nil) }

// TrackUntilClose is Track for a connection that calls onClose once, when it has been closed.
func (s *Set) TrackUntilClose(c net.Conn, onClose func()) net.Conn {
	tracked := &conn{Conn: c, set: s, onClose: onClose}
	tracked.markIdle()
	return tracked
}

// CloseOldest closes the connection that has been idle longest. It returns false if none has been idle for [After]. The
// server reads no further byte from it, so no request is cut off, except a first one over TLS that arrives at that moment.
func (s *Set) CloseOldest() bool {
	oldest := s.evictOldest()
	if oldest != nil {
		_ = oldest.Close()
	}
	return oldest != nil
}

func (s *Set) evictOldest() *conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	first := s.idle.Front()
	if first == nil || time.Since(first.Value.(*conn).idleSince) < After {
		return nil
	}
	c := s.idle.Remove(first).(*conn)
	c.element, c.evicted = nil, true
	return c
}

// SetState is a function for [http.Server.ConnState]. c must come from [Set.Track].
func SetState(c net.Conn, state http.ConnState) {
	if encrypted, ok := c.(*tls.Conn); ok {
		c = encrypted.NetConn()
		c.(*conn).newTLS.Store(state == http.StateNew)
	}
	switch state {
	case http.StateNew:
	case http.StateIdle:
		c.(*conn).markIdle()
	default:
		c.(*conn).markBusy()
	}
}

func (c *conn) markIdle() {
	c.set.mu.Lock()
	defer c.set.mu.Unlock()
	if c.element == nil && !c.evicted {
		c.element, c.idleSince = c.set.idle.PushBack(c), time.Now()
		c.busy.Store(false)
	}
}

// markBusy takes c off the list of idle connections. It returns false if CloseOldest came first.
func (c *conn) markBusy() bool {
	if c.busy.Load() {
		return true
	}
	c.set.mu.Lock()
	defer c.set.mu.Unlock()
	if c.element != nil {
		c.set.idle.Remove(c.element)
		c.element = nil
		c.busy.Store(true)
	}
	return !c.evicted
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && !c.newTLS.Load() && !c.markBusy() {
		return 0, &net.OpError{Op: "read", Err: net.ErrClosed}
	}
	return n, err
}

func (c *conn) Close() error {
	err := c.Conn.Close()
	if c.onClose != nil {
		c.closeOnce.Do(c.onClose) // a concurrent Close waits for it
	}
	return err
}

// Unwrap returns the connection that [Set.Track] was given, or c if it is not tracked.
func Unwrap(c net.Conn) net.Conn {
	if tracked, ok := c.(*conn); ok {
		return tracked.Conn
	}
	return c
}

// CloseWrite lets net/http end a connection with an unread body without a reset, which could discard the response.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// SetLinger lets a stream reset its connection; see [net.TCPConn.SetLinger].
func (c *conn) SetLinger(seconds int) error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.SetLinger(seconds)
	}
	return errors.ErrUnsupported
}
