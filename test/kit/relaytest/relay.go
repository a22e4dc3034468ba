// Package relaytest forwards TCP connections in tests, and can delay or drop their data.
package relaytest

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

const (
	bufferBytes = 256 << 10 // each read is delayed once, so a small buffer would also limit the throughput
	delayPoll   = 5 * time.Millisecond
)

// A Relay forwards the connections that it accepts on loopback. Its methods may be called concurrently.
type Relay struct {
	Address string // where it listens, such as "127.0.0.1:40123"

	tb       testing.TB
	dial     func(context.Context) (net.Conn, error)
	delay    atomic.Int64 // a time.Duration
	accepted atomic.Int64 // the number of the latest connection
	silenced atomic.Int64 // the number of the latest connection that stays silent
	silent   atomic.Bool  // all connections are silent
}

// Start starts a relay to the TCP address target. The relay and its connections end with the test.
func Start(tb testing.TB, target string) *Relay {
	tb.Helper()
	return StartFunc(tb, func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", target) })
}

// StartFunc is like [Start], and calls dial for each accepted connection. If dial fails, the relay closes that connection.
func StartFunc(tb testing.TB, dial func(context.Context) (net.Conn, error)) *Relay {
	tb.Helper()
	listener, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	r := &Relay{Address: listener.Addr().String(), tb: tb, dial: dial}
	ctx, cancel := context.WithCancel(context.Background()) // clients still need the relay during their cleanup
	var wg sync.WaitGroup
	tb.Cleanup(func() {
		cancel()
		_ = listener.Close()
		wg.Wait()
	})
	wg.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				if ctx.Err() == nil {
					tb.Errorf("relay: %v", err)
				}
				return
			}
			number := r.accepted.Add(1)
			wg.Go(func() { r.serve(ctx, client, number) })
		}
	})
	return r
}

// SetDelay delays the data of both directions by d, including data that already waits. There is no delay during the
// test's cleanup.
func (r *Relay) SetDelay(d time.Duration) { r.delay.Store(int64(d)) }

// SilenceCurrent drops all further data of the current connections and leaves them open, like a firewall that has lost
// its state.
func (r *Relay) SilenceCurrent() { r.silenced.Store(r.accepted.Load()) }

// SilenceAll is like [Relay.SilenceCurrent], and also silences the connections that begin before [Relay.Heal].
func (r *Relay) SilenceAll() { r.silent.Store(true) }

// Heal ends [Relay.SilenceAll] for new connections. The current ones stay silent, because a TCP stream has no gaps.
func (r *Relay) Heal() {
	r.SilenceCurrent()
	r.silent.Store(false)
}

// serve forwards a connection until both directions have ended, one has failed, or ctx ends.
func (r *Relay) serve(ctx context.Context, client net.Conn, number int64) {
	server, err := r.dial(ctx)
	if err != nil {
		_ = client.Close()
		return
	}
	closeBoth := func() { _, _ = client.Close(), server.Close() }
	defer closeBoth()
	defer context.AfterFunc(ctx, closeBoth)()
	var wg sync.WaitGroup
	for _, ends := range [][2]net.Conn{{server, client}, {client, server}} {
		wg.Go(func() {
			if err := r.forward(ends[0], ends[1], number); err != nil {
				closeBoth()
			}
		})
	}
	wg.Wait()
}

// forward forwards one direction of a connection, including its end.
func (r *Relay) forward(to, from net.Conn, number int64) error {
	buffer := make([]byte, bufferBytes)
	for {
		n, readErr := from.Read(buffer)
		arrived := time.Now()
		poll.Until(r.tb.Context(), delayPoll, func() bool { return time.Since(arrived) >= time.Duration(r.delay.Load()) })
		if !r.silent.Load() && number > r.silenced.Load() {
			if _, err := to.Write(buffer[:n]); err != nil {
				return err
			}
		}
		if half, ok := to.(interface{ CloseWrite() error }); ok && errors.Is(readErr, io.EOF) {
			return half.CloseWrite()
		}
		if readErr != nil {
			return readErr
		}
	}
}
