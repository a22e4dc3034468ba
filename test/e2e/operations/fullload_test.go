//go:build linux

package operations

import (
	"context"
	"fmt"
	"io"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A restarted member misses between these numbers of revisions, whatever the machine's speed. Raft keeps 2,000 entries.
const leastMissed, mostMissed = 700, 1600

// TestTimedRestartsAtFullLoadNeedNoSnapshot restarts the members in turn, while 256 workers acquire and release locks
// without pauses. Each member must catch up from the log, and the others must keep their trees and their clients.
func TestTimedRestartsAtFullLoadNeedNoSnapshot(t *testing.T) {
	c := clustertest.Start(t, 3, clustertest.Options{})
	var running sync.RWMutex // locked: the workers pause
	startWorkers(t, c, &running)
	for _, m := range c.Members {
		others := c.Others(m)
		var disconnects atomic.Int64
		for _, other := range others {
			connectZooKeeper(t, other, &disconnects)
		}
		revision := func() int64 {
			s, _ := c.Status(t.Context(), others[0]) // 0 after an error
			return s.Revision
		}
		m.Stop(t)
		stopped, from := time.Now(), revision()
		clustertest.Eventually(t, clustertest.WaitTimeout, "the others have continued", func() bool { return revision() >= from+leastMissed })
		t.Logf("%s: the others committed %d revisions in %v", m.Name, leastMissed, time.Since(stopped))

		away, returned := context.WithCancel(t.Context())
		var brake sync.WaitGroup
		brake.Go(func() {
			if clustertest.Poll(away, func() bool { return revision() >= from+mostMissed }) {
				running.Lock()
				defer running.Unlock()
				<-away.Done()
			}
		})
		restarted := time.Now()
		m.Restart(t)
		c.WaitReady(t, m)
		t.Logf("%s: ready after %v, %d revisions after its stop", m.Name, time.Since(restarted), revision()-from)
		returned()
		brake.Wait()

		if !strings.Contains(m.Get(t, "/metrics"), "\netcd_snap_db_fsync_duration_seconds_count 0\n") {
			t.Errorf("%s has received a snapshot", m.Name)
		}
		if n := disconnects.Load(); n > 0 {
			t.Errorf("the restart of %s has closed %d connections to other members", m.Name, n)
		}
	}
	for _, m := range c.Members {
		if text := m.Log(t); strings.Contains(text, "loading the tree again") {
			t.Errorf("%s has lost its place in the log:\n%s", m.Name, text)
		}
	}
}

// startWorkers starts 256 workers with a lock each, which run until the test ends. Each cycle holds running for reading.
func startWorkers(t *testing.T, c *clustertest.Cluster, running *sync.RWMutex) {
	t.Helper()
	ctx := t.Context()
	client, err := sdk.Dial(ctx, c.Endpoints())
	if err != nil {
		t.Fatal(err)
	}
	var workers sync.WaitGroup
	for i := range 256 {
		workers.Go(func() {
			for ctx.Err() == nil {
				running.RLock()
				err := client.Do(ctx, fmt.Sprint("load/", i), func(context.Context, sdk.Token) error { return nil })
				running.RUnlock()
				if err != nil && ctx.Err() == nil {
					t.Errorf("worker %d: %v", i, err)
					return
				}
			}
		})
	}
	t.Cleanup(func() {
		workers.Wait()
		if err := client.Close(context.Background()); err != nil {
			t.Errorf("close the client: %v", err)
		}
	})
}

// connectZooKeeper opens a session at m, which lasts until the test ends. It counts the session's broken connections.
func connectZooKeeper(t *testing.T, m *clustertest.Member, disconnects *atomic.Int64) {
	t.Helper()
	conn, _, err := zk.Connect([]string{m.ZooKeeper}, 30*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)), zk.WithEventCallback(func(e zk.Event) {
		if e.State == zk.StateDisconnected {
			disconnects.Add(1)
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	if _, _, err := conn.Exists("/"); err != nil {
		t.Fatal(err)
	}
}
