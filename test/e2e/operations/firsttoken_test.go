//go:build linux

package operations

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// TestTokensGrowWithoutTheFlags loses all data, and then restores one snapshot twice, without --first-token-above and
// --restored-before. Each time, a ZooKeeper client returns with its last zxid before anything is written.
func TestTokensGrowWithoutTheFlags(t *testing.T) {
	t.Parallel()
	c, file := clustertest.Start(t, 1, clustertest.Options{}), filepath.Join(t.TempDir(), "snapshot")
	m := c.Members[0]
	c.MustRun(t, "snapshot", "save", file)
	use := func() (token int64, conn *zktest.Conn) {
		client := c.Client(clustertest.ClientOptions{})
		defer client.Close()
		hold, err := client.Acquire(t.Context(), "orders", clustertest.Acquire{TTL: time.Hour})
		if err == nil {
			conn, err = zktest.Dial(m.ZooKeeper, time.Minute, jute.ConnectResponse{}, 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return hold.Token, conn
	}
	last, conn := use()
	for _, event := range []string{"the loss of all data", "a restore", "another restore"} {
		m.Kill(t)
		if err := os.RemoveAll(m.DataDir); err != nil {
			t.Fatal(err)
		}
		if event != "the loss of all data" {
			c.MustRun(t, "snapshot", "restore", file, "--wait=0", "--name", m.Name, "--data-dir", m.DataDir, "--peer-listen", m.Peer)
		}
		m.Restart(t)
		c.WaitReady(t, m)
		clustertest.Eventually(t, clustertest.WaitTimeout, "the ZooKeeper client learns that its session has expired", func() bool {
			_, err := zktest.Dial(m.ZooKeeper, time.Minute, conn.Session, last)
			return err != nil && err.Error() == "server rejected the session"
		})
		before := last
		if last, conn = use(); last <= before {
			t.Fatalf("after %s, token %d follows %d", event, last, before)
		}
	}
}
