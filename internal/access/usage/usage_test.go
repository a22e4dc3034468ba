package usage

import (
	"fmt"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A fixture has a tree, and a Table that observes it.
type fixture struct {
	t     *testing.T
	tree  *znode.Tree
	table *Table
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t, znode.NewTree(), New()}
	f.apply(&znode.Change{Kind: znode.Created, Path: znode.AccountsPath})
	return f
}

func (f *fixture) apply(c *znode.Change) {
	f.t.Helper()
	c.Zxid, c.ACL = f.tree.Zxid()+1, []znode.ACL{{Perms: znode.PermAll, Scheme: "super"}}
	e := f.tree.Apply(c)
	if e.Err != nil {
		f.t.Fatal(e.Err)
	}
	f.table.Changed(f.tree, c.Zxid, c, &e)
}

func (f *fixture) change(kind znode.ChangeKind, account string) {
	f.apply(&znode.Change{Kind: kind, Path: znode.AccountsPath + "/" + account, Data: []byte(`{"role":"user"}`)})
}

// values returns the sum of a metric's series by account.
func (f *fixture) values(metric string) map[string]float64 {
	f.t.Helper()
	r := prometheus.NewPedanticRegistry()
	f.table.Register(r, func(read func(*znode.Tree, int64)) { read(f.tree, 0) })
	families, err := r.Gather()
	if err != nil {
		f.t.Fatal(err)
	}
	values := map[string]float64{}
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == MetricPrefix+metric {
				values[m.GetLabel()[0].GetValue()] += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return values
}

func TestOnlyTheOldestAccountsHaveSeries(t *testing.T) {
	f := newFixture(t)
	f.change(znode.Created, otherAccounts)
	for i := range MaxAccounts {
		f.change(znode.Created, fmt.Sprint("team", i))
	}
	f.change(znode.Created, "late")
	for _, account := range []string{"team0", "team1", "late", "late", ""} {
		f.table.CountRequest(account, znode.Stream)
	}
	got := f.values("requests_total")
	if len(got) != MaxAccounts+2 || got["team0"] != 1 || got[otherAccounts] != 2 || got[noAccount] != 1 {
		t.Errorf("requests: %v", got)
	}

	f.apply(&znode.Change{Kind: znode.Created, Path: "/left", Account: "team0"})
	f.change(znode.Deleted, "team0")
	f.table.CountRequest("late", znode.REST)
	got = f.values("requests_total")
	if _, listed := got["team0"]; listed || got["team1"] != 1 || got["late"] != 1 {
		t.Errorf("requests after an account was removed: %v", got)
	}
	left, _ := f.tree.UseOf("team0")
	if got := f.values("stored_bytes")[otherAccounts]; got != float64(left) || left == 0 {
		t.Errorf("the other accounts have %v bytes; want the %d of the removed account", got, left)
	}
}

func TestNoRaceCountingAllocatesNothing(t *testing.T) {
	f := newFixture(t)
	f.change(znode.Created, "ann")
	f.apply(&znode.Change{Kind: znode.Created, Path: "/waiter", Account: "ann"})
	waiter, _ := f.tree.Get("/waiter")
	if n := testing.AllocsPerRun(100, func() {
		f.table.CountRequest("ann", znode.Stream)
		f.table.BeginWait(waiter)
		f.table.EndWait(waiter, 1)
	}); n != 0 {
		t.Errorf("%v allocations; want none", n)
	}
}
