package main

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// A mutex is a worker's lock at one of the compared systems. It is not safe for concurrent use.
type mutex interface {
	Lock(ctx context.Context) error
	Unlock(ctx context.Context) error
}

// A latencyKind selects the part of a cycle that counts as latency.
type latencyKind int

const (
	cycleLatency latencyKind = iota // from before Lock until after Unlock
	waitLatency                     // only Lock
)

// firstCycleGrace is how much longer than planned a measurement may run until the first cycle ends. Short
// measurements on a busy machine need it.
const firstCycleGrace = time.Minute

var (
	// errTwoHolders means that a lock service is broken, so its figures are worthless.
	errTwoHolders = errors.New("two workers hold one lock")
	// errNoCycles means that there is nothing to calculate rates from.
	errNoCycles = errors.New("no cycle ended in time; use a larger -scale")
)

// runLockCycles starts a worker for each mutex, which locks and unlocks it repeatedly for the time span. cpu
// returns the CPU time that the servers have used so far. Cycles that end after the span do not count, but
// their latency does, because the longest waits are among them.
//
// If hot is set, all mutexes are the same lock. Then only hand-overs to another worker count as operations,
// and runLockCycles checks that at most one worker holds the lock.
//
// The first error stops all workers.
func runLockCycles(ctx context.Context, mutexes []mutex, span time.Duration, cpu func() time.Duration, kind latencyKind, hot bool) (result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c := &lockRun{kind: kind, hot: hot, lastWorker: -1, latency: newHistogram()}
	begin := make(chan struct{})
	var wg sync.WaitGroup
	for i, m := range mutexes {
		wg.Go(func() {
			<-begin
			if err := c.runWorker(ctx, i, m); err != nil {
				cancel(err)
			}
		})
	}
	used, own, start := cpu(), ownCPU(), time.Now()
	close(begin)
	end := time.NewTimer(span)
	defer end.Stop()
	select {
	case <-end.C:
	case <-ctx.Done():
	}
	for c.done.Load() == 0 && ctx.Err() == nil && time.Since(start) < span+firstCycleGrace {
		time.Sleep(time.Millisecond)
	}
	l := result{
		ops: int(c.done.Load()), reacquired: int(c.reacquired.Load()), wall: time.Since(start),
		cpu: cpu() - used, callerCPU: ownCPU() - own, latency: c.latency,
	}
	c.stopped.Store(true)
	wg.Wait()
	err := context.Cause(ctx)
	if err == nil && l.ops == 0 {
		err = errNoCycles
	}
	return l, err
}

// A lockRun is the state that the workers of runLockCycles share.
type lockRun struct {
	kind       latencyKind
	hot        bool
	stopped    atomic.Bool  // workers start no more cycles
	done       atomic.Int64 // cycles, or hand-overs of a hot lock
	reacquired atomic.Int64 // acquires of a hot lock by its previous holder
	held       atomic.Bool  // a worker holds the hot lock
	lastWorker int          // the previous holder of the hot lock; only its holder may access this

	mu      sync.Mutex
	latency *hdrhistogram.Histogram
}

// runWorker locks and unlocks m until the run stops.
func (c *lockRun) runWorker(ctx context.Context, worker int, m mutex) error {
	h := newHistogram()
	for !c.stopped.Load() {
		start := time.Now()
		if err := m.Lock(ctx); err != nil {
			return err
		}
		end, counter := time.Now(), &c.done
		if c.hot {
			if !c.held.CompareAndSwap(false, true) {
				return errTwoHolders
			}
			if c.lastWorker == worker {
				counter = &c.reacquired
			}
			c.lastWorker = worker
			c.held.Store(false)
		}
		if err := m.Unlock(ctx); err != nil {
			return err
		}
		counter.Add(1)
		if c.kind == cycleLatency {
			end = time.Now()
		}
		_ = h.RecordValue(int64(end.Sub(start))) // fails above a minute; see newHistogram
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latency.Merge(h)
	return nil
}
