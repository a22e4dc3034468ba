//go:build unix

package sdk_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/sdk/sdktest"
)

// BenchmarkCycle measures Lock and Unlock over one client. Each worker has its own lock.
func BenchmarkCycle(b *testing.B) {
	for _, workers := range []int{1, 256} {
		b.Run(fmt.Sprintf("workers=%d", workers), func(b *testing.B) {
			c := sdktest.Start(b).Client(b)
			ctx := context.Background()
			var left atomic.Int64
			left.Store(int64(b.N))
			var wg sync.WaitGroup
			b.ResetTimer()
			before, begun := processorTime(), time.Now()
			for w := range workers {
				m := c.Mutex(fmt.Sprintf("bench/%d", w))
				wg.Go(func() {
					for left.Add(-1) >= 0 {
						h, err := m.Lock(ctx)
						if err != nil {
							b.Error(err)
							return
						}
						if err := h.Unlock(ctx); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			wg.Wait()
			b.ReportMetric(float64(b.N)/time.Since(begun).Seconds(), "cycles/s")
			b.ReportMetric(float64(processorTime()-before)/float64(b.N), "cpu-ns/op") // client and service together
		})
	}
}

func processorTime() time.Duration {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r)
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}

// BenchmarkHandOver measures how fast the workers of one client pass on one lock, or one permit.
func BenchmarkHandOver(b *testing.B) {
	for _, kind := range []string{"mutex", "semaphore"} {
		for _, workers := range []int{2, 64} {
			b.Run(fmt.Sprintf("%s/workers=%d", kind, workers), func(b *testing.B) {
				c := sdktest.Start(b).Client(b)
				ctx := context.Background()
				acquire := c.Mutex("hot").Lock
				if s := c.Semaphore("hot", sdk.WithLimit(1)); kind == "semaphore" {
					acquire = func(ctx context.Context) (*sdk.Hold, error) { return s.Acquire(ctx, 1) }
				}
				var left atomic.Int64
				left.Store(int64(b.N))
				var wg sync.WaitGroup
				b.ResetTimer()
				for range workers {
					wg.Go(func() {
						for left.Add(-1) >= 0 {
							h, err := acquire(ctx)
							if err == nil {
								err = h.Unlock(ctx)
							}
							if err != nil {
								b.Error(err)
								return
							}
						}
					})
				}
				wg.Wait()
			})
		}
	}
}
