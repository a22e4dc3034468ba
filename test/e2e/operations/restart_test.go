//go:build linux

package operations

import (
	"io"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clienttest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestTimedRollingRestart restarts the members one after the other while clients of every protocol work. No
// request may fail, and the leader may change only when it is stopped. That needs members that answer within the
// election timeout, so the test runs alone.
func TestTimedRollingRestart(t *testing.T) {
	c := clustertest.Start(t, 3, clustertest.Options{})
	load := clienttest.Start(t, c)
	epoch := readEpoch(t, c)
	handovers := int64(0)
	for _, m := range c.Members {
		if c.WaitLeader(t) == m {
			handovers++
		}
		begun := time.Now()
		m.Stop(t)
		stopped := time.Since(begun)
		load.WaitProgress(t)
		m.Restart(t)
		c.WaitReady(t, m)
		t.Logf("%s: stopped in %v, ready again %v after the signal", m.Name, stopped, time.Since(begun))
		load.WaitProgress(t)
	}
	if now := readEpoch(t, c); now != epoch+handovers {
		t.Errorf("the leader changed %d times; %d leaders were stopped", now-epoch, handovers)
	}
	load.Finish(t)
}

// TestDrainDelay stops a member with a drain delay. During the delay the member still serves requests, but
// reports that it is not ready, and closes connections after each response. A second signal ends the delay.
func TestDrainDelay(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--drain-delay", "1h"}})
	m := c.Members[0]
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	m.Signal(t, syscall.SIGTERM)
	clustertest.Eventually(t, clustertest.WaitTimeout, "/readyz reports the shutdown", func() bool {
		r, err := c.Readiness(t.Context(), m)
		return err == nil && r.StatusCode == http.StatusServiceUnavailable && r.Reason == "shutting_down"
	})
	hold, err := client.Acquire(t.Context(), "a", clustertest.Acquire{Wait: time.Second})
	if err != nil {
		t.Errorf("acquire during the delay: %v", err)
	}
	if _, err := client.Release(t.Context(), "a", hold.Session, hold.Token); err != nil {
		t.Errorf("release during the delay: %v", err)
	}
	resp, err := http.Get(m.URL() + "/v1/status")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK || !resp.Close {
		t.Errorf("a request during the delay returns %d, connection closed %v, %v; want 200 and a closed connection", resp.StatusCode, resp.Close, err)
	}
	m.Stop(t) // fails unless this second signal ends the delay
}

func readEpoch(t *testing.T, c *clustertest.Cluster) int64 {
	t.Helper()
	s, err := c.Status(t.Context(), c.Members[0])
	if err != nil {
		t.Fatal(err)
	}
	return s.Epoch
}
