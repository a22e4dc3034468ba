package znode

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMultiIsAtomic(t *testing.T) {
	w := newTestTree(t)
	w.must(create("/p"))

	before := w.zxid
	code, results := w.do(Request{Ops: []Op{create("/m"), versioned(set("/m", "xy"), 0), versioned(remove("/m"), 1)}})
	if code != OK || w.exists("/m") {
		t.Fatalf("67 create, set and delete of one znode = %v; want ok", code)
	}
	created, changed := results[0].Stat, results[1].Stat
	if created.Version != 0 || created.DataLength != 1 || changed.Version != 1 || changed.DataLength != 2 {
		t.Errorf("68 Stats after each operation = %+v, %+v", created, changed)
	}
	if created.Czxid != changed.Mzxid || w.zxid != before+1 {
		t.Errorf("65 zxids of one request: %d, %d; used %d", created.Czxid, changed.Mzxid, w.zxid-before)
	}

	before = w.zxid
	unchanged := stateOf(w.tree, w.now)
	for step, ops := range [][]Op{
		{check("/no", -1), create("/m")},
		{create("/m"), create("/m/x"), remove("/p"), set("/no", "x")},
		{create("/m"), set("/p", "x"), setACL("/p", readACL...), {Kind: OpFence, Path: "f", Czxid: 9}, remove("/m/no")},
	} {
		req := Request{Ops: ops}
		if code := w.evaluate(&req); code != ErrNoNode {
			t.Errorf("%+v = %v; want %v", ops, code, ErrNoNode)
		}
		rejection := w.batch.Changes()[step]
		if want := len(ops) - 1; step > 0 && int(rejection.Step) != want {
			t.Errorf("66 the rejected operation has the index %d; want %d", rejection.Step, want)
		}
	}
	w.commit(t)
	if w.zxid != before {
		t.Errorf("66 rejected requests used %d zxids", w.zxid-before)
	}
	after := stateOf(w.tree, w.now)
	if diff := cmp.Diff(unchanged, after); diff != "" {
		t.Errorf("66 rejected requests changed the tree:\n%s", diff)
	}

	code, results = w.do(Request{})
	if code != OK || len(results) != 0 {
		t.Errorf("71 empty request = %v, %v", code, results)
	}
	w.do(Request{Session: 5})
	var many []Op
	for i := range 2000 {
		many = append(many, create(fmt.Sprintf("/p/%d", i)))
	}
	w.must(many...)
	if got := w.stat("/p").NumChildren; got != 2000 {
		t.Errorf("72 children after 2000 creates = %d", got)
	}
}

// A close in the same batch must delete each ephemeral exactly once.
func TestRejectedRequestLeavesEphemeralsUnchanged(t *testing.T) {
	tests := []struct {
		name string
		ops  []Op
	}{
		{"deleted", []Op{remove("/b")}},
		{"created", []Op{ephemeral("/c")}},
		{"deleted and created again", []Op{remove("/b"), ephemeral("/b")}},
		{"deleted and created again, from an earlier batch", []Op{remove("/a"), ephemeral("/a")}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			w.mustAs(1, ephemeral("/a"))
			w.evaluate(&Request{Session: 1, Ops: []Op{ephemeral("/b")}})
			if code := w.evaluate(&Request{Session: 1, Ops: append(test.ops, check("/no", -1))}); code != ErrNoNode {
				t.Fatalf("multi = %v; want %v", code, ErrNoNode)
			}
			from := len(w.batch.Changes())
			w.evaluate(&Request{Ops: []Op{{Kind: OpCloseSession, Session: Session{ID: 1}}}})
			var removed []string
			for _, c := range w.batch.Changes()[from:] {
				if c.Kind == Deleted {
					removed = append(removed, c.Path)
				}
			}
			if diff := cmp.Diff([]string{"/a", "/b"}, removed); diff != "" {
				t.Errorf("deleted (-want +got):\n%s", diff)
			}
			w.commit(t)
			w.compare(t)
		})
	}
}

func TestSizeGrowsWithTheBatch(t *testing.T) {
	w := newTestTree(t)
	if got := w.batch.Size(); got != 0 {
		t.Errorf("size of an empty batch = %d", got)
	}
	op := create("/big")
	op.Data = make([]byte, 1000)
	w.evaluate(&Request{Ops: []Op{op}})
	one := w.batch.Size()
	if one < 1000 || one > 1500 {
		t.Errorf("size of a znode with 1000 bytes = %d", one)
	}
	w.evaluate(&Request{Ops: []Op{create("/x"), op}})
	if got := w.batch.Size() - one; got <= 0 || got > 100 {
		t.Errorf("size of a rejection = %d", got)
	}
	w.commit(t)
	if got := w.batch.Size(); got != 0 {
		t.Errorf("size after Reset = %d", got)
	}
}

func TestReject(t *testing.T) {
	w := newTestTree(t)
	w.batch.Reject(&Request{ID: RequestID{1, 2, 3}, Ops: []Op{create("/x")}}, 0, ErrTooLarge)
	effects := w.commit(t)
	if len(effects) != 1 || effects[0].Result.Code != ErrTooLarge || w.exists("/x") {
		t.Errorf("effects of a rejection = %+v", effects)
	}
}
