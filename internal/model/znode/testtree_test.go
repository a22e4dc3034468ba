package znode

import (
	"iter"
	"testing"
)

// A testTree is a replica that commits each request in its own batch.
//
// If the name of a test case or a failure message begins with a number, that is the number of a
// statement about ZooKeeper in zkapi/STATEMENTS.md.
type testTree struct {
	*replica
	t *testing.T
}

func newTestTree(t *testing.T) testTree { return testTree{newReplica(), t} }

// do sends a request, checks the replica, and returns the code and the results.
func (w testTree) do(req Request) (Code, []Result) {
	w.t.Helper()
	code := w.evaluate(&req)
	changes := append([]Change(nil), w.batch.Changes()...)
	w.grantDue()
	effects := w.commit(w.t)
	w.compare(w.t)
	results := make([]Result, len(req.Ops))
	for i, c := range changes {
		if !c.SideEffect && int(c.Step) < len(results) {
			results[c.Step] = effects[i].Result
		}
	}
	return code, results
}

// must sends operations without a session. They must succeed. It returns the result of the last one.
func (w testTree) must(ops ...Op) Result {
	w.t.Helper()
	return w.mustAs(0, ops...)
}

func (w testTree) mustAs(id SessionID, ops ...Op) Result {
	w.t.Helper()
	code, results := w.do(Request{Session: id, Ops: ops})
	if code != OK {
		w.t.Fatalf("session %d: %+v = %v; want ok", id, ops, code)
	}
	return results[len(results)-1]
}

// mustReject sends a request that must fail with the code want. It returns the result of the operation
// at fault.
func (w testTree) mustReject(want Code, req Request) Result {
	w.t.Helper()
	code, results := w.do(req)
	if code != want {
		w.t.Fatalf("%+v = %v; want %v", req, code, want)
	}
	for _, r := range results {
		if r.Code != OK {
			return r
		}
	}
	w.t.Fatalf("%+v: no result has the code %v", req, want)
	return Result{}
}

func (w testTree) open(id SessionID) {
	w.t.Helper()
	w.must(Op{Kind: OpOpenSession, Session: Session{ID: id, Owner: Owner{Member: uint64(id), Generation: 1}}})
}

func (w testTree) stat(path string) Stat {
	w.t.Helper()
	n, ok := w.tree.Get(path)
	if !ok {
		w.t.Fatalf("znode %q is missing", path)
	}
	return n.Stat()
}

func (w testTree) exists(path string) bool {
	_, ok := w.tree.Get(path)
	return ok
}

// These functions return operations.

func create(path string) Op { return Op{Kind: OpCreate, Path: path, ACL: OpenACL, Data: []byte("d")} }

func ephemeral(path string) Op {
	op := create(path)
	op.Node = Ephemeral
	return op
}

func sequential(path string) Op {
	op := create(path)
	op.Sequential = true
	return op
}

func container(path string) Op {
	op := create(path)
	op.Node = Container
	return op
}

func ttl(path string, ms int64) Op {
	op := create(path)
	op.Node, op.TTL = TTL, ms
	return op
}

func createWithACL(path string, acl ...ACL) Op {
	op := create(path)
	op.ACL = acl
	return op
}

func remove(path string) Op { return Op{Kind: OpDelete, Path: path, Version: -1} }

func set(path, data string) Op {
	return Op{Kind: OpSetData, Path: path, Data: []byte(data), Version: -1}
}

func setACL(path string, acl ...ACL) Op {
	return Op{Kind: OpSetACL, Path: path, ACL: acl, Version: -1}
}

func check(path string, version int32) Op { return Op{Kind: OpCheck, Path: path, Version: version} }

func versioned(op Op, version int32) Op {
	op.Version = version
	return op
}

// queueEntries yields the names and sequence numbers of a lock's queue entries, in order.
func queueEntries(dir *Node) iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for n := range dir.Queue() {
			if !yield(n.Name(), n.seq) {
				return
			}
		}
	}
}

// holds reports whether the child of dir with the given name holds the lock.
func holds(dir *Node, name string) bool {
	n, ok := dir.Child(name)
	return ok && dir.holds(n)
}
