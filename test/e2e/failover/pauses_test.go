//go:build linux

package failover

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	probeInterval = 200 * time.Millisecond
	probeTimeout  = 500 * time.Millisecond
)

// pauses records when the cluster did not work: fewer than two members granted a free lock within probeTimeout.
type pauses struct {
	mu     sync.Mutex
	failed []time.Time // when each of these probes began
}

// startProbes probes the cluster until the row ends.
func (r *row) startProbes() {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, probeTimeout) // net/http would continue after its request has ended
		defer cancel()
		return r.cluster.Dial(ctx, network, address)
	}
	var members []*clustertest.Client
	probed := r.others // requests that pile up at the victim would help it to notice its fault
	if r.hitsAll {
		probed = r.cluster.Members
	}
	for _, m := range probed {
		client := r.cluster.Client(clustertest.ClientOptions{
			Endpoints: []string{m.URL()}, Dial: dial, AttemptTimeout: probeTimeout, NoRetry: true,
		})
		r.t.Cleanup(client.Close)
		members = append(members, client)
	}
	session := r.openSession()
	probe := func() {
		begun := time.Now()
		var grants atomic.Int32
		var requests sync.WaitGroup
		for i, member := range members {
			requests.Go(func() {
				name := fmt.Sprintf("probe/%d-%d", begun.UnixMicro(), i)
				if _, err := member.Acquire(r.t.Context(), name, clustertest.Acquire{Session: session}); err == nil {
					grants.Add(1)
				}
			})
		}
		requests.Wait()
		if grants.Load() < 2 && r.t.Context().Err() == nil {
			r.log.add("probe", "%d members have granted the lock that was requested at %s", grants.Load(), begun.Format("05.000"))
			r.pauses.mu.Lock()
			defer r.pauses.mu.Unlock()
			r.pauses.failed = append(r.pauses.failed, begun)
		}
	}
	r.every(probeInterval, func() { r.background.Go(probe) })
}

// pause returns the time that the row limits and prints.
func (r *row) pause() time.Duration {
	if r.eachPause > 0 {
		return r.pauses.longest()
	}
	return r.pauses.total()
}

// longest returns the longest time in which no two probes in a row succeeded.
func (p *pauses) longest() (longest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var first, last time.Time
	for _, begun := range slices.SortedFunc(slices.Values(p.failed), time.Time.Compare) {
		if begun.Sub(last) > 5*probeInterval/2 {
			first = begun
		}
		last, longest = begun, max(longest, begun.Sub(first)+probeInterval)
	}
	return longest
}

// total returns for how long the cluster did not work.
func (p *pauses) total() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Duration(len(p.failed)) * probeInterval
}

// recovery returns when the last pause between two times ended, or the first time if there was none.
func (p *pauses) recovery(from, until time.Time) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, begun := range p.failed {
		if end := begun.Add(probeInterval); end.After(from) && begun.Before(until) {
			from = end
		}
	}
	return from
}
