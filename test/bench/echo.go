package main

import (
	"context"
	"errors"
	"io"
	"net"
)

// runEcho runs a TCP server that sends everything back.
func runEcho(ctx context.Context, ready func(string)) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	defer stop()
	ready(l.Addr().String())
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		go func() { // until the client closes the connection, or this process ends
			_, _ = io.Copy(struct{ io.Writer }{conn}, struct{ io.Reader }{conn}) // without splice, as other servers
			_ = conn.Close()
		}()
	}
}

// startEcho starts a server that does nothing but answer, in a process of its own. Its mutexes send and receive a
// small message for each call. That is the time that any server behind a socket adds to its work.
func startEcho(ctx context.Context) (_ *system, err error) {
	p := &system{series: series{name: "two empty round trips"}}
	defer func() {
		if err != nil {
			err = errors.Join(err, p.close())
		}
	}()
	addresses, err := p.startChildren(ctx, []childConfig{{Kind: "echo"}})
	if err != nil {
		return nil, err
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", addresses[0])
	if err != nil {
		return nil, err
	}
	p.closers = append(p.closers, conn.Close)
	p.mutexes = func(_ context.Context, names []string) ([]mutex, error) {
		if len(names) != 1 {
			return nil, errors.New("only one worker can use the connection")
		}
		return []mutex{&echoMutex{conn: conn, message: make([]byte, smallBytes)}}, nil
	}
	return p, nil
}

// An echoMutex locks nothing.
type echoMutex struct {
	conn    net.Conn
	message []byte
}

// Lock implements mutex with a round trip.
func (m *echoMutex) Lock(context.Context) error {
	if _, err := m.conn.Write(m.message); err != nil {
		return err
	}
	_, err := io.ReadFull(m.conn, m.message)
	return err
}

// Unlock implements mutex with a round trip.
func (m *echoMutex) Unlock(ctx context.Context) error { return m.Lock(ctx) }
