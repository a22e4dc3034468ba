package main

import (
	"bytes"
	"context"
	"net"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	nearHost = "127.0.0.1" // servers listen here
	farHost  = "127.0.0.2" // the same ports, behind a delay

	// portPatience is how long a connection waits for a port that a running server has not opened yet. A new ZooKeeper
	// leader opens its port late. Its followers would retry a refused connection for this long, but not a reset one.
	portPatience = 500 * time.Millisecond
	portRetry    = 5 * time.Millisecond

	chunkSize      = 32 << 10
	chunksInFlight = 1024 // in each direction of a connection
)

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// A network delays the connections to farHost: each byte and the connection's end by half a round trip, and a new
// connection by a whole one.
type network struct{ delay atomic.Int64 }

func (n *network) roundTrip() time.Duration     { return time.Duration(n.delay.Load()) }
func (n *network) setRoundTrip(d time.Duration) { n.delay.Store(int64(d)) }

// A link forwards the ports of one server process from farHost to nearHost.
type link struct {
	*network
	translate bool
	listeners []net.Listener
	accepted  atomic.Int64       // number of connections so far
	cancel    context.CancelFunc // ends the connections
	wg        sync.WaitGroup
}

// openLink starts to forward ports. The caller must close the link when the server's process has ended.
//
// With translate, the link replaces nearHost by farHost in the data. A ZooKeeper server asks the others to call it back at
// the address on which it listens, so its elections would otherwise have no delay.
func (n *network) openLink(ctx context.Context, translate bool, ports ...int) (*link, error) {
	l := &link{network: n, translate: translate}
	ctx, l.cancel = context.WithCancel(ctx)
	for _, port := range ports {
		listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", hostPort(farHost, port))
		if err != nil {
			l.close()
			return nil, err
		}
		l.listeners = append(l.listeners, listener)
		l.wg.Go(func() {
			for {
				front, err := listener.Accept()
				if err != nil {
					return
				}
				l.accepted.Add(1)
				l.wg.Go(func() { l.forward(ctx, front, port) })
			}
		})
	}
	return l, nil
}

// close makes the ports refuse connections. On a real network, a peer notices the end of a process after half a round
// trip, and needs another one to be refused. Loopback refuses at once, so close first waits for that long.
func (l *link) close() {
	_ = sleep(context.Background(), l.roundTrip()*3/2) // cannot fail: the context does not end
	for _, listener := range l.listeners {
		_ = listener.Close()
	}
	l.cancel()
	l.wg.Wait()
}

// forward connects front with the server's port, until one side or ctx ends. It resets front if the port stays closed.
func (l *link) forward(ctx context.Context, front net.Conn, port int) {
	defer func() { _ = front.Close() }()
	accepted := time.Now()
	var dialer net.Dialer
	back, err := dialer.DialContext(ctx, "tcp", hostPort(nearHost, port))
	for err != nil && time.Since(accepted) < portPatience && sleep(ctx, portRetry) == nil {
		back, err = dialer.DialContext(ctx, "tcp", hostPort(nearHost, port))
	}
	if err != nil {
		_ = front.(*net.TCPConn).SetLinger(0)
		return
	}
	defer func() { _ = back.Close() }()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for from, to := range map[net.Conn]net.Conn{front: back, back: front} {
		chunks := make(chan chunk, chunksInFlight)
		l.wg.Go(func() { l.receive(ctx, from, chunks, accepted.Add(l.roundTrip())) })
		l.wg.Go(func() {
			defer cancel()
			deliver(to, chunks)
		})
	}
	<-ctx.Done()
}

// A chunk is the data of one read. The last chunk of a connection is empty, and delays its end.
type chunk struct {
	data []byte
	due  time.Time
}

// receive reads from conn until it ends, and then closes chunks. No chunk leaves before the time established.
func (l *link) receive(ctx context.Context, conn net.Conn, chunks chan<- chunk, established time.Time) {
	defer close(chunks)
	buffer := make([]byte, chunkSize)
	for {
		n, err := conn.Read(buffer)
		due := time.Now().Add(max(0, time.Until(established)) + l.roundTrip()/2)
		data := bytes.Clone(buffer[:n])
		if l.translate {
			data = bytes.ReplaceAll(data, []byte(nearHost), []byte(farHost))
		}
		select {
		case chunks <- chunk{data, due}:
		case <-ctx.Done():
			return
		}
		if err != nil {
			return
		}
	}
}

// deliver writes each chunk to conn when it is due. It waits with a timerfd, because Go's timers can be a millisecond late.
func deliver(conn net.Conn, chunks <-chan chunk) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return
	}
	timer := os.NewFile(uintptr(fd), "timerfd")
	defer func() { _ = timer.Close() }()
	var expirations [8]byte
	for c := range chunks {
		if wait := time.Until(c.due); wait > 0 {
			if unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(wait))}, nil) != nil {
				return
			}
			_, _ = timer.Read(expirations[:])
		}
		_, _ = conn.Write(c.data) // the other direction reports a failure, after its delay
	}
}
