package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

const (
	scalingClients = 10
	scalingCallers = 50               // concurrent requests
	scalingOps     = 5000             // measured requests, where they add no waiter, reader, name or session
	scalingIdle    = 12 * time.Second // for which the waiters are watched
	scalingLock    = "bench/scaling"
)

// A scalingCase creates n waiters, readers, names or sessions at a new member, and returns a figure for each row.
type scalingCase struct {
	rows    []string
	measure func(b *bench, ctx context.Context, p *system, n int) ([]time.Duration, error)
}

var scalingCases = []scalingCase{
	{[]string{"a waiter joins", "all waiters wait for a second", "a waiter gives up", "a waiter gets the lock"}, (*bench).waiterScaling},
	{[]string{"a reader joins", "a reader's guarded write", "a rejected guarded write", "a reader with a lock-delay expires"}, (*bench).readerScaling},
	{[]string{"a cycle of a lock with nested names"}, (*bench).nestedScaling},
	{[]string{"a participant passes a double barrier"}, (*bench).participantScaling},
	{[]string{"the Go SDK opens a session", "the Go SDK closes a session with a waiter"}, (*bench).sessionScaling},
	{[]string{"the Go SDK queues a waiter with its own owner"}, (*bench).ownerScaling},
}

// scaling measures whether the work for one waiter, reader, name or session grows with the number of the others.
func (b *bench) scaling(ctx context.Context) error {
	sizes := []int{b.scaleOps(1000, scalingCallers), b.scaleOps(10_000, scalingCallers)}
	var rows []string
	for _, c := range scalingCases {
		figures := make([][2][]float64, len(c.rows)) // by row, size and round
		for round := range 2 * b.rounds {
			_, err := b.withLargeMember(ctx, func(p *system) (time.Duration, error) {
				times, err := c.measure(b, ctx, p, sizes[round%2])
				for i, d := range times {
					figures[i][round%2] = append(figures[i][round%2], float64(d))
				}
				return 0, err
			})
			if err != nil {
				return fmt.Errorf("%s, among %d: %w", c.rows[0], sizes[round%2], err)
			}
		}
		for i, f := range figures {
			few, many := quantile(slices.Sorted(slices.Values(f[0])), 0.5), quantile(slices.Sorted(slices.Values(f[1])), 0.5)
			rows = append(rows, fmt.Sprintf("  %s\t%s\t%s\t%.2f", c.rows[i], formatNs(few), formatNs(many), many/few))
			b.logf("scaling: %s", rows[len(rows)-1])
		}
	}
	b.out.section("scaling: CPU time of the member, or of the client in the rows of the Go SDK")
	b.out.table(fmt.Sprintf("  \tamong %s\tamong %s\tratio", formatNumber(float64(sizes[0])), formatNumber(float64(sizes[1]))), rows...)
	return nil
}

// waiterScaling makes n goroutines of a few clients wait for one lock. Half of them give up, and the others get it.
func (b *bench) waiterScaling(ctx context.Context, p *system, n int) (_ []time.Duration, err error) {
	pool, _, err := openSessionPool(ctx, p.address, scalingClients, scalingClients)
	if err != nil {
		return nil, err
	}
	var waiters sync.WaitGroup
	defer waiters.Wait()
	defer func() { err = errors.Join(err, pool.close()) }()
	first, err := p.client.Mutex(scalingLock).Lock(ctx)
	if err != nil {
		return nil, err
	}
	impatient, giveUp := context.WithCancel(ctx)
	defer giveUp()
	var times []time.Duration
	step := func(each, contenders int, begin func() error) error {
		used := p.cpu()
		err := errors.Join(begin(), awaitContenders(ctx, p, contenders))
		times = append(times, (p.cpu()-used)/time.Duration(each))
		return err
	}
	join := func() error {
		for i := range n {
			waiters.Go(func() {
				patience := []context.Context{ctx, impatient}[i/scalingClients%2]
				if h, err := pool.sessions[i%scalingClients].Mutex(scalingLock).Lock(patience); err == nil {
					_ = h.Unlock(ctx) // after a failure, the queue stays too long
				}
			})
		}
		return nil
	}
	if err := step(n, n+1, join); err != nil {
		return nil, err
	}
	share, err := b.measureCPU(ctx, p.servers[0], b.scaleTime(scalingIdle), nil)
	if err != nil {
		return nil, err
	}
	times = append(times, time.Duration(share*float64(time.Second)))
	left := (n/scalingClients + 1) / 2 * scalingClients
	if err := step(n-left, left+1, func() error { giveUp(); return nil }); err != nil {
		return nil, err
	}
	err = step(left, 0, func() error { return first.Unlock(ctx) })
	return times, err
}

// awaitContenders waits until scalingLock has n holders and waiters.
func awaitContenders(ctx context.Context, p *system, n int) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for {
		var queue struct{ Contenders int }
		if err := getJSON(ctx, "http://"+p.address+"/v1/locks/"+scalingLock+"?limit=1", &queue); err != nil || queue.Contenders == n {
			return err
		}
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("the lock has %d contenders instead of %d: %w", queue.Contenders, n, err)
		}
	}
}

// readerScaling makes one session take a read lock n times, ahead of a writer, and then lets it expire.
func (b *bench) readerScaling(ctx context.Context, p *system, n int) ([]time.Duration, error) {
	connected, disconnect := context.WithCancel(ctx)
	defer disconnect()
	transport := &http.Transport{DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(connected, network, address)
		if err == nil {
			context.AfterFunc(connected, func() { _ = conn.Close() })
		}
		return conn, err
	}}
	client, err := dial(ctx, p.address, sdk.WithTTL(5*time.Second), sdk.WithGrace(0), sdk.WithHTTPClient(&http.Client{Transport: transport}))
	if err != nil {
		return nil, err
	}
	defer func() { _ = closeClient(client) }() // it has lost its session
	lock := client.RWMutex(scalingLock, sdk.WithLockDelay(time.Millisecond))
	joins, err := runOps(ctx, scalingCallers, n, p.cpu, func(ctx context.Context, _, _ int) error {
		_, err := lock.RLock(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	last, err := lock.RLock(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := p.client.Mutex(scalingLock).Enqueue(ctx); err != nil {
		return nil, err
	}
	writes, err := runOps(ctx, scalingCallers, b.scaleOps(scalingOps, scalingCallers), p.cpu, func(ctx context.Context, _, _ int) error {
		_, err := client.Data("bench/value").Put(ctx, nil, sdk.IfHeld(last))
		return err
	})
	if err != nil {
		return nil, err
	}
	rejected, err := runOps(ctx, scalingCallers, b.scaleOps(scalingOps, scalingCallers), p.cpu, func(ctx context.Context, _, _ int) error {
		if _, err := client.Data("bench/value").Put(ctx, nil, sdk.IfToken(scalingLock, 1)); !errors.Is(err, sdk.ErrNotHolder) {
			return fmt.Errorf("a write with an old token has returned: %w", err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	used := p.cpu()
	disconnect()
	err = awaitContenders(ctx, p, 1)
	return []time.Duration{joins.cpuPerOp(), writes.cpuPerOp(), rejected.cpuPerOp(), (p.cpu() - used) / time.Duration(n)}, err
}

// nestedScaling stores n values below the name of a lock, and then acquires and releases that lock. The names end with
// numbers, which sorts them among the lock's queue.
func (b *bench) nestedScaling(ctx context.Context, p *system, n int) ([]time.Duration, error) {
	_, err := runOps(ctx, scalingCallers, n, p.cpu, func(ctx context.Context, caller, i int) error {
		_, err := p.client.Data(fmt.Sprintf("%s/order-%010d", scalingLock, i*scalingCallers+caller)).Put(ctx, nil)
		return err
	})
	if err != nil {
		return nil, err
	}
	cycles, err := runOps(ctx, 1, b.scaleOps(scalingOps/5, 1), p.cpu, func(ctx context.Context, _, _ int) error {
		return p.client.Do(ctx, scalingLock, func(context.Context, sdk.Token) error { return nil })
	})
	return []time.Duration{cycles.cpuPerOp()}, err
}

// participantScaling makes n participants enter a double barrier, and leave it.
func (b *bench) participantScaling(ctx context.Context, p *system, n int) (_ []time.Duration, err error) {
	pool, _, err := openSessionPool(ctx, p.address, scalingClients, scalingClients)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, pool.close()) }()
	passes, err := runOps(ctx, n, n, p.cpu, func(ctx context.Context, caller, _ int) error {
		barrier := pool.clients[caller%scalingClients].DoubleBarrier(scalingLock, n)
		if err := barrier.Enter(ctx); err != nil {
			return err
		}
		return barrier.Leave(ctx)
	})
	return []time.Duration{passes.cpuPerOp()}, err
}

// sessionScaling opens n sessions with one client, makes each wait for a lock, and closes them one after the other.
func (b *bench) sessionScaling(ctx context.Context, p *system, n int) ([]time.Duration, error) {
	n-- // the holder has a session, too
	sessions := make([]*sdk.Session, n)
	opens, err := runOps(ctx, 1, n, ownCPU, func(ctx context.Context, _, i int) (err error) {
		sessions[i], err = p.client.OpenSession(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	stop, err := queueWaiters(ctx, p, n, func(i int) *sdk.Mutex { return sessions[i].Mutex(scalingLock) })
	defer stop()
	if err != nil {
		return nil, err
	}
	closes, err := runOps(ctx, 1, n, ownCPU, func(ctx context.Context, _, i int) error { return sessions[i].Close(ctx) })
	return []time.Duration{opens.cpuPerOp(), closes.cpuPerOp()}, err
}

// ownerScaling makes n owners of one session wait for a lock.
func (b *bench) ownerScaling(ctx context.Context, p *system, n int) ([]time.Duration, error) {
	used := ownCPU()
	stop, err := queueWaiters(ctx, p, n, func(i int) *sdk.Mutex { return p.client.Mutex(scalingLock, sdk.WithLockOwner(strconv.Itoa(i))) })
	defer stop()
	return []time.Duration{(ownCPU() - used) / time.Duration(n)}, err
}

// queueWaiters takes scalingLock, and returns when n mutexes wait for it. stop ends their waits, and releases the lock.
func queueWaiters(ctx context.Context, p *system, n int, mutex func(i int) *sdk.Mutex) (stop func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	var waiters sync.WaitGroup
	hold, err := p.client.Mutex(scalingLock).Lock(ctx)
	if err != nil {
		return cancel, err
	}
	stop = func() {
		cancel()
		waiters.Wait()
		_ = hold.Release() // after a loss, nothing is left to release
	}
	for i := range n {
		waiters.Go(func() { _, _ = mutex(i).Lock(ctx) }) // after a failure, the queue stays too short
	}
	return stop, awaitContenders(ctx, p, n+1)
}
