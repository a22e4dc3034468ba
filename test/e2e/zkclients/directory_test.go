//go:build linux

package zkclients

import (
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestDataAndACLOfALocksDirectoryStay(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--zookeeper-container-check-interval", "100ms"}})
	ctx, m, rest := t.Context(), cluster.Members[0], newRESTClient(t, cluster)
	acquire := func(name string) *nativeHold { return startRequest(ctx, t, rest, name, request{}).wait(t) }
	holds := []*nativeHold{acquire("counter/print"), acquire("protected")}
	conn := dial(t, m)
	if _, err := conn.Set("/counter", []byte("42"), -1); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.SetACL("/protected", zk.WorldACL(zk.PermRead|zk.PermDelete), -1); err != nil {
		t.Fatal(err)
	}
	release(ctx, t, holds...)

	for _, restart := range []bool{false, true} {
		if restart {
			m.Stop(t)
			m.Restart(t)
			cluster.WaitReady(t, m)
		}
		// The leader deletes directories in the order in which they became empty.
		release(ctx, t, acquire("marker/of/two"))
		clustertest.Eventually(t, waitTimeout, "the unused directories are deleted", func() bool {
			exists, _, err := conn.Exists("/marker")
			return err == nil && !exists
		})
		data, _, err := conn.Get("/counter")
		if exists, _, _ := conn.Exists("/protected"); err != nil || string(data) != "42" || !exists {
			t.Fatalf("the counter is %q, %v, and the directory with an ACL exists: %t", data, err, exists)
		}
	}
}
