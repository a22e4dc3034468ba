//go:build linux

package faults

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// maxLoad limits the total load of tests that run in parallel. It suits two cores, because these tests mostly
// wait.
const maxLoad = 4

// The load of one test.
const (
	lightLoad = 1 // one or two sessions, and much waiting
	heavyLoad = 2 // clients that work without a pause
)

// loadSlots limits the load to maxLoad.
var loadSlots = struct {
	mu    sync.Mutex // held while one test takes its slots; otherwise two tests could each take a part and wait forever
	taken chan struct{}
}{taken: make(chan struct{}, maxLoad)}

// runParallel runs the test in parallel with others that call it, when enough load is free. Tests that
// measure the effect of a load do not call it: they run alone, or call runMeasured.
func runParallel(t *testing.T, load int) {
	t.Helper()
	t.Parallel()
	takeLoad(load)
	t.Cleanup(func() { releaseLoad(load) }) // runs after the members have exited
}

// takeLoad waits until enough load is free, and takes it.
func takeLoad(load int) {
	loadSlots.mu.Lock()
	defer loadSlots.mu.Unlock()
	for range load {
		loadSlots.taken <- struct{}{}
	}
}

func releaseLoad(load int) {
	for range load {
		<-loadSlots.taken
	}
}

// A throttle saves CPU time between faults. The test switches it off just before a fault, so that the fault
// interrupts requests, and on again when the clients have recovered. The zero value is off.
type throttle struct{ on atomic.Bool }

// pause sleeps for d if the throttle is on.
func (th *throttle) pause(ctx context.Context, d time.Duration) {
	if th.on.Load() {
		sleep(ctx, d)
	}
}

// setParallelism sets the flag -parallel to maxLoad, whatever the number of cores, unless the command line
// has it.
func setParallelism() {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if p := flag.Lookup("test.parallel"); p != nil && !given {
		_ = p.Value.Set(strconv.Itoa(maxLoad)) // any number is valid
	}
}

// forEach calls do with 0 to n-1 in width goroutines. It fails the test with the first error.
func forEach(t *testing.T, n, width int, do func(ctx context.Context, i int) error) {
	t.Helper()
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	next := make(chan int)
	var wg sync.WaitGroup
	for range width {
		wg.Go(func() {
			for i := range next {
				if err := do(ctx, i); err != nil && ctx.Err() == nil {
					cancel(fmt.Errorf("%d of %d: %w", i, n, err))
				}
			}
		})
	}
	for i := range n {
		select {
		case next <- i:
		case <-ctx.Done():
		}
	}
	close(next)
	wg.Wait()
	if err := context.Cause(ctx); err != nil {
		t.Fatal(err)
	}
}

// repeatFor calls do with increasing numbers in width goroutines until d has passed, and returns the number
// of calls. It fails the test with the first error.
func repeatFor(t *testing.T, d time.Duration, width int, do func(ctx context.Context, i int) error) int {
	t.Helper()
	end := withTimeout(t, d)
	var n atomic.Int64
	forEach(t, width, width, func(ctx context.Context, _ int) error {
		for end.Err() == nil && ctx.Err() == nil {
			if err := do(ctx, int(n.Add(1))); err != nil {
				return err
			}
		}
		return nil
	})
	return int(n.Load())
}

// withTimeout returns a context that ends after d, or with the test.
func withTimeout(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
