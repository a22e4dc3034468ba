package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
)

const (
	searchLocks   = 100_000
	searchCallers = 250 // concurrent acquires; each caller is one host
	searchWindow  = time.Second
)

// search measures a search by owner among many locks, and how long it delays the acquires of another client.
func (b *bench) search(ctx context.Context) (err error) {
	p, err := startLockkeeperWith(ctx, b, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.close()) }()
	s, err := p.client.OpenSession(ctx, sdk.WithSessionTTL(sessionTTL))
	if err != nil {
		return err
	}
	n := b.scaleOps(searchLocks, searchCallers)
	if _, err := runOps(ctx, searchCallers, n, p.cpu, func(ctx context.Context, caller, i int) error {
		_, err := s.Mutex(fmt.Sprintf("bench/search/%d/%d", i, caller), sdk.WithLockOwner(fmt.Sprintf("app@host-%d:4711", caller))).Lock(ctx)
		return err
	}); err != nil {
		return err
	}
	other, err := dial(ctx, p.client.Endpoint())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeClient(other)) }()
	m, window := other.Mutex("bench/other"), b.scaleTime(searchWindow)

	var searches []time.Duration
	searchAll := func() error { // the page is longer than the result, so the member examines every lock
		for end := time.Now().Add(window); ; {
			var page struct{ Names []json.RawMessage }
			begun := time.Now()
			if err := getJSON(ctx, p.client.Endpoint()+"/v1/names?limit=1000&owner=@host-7:", &page); err != nil {
				return err
			}
			if len(page.Names) != n/searchCallers {
				return fmt.Errorf("the search found %d locks; want %d", len(page.Names), n/searchCallers)
			}
			if searches = append(searches, time.Since(begun)); time.Now().After(end) {
				return nil
			}
		}
	}
	idle := func() error { return sleep(ctx, window) }
	if _, err := longestAcquireDuring(ctx, m, idle); err != nil { // warm up
		return err
	}
	var alone, beside time.Duration
	for range b.rounds {
		without, err := longestAcquireDuring(ctx, m, idle)
		if err != nil {
			return err
		}
		with, err := longestAcquireDuring(ctx, m, searchAll)
		if err != nil {
			return err
		}
		alone, beside = max(alone, without), max(beside, with)
		b.logf("search: longest acquire %s without searches, %s beside them", formatDuration(without), formatDuration(with))
	}
	slices.Sort(searches)
	longest, among := searches[len(searches)-1], fmt.Sprintf("among %s locks", formatNumber(float64(n)))
	b.out.section("search: GET /v1/names?owner=… " + among + ", while another client acquires and releases a lock")
	b.out.table("  \tsearches\tmedian\tlongest",
		fmt.Sprintf("  search by owner\t%d\t%s\t%s", len(searches), formatDuration(searches[len(searches)/2]), formatDuration(longest)))
	b.out.note("the other client's longest acquire: %s beside the searches, %s without them; the searches add %s",
		formatDuration(beside), formatDuration(alone), formatDuration(max(beside-alone, 0)))
	return nil
}

// longestAcquireDuring acquires and releases m repeatedly while work runs, and returns the time of the longest acquire.
func longestAcquireDuring(ctx context.Context, m *sdk.Mutex, work func() error) (longest time.Duration, err error) {
	var ended atomic.Bool
	var failed error
	var wg sync.WaitGroup
	wg.Go(func() {
		for failed == nil && !ended.Load() {
			begun := time.Now()
			var hold *sdk.Hold
			hold, failed = m.Lock(ctx)
			if failed == nil {
				longest = max(longest, time.Since(begun))
				failed = hold.Unlock(ctx)
			}
		}
	})
	err = work()
	ended.Store(true)
	wg.Wait()
	return longest, errors.Join(err, failed)
}
