package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockkeeper/lockkeeper/sdk"
)

const idleHolders = 10_000

// holders measures a member's CPU time while sessions of the Go SDK each hold a lock, and send only keepalives. A round
// lasts one TTL, so that it includes the periodic work for every session.
func (b *bench) holders(ctx context.Context) (err error) {
	ours, err := startLockkeeper(ctx, b, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, ours.close()) }()
	n := b.scaleOps(idleHolders, keepStreams)
	pool, _, err := openSessionPool(ctx, ours.address, keepStreams, n, sdk.WithSessionTTL(sdk.DefaultTTL))
	if err != nil {
		return err
	}
	ours.closers = append(ours.closers, pool.close)
	holds := make([]*sdk.Hold, n)
	_, err = runOps(ctx, keepStreams, n, ours.cpu, func(ctx context.Context, caller, i int) (err error) {
		number := caller*(n/keepStreams) + i
		holds[number], err = pool.sessions[number].Mutex(fmt.Sprint("bench/held/", number)).Lock(ctx)
		return err
	})
	if err != nil {
		return err
	}

	span := b.scaleTime(sdk.DefaultTTL)
	if err := sleep(ctx, span); err != nil { // lets the member finish the background work of the acquires
		return err
	}
	var shares []float64
	var sum float64
	for round := range b.rounds {
		share, err := b.measureCPU(ctx, ours.servers[0], span, nil)
		if err != nil {
			return err
		}
		b.logf("holders, round %d: %.3f%% of a core", round+1, 100*share)
		shares = append(shares, share)
		sum += share
	}
	for _, h := range holds {
		if err := h.Err(); err != nil {
			return fmt.Errorf("the hold of %s has ended: %w", h.Name(), err)
		}
	}
	slices.Sort(shares)
	b.out.section(fmt.Sprintf("holders: %s idle sessions with a lock each, on %d streams, TTL %s",
		formatNumber(float64(n)), keepStreams, sdk.DefaultTTL))
	b.out.note("CPU of the member: %.3f%% of a core on average, %.3f%% in the median round", 100*sum/float64(b.rounds), 100*quantile(shares, 0.5))
	return nil
}
