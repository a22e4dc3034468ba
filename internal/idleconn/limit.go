package idleconn

import (
	"context"
	"net"
	"net/http"
	"time"
)

// A LimitedListener limits the open connections. For a further one it closes an idle connection, or waits.
type LimitedListener struct {
	net.Listener
	slots  chan struct{} // has an element for each open connection
	idle   Set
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
	for {
		if len(l.slots) == cap(l.slots) {
			l.idle.CloseOldest()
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
