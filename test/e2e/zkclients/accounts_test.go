//go:build linux

package zkclients

import (
	"errors"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestHoldersReleaseAfterAccountsBecomeRequired(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	m := cluster.Members[0]
	holders := []*zkClient{startClient(t, cluster, kazoo("Lock"), "/kazoo"), startClient(t, cluster, curator("mutex"), "/curator")}
	for _, holder := range holders {
		holder.expect(t, "held")
	}
	conn := dial(t, m)
	goLock := zk.NewLock(conn, "/go", zk.WorldACL(zk.PermAll))
	if err := goLock.Lock(); err != nil {
		t.Fatal(err)
	}

	m.Stop(t)
	m.AddFlags("--require-account")
	m.Restart(t)
	clustertest.Eventually(t, waitTimeout, "go-zookeeper reconnects, and may not read", func() bool {
		_, _, err := conn.Exists("/go")
		return errors.Is(err, zk.ErrNoAuth)
	})

	if err := goLock.Unlock(); err != nil {
		t.Errorf("go-zookeeper's Unlock: %v", err)
	}
	for _, holder := range holders {
		holder.release(t)
	}
}
