package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// A result has the figures of one measurement: operations by a group of callers, and the time that they took.
type result struct {
	ops        int
	reacquired int // acquires by the previous holder, if all callers use one lock; not in ops
	wall       time.Duration
	cpu        time.Duration // CPU time of the servers; includes the callers if they run in the same process
	callerCPU  time.Duration // CPU time of this process, which runs the callers
	latency    *hdrhistogram.Histogram
}

// rate returns the operations per second.
func (l *result) rate() float64 { return float64(l.ops) / l.wall.Seconds() }

// timePerOp returns the wall time divided by the number of operations. For a single caller it is the average
// latency.
func (l *result) timePerOp() time.Duration { return l.wall / time.Duration(l.ops) }

// cpuPerOp returns the CPU time of one operation.
func (l *result) cpuPerOp() time.Duration { return l.cpu / time.Duration(max(1, l.ops)) }

// percentile returns the latency that q percent of the operations did not exceed.
func (l *result) percentile(q float64) time.Duration {
	return time.Duration(l.latency.ValueAtQuantile(q))
}

// newHistogram returns a histogram for latencies from 100 ns to a minute, with a precision of one percent. Its
// RecordValue rejects longer latencies. They are missing from the report, but make the run visibly longer.
func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(100, int64(time.Minute), 2)
}

// runOps lets callers do ops operations in total, each as fast as it can, and measures them. op gets the number
// of the caller and that of its operation, both from 0. cpu returns the CPU time that the servers have used so
// far. The first error stops all callers.
func runOps(ctx context.Context, callers, ops int, cpu func() time.Duration, op func(ctx context.Context, caller, i int) error) (result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	total := newHistogram()
	var merging sync.Mutex
	var done atomic.Int64
	var wg sync.WaitGroup
	begin := make(chan struct{})
	for caller := range callers {
		wg.Go(func() {
			h := newHistogram()
			<-begin
			for i := range ops / callers {
				start := time.Now()
				if err := op(ctx, caller, i); err != nil {
					cancel(err)
					return
				}
				_ = h.RecordValue(int64(time.Since(start))) // fails above a minute; see newHistogram
			}
			done.Add(int64(ops / callers))
			merging.Lock()
			defer merging.Unlock()
			total.Merge(h)
		})
	}
	used, own, start := cpu(), ownCPU(), time.Now()
	close(begin)
	wg.Wait()
	l := result{ops: int(done.Load()), wall: time.Since(start), cpu: cpu() - used, callerCPU: ownCPU() - own, latency: total}
	return l, context.Cause(ctx)
}

// A series has the results of one system, one for each round.
type series struct {
	name   string
	rounds []result
}

// median returns the median of f over all rounds.
func (s *series) median(f func(*result) float64) float64 {
	values := make([]float64, len(s.rounds))
	for i := range s.rounds {
		values[i] = f(&s.rounds[i])
	}
	return median(values)
}

func median(values []float64) float64 { return quantile(slices.Sorted(slices.Values(values)), 0.5) }

// quantile returns the value at the fraction q of sorted values. It interpolates between two neighbours.
func quantile(sorted []float64, q float64) float64 {
	at := q * float64(len(sorted)-1)
	i := int(at)
	return sorted[i] + (at-float64(i))*(sorted[min(i+1, len(sorted)-1)]-sorted[i])
}

// ratios has one ratio for each round, in ascending order. The machine's speed changes from round to round, so the
// median of the ratios says more than the ratio of two medians.
type ratios []float64

// ratiosOf divides f of a by f of b in each round.
func ratiosOf(a, b *series, f func(*result) float64) ratios {
	r := make(ratios, len(a.rounds))
	for i := range r {
		r[i] = f(&a.rounds[i]) / f(&b.rounds[i])
	}
	slices.Sort(r)
	return r
}

func (r ratios) median() float64 { return quantile(r, 0.5) }

// String returns the median, the quartiles and the range.
func (r ratios) String() string {
	return fmt.Sprintf("%.2f (quartiles %.2f to %.2f, all rounds %.2f to %.2f)", r.median(), quantile(r, 0.25), quantile(r, 0.75), r[0], r[len(r)-1])
}

// latency returns the latencies of all rounds in one histogram.
func (s *series) latency() *result {
	all := &result{latency: newHistogram()}
	for i := range s.rounds {
		all.latency.Merge(s.rounds[i].latency)
	}
	return all
}

func perSecond(l *result) float64         { return l.rate() }
func nsPerOp(l *result) float64           { return float64(l.timePerOp()) }
func acquiresPerSecond(l *result) float64 { return float64(l.ops+l.reacquired) / l.wall.Seconds() }
func cpuNsPerOp(l *result) float64        { return float64(l.cpuPerOp()) }
func callerCPUNsPerOp(l *result) float64  { return float64(l.callerCPU) / float64(l.ops) }
