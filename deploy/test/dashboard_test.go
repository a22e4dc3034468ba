//go:build linux

package deploy

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// A scraper is the address of a Prometheus server.
type scraper string

// startScraper starts Prometheus with the members in the job lockkeeper.
func startScraper(t *testing.T, c *clustertest.Cluster) scraper {
	t.Helper()
	dir, address := t.TempDir(), fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0])
	config := "scrape_configs:\n- job_name: lockkeeper\n  scrape_interval: 1s\n  static_configs:\n  - targets:\n"
	for _, m := range c.Members {
		config += "    - " + m.HTTP + "\n"
	}
	file := filepath.Join(dir, "prometheus.yml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	childtest.Start(t, exec.Command("prometheus", "--config.file", file, "--storage.tsdb.path", filepath.Join(dir, "data"),
		"--web.listen-address", address, "--log.level", "warn"))
	return scraper(address)
}

// await waits until a query's result has exactly one series for the prefix, with a value from least to most.
func (s scraper) await(t *testing.T, expr, prefix string, least, most float64) {
	t.Helper()
	expr = strings.NewReplacer("$job", "lockkeeper", "$__rate_interval", "5m").Replace(expr)
	poll.Require(t, 200*time.Millisecond, poll.Timeout, fmt.Sprintf("%s is from %v to %v for %s", expr, least, most, prefix), func() bool {
		var response struct {
			Data struct {
				Result []struct {
					Metric struct{ Prefix string }
					Value  [2]any // the time, and the value as text
				}
			}
		}
		resp, err := httpcall.Send(t.Context(), httpcall.Request{URL: "http://" + string(s) + "/api/v1/query?query=" + url.QueryEscape(expr)})
		if err != nil || json.Unmarshal(resp.Body, &response) != nil {
			return false
		}
		var values []float64
		for _, series := range response.Data.Result {
			if value, err := strconv.ParseFloat(fmt.Sprint(series.Value[1]), 64); err == nil && series.Metric.Prefix == prefix {
				values = append(values, value)
			}
		}
		return len(values) == 1 && values[0] >= least && values[0] <= most
	})
}

// Each of the three members reports the whole cluster, but the panels must count each event once.
func TestDashboardShowsPrefixes(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "prometheus")
	c := clustertest.Start(t, 3, clustertest.Options{Flags: []string{"--metrics-prefixes", "orders/,jobs/"}})
	prometheus := startScraper(t, c)
	prometheus.await(t, "count by (prefix) (last_over_time(lockkeeper_lock_prefix_wait_seconds_count[5m]))", "orders/", 3, 3)

	const hold = 100 * time.Millisecond // in the bucket from 64 to 256 ms, or in a later one
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	if _, err := client.Acquire(t.Context(), "orders/1", clustertest.Acquire{TTL: time.Hour}); err != nil {
		t.Fatal(err)
	}
	clustertest.Sleep(t, hold)
	c.MustRun(t, "release", "orders/1", "--force")
	prometheus.await(t, "sum by (prefix) (lockkeeper_lock_prefix_lost_total)", "orders/", 3, 3)

	const extrapolated = 1.5 // Prometheus extends an increase beyond the last sample
	want := map[string][2]float64{
		"Time to get a lock by prefix": {0, 0.001},
		"Hold time by prefix":          {0.064, 4200},
		"Grants by prefix":             {1.0 / 300, extrapolated / 300},
		"Lost locks by prefix":         {1, extrapolated},
	}
	shown := map[string]bool{}
	for _, q := range dashboardQueries(t) {
		if strings.Contains(q.Expr, "_prefix_") {
			shown[q.panel] = true
			prometheus.await(t, q.Expr, "orders/", want[q.panel][0], want[q.panel][1])
		}
	}
	if len(shown) != len(want) {
		t.Errorf("the dashboard has the panels %v; want %v", shown, want)
	}
}
