package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"
	"golang.org/x/sys/unix"

	"github.com/lockkeeper/lockkeeper/server"
)

// A protocol is a way for clients to reach a member.
type protocol string

const (
	streamProtocol    protocol = "stream"
	restProtocol      protocol = "rest"
	zooKeeperProtocol protocol = "zookeeper"
)

var protocols = []protocol{streamProtocol, restProtocol, zooKeeperProtocol}

// An endpoint has the addresses of one member.
type endpoint struct{ HTTP, ZooKeeper string }

const (
	errorPause  = 50 * time.Millisecond // of a worker after an error
	drainTime   = 20 * time.Second      // limits the wait for the last cycles of a flood
	spareFiles  = 1000                  // file descriptors that a REST flood leaves to the rest of the process
	spareConns  = 400                   // connections below a member's --max-conns that a REST flood leaves to others
	openAtATime = 64                    // connections that a flood opens concurrently
)

// A floodSize is a number of clients, and the number of workers that share each client.
type floodSize struct{ clients, workers int }

// A flood is a group of workers that each acquire and release a lock of their own, as fast as they can.
type flood struct {
	workers     []cycler
	connections int
	closers     []func()
}

// openFlood connects the clients, which are spread over the members. All lock names begin with prefix. The caller must
// call close.
func openFlood(ctx context.Context, p protocol, at []endpoint, prefix string, size floodSize) (*flood, error) {
	f := &flood{workers: make([]cycler, size.clients*size.workers), connections: size.clients}
	for i := range f.workers {
		f.workers[i].name = fmt.Sprintf("%s/%d/%d", prefix, i/size.workers, i%size.workers)
	}
	connsEach := min(size.workers, max(1, mostRESTConnections(len(at))/size.clients))
	if p == restProtocol {
		f.connections *= connsEach
	}
	for i, workers := range slices.Collect(slices.Chunk(f.workers, size.workers)) {
		var err error
		switch member := at[i%len(at)]; p {
		case streamProtocol:
			err = f.connectStream(ctx, member.HTTP, workers)
		case restProtocol:
			err = f.connectREST(ctx, member.HTTP, workers, connsEach)
		case zooKeeperProtocol:
			err = f.connectZooKeeper(ctx, member.ZooKeeper, workers, prefix, i)
		}
		if err != nil {
			f.close()
			return nil, err
		}
	}
	return f, nil
}

// connectStream gives the workers one client of the SDK.
func (f *flood) connectStream(ctx context.Context, address string, workers []cycler) error {
	c, err := dial(ctx, address)
	if err != nil {
		return err
	}
	f.closers = append(f.closers, func() { _ = closeClient(c) }) // the session may not have survived the flood
	for i := range workers {
		workers[i].newMutex = func(name string) mutex { return newSDKMutex(c.Mutex(name)) }
	}
	return nil
}

// connectREST gives the workers one session and a number of open connections. Workers that share a connection take
// turns.
func (f *flood) connectREST(ctx context.Context, address string, workers []cycler, connections int) error {
	conns := make([]*restConn, connections)
	for i := range conns {
		conns[i] = newRESTConn(address)
		f.closers = append(f.closers, conns[i].close)
	}
	session, err := conns[0].openSession(ctx, longTTL)
	if err != nil {
		return err
	}
	for i := range workers {
		workers[i].newMutex = func(name string) mutex { return conns[i%connections].mutex(name, session) }
	}
	for group := range slices.Chunk(conns, openAtATime) {
		errs := make([]error, len(group))
		var wg sync.WaitGroup
		for i, c := range group {
			wg.Go(func() { errs[i] = c.call(ctx, http.MethodGet, "/healthz", "", nil) })
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	return nil
}

// connectZooKeeper gives the workers one go-zookeeper session. It creates the znodes of their locks, so that the first
// cycle needs no more requests than the others.
func (f *flood) connectZooKeeper(ctx context.Context, address string, workers []cycler, prefix string, client int) error {
	c, err := zkSession(ctx, address)
	if err != nil {
		return err
	}
	f.closers = append(f.closers, c.Close)
	var creates []any
	create := func(name string) {
		creates = append(creates, &zk.CreateRequest{Path: "/" + name, Acl: zk.WorldACL(zk.PermAll)})
	}
	if client == 0 {
		create(prefix)
	}
	create(fmt.Sprintf("%s/%d", prefix, client))
	for i := range workers {
		create(workers[i].name)
		workers[i].newMutex = func(name string) mutex { return newZKLock(c, name) }
	}
	_, err = c.Multi(creates...)
	return err
}

// mostRESTConnections returns how many connections a flood can have. The limits are the members' default --max-conns,
// this process's file limit, and the system's local ports.
func mostRESTConnections(members int) int {
	most := members * (server.DefaultConfig().Limits.MaxConns - spareConns)
	var files unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &files) == nil && files.Cur < uint64(most+spareFiles) {
		most = int(files.Cur) - spareFiles
	}
	var first, last int
	text, _ := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range") // Sscan fails if the file is missing
	if _, err := fmt.Sscan(string(text), &first, &last); err == nil {
		most = min(most, (last-first)*2/3)
	}
	return most
}

// close closes all clients. It may be called again.
func (f *flood) close() {
	var wg sync.WaitGroup
	for _, closeOne := range f.closers {
		wg.Go(closeOne)
	}
	wg.Wait()
	f.closers = nil
}

// run lets the workers start cycles for the time span, and adds their errors to failed. The measurement ends with the
// last cycle: in a flood, a cycle takes seconds and many end together, so a fixed interval would miss much of the work.
// If the last cycles take longer than drainTime, run closes the clients.
func (f *flood) run(ctx context.Context, span time.Duration, cpu func() time.Duration, failed *failures) result {
	ctx, cancel := context.WithTimeout(ctx, span+drainTime)
	defer cancel()
	var stopped atomic.Bool
	var wg sync.WaitGroup
	var counting sync.Mutex
	r := result{latency: newHistogram()}
	used, own, start := cpu(), ownCPU(), time.Now()
	for i := range f.workers {
		wg.Go(func() {
			for ok := true; ok; ok = !stopped.Load() {
				took, err := f.workers[i].cycle(ctx)
				counting.Lock()
				if failed.add(err); err == nil {
					r.ops++
					_ = r.latency.RecordValue(int64(took)) // fails above a minute; see newHistogram
				}
				counting.Unlock()
			}
		})
	}
	_ = sleep(ctx, span-time.Since(start)) // if ctx ends, the workers report it
	stopped.Store(true)
	closed := make(chan struct{})
	keepOpen := context.AfterFunc(ctx, func() { // go-zookeeper takes no context
		f.close()
		close(closed)
	})
	wg.Wait()
	if !keepOpen() {
		<-closed
	}
	r.wall, r.cpu, r.callerCPU = time.Since(start), cpu()-used, ownCPU()-own
	return r
}

// A cycler is a worker that continues after errors.
type cycler struct {
	name     string
	newMutex func(name string) mutex
	mutex    mutex // nil at first and after an error
	failed   int   // cycles
}

// cycle acquires and releases the lock once, and returns how long that took. After an error it pauses and changes to another
// lock, because its session may still hold the old one.
func (c *cycler) cycle(ctx context.Context) (time.Duration, error) {
	if c.mutex == nil {
		name := c.name
		if c.failed > 0 {
			name = fmt.Sprint(name, "-", c.failed)
		}
		c.mutex = c.newMutex(name)
	}
	start := time.Now()
	err := c.mutex.Lock(ctx)
	if err == nil {
		err = c.mutex.Unlock(ctx)
	}
	took := time.Since(start)
	if err != nil {
		c.mutex = nil
		c.failed++
		_ = sleep(ctx, errorPause) // if ctx ends, the next cycle reports it
	}
	return took, err
}

// failures are a number of errors, and the first of them as an example.
type failures struct {
	Count int
	First string
}

// add counts err, unless it is nil.
func (f *failures) add(err error) {
	if err == nil {
		return
	}
	if f.Count++; f.Count == 1 {
		f.First = err.Error()
	}
}

func (f *failures) String() string {
	if f.Count == 0 {
		return "none"
	}
	return fmt.Sprintf("%s, the first: %s", formatNumber(float64(f.Count)), f.First)
}
