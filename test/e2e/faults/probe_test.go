//go:build linux

package faults

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A probe is a well-behaved client that repeatedly acquires and releases a lock at one member. It measures
// how long this takes, including retries after the member rejected a request because of a limit.
type probe struct {
	closeClient func() // called by check, after the last cycle
	cancel      context.CancelFunc
	wg          sync.WaitGroup // counts the probe's goroutine

	mu        sync.Mutex
	durations []time.Duration
	errs      []string
}

// probeREST starts a probe of m that uses REST.
func probeREST(t *testing.T, c *clustertest.Cluster, m *clustertest.Member) *probe {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
	l, err := client.OpenSession(t.Context(), 10*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	name := "probe/" + l.Session
	return startProbe(t, client.Close, func(ctx context.Context) error {
		h, err := client.Acquire(ctx, name, clustertest.Acquire{Session: l.Session})
		if err != nil {
			return err
		}
		_, err = client.Release(ctx, name, l.Session, h.Token)
		return err
	})
}

// probeStream starts a probe of m that uses a stream.
func probeStream(t *testing.T, m *clustertest.Member) *probe {
	t.Helper()
	client := dial(t, []string{m.URL()}, sdk.WithTTL(10*time.Second))
	mutex := client.Mutex("probe/stream/" + clustertest.RequestID())  // a member may have several probes
	return startProbe(t, func() {}, func(ctx context.Context) error { // dial closes the client
		h, err := mutex.Lock(ctx)
		if err != nil {
			return err
		}
		return h.Unlock(ctx)
	})
}

// startProbe starts a probe that calls cycle every 20 ms. [probe.check] calls closeClient.
func startProbe(t *testing.T, closeClient func(), cycle func(context.Context) error) *probe {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	p := &probe{closeClient: closeClient, cancel: cancel}
	p.wg.Go(func() {
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			p.measure(ctx, func() error { return cycle(ctx) })
		}
	})
	return p
}

// measure calls do and records its duration and error.
func (p *probe) measure(ctx context.Context, do func() error) {
	start := time.Now()
	err := do()
	took := time.Since(start)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.durations = append(p.durations, took) // if the probe has ended, this is a lower bound
	if err != nil && ctx.Err() == nil && len(p.errs) < 5 {
		p.errs = append(p.errs, fmt.Sprintf("after %v: %v", took, err))
	}
}

// maxProbeTime limits the time for one acquire and release while others disturb the member. The limit allows
// for a machine with two cores, which the probe shares with three members and up to 10,000 clients. On an
// idle machine a probe takes at most a tenth of it.
const maxProbeTime = 5 * time.Second

// maxProbeP99 is the limit for 99 % of a probe's cycles.
const maxProbeP99 = 2 * time.Second

// check ends the probe, logs its measurements, and fails the test if the probe was too slow or had errors.
// The failure messages begin with the text where, which names the member.
func (p *probe) check(t *testing.T, where string) {
	t.Helper()
	p.cancel()
	p.wg.Wait()
	p.closeClient()
	if len(p.durations) == 0 {
		t.Errorf("%s: the probe was never answered", where)
		return
	}
	slices.Sort(p.durations)
	at := func(q float64) time.Duration { return p.durations[int(q*float64(len(p.durations)-1))] }
	t.Logf("%s: %d probes, median %v, p99 %v, longest %v", where, len(p.durations), at(0.5), at(0.99), at(1))
	if at(0.99) > maxProbeP99 {
		t.Errorf("%s: the 99th percentile of the probes is %v; want at most %v", where, at(0.99), maxProbeP99)
	}
	if at(1) > maxProbeTime {
		t.Errorf("%s: a probe took %v; want at most %v", where, at(1), maxProbeTime)
	}
	for _, f := range p.errs {
		t.Errorf("%s: a probe failed: %s", where, f)
	}
}

// A memory is the resident memory of a process in bytes.
type memory struct{ now, peak int64 }

func residentMemory(t *testing.T, m *clustertest.Member) memory {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", m.PID()))
	if err != nil {
		t.Fatal(err)
	}
	var r memory
	for line := range strings.Lines(string(text)) {
		var kib int64
		if n, _ := fmt.Sscanf(line, "VmRSS: %d kB", &kib); n == 1 {
			r.now = kib << 10
		}
		if n, _ := fmt.Sscanf(line, "VmHWM: %d kB", &kib); n == 1 {
			r.peak = kib << 10
		}
	}
	return r
}
