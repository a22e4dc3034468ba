package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
)

// zkTimeout is the session timeout of ZooKeeper clients.
const zkTimeout = 30 * time.Second

// zkWorkers is the number of ZooKeeper sessions.
const zkWorkers = 64

// zkLocks measures go-zookeeper's Lock on distinct paths. Each lock has its own session.
func (b *bench) zkLocks(ctx context.Context) error {
	return b.withZKSystems(ctx, func(ours, apache *zkSystem) error {
		c := newZKLocksComparison("zk-locks")
		if err := c.run(ctx, b, apache.system, ours.system); err != nil {
			return err
		}
		c.report(b, apache.system, ours.system)
		c.compareRates(b, ours.system, apache.system)
		b.out.addRatio("zk-locks: CPU time of the server for a cycle", &ours.series, &apache.series, cpuNsPerOp, formatNs)
		return nil
	})
}

func newZKLocksComparison(name string) *comparison {
	return &comparison{
		name: name, workers: zkWorkers, duration: roundTime,
		title: fmt.Sprintf("%s: %d sessions of go-zookeeper in one process, each with its own lock; a cycle is Lock and Unlock; latency is that of a cycle", name, zkWorkers),
	}
}

// zkMutexes returns a function for system.mutexes. Each lock has a new session, which ends with the
// context. The sessions are spread over addresses.
func zkMutexes(addresses []string) func(context.Context, []string) ([]mutex, error) {
	return func(ctx context.Context, names []string) ([]mutex, error) {
		conns, err := zkConnect(ctx, addresses, len(names))
		var list []mutex
		for i, c := range conns {
			list = append(list, newZKLock(c, names[i]))
		}
		return list, err
	}
}

// zkConnect opens n sessions, spread over addresses. They end with ctx.
func zkConnect(ctx context.Context, addresses []string, n int) ([]*zk.Conn, error) {
	list, errs := make([]*zk.Conn, n), make([]error, n)
	var wg sync.WaitGroup
	for i := range list {
		wg.Go(func() { list[i], errs[i] = zkSession(ctx, addresses[i%len(addresses)]) })
	}
	wg.Wait()
	return list, errors.Join(errs...)
}

// zkSession opens a session that ends with ctx.
func zkSession(ctx context.Context, address string) (*zk.Conn, error) {
	c, events, err := zk.Connect([]string{address}, zkTimeout, zk.WithLogger(discardLogger{}))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, c.Close)
	timeout := time.NewTimer(startTimeout)
	defer timeout.Stop()
	for {
		select {
		case e := <-events:
			if e.State == zk.StateHasSession {
				return c, nil
			}
		case <-timeout.C:
			return nil, fmt.Errorf("no session at %s", address)
		}
	}
}

// A discardLogger is a zk.Logger that discards all messages.
type discardLogger struct{}

// Printf implements zk.Logger.
func (discardLogger) Printf(string, ...any) {}

// A zkLock adapts a zk.Lock to mutex.
type zkLock struct{ lock *zk.Lock }

func newZKLock(c *zk.Conn, name string) mutex {
	return zkLock{zk.NewLock(c, "/"+name, zk.WorldACL(zk.PermAll))}
}

// Lock implements mutex.
func (l zkLock) Lock(context.Context) error { return l.lock.Lock() }

// Unlock implements mutex.
func (l zkLock) Unlock(context.Context) error { return l.lock.Unlock() }
