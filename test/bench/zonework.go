package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	zoneSpan       = 500 * time.Millisecond // of a measurement of repeated calls
	zoneLeastCalls = 3                      // of each worker, also if they take longer than zoneSpan
	zoneRate       = 200                    // cycles per second
	zoneCycles     = 400                    // at zoneRate
	zoneWaiters    = 8
	zoneReaders    = 64
)

// A zoneRun is one measurement of a cluster, by clients in the zone of one member.
type zoneRun struct {
	*zoneCluster
	b       *bench
	member  int
	record  func(row string, place int, figure float64)
	place   int // of the member: atLeader or atFollower
	clients []*zoneClient
}

// dial connects n clients that know only the run's member. They are closed after the run.
func (r *zoneRun) dial(ctx context.Context, n int) ([]*zoneClient, error) {
	for range n {
		c, err := r.connect(ctx, r.endpoints(r.member)[:1])
		if err != nil {
			return nil, err
		}
		r.clients = append(r.clients, c)
	}
	return r.clients, nil
}

// repeat calls op for zoneSpan, and returns the sorted times that op has returned, in milliseconds.
func (r *zoneRun) repeat(op func() (time.Duration, error)) (times []float64, err error) {
	for begin := time.Now(); err == nil && (len(times) < zoneLeastCalls || time.Since(begin) < r.b.scaleTime(zoneSpan)); {
		var took time.Duration
		took, err = op()
		times = append(times, milliseconds(took))
	}
	slices.Sort(times)
	return times, err
}

// recordMedian repeats op, and records its median time.
func (r *zoneRun) recordMedian(row string, op func() (time.Duration, error)) error {
	times, err := r.repeat(op)
	r.record(row, r.place, quantile(times, 0.5))
	return err
}

// timeAcquire acquires and releases m, and returns the time of the acquire.
func timeAcquire(ctx context.Context, m mutex) (time.Duration, error) {
	begin := time.Now()
	if err := m.Lock(ctx); err != nil {
		return 0, err
	}
	return time.Since(begin), m.Unlock(ctx)
}

// acquires measures the acquires of one worker, its refused tries, and then acquires that start at random times.
func (r *zoneRun) acquires(ctx context.Context) error {
	clients, err := r.dial(ctx, 2)
	if err != nil {
		return err
	}
	c, m, held := clients[0], clients[0].mutex("single"), clients[1].mutex("held")
	if err := r.recordMedian(rowAcquire, func() (time.Duration, error) { return timeAcquire(ctx, m) }); err != nil {
		return err
	}
	if err := held.Lock(ctx); err != nil {
		return err
	}
	err = r.recordMedian(rowTry, func() (time.Duration, error) {
		begin := time.Now()
		err := c.try(ctx, "held")
		return time.Since(begin), err
	})
	if err := errors.Join(err, held.Unlock(ctx)); err != nil {
		return err
	}

	times := make([]float64, r.b.scaleOps(zoneCycles, 1))
	errs := make([]error, len(times))
	var wg sync.WaitGroup
	next := time.Now()
	for i := range times {
		next = next.Add(time.Duration(rand.ExpFloat64() * float64(time.Second/zoneRate)))
		_ = sleep(ctx, time.Until(next)) // the acquire reports the end of ctx
		wg.Go(func() {
			took, err := timeAcquire(ctx, c.mutex(fmt.Sprint("load/", i)))
			times[i], errs[i] = milliseconds(took), err
		})
	}
	wg.Wait()
	slices.Sort(times)
	r.record(rowLoad, r.place, quantile(times, 0.5))
	r.record(rowLoadP99, r.place, quantile(times, 0.99))
	return cmp.Or(errs...)
}

// A stampedMutex appends the time of each acquire to a list, which the lock itself protects.
type stampedMutex struct {
	mutex
	stamps *[]time.Time
}

// Lock implements mutex.
func (m stampedMutex) Lock(ctx context.Context) error {
	err := m.mutex.Lock(ctx)
	if err == nil {
		*m.stamps = append(*m.stamps, time.Now())
	}
	return err
}

// recordHandOver lets zoneWaiters workers take one lock in turn, and records the average time between two holders.
func (r *zoneRun) recordHandOver(ctx context.Context, row string, mutexOf func(worker int) mutex) error {
	var stamps []time.Time
	mutexes := make([]mutex, zoneWaiters)
	for i := range mutexes {
		mutexes[i] = stampedMutex{mutexOf(i), &stamps}
	}
	if _, err := runLockCycles(ctx, mutexes, r.b.scaleTime(zoneSpan), r.cpu, waitLatency, true); err != nil {
		return err
	}
	r.record(row, r.place, milliseconds(stamps[len(stamps)-1].Sub(stamps[0]))/float64(len(stamps)-1))
	return nil
}

func (r *zoneRun) handOvers(ctx context.Context) error {
	clients, err := r.dial(ctx, zoneWaiters)
	if err != nil {
		return err
	}
	err = r.recordHandOver(ctx, rowHandOver, func(i int) mutex { return clients[i].mutex("hot") })
	if err != nil || r.name != lockkeeperName {
		return err
	}
	return r.httpHandOvers(ctx, viaOneShotSession)
}

// reads measures the rate of linearizable reads by the workers of one client.
func (r *zoneRun) reads(ctx context.Context) error {
	clients, err := r.dial(ctx, 1)
	if err != nil || clients[0].read == nil {
		return err
	}
	var done atomic.Int64
	res, err := runOps(ctx, zoneReaders, zoneReaders, r.cpu, func(ctx context.Context, _, _ int) error {
		times, err := r.repeat(func() (time.Duration, error) { return 0, clients[0].read(ctx, "held") })
		done.Add(int64(len(times)))
		return err
	})
	r.record(rowReads, r.place, float64(done.Load())/res.wall.Seconds())
	return err
}

// commands measures how long "lockkeeper lock" takes to start its command, with the near endpoint and with all.
func (r *zoneRun) commands(ctx context.Context) error {
	if r.name != lockkeeperName {
		return nil
	}
	all := r.endpoints(r.member)
	return errors.Join(
		r.recordMedian(rowLockNear, func() (time.Duration, error) { return timeLockCommand(ctx, r.b.binary, all[:1]) }),
		r.recordMedian(rowLockAll, func() (time.Duration, error) { return timeLockCommand(ctx, r.b.binary, all) }))
}

func timeLockCommand(ctx context.Context, binary string, endpoints []string) (time.Duration, error) {
	cmd := exec.CommandContext(ctx, binary, "lock", "command", "--endpoints", "http://"+strings.Join(endpoints, ",http://"), "--", "echo")
	var log strings.Builder
	cmd.Stderr, cmd.WaitDelay = &log, time.Second
	out, err := cmd.StdoutPipe()
	if err != nil {
		return 0, err
	}
	begin := time.Now()
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	_, err = out.Read(make([]byte, 1))
	took := time.Since(begin)
	if err := errors.Join(err, cmd.Wait()); err != nil {
		return 0, fmt.Errorf("lockkeeper lock: %w: %s", err, &log)
	}
	return took, nil
}
