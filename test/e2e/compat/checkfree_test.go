//go:build linux

package compat

import (
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestReleasedLeaderGrantsAFreeLock tries a free lock that has a persistent child with the name of a queue entry. A leader of
// 0.11.0 refuses it unless the follower sets Node in its OpCheckFree, a field that this version does not read.
func TestReleasedLeaderGrantsAFreeLock(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, clustertest.Options{Binary: buildtest.Release(t).Binary})
	leader := c.WaitLeader(t)
	upgraded := c.Others(leader)[0]
	restartAs(t, upgraded, clustertest.Binary(t))
	c.WaitReady(t, c.Members...)
	c.MustRun(t, "member", "move-leader", leader.Name, "--timeout", "1m")

	zookeeper := dialZooKeeper(t, c)
	for _, path := range []string{"/job", "/job/lock-0000000001"} {
		if _, err := zookeeper.Create(path, nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
	}
	client := only(c, upgraded).Client(clustertest.ClientOptions{})
	defer client.Close()
	if _, err := client.Acquire(t.Context(), "job", clustertest.Acquire{}); err != nil {
		t.Errorf("acquire a free lock: %v", err)
	}
}
