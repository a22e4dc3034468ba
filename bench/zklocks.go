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

// zkWorkers is the usual number of ZooKeeper sessions.
const zkWorkers = 64

// zkLocks measures go-zookeeper's Lock on distinct paths. Each lock has its own session.
func (b *bench) zkLocks(ctx context.Context) error {
	return b.withZKSystems(ctx, 1, func(ours, apache *zkSystem) error {
		if err := b.compareZKLocks(ctx, "zk-locks", zkWorkers, 2, ours, apache); err != nil {
			return err
		}
		g := goal{name: "zk-locks: CPU time of the server for a cycle", want: 0.35, atMost: true}
		b.out.addRatioGoal(g, &ours.series, &apache.series, cpuNsPerOp, formatNs)
		return nil
	})
}

// zkSessions repeats zkLocks with fewer and with more sessions.
func (b *bench) zkSessions(ctx context.Context) error {
	return b.withZKSystems(ctx, 1, func(ours, apache *zkSystem) error {
		// With one session, both servers wait for equally many fsyncs.
		if err := b.compareZKLocks(ctx, "zk-sessions, 1", 1, 1.5, ours, apache); err != nil {
			return err
		}
		return b.compareZKLocks(ctx, fmt.Sprint("zk-sessions, ", lockWorkers), lockWorkers, 2, ours, apache)
	})
}

// zkThree repeats zkLocks with three members each.
func (b *bench) zkThree(ctx context.Context) error {
	return b.withZKSystems(ctx, clusterSize, func(ours, apache *zkSystem) error {
		for _, sessions := range []int{1, zkWorkers, lockWorkers} {
			if err := b.compareZKLocks(ctx, fmt.Sprint("zk-three, ", sessions), sessions, 1.5, ours, apache); err != nil {
				return err
			}
		}
		return nil
	})
}

func newZKLocksComparison(name string, sessions int) *comparison {
	return &comparison{
		name: name, workers: sessions, duration: roundTime,
		title: fmt.Sprintf("%s: %d sessions of go-zookeeper in one process, each with its own lock; a cycle is Lock and Unlock; latency is that of a cycle", name, sessions),
	}
}

func (b *bench) compareZKLocks(ctx context.Context, name string, sessions int, want float64, ours, apache *zkSystem) error {
	c := newZKLocksComparison(name, sessions)
	if err := c.run(ctx, b, apache.system, ours.system); err != nil {
		return err
	}
	c.report(b, apache.system, ours.system)
	c.addRateGoal(b, ours.system, apache.system, want)
	return nil
}

// zkHot measures go-zookeeper's Lock when all sessions use one path.
func (b *bench) zkHot(ctx context.Context) error {
	return b.withZKSystems(ctx, 1, func(ours, apache *zkSystem) error {
		c := &comparison{
			name: "zk-hot", workers: hotWorkers, hot: true, latency: waitLatency, duration: roundTime,
			title: fmt.Sprintf("zk-hot: %d sessions of go-zookeeper in one process, one lock; only hand-overs to another session count; latency is the wait for the lock", hotWorkers),
		}
		if err := c.run(ctx, b, apache.system, ours.system); err != nil {
			return err
		}
		c.report(b, apache.system, ours.system)
		c.addRateGoal(b, ours.system, apache.system, 2.5)
		return nil
	})
}

// zkMutexes returns a function for system.mutexes. It calls newMutex for each name with a new session, which
// ends with the context. The sessions are spread over addresses.
func zkMutexes(addresses []string, newMutex func(c *zk.Conn, name string) mutex) func(context.Context, []string) ([]mutex, error) {
	return func(ctx context.Context, names []string) ([]mutex, error) {
		conns, err := zkConnect(ctx, addresses, len(names))
		var list []mutex
		for i, c := range conns {
			list = append(list, newMutex(c, names[i]))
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
