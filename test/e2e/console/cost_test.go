//go:build linux

package consoletest

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"golang.org/x/sync/errgroup"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// BenchmarkOpenPage measures the CPU time of a member without a page and with one, in percent of a core. The member has
// 3,000 locks, one of them with 100 waiters, and a client acquires and releases another one ten times a second. So the
// overview is loaded again as often as the page allows. With -benchtime 5x, the results are medians of five.
func BenchmarkOpenPage(b *testing.B) {
	const locks, waiters = 3000, 100
	c := clustertest.Start(b, 1, clustertest.Options{})
	m, client := c.Members[0], c.Client(clustertest.ClientOptions{})
	defer client.Close()
	var group errgroup.Group
	group.SetLimit(64)
	for i := range locks + waiters {
		group.Go(func() error {
			_, err := client.Enqueue(b.Context(), fmt.Sprint("orders/", max(i-waiters, 0)), clustertest.Acquire{TTL: ttl})
			return err
		})
	}
	if err := group.Wait(); err != nil {
		b.Fatal(err)
	}
	p := open(b, startBrowser(b), "about:blank")
	shares := map[string][]float64{}
	for b.Loop() { // the views take turns, because the machine's speed changes
		for _, view := range []struct{ name, url, text string }{
			{"no-page", "about:blank", ""},
			{"overview", viewOf(m, "#/"), "orders/0"},
			{"lock", viewOf(m, "#/lock/orders/0"), "100 clients wait"},
		} {
			p.run(chromedp.Navigate("about:blank"), chromedp.Navigate(view.url))
			p.wait(view.text)
			shares[view.name] = append(shares[view.name], 100*shareOfCore(b, m, client))
		}
	}
	for name, list := range shares {
		b.Logf("%s: %.2f", name, list)
		b.ReportMetric(slices.Sorted(slices.Values(list))[len(list)/2], name+"-%")
	}
}

// shareOfCore acquires and releases a lock for 10 seconds, and returns the share of a core that the member has used.
func shareOfCore(b *testing.B, m *clustertest.Member, client *clustertest.Client) float64 {
	b.Helper()
	begun, before := time.Now(), cpuTime(b, m.PID())
	for tick := time.Tick(100 * time.Millisecond); time.Since(begun) < 10*time.Second; <-tick {
		if err := cycle(b.Context(), client); err != nil {
			b.Fatal(err)
		}
	}
	return float64(cpuTime(b, m.PID())-before) / float64(time.Since(begun))
}

func cycle(ctx context.Context, client *clustertest.Client) error {
	h, err := client.Enqueue(ctx, "jobs/1", clustertest.Acquire{TTL: ttl})
	if err == nil {
		_, err = client.Release(ctx, "jobs/1", h.Session, h.Token)
	}
	return err
}

// cpuTime returns how long the threads of a process have run.
func cpuTime(b *testing.B, pid int) (total time.Duration) {
	b.Helper()
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
	for _, path := range threads {
		var ran time.Duration
		text, err := os.ReadFile(path)
		if err == nil {
			_, err = fmt.Sscan(string(text), &ran)
		}
		if err != nil {
			b.Fatal(err)
		}
		total += ran
	}
	if total == 0 {
		b.Fatal("the kernel reports no CPU time in schedstat")
	}
	return total
}
