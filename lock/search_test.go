package lock_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// searchAll reads all pages of a search.
func searchAll(t *testing.T, m *membertest.Member, q lock.Query) (found []string) {
	t.Helper()
	for {
		page, err := m.Locks.Search(patient(t), q, lock.Read{Linearizable: true})
		if err != nil {
			t.Fatal(err)
		}
		for _, u := range page.Uses {
			found = append(found, fmt.Sprint(u.Name, ":", u.Kind))
		}
		if q.After = page.Next; q.After == "" {
			return found
		}
	}
}

func TestSearchFindsZooKeeperHoldersByAddressInSeveralSteps(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	var want []string
	for host := range 2 {
		open, err := m.Sessions.Open(patient(t), lease.Options{
			TTL: lease.DefaultTTL, Labels: map[string]string{"door": "zookeeper", "address": fmt.Sprintf("192.0.2.%d:40404", host)},
		})
		if err != nil {
			t.Fatal(err)
		}
		var ops []znode.Op
		for i := range 400 {
			name := fmt.Sprintf("many/%03d-%d", i, host)
			ops = append(ops, znode.Op{Kind: znode.OpCreate, Path: "/" + name + "/x-lock-", Data: []byte("worker"), ACL: znode.OpenACL, Node: znode.Ephemeral, Sequential: true, Parents: true})
			if host == 1 {
				want = append(want, name+":lock")
			}
		}
		for part := range slices.Chunk(ops, 100) {
			membertest.SubmitAsZooKeeper(t, m, open.Session.ID, part...)
		}
	}
	for _, limit := range []int{7, 400, 1000} {
		if got := searchAll(t, m, lock.Query{Owner: "192.0.2.1:", Limit: limit}); !slices.Equal(got, want) {
			t.Errorf("pages of %d: %d names, %v; want %d", limit, len(got), got, len(want))
		}
	}
}

func TestSearchFindsTheSameAfterARestart(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	if _, err := m.Locks.SetLimit(patient(t), "pool", 3); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Barriers.Set(patient(t), "gate", "ann", "rest"); err != nil {
		t.Fatal(err)
	}
	membertest.SubmitAsZooKeeper(t, m, session(t, m),
		znode.Op{Kind: znode.OpCreate, Path: "/start/0123456789abcdef0123456789abcdef", ACL: znode.OpenACL, Node: znode.Ephemeral, Parents: true},
		znode.Op{Kind: znode.OpCreate, Path: "/services/a", ACL: znode.OpenACL, Node: znode.Ephemeral, Parents: true},
		znode.Op{Kind: znode.OpCreate, Path: "/value", Data: []byte(`{"owner":"ann","door":"front","x":1}`), ACL: znode.OpenACL})
	want := []string{"gate:barrier", "pool:semaphore", "start:double_barrier"}
	for _, when := range []string{"before", "after"} {
		if when == "after" {
			m.Restart()
		}
		if got := searchAll(t, m, lock.Query{Limit: 2}); !slices.Equal(got, want) {
			t.Errorf("%s the restart: %v; want %v", when, got, want)
		}
	}
}
