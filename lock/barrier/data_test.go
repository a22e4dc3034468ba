package barrier_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestZooKeeperDataIsNotReadAsACount(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	opened, err := m.Sessions.Open(patient(t), lease.Options{TTL: time.Minute, Protocol: "zookeeper"})
	if err != nil {
		t.Fatal(err)
	}
	const data = `{"count":7,"door":"rest"}`
	membertest.SubmitAsZooKeeper(t, m, opened.Session.ID, znode.Op{
		Kind: znode.OpCreate, Path: "/d/zk", Data: []byte(data), ACL: znode.OpenACL, Node: znode.Ephemeral, Parents: true,
	})
	if p := doubleBarrier(t, m, "d").Participants[0]; p.Count != 0 || p.Protocol != "zookeeper" || p.Owner != data {
		t.Errorf("the ZooKeeper client's participant is %+v", p)
	}
	if _, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "d", Count: 2}, 0); err != nil {
		t.Errorf("the second of two participants enters: %v", err)
	}
}
