package znode

import "testing"

// barrierReady returns the operation that opens or closes a double barrier.
func barrierReady(path string, count int32) Op {
	return Op{Kind: OpBarrierReady, Path: path, Version: count, Data: []byte{}, ACL: OpenACL}
}

func TestBarrierOpensWhenAllHaveEntered(t *testing.T) {
	const dir, path = "/b", "/b/ready"
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	enter := func(id SessionID, name string) Result {
		t.Helper()
		op := ephemeral(dir + "/" + name)
		op.Parents = true
		return w.mustAs(id, barrierReady(path, 0), op, barrierReady(path, 2))
	}

	if r := w.must(barrierReady(path, 1)); r.Path != "" || w.exists(dir) {
		t.Errorf("without participants: %+v", r)
	}
	if r := enter(1, "x"); r.Path != "" || w.exists(path) {
		t.Errorf("after one of two: %+v", r)
	}
	if r := enter(2, "y"); r.Path != path || !w.exists(path) || w.stat(path).EphemeralOwner != 0 {
		t.Errorf("after two of two: %+v", r)
	}
	if r := enter(2, "z"); r.Path != path || r.Stat.Czxid != 0 {
		t.Errorf("after a third: %+v", r)
	}

	w.mustAs(2, Op{Kind: OpDelete, Path: dir + "/y", Version: -1}, barrierReady(path, 0))
	if !w.exists(path) {
		t.Error("the ready znode was deleted while a participant was left")
	}
	w.mustAs(2, Op{Kind: OpCloseSession})
	w.mustAs(1, Op{Kind: OpDelete, Path: dir + "/x", Version: -1}, barrierReady(path, 0))
	if w.exists(path) {
		t.Error("the ready znode still exists after the last participant has left")
	}
}

// The sessions of all participants may end without deleting the ready znode.
func TestExpiredParticipantsDoNotOpenTheNextBarrier(t *testing.T) {
	const path = "/b/ready"
	w := newTestTree(t)
	w.open(1)
	w.must(container("/b"))
	w.mustAs(1, ephemeral("/b/x"), barrierReady(path, 1))
	w.mustAs(1, Op{Kind: OpCloseSession})
	if !w.exists(path) {
		t.Fatal("the ready znode was deleted with the session")
	}
	w.open(2)
	if r := w.mustAs(2, barrierReady(path, 0), ephemeral("/b/y"), barrierReady(path, 2)); r.Path != "" || w.exists(path) {
		t.Errorf("after one of two: %+v", r)
	}
}

// Participants with different counts can join at the same time, at different members. Only those that wait for
// the same count, or give none, open the barrier.
func TestBarrierIgnoresParticipantsWithAnotherCount(t *testing.T) {
	const path = "/b/ready"
	w := newTestTree(t)
	w.open(1)
	w.must(container("/b"))
	join := func(name, data string, count int32) string {
		t.Helper()
		op := ephemeral("/b/" + name)
		op.Data = []byte(data)
		return w.mustAs(1, op, barrierReady(path, count)).Path
	}
	for _, p := range []struct {
		name, data string
		count      int32
	}{{"three", `{"count":3}`, 3}, {"two", `{"count":2,"owner":"a"}`, 2}, {"thirty", `{"count":30}`, 30}, {"zookeeper", "host-7", 3}} {
		if join(p.name, p.data, p.count) != "" {
			t.Errorf("%s has opened the barrier", p.name)
		}
	}
	if join("last", `{"count":3,"owner":"b"}`, 3) != path {
		t.Error("the barrier is closed after three participants with the same count or none")
	}
}

func TestInvalidBarrierRequestsAreRejected(t *testing.T) {
	w := newTestTree(t)
	w.must(createWithACL("/b", ACL{PermRead | PermDelete, "world", "anyone"}))
	w.must(container("/c"))
	w.open(1)
	w.mustAs(1, ephemeral("/c/x"))
	w.must(barrierReady("/c/ready", 1))
	w.must(remove("/c/x"))
	w.must(setACL("/c", ACL{PermRead | PermAdmin, "world", "anyone"}))
	for name, tt := range map[string]struct {
		op   Op
		want Code
	}{
		"invalid count":           {barrierReady("/c/ready", -2), ErrBadArguments},
		"the znode exists":        {barrierReady("/c/ready", -1), ErrNodeExists},
		"invalid path":            {barrierReady("c", 1), ErrBadArguments},
		"the root":                {barrierReady("/", 1), ErrBadArguments},
		"no permission to delete": {barrierReady("/c/ready", 0), ErrNoAuth},
	} {
		t.Run(name, func(t *testing.T) {
			w.mustReject(tt.want, Request{Ops: []Op{tt.op}})
		})
	}
	w.mustReject(ErrSessionExpired, Request{Session: 9, Ops: []Op{barrierReady("/b/ready", 1)}})
}
