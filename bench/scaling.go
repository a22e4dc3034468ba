package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

const (
	crowdClients = 10
	crowdCallers = 50               // concurrent requests that build a crowd, or are measured beside it
	crowdOps     = 5000             // of those that are measured beside it
	crowdIdle    = 12 * time.Second // for which the waiters are watched
	crowdLock    = "bench/crowd"
)

// A crowdCase builds a crowd of n at a new member, and returns one figure for each of its rows.
type crowdCase struct {
	rows    []string
	measure func(b *bench, ctx context.Context, p *system, n int) ([]time.Duration, error)
}

var crowdCases = []crowdCase{
	{[]string{"a waiter joins", "all waiters wait for a second", "a waiter gives up", "a waiter gets the lock"}, (*bench).waiterCrowd},
	{[]string{"a reader joins", "a reader's guarded write", "a reader with a lock-delay expires"}, (*bench).readerCrowd},
	{[]string{"a cycle of a lock with nested names"}, (*bench).nestedCrowd},
	{[]string{"the Go SDK opens a session"}, (*bench).sessionCrowd},
}

// crowds measures whether the work for one waiter, reader, name or session grows with the number of the others.
func (b *bench) crowds(ctx context.Context) error {
	sizes := []int{b.scaleOps(1000, crowdCallers), b.scaleOps(10_000, crowdCallers)}
	var rows []string
	for _, c := range crowdCases {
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
				return fmt.Errorf("%s, in a crowd of %d: %w", c.rows[0], sizes[round%2], err)
			}
		}
		for i, f := range figures {
			few, many := quantile(slices.Sorted(slices.Values(f[0])), 0.5), quantile(slices.Sorted(slices.Values(f[1])), 0.5)
			rows = append(rows, fmt.Sprintf("  %s\t%s\t%s\t%.2f", c.rows[i], formatNs(few), formatNs(many), many/few))
			b.logf("crowds: %s", rows[len(rows)-1])
		}
	}
	b.out.section("crowds: CPU time of the member, or of the client in the last row")
	b.out.table(fmt.Sprintf("  \tamong %s\tamong %s\tratio", formatNumber(float64(sizes[0])), formatNumber(float64(sizes[1]))), rows...)
	return nil
}

// waiterCrowd makes n goroutines of a few clients wait for one lock. Half of them give up, and the others get it.
func (b *bench) waiterCrowd(ctx context.Context, p *system, n int) (_ []time.Duration, err error) {
	pool, _, err := openSessionPool(ctx, p.address, crowdClients, crowdClients)
	if err != nil {
		return nil, err
	}
	var waiters sync.WaitGroup
	defer waiters.Wait()
	defer func() { err = errors.Join(err, pool.close()) }()
	first, err := p.client.Mutex(crowdLock).Lock(ctx)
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
				patience := []context.Context{ctx, impatient}[i/crowdClients%2]
				if h, err := pool.sessions[i%crowdClients].Mutex(crowdLock).Lock(patience); err == nil {
					_ = h.Unlock(ctx) // after a failure, the queue stays too long
				}
			})
		}
		return nil
	}
	if err := step(n, n+1, join); err != nil {
		return nil, err
	}
	share, err := b.measureCPU(ctx, p.servers[0], b.scaleTime(crowdIdle), nil)
	if err != nil {
		return nil, err
	}
	times = append(times, time.Duration(share*float64(time.Second)))
	left := (n/crowdClients + 1) / 2 * crowdClients
	if err := step(n-left, left+1, func() error { giveUp(); return nil }); err != nil {
		return nil, err
	}
	err = step(left, 0, func() error { return first.Unlock(ctx) })
	return times, err
}

// awaitContenders waits until the crowd's lock has n holders and waiters.
func awaitContenders(ctx context.Context, p *system, n int) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for {
		var queue struct{ Contenders int }
		if err := getJSON(ctx, "http://"+p.address+"/v1/locks/"+crowdLock+"?limit=1", &queue); err != nil || queue.Contenders == n {
			return err
		}
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("the lock has %d contenders instead of %d: %w", queue.Contenders, n, err)
		}
	}
}

// readerCrowd makes one session take a read lock n times, ahead of a writer, and then lets it expire.
func (b *bench) readerCrowd(ctx context.Context, p *system, n int) ([]time.Duration, error) {
	connected, disconnect := context.WithCancel(ctx)
	defer disconnect()
	transport := &http.Transport{DialContext: func(_ context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(connected, network, address)
		if err == nil {
			context.AfterFunc(connected, func() { _ = conn.Close() })
		}
		return conn, err
	}}
	client, err := dial(ctx, p.address, sdk.WithTTL(5*time.Second), sdk.WithHTTPClient(&http.Client{Transport: transport}))
	if err != nil {
		return nil, err
	}
	defer func() { _ = closeClient(client) }() // it has lost its session
	lock := client.RWMutex(crowdLock, sdk.WithLockDelay(time.Millisecond))
	joins, err := runOps(ctx, crowdCallers, n, p.cpu, func(ctx context.Context, _, _ int) error {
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
	if _, err := p.client.Mutex(crowdLock).Enqueue(ctx); err != nil {
		return nil, err
	}
	writes, err := runOps(ctx, crowdCallers, b.scaleOps(crowdOps, crowdCallers), p.cpu, func(ctx context.Context, _, _ int) error {
		_, err := client.Data("bench/value").Put(ctx, nil, sdk.IfHeld(last))
		return err
	})
	if err != nil {
		return nil, err
	}
	used := p.cpu()
	disconnect()
	err = awaitContenders(ctx, p, 1)
	return []time.Duration{joins.cpuPerOp(), writes.cpuPerOp(), (p.cpu() - used) / time.Duration(n)}, err
}

// nestedCrowd stores n values below the name of a lock, and then acquires and releases that lock. The names end with
// numbers, which sorts them among the lock's queue.
func (b *bench) nestedCrowd(ctx context.Context, p *system, n int) ([]time.Duration, error) {
	_, err := runOps(ctx, crowdCallers, n, p.cpu, func(ctx context.Context, caller, i int) error {
		_, err := p.client.Data(fmt.Sprintf("%s/order-%010d", crowdLock, i*crowdCallers+caller)).Put(ctx, nil)
		return err
	})
	if err != nil {
		return nil, err
	}
	cycles, err := runOps(ctx, 1, b.scaleOps(crowdOps/5, 1), p.cpu, func(ctx context.Context, _, _ int) error {
		return p.client.Do(ctx, crowdLock, func(context.Context, sdk.Token) error { return nil })
	})
	return []time.Duration{cycles.cpuPerOp()}, err
}

// sessionCrowd opens n sessions with one client, one after the other.
func (b *bench) sessionCrowd(ctx context.Context, p *system, n int) ([]time.Duration, error) {
	opens, err := runOps(ctx, 1, n, ownCPU, func(ctx context.Context, _, _ int) error {
		_, err := p.client.OpenSession(ctx)
		return err
	})
	return []time.Duration{opens.cpuPerOp()}, err
}
