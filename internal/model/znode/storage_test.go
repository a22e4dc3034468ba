package znode

import (
	"errors"
	"testing"
)

func TestFullStorageRejectsOnlyGrowth(t *testing.T) {
	set := func(data string) Op { return Op{Kind: OpSetData, Path: "/a", Data: []byte(data), Version: -1} }
	setACL := func(acl ...ACL) Op { return Op{Kind: OpSetACL, Path: "/a", ACL: acl, Version: -1} }
	for _, test := range []struct {
		name string
		op   Op
		want Code
	}{
		{"a new znode", Op{Kind: OpCreate, Path: "/b", ACL: OpenACL}, ErrFull},
		{"a new session", Op{Kind: OpOpenSession, Session: Session{ID: 2}}, ErrFull},
		{"a new fence", Op{Kind: OpFence, Path: "new", Czxid: 1}, ErrFull},
		{"a new semaphore", Op{Kind: OpSetPermits, Path: "/a", Permits: SemaphoreOp{Limit: 1}}, ErrFull},
		{"more data", set("four"), ErrFull},
		{"a longer ACL", setACL(OpenACL[0], ACL{PermRead, "ip", "192.0.2.1"}), ErrFull},
		{"as much data", set("two"), OK},
		{"an ACL of the same size", setACL(readACL...), OK},
		{"a higher token for a fence", Op{Kind: OpFence, Path: "old", Czxid: 2}, OK},
		{"a delete", Op{Kind: OpDelete, Path: "/a", Version: -1}, OK},
		{"a close", Op{Kind: OpCloseSession, Session: Session{ID: 1}}, OK},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, reason := range []Code{ErrFull, ErrDataLimit} {
				w := newTestTree(t)
				w.open(1)
				w.must(Op{Kind: OpCreate, Path: "/a", Data: []byte("one"), ACL: OpenACL}, Op{Kind: OpFence, Path: "old", Czxid: 1})
				if w.batch.Full = reason == ErrFull; reason == ErrDataLimit {
					w.batch.MaxBytes = w.tree.StoredBytes() - 1
				}
				code, results := w.do(Request{Ops: []Op{test.op}})
				if got := results[0].Code; code != test.want || code != OK && (got != reason || !errors.Is(got, ErrFull)) {
					t.Errorf("with the reason %q: %v, result %v; want %v", reason, code, got, test.want)
				}
			}
		})
	}
}

func TestDeletedDataMakesRoomInTheSameBatch(t *testing.T) {
	w := newTestTree(t)
	w.batch.MaxBytes = 1
	create, remove := Op{Kind: OpCreate, Path: "/a", ACL: OpenACL}, Op{Kind: OpDelete, Path: "/a", Version: -1}
	for i, step := range []struct {
		op   Op
		want Code
	}{{create, OK}, {Op{Kind: OpFence, Path: "f", Czxid: 1}, ErrFull}, {remove, OK}, {create, OK}, {remove, OK}} {
		if got := w.evaluate(&Request{Ops: []Op{step.op}}); got != step.want {
			t.Errorf("step %d: %v; want %v", i, got, step.want)
		}
	}
	if w.commit(t); w.tree.StoredBytes() != 0 {
		t.Errorf("an empty tree stores %d bytes; want 0", w.tree.StoredBytes())
	}
}
