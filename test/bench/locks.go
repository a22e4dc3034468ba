package main

import (
	"context"
	"errors"
	"fmt"
)

const (
	lockWorkers = 256
	hotWorkers  = 64
	clusterSize = 3
)

// newLocksComparison returns the comparison of workers that each use their own lock.
func newLocksComparison(name string) *comparison {
	return &comparison{
		name: name, workers: lockWorkers, duration: roundTime,
		title: fmt.Sprintf("%s: %d workers in one process, each with its own lock; a cycle is an acquire and a release; latency is that of a cycle", name, lockWorkers),
	}
}

// newHotComparison returns the comparison of workers that all use the same lock.
func newHotComparison(name string) *comparison {
	return &comparison{
		name: name, workers: hotWorkers, hot: true, latency: waitLatency, duration: roundTime,
		title: fmt.Sprintf("%s: %d workers in one process, one lock, which each worker releases at once; only hand-overs to another worker count; latency is the wait for the lock", name, hotWorkers),
	}
}

// locks measures cycles on distinct locks, with etcd and Redis for comparison. The number of connections changes the
// rates more than the choice of the server does. So Lockkeeper and Redis are each measured with one connection for all
// workers, and with one for each.
func (b *bench) locks(ctx context.Context) error {
	return b.withSystems(ctx, 1, true, func(ours, etcd, redis *system) error {
		c := newLocksComparison("locks")
		oursNoWait, oursApart, redisShared := ours.variant(noWait), ours.variant(ownConnections), redis.variant(oneConnection)
		all := []*system{etcd, redisShared, redis, ours, oursNoWait, oursApart}
		if err := c.run(ctx, b, all...); err != nil {
			return err
		}
		c.report(b, all...)
		b.out.note("unless its name says otherwise, Redis has a connection for each worker, and the others have one for all")
		b.out.note("one Redis is no quorum: its locks do not survive the loss of its machine")
		c.compareRates(b, ours, etcd)
		c.compareRates(b, oursNoWait, etcd)
		c.compareRates(b, oursApart, redis)
		c.compareRates(b, ours, redisShared)
		return nil
	})
}

// hot measures hand-overs of one lock, with etcd and Redis for comparison. Redis is measured twice: with
// redsync's default retry delay, and with a shorter one.
func (b *bench) hot(ctx context.Context) error {
	return b.withSystems(ctx, 1, true, func(ours, etcd, redis *system) error {
		c := newHotComparison("hot")
		redisFastRetry := redis.variant(fastRetry)
		if err := c.run(ctx, b, etcd, redis, redisFastRetry, ours); err != nil {
			return err
		}
		c.report(b, etcd, redis, redisFastRetry, ours)
		b.out.note("redsync retries after 50 to 250 ms by default, and here has no limit of tries; so its default measures that sleep, and the variant that retries after 5 to 25 ms is the fair baseline")
		c.reportWaits(b, etcd, redis, redisFastRetry, ours)
		c.compareRates(b, ours, etcd)
		c.compareRates(b, ours, redisFastRetry)
		return nil
	})
}

// three repeats locks and hot with three members each, compared with etcd.
func (b *bench) three(ctx context.Context) error {
	return b.withSystems(ctx, clusterSize, false, func(ours, etcd, _ *system) error {
		c := newLocksComparison("three, locks")
		if err := c.run(ctx, b, etcd, ours); err != nil {
			return err
		}
		c.report(b, etcd, ours)
		b.out.note("three members of each system on this machine; the workers are spread over them")
		c.compareRates(b, ours, etcd)

		c = newHotComparison("three, hot")
		if err := c.run(ctx, b, etcd, ours); err != nil {
			return err
		}
		c.report(b, etcd, ours)
		c.reportWaits(b, etcd, ours)
		c.compareRates(b, ours, etcd)
		return nil
	})
}

// withSystems starts the systems, calls f, and stops them. redis is nil unless withRedis is set.
func (b *bench) withSystems(ctx context.Context, members int, withRedis bool, f func(ours, etcd, redis *system) error) (err error) {
	starters := []func(context.Context, *bench, int) (*system, error){startLockkeeper, startEtcd}
	if withRedis {
		starters = append(starters, startRedis)
	}
	systems := make([]*system, 3)
	for i, start := range starters {
		p, err2 := start(ctx, b, members)
		if err2 != nil {
			return err2
		}
		defer func() { err = errors.Join(err, p.close()) }()
		systems[i] = p
	}
	return f(systems[0], systems[1], systems[2])
}

// reportWaits adds notes on how evenly each system's workers waited, and how often they acquired the lock.
func (c *comparison) reportWaits(b *bench, systems ...*system) {
	for _, p := range systems {
		all := p.latency()
		b.out.note("%s: the p99 of a wait is %.2f× the median; %s acquires/s, including those by the previous holder",
			p.name, float64(all.percentile(99))/float64(all.percentile(50)), formatNumber(p.median(acquiresPerSecond)))
	}
}
