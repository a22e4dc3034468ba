//go:build linux

package operations

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// roundPause is the pause of a background client between two rounds. Without it, the clients take all CPU time.
const roundPause = 25 * time.Millisecond

// slowPoll is the interval for conditions that start a process, or that take seconds to become true.
const slowPoll = 200 * time.Millisecond

// A load is a group of clients that acquire and release locks all the time.
type load struct {
	cancel context.CancelFunc
	wg     sync.WaitGroup
	rounds atomic.Int64 // locks acquired and released
	newest atomic.Int64 // the highest token granted
}

// startLoad starts four clients of the endpoints, each with its own lock.
func startLoad(t *testing.T, c *clustertest.Cluster, endpoints []string) *load {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{cancel: cancel}
	for i := range 4 {
		l.wg.Go(func() {
			client := c.Client(clustertest.ClientOptions{Endpoints: endpoints, AttemptTimeout: 3 * time.Second})
			defer client.Close()
			name := fmt.Sprint("load/", i)
			for last := int64(0); ctx.Err() == nil; {
				h, err := client.Acquire(ctx, name, clustertest.Acquire{TTL: 10 * time.Second, Wait: 20 * time.Second, RequestID: clustertest.RequestID()})
				if err != nil {
					if ctx.Err() == nil {
						t.Errorf("acquire %s: %v", name, err)
					}
					return
				}
				if h.Token <= last {
					t.Errorf("%s has token %d after token %d", name, h.Token, last)
				}
				last = h.Token
				for old := l.newest.Load(); old < last && !l.newest.CompareAndSwap(old, last); old = l.newest.Load() {
				}
				if _, err := client.Release(ctx, name, h.Session, h.Token); err != nil && ctx.Err() == nil {
					t.Errorf("release %s: %v", name, err)
					return
				}
				l.rounds.Add(1)
				clustertest.Sleep(t, roundPause)
			}
		})
	}
	t.Cleanup(l.stop)
	return l
}

// waitRounds waits until the clients have acquired and released n more locks.
func (l *load) waitRounds(t *testing.T, n int64) {
	t.Helper()
	want := l.rounds.Load() + n
	clustertest.Eventually(t, clustertest.WaitTimeout, fmt.Sprint("the load has done ", n, " more rounds"), func() bool { return t.Failed() || l.rounds.Load() >= want })
}

func (l *load) stop() {
	l.cancel()
	l.wg.Wait()
}
