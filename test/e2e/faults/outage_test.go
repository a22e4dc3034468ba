//go:build linux

package faults

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// After 30 s without an acknowledgement, TCP waits more than 20 s before it retransmits again.
func TestTimedWritesResumeAfterALongOutage(t *testing.T) {
	const outage, limit = 30 * time.Second, 3 * time.Second
	var wg sync.WaitGroup
	defer wg.Wait()
	for name, choose := range map[string]func(*ward) []*clustertest.Member{
		"all":      func(w *ward) []*clustertest.Member { return w.Members },
		"leader":   func(w *ward) []*clustertest.Member { return []*clustertest.Member{w.leader} },
		"follower": func(w *ward) []*clustertest.Member { return w.followers[:1] },
	} {
		wg.Go(func() { // the three clusters wait at the same time
			t.Run(name, func(t *testing.T) {
				w := startWard(t, clustertest.NewNetwork(t, 3), clustertest.Options{})
				cutOff := choose(w)
				repaired := w.cutOffFor(t, outage, cutOff)
				for _, m := range cutOff {
					must(clientOf(t, w.Cluster, m).Acquire(limited(t), m.Name, clustertest.Acquire{}))(t)
				}
				took := time.Since(repaired)
				t.Logf("each member that was cut off has written %v after the repair", took.Round(10*time.Millisecond))
				if took > limit {
					t.Errorf("want at most %v", limit)
				}
			})
		})
	}
}

// cutOffFor cuts off members from the others while clients try to write at all members. It returns the time of the repair.
func (w *ward) cutOffFor(t *testing.T, outage time.Duration, members []*clustertest.Member) time.Time {
	var heals []func()
	for _, m := range members {
		heals = append(heals, w.network.CutFromMembers(t, w.namespace(m)))
	}
	ctx, cancel := context.WithTimeout(t.Context(), outage)
	defer cancel()
	var wg sync.WaitGroup
	for _, m := range w.Members {
		client := clientOf(t, w.Cluster, m)
		wg.Go(func() {
			clustertest.PollEvery(ctx, 500*time.Millisecond, func() bool {
				_, _ = acquireLarge(ctx, client, clustertest.RequestID()) // fails without a quorum
				return false
			})
		})
	}
	wg.Wait()
	for _, heal := range heals {
		heal()
	}
	return time.Now()
}
