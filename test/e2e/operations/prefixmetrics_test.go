//go:build linux

package operations

import (
	"fmt"
	"io"
	"log"
	"os/exec"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
)

// startWithPrefix starts members that have metrics for the prefix "orders/".
func startWithPrefix(t *testing.T, members int) *clustertest.Cluster {
	t.Helper()
	return clustertest.Start(t, members, clustertest.Options{Flags: []string{"--metrics-prefixes", "orders/"}})
}

// prefixMetric returns a member's value of a metric for the prefix "orders/".
func prefixMetric(t *testing.T, c *clustertest.Cluster, m *clustertest.Member, name string) float64 {
	t.Helper()
	return c.Metric(t, m, "lockkeeper_lock_prefix_"+name+`{prefix="orders/"}`)
}

// wantPrefixCounts waits until each member has counted the waits and holds, and fails if one has counted more.
func wantPrefixCounts(t *testing.T, c *clustertest.Cluster, waits, holds float64, members ...*clustertest.Member) {
	t.Helper()
	for _, m := range members {
		var w, h float64
		clustertest.Eventually(t, clustertest.WaitTimeout, fmt.Sprintf("%s has counted %v waits and %v holds", m.Name, waits, holds), func() bool {
			w, h = prefixMetric(t, c, m, "wait_seconds_count"), prefixMetric(t, c, m, "hold_seconds_count")
			return w >= waits && h >= holds
		})
		if w != waits || h != holds {
			t.Fatalf("%s has counted %v waits and %v holds; want %v and %v", m.Name, w, h, waits, holds)
		}
	}
}

// lockAndRelease takes the lock "orders/1" over REST, and releases it.
func lockAndRelease(t *testing.T, client *clustertest.Client) {
	t.Helper()
	h, err := client.Acquire(t.Context(), "orders/1", clustertest.Acquire{TTL: time.Hour})
	if err == nil {
		_, err = client.Release(t.Context(), "orders/1", h.Session, h.Token)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func quietZooKeeper(t *testing.T, m *clustertest.Member) *zk.Conn {
	t.Helper()
	conn, _, err := zk.Connect([]string{m.ZooKeeper}, time.Minute, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

func TestPrefixMetricsCountEveryProtocol(t *testing.T) {
	t.Parallel()
	c := startWithPrefix(t, 1)
	m := c.Members[0]
	sidecar := fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0])
	childtest.Start(t, exec.Command(clustertest.Binary(t), "sidecar", "--app-always", "--listen", sidecar, "--endpoints", m.HTTP))
	direct := c.Client(clustertest.ClientOptions{})
	beside := clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{"http://" + sidecar}})
	defer direct.Close()
	defer beside.Close()

	lockAndRelease(t, direct)
	wantPrefixCounts(t, c, 1, 1, m)
	c.MustRun(t, "lock", "orders/1", "--", "true") // over a stream
	wantPrefixCounts(t, c, 2, 2, m)
	body := map[string]any{"request_id": clustertest.RequestID()}
	if _, err := beside.Request(t.Context(), "POST", "/v1/locks/orders/2/acquire", body, 0); err != nil {
		t.Fatal(err)
	}
	wantPrefixCounts(t, c, 3, 2, m)
	recipe := zk.NewLock(quietZooKeeper(t, m), "/orders/1", zk.WorldACL(zk.PermAll))
	if err := recipe.Lock(); err != nil {
		t.Fatal(err)
	}
	if err := recipe.Unlock(); err != nil {
		t.Fatal(err)
	}
	wantPrefixCounts(t, c, 4, 3, m)
}

// The clients take the steps of Curator's InterProcessSemaphoreV2, with the limit 1.
func TestPrefixMetricsCountCuratorsPermitFromItsGrant(t *testing.T) {
	t.Parallel()
	c := startWithPrefix(t, 1)
	m := c.Members[0]
	first, second, third := quietZooKeeper(t, m), quietZooKeeper(t, m), quietZooKeeper(t, m)
	requests := 0
	ask := func(conn *zk.Conn) (entry, permit string) {
		t.Helper()
		requests++
		create := func(dir, suffix string) string {
			for _, parent := range []string{"/orders", "/orders/pool", dir} {
				_, _ = conn.Create(parent, nil, 0, zk.WorldACL(zk.PermAll)) // it may exist
			}
			stem := fmt.Sprintf("%s/_c_%036d-%s-", dir, requests, suffix)
			path, err := conn.Create(stem, nil, zk.FlagEphemeral|zk.FlagSequence, zk.WorldACL(zk.PermAll))
			if err != nil {
				t.Fatal(err)
			}
			return path
		}
		return create("/orders/pool/locks", "lock"), create("/orders/pool/leases", "lease")
	}
	remove := func(conn *zk.Conn, paths ...string) {
		t.Helper()
		for _, path := range paths {
			if err := conn.Delete(path, -1); err != nil {
				t.Fatal(err)
			}
		}
	}

	entry, held := ask(first)
	remove(first, entry)
	wantPrefixCounts(t, c, 1, 0, m)

	entry, permit := ask(second)
	remove(second, permit, entry) // it gives up
	ask(third)
	third.Close()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the closed session's permit is deleted", func() bool {
		return c.Metric(t, m, "lockkeeper_lock_permits_held") == 1
	})
	wantPrefixCounts(t, c, 1, 0, m)

	const wait = 200 * time.Millisecond
	entry, permit = ask(second)
	clustertest.Sleep(t, wait)
	remove(first, held)
	before, granted := prefixMetric(t, c, m, "hold_seconds_sum"), time.Now()
	remove(second, entry, permit)
	longest := time.Since(granted) + 2*time.Millisecond // the log has whole milliseconds
	wantPrefixCounts(t, c, 2, 2, m)
	if waited := prefixMetric(t, c, m, "wait_seconds_sum"); waited < (wait - time.Millisecond).Seconds() {
		t.Errorf("the waits took %v s; want at least %v", waited, wait)
	}
	if hold := prefixMetric(t, c, m, "hold_seconds_sum") - before; hold > longest.Seconds() {
		t.Errorf("a hold of at most %v counts as %v s", longest, hold)
	}
}

// A killed member applies the end of its log again, and then the changes that it has missed.
func TestPrefixMetricsCountNothingTwiceAfterACrashOfTheLeader(t *testing.T) {
	t.Parallel()
	c := startWithPrefix(t, 3)
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	lockAndRelease(t, client)
	wantPrefixCounts(t, c, 1, 1, c.Members...)

	leader := c.WaitLeader(t)
	lockAndRelease(t, client)
	leader.Kill(t)
	lockAndRelease(t, client)
	wantPrefixCounts(t, c, 3, 3, c.Others(leader)...)

	leader.Restart(t)
	c.WaitReady(t, leader)
	wantPrefixCounts(t, c, 0, 0, leader)
	lockAndRelease(t, client)
	wantPrefixCounts(t, c, 1, 1, leader)
	wantPrefixCounts(t, c, 4, 4, c.Others(leader)...)
}
