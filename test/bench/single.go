package main

import (
	"context"
	"errors"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
)

// newSingleComparison returns the comparison of one worker with one lock.
func newSingleComparison(name string) *comparison {
	return &comparison{
		name: name, workers: 1, duration: roundTime,
		title: name + ": one worker, one lock; a cycle is an acquire and a release; latency is that of a cycle",
	}
}

// single measures the cycle of one worker. It compares it with the least that a lock server on etcd needs: two etcd
// transactions, measured in this process, and two round trips over loopback.
func (b *bench) single(ctx context.Context) error {
	return b.withSystems(ctx, 1, true, func(ours, etcd, redis *system) (err error) {
		floor, err := startBareEtcd(ctx, b)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, floor.close()) }()
		echo, err := startEcho(ctx)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, echo.close()) }()
		c := newSingleComparison("single")
		oursNoWait := ours.variant(noWait)
		if err := c.run(ctx, b, floor, ours, oursNoWait, echo, etcd, redis); err != nil {
			return err
		}
		c.report(b, floor, echo, ours, oursNoWait, etcd, redis)
		b.out.note("the bare transactions run in the worker's process, so their CPU includes the worker's; the other systems are reached over loopback")
		least := floor.median(nsPerOp) + echo.median(nsPerOp)
		b.out.note("the transactions and round trips together take %v; Lockkeeper takes %.2f times that", toDuration(least), ours.median(nsPerOp)/least)
		c.compareTimes(b, ours, floor)
		c.compareTimes(b, oursNoWait, floor)
		return nil
	})
}

// startBareEtcd starts an etcd in this process, which holds locks as plain keys.
func startBareEtcd(ctx context.Context, b *bench) (*system, error) {
	c, err := openQuorum(ctx, b.newDir("floor"))
	if err != nil {
		return nil, err
	}
	return &system{
		series:  series{name: "two bare etcd transactions"},
		servers: []runningServer{localServer{c}},
		mutexes: func(_ context.Context, names []string) ([]mutex, error) {
			list := make([]mutex, len(names))
			for i, name := range names {
				list[i] = &bareMutex{quorum: c.quorum, key: "bare/" + name}
			}
			return list, nil
		},
	}, nil
}

// A bareMutex is a key that exists while the lock is held. It has no session, and Lock fails instead of
// waiting.
type bareMutex struct {
	quorum *quorum.Member
	key    string
}

// Lock implements mutex with a transaction that creates the key.
func (m *bareMutex) Lock(ctx context.Context) error {
	return m.commit(ctx, quorum.ModRevisionIs(m.key, 0), quorum.Op{Key: m.key, Value: make([]byte, smallBytes)})
}

// Unlock implements mutex with a transaction that deletes the key.
func (m *bareMutex) Unlock(ctx context.Context) error {
	return m.commit(ctx, quorum.VersionIs(m.key, 1), quorum.Op{Key: m.key, Delete: true})
}

func (m *bareMutex) commit(ctx context.Context, guard quorum.Guard, op quorum.Op) error {
	r, err := m.quorum.Txn(ctx, quorum.Txn{Guards: []quorum.Guard{guard}, Ops: []quorum.Op{op}})
	if err == nil && !r.Committed {
		err = errors.New("unexpected state of a bare key")
	}
	return err
}
