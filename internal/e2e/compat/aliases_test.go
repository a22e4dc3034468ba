//go:build linux

package compat

import (
	"net/http"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// TestReleasesRemoveAddedAliases lets a leader of this version add aliases for kazoo, with followers of a release. One of
// them then becomes the leader, and must remove the aliases with their entries.
func TestReleasesRemoveAddedAliases(t *testing.T) { forReleases(t, allReleases, testAddedAliases) }

func testAddedAliases(t *testing.T, r *buildtest.Version) {
	c := clustertest.Start(t, 3, clustertest.Options{Binary: r.Binary, Flags: longSessions})
	upgraded := c.Others(c.WaitLeader(t))[0]
	upgraded.Stop(t)
	upgraded.SetBinary(clustertest.Binary(t))
	upgraded.Restart(t)
	c.WaitReady(t, upgraded)
	c.MustRun(t, "member", "move-leader", upgraded.Name)
	c.WaitLeaderIs(t, upgraded)

	old := clustertest.NewCluster(c.Others(upgraded)...)
	rest, conn := old.Client(clustertest.ClientOptions{}), dialZooKeeper(t, old)
	defer rest.Close()
	post := func(action string, body map[string]any) clustertest.Hold {
		t.Helper()
		h, err := rest.Request(t.Context(), http.MethodPost, "/v1/locks/mixed/"+action, body, 0)
		if err != nil {
			t.Fatalf("%s: %v", action, err)
		}
		return h
	}
	waitZnodes := func(want int, after string) {
		t.Helper()
		clustertest.Eventually(t, clustertest.WaitTimeout, "the lock has the right znodes after "+after, func() bool {
			names, _, err := conn.Children("/mixed")
			return err == nil && len(names) == want
		})
	}
	writer := post("acquire", map[string]any{"mode": "write", "ttl": "5m"})
	withdrawn, closed := post("enqueue", map[string]any{"ttl": "5m"}), post("enqueue", map[string]any{"ttl": "5m"})
	waitZnodes(3, "three requests")
	const kazoo = "/mixed/0123456789abcdef0123456789abcdef__lock__"
	if _, err := conn.Create(kazoo, nil, zk.FlagEphemeral|zk.FlagSequence, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	waitZnodes(3+2+2+1, "kazoo's create")

	upgraded.Stop(t)
	c.WaitLeader(t, upgraded)
	post("release", map[string]any{"session": withdrawn.Session, "token": withdrawn.Token})
	waitZnodes(3+2+1, "a withdrawal")
	if err := rest.CloseSession(t.Context(), closed.Session); err != nil {
		t.Fatal(err)
	}
	waitZnodes(3+1, "the close of a session")
	hold := map[string]any{"session": writer.Session, "token": writer.Token}
	post("downgrade", hold)
	waitZnodes(3+1, "a downgrade")
	post("release", hold)
	waitZnodes(1, "a release")
}
