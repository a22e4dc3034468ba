package idleconn

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// A LimitedListener limits the open connections. For a further one it closes an idle connection, or waits.
type LimitedListener struct {
	net.Listener
	slots  chan struct{} // has an element for each open connection
	idle   Set
	queued atomic.Bool     // a new connection waits for a slot
	closed context.Context // ends with Close
	cancel context.CancelFunc
}

// Limit returns a listener with at most limit open connections. The server must call its ConnState.
func Limit(l net.Listener, limit int) *LimitedListener {
	closed, cancel := context.WithCancel(context.Background())
	return &LimitedListener{Listener: l, slots: make(chan struct{}, limit), closed: closed, cancel: cancel}
}

// Accept returns the next connection as soon as the limit allows it.
func (l *LimitedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	defer l.queued.Store(false)
	for {
		if len(l.slots) == cap(l.slots) {
			l.queued.Store(!l.idle.CloseOldest())
		}
		select {
		case l.slots <- struct{}{}:
			return l.idle.Track(conn), nil
		case <-time.After(After / 10):
		case <-l.closed.Done():
			_ = conn.Close()
			return nil, net.ErrClosed
		}
	}
}

// TakeTurns returns a handler that calls h. While a new connection waits, it closes each connection after its response.
// Otherwise clients that are never idle would keep the new one out for ever.
func (l *LimitedListener) TakeTurns(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if l.queued.Load() {
			w.Header().Set("Connection", "close")
		}
		h.ServeHTTP(w, r)
	})
}

// Close closes the listener, and ends a wait in Accept.
func (l *LimitedListener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

// ConnState is the server's [http.Server.ConnState].
func (l *LimitedListener) ConnState(conn net.Conn, state http.ConnState) {
	SetState(conn, state)
	if state == http.StateClosed || state == http.StateHijacked {
		<-l.slots
	}
}
