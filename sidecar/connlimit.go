package sidecar

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/idleconn"
)

// A limitedListener limits the open connections. For a further one it closes an idle connection, or waits.
type limitedListener struct {
	net.Listener
	slots  chan struct{} // has an element for each open connection
	idle   idleconn.Set
	closed context.Context // ends with Close
	cancel context.CancelFunc
}

func limitListener(l net.Listener, limit int) *limitedListener {
	closed, cancel := context.WithCancel(context.Background())
	return &limitedListener{Listener: l, slots: make(chan struct{}, limit), closed: closed, cancel: cancel}
}

func (l *limitedListener) Accept() (net.Conn, error) {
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
		case <-time.After(idleconn.After / 10):
		case <-l.closed.Done():
			_ = conn.Close()
			return nil, net.ErrClosed
		}
	}
}

func (l *limitedListener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

// connState is the server's [http.Server.ConnState].
func (l *limitedListener) connState(conn net.Conn, state http.ConnState) {
	idleconn.SetState(conn, state)
	if state == http.StateClosed || state == http.StateHijacked {
		<-l.slots
	}
}
