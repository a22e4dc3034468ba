package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	queueStreams       = 16              // connections that the sessions of the long queue share
	queueWait          = 5 * time.Second // how long the complete queue waits before the first release
	pageSize           = 1000            // sessions on a page of the list
	sessionLocks       = 100_000         // locks of the session that is closed
	sessionLockCallers = 256             // concurrent acquires of the session with many locks
)

// large measures work that grows with a size: a long queue, a long list of sessions, and the close of a
// session with very many locks.
func (b *bench) large(ctx context.Context) error {
	b.out.section("large: CPU time of the member's process; if the last column grows with the size, the total grows faster than the size")
	var rows []string
	for _, n := range []int{1000, 4000, 16_000} {
		n = b.scaleOps(n, queueStreams)
		row, err := b.withLargeMember(ctx, func(p *system) (time.Duration, error) { return b.longQueue(ctx, p, n) })
		if err != nil {
			return fmt.Errorf("queue of %d sessions: %w", n, err)
		}
		rows = append(rows, sizeRow(fmt.Sprintf("%s sessions queue, wait for %s, then get the lock", formatNumber(float64(n)), formatDuration(b.scaleTime(queueWait))), n, row))
		b.logf("large: %s", rows[len(rows)-1])
	}
	for _, n := range []int{20_000, 200_000} {
		n = b.scaleOps(n, keepStreams)
		row, err := b.withLargeMember(ctx, func(p *system) (time.Duration, error) { return longSessionList(ctx, p, n) })
		if err != nil {
			return fmt.Errorf("list of %d sessions: %w", n, err)
		}
		rows = append(rows, sizeRow(fmt.Sprintf("list %s sessions in pages of %d", formatNumber(float64(n)), pageSize), n, row))
		b.logf("large: %s", rows[len(rows)-1])
	}
	b.out.table("  \tCPU\tCPU each", rows...)

	n := b.scaleOps(sessionLocks, sessionLockCallers)
	paused, err := b.withLargeMember(ctx, func(p *system) (time.Duration, error) { return b.endLargeSession(ctx, p, n) })
	if err != nil {
		return fmt.Errorf("close a session with %d locks: %w", n, err)
	}
	b.out.note("the longest cycle of another client meanwhile: %s", formatDuration(paused))
	return nil
}

// sizeRow returns a row of the table: the CPU time for work of size n, in total and divided by n.
func sizeRow(name string, n int, cpu time.Duration) string {
	return fmt.Sprintf("  %s\t%.2f s\t%s", name, cpu.Seconds(), formatDuration(cpu/time.Duration(n)))
}

// withLargeMember starts a member that accepts long queues, calls f, and stops the member.
func (b *bench) withLargeMember(ctx context.Context, f func(*system) (time.Duration, error)) (d time.Duration, err error) {
	p, err := startLockkeeperWith(ctx, b, 1, "--max-waiters", "100000", "--max-waiting", "100000", "--max-stream-waiting", "100000")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	stop, err := p.startProfiles(b, "large")
	if err != nil {
		return 0, err
	}
	d, err = f(p)
	return d, errors.Join(err, stop())
}

// longQueue makes n sessions queue for one lock and hold it one after the other. It returns the CPU time of
// the member, without that of opening and closing the sessions.
func (b *bench) longQueue(ctx context.Context, p *system, n int) (cpu time.Duration, err error) {
	const name = "bench/line"
	f, _, err := openSessionPool(ctx, p.client.Endpoint(), queueStreams, n)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.close()) }()
	used := p.cpu()
	first, err := p.client.Mutex(name).Lock(ctx)
	if err != nil {
		return 0, err
	}
	errs := make(chan error, n)
	for _, s := range f.sessions {
		go func() {
			h, err := s.Mutex(name).Lock(ctx)
			if err == nil {
				err = h.Unlock(ctx)
			}
			errs <- err
		}()
	}
	for joined := 0; joined <= n; {
		select {
		case err := <-errs:
			return 0, fmt.Errorf("a wait ended early: %w", err)
		case <-time.After(100 * time.Millisecond):
		}
		q, err := p.client.Queue(ctx, name)
		if err != nil {
			return 0, err
		}
		joined = q.Total
	}
	if err := errors.Join(sleep(ctx, b.scaleTime(queueWait)), first.Unlock(ctx)); err != nil {
		return 0, err
	}
	for range n {
		if err := <-errs; err != nil {
			return 0, err
		}
	}
	return p.cpu() - used, nil
}

// longSessionList opens n sessions and returns the CPU time that the member takes to list them all.
func longSessionList(ctx context.Context, p *system, n int) (cpu time.Duration, err error) {
	f, _, err := openSessionPool(ctx, p.client.Endpoint(), keepStreams, n)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.close()) }()
	used, seen := p.cpu(), 0
	var page struct {
		Sessions []json.RawMessage
		Next     string
	}
	for {
		after := page.Next
		page.Sessions, page.Next = nil, ""
		url := fmt.Sprintf("%s/v1/sessions?limit=%d", p.client.Endpoint(), pageSize)
		if after != "" {
			url += "&after=" + after
		}
		if err := getJSON(ctx, url, &page); err != nil {
			return 0, err
		}
		if seen += len(page.Sessions); page.Next == "" {
			break
		}
	}
	if seen < n {
		return 0, fmt.Errorf("the list has %d sessions; want at least %d", seen, n)
	}
	return p.cpu() - used, nil
}

// endLargeSession opens a session, acquires n locks with it, and closes it. Until all these locks are free,
// another client acquires and releases a lock of its own repeatedly. endLargeSession returns the time of its
// longest cycle.
func (b *bench) endLargeSession(ctx context.Context, p *system, n int) (longest time.Duration, err error) {
	pool, _, err := openSessionPool(ctx, p.client.Endpoint(), 1, 1) // without a grace, the close takes only the member's time
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, pool.close()) }()
	s := pool.sessions[0]
	if _, err := runOps(ctx, sessionLockCallers, n, p.cpu, func(ctx context.Context, caller, i int) error {
		_, err := s.Mutex(fmt.Sprintf("bench/many/%d/%d", caller, i)).Lock(ctx)
		return err
	}); err != nil {
		return 0, err
	}
	other, err := dial(ctx, p.client.Endpoint())
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, closeClient(other)) }()
	m := other.Mutex("bench/other")
	cycle := func() error {
		begun := time.Now()
		hold, err := m.Lock(ctx)
		if err == nil {
			err = hold.Unlock(ctx)
		}
		longest = max(longest, time.Since(begun))
		return err
	}
	for range 100 { // warm up
		if err := cycle(); err != nil {
			return 0, err
		}
	}
	longest = 0
	var ended atomic.Bool
	var failed error
	var wg sync.WaitGroup
	wg.Go(func() {
		for failed == nil && !ended.Load() {
			failed = cycle()
		}
	})
	begun := time.Now()
	err = s.Close(ctx)
	took := time.Since(begun)
	for q := struct{ Locks []json.RawMessage }{Locks: make([]json.RawMessage, 1)}; err == nil && len(q.Locks) > 0; {
		q.Locks = nil
		err = errors.Join(getJSON(ctx, p.client.Endpoint()+"/v1/locks?prefix=bench/many/&limit=1", &q), sleep(ctx, 10*time.Millisecond))
	}
	ended.Store(true)
	wg.Wait()
	b.out.note("the close of a session with %s locks took %s; all locks were free after %s", formatNumber(float64(n)), formatDuration(took), formatDuration(time.Since(begun)))
	return longest, errors.Join(err, failed)
}

// getJSON sends a GET request to the REST API and decodes the answer.
func getJSON(ctx context.Context, url string, response any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(response)
}
