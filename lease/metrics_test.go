package lease_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestExpiredSessionsWithEphemeralsAreCountedOnce(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	r := prometheus.NewPedanticRegistry()
	m.Sessions.Register(r)
	require := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	acquire := func(id lease.ID, name string, delay time.Duration) {
		t.Helper()
		require(m.Locks.Acquire(patient(t), lock.Request{Name: name, Session: id, LockDelay: delay}, 0))
	}
	closed := open(t, m, lease.Options{TTL: time.Hour}).Session.ID
	ephemeral(t, m, closed, "/closed")
	require(m.Sessions.Close(patient(t), closed, znode.Owner{}))

	for _, prepare := range []func(lease.ID){
		func(lease.ID) {},
		func(id lease.ID) { // empty again
			acquire(id, "released", 0)
			require(m.Locks.Release(patient(t), lock.Release{Name: "released", Session: id}))
		},
		func(id lease.ID) { acquire(id, "a", 0); acquire(id, "b", 0) },
		func(id lease.ID) { acquire(id, "delayed", time.Minute) }, // its expiry deletes no znode
		func(id lease.ID) { ephemeral(t, m, id, "/registration") },
		func(id lease.ID) { // its expiry takes several batches
			request := &znode.Request{Session: id}
			for i := range 3000 {
				request.Ops = append(request.Ops, znode.Op{Kind: znode.OpCreate, Path: fmt.Sprint("/e", i), ACL: znode.OpenACL, Node: znode.Ephemeral})
			}
			if out, err := m.Store.Do(patient(t), request); err != nil || out.Code != znode.OK {
				t.Fatalf("create: %v, %v", out.Code, err)
			}
		},
	} {
		id := open(t, m, lease.Options{TTL: time.Hour}).Session.ID
		prepare(id)
		require(m.Sessions.Attach(patient(t), id, 1, lease.MinTTL, znode.Origin{}))
	}
	quorumtest.Eventually(t, "all sessions end", func() bool { return count(m) == 0 })
	families, err := r.Gather()
	require(nil, err)
	got := map[string]float64{}
	for _, f := range families {
		got[f.GetName()] = f.GetMetric()[0].GetCounter().GetValue()
	}
	for name, want := range map[string]float64{"closed": 1, "expired": 6, "expired_with_ephemerals": 4} {
		if n := got["lockkeeper_lease_"+name+"_total"]; n != want {
			t.Errorf("%v sessions count as %s; want %v", n, name, want)
		}
	}
}
