package watch

import (
	"slices"

	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A testTree plays the leader and one member.
//
// If the name of a test case or a failure message begins with a number, that is the number of a
// statement about ZooKeeper in zkapi/STATEMENTS.md.
type testTree struct {
	t     rapid.TB
	tree  *znode.Tree
	batch *znode.Batch
	zxid  int64
}

// newTestTree returns a tree with the sessions 1 and 2.
func newTestTree(t rapid.TB) *testTree {
	tree := znode.NewTree()
	w := &testTree{t: t, tree: tree, batch: znode.NewBatch(tree)}
	w.must(openSession(1))
	w.must(openSession(2))
	return w
}

// evaluate adds a request to the batch.
func (w *testTree) evaluate(req *znode.Request) znode.Code {
	code, used := w.batch.Evaluate(req, w.zxid+1, 0)
	if used {
		w.zxid = w.batch.LastZxid()
	}
	return code
}

// commitAndFire applies the batch to the tree, and calls fire for each change.
func (w *testTree) commitAndFire(fire func(*znode.Change, *znode.Effect)) {
	w.t.Helper()
	changes := slices.Clone(w.batch.Changes())
	w.batch.Reset()
	for i := range changes {
		e := w.tree.Apply(&changes[i])
		if e.Err != nil {
			w.t.Fatalf("Apply(%+v) = %v", changes[i], e.Err)
		}
		fire(&changes[i], &e)
	}
}

// must commits operations without a session, and fires no watch. They must succeed.
func (w *testTree) must(ops ...znode.Op) {
	w.t.Helper()
	w.mustAs(0, ops...)
}

func (w *testTree) mustAs(id znode.SessionID, ops ...znode.Op) {
	w.t.Helper()
	if code := w.evaluate(&znode.Request{Session: id, Ops: ops}); code != znode.OK {
		w.t.Fatalf("session %d: %+v = %v; want ok", id, ops, code)
	}
	w.commitAndFire(func(*znode.Change, *znode.Effect) {})
}

var (
	ann     = znode.Credential{Scheme: "digest", ID: "ann:1"}
	onlyAnn = []znode.ACL{{Perms: znode.PermAll, Scheme: ann.Scheme, ID: ann.ID}}
)

// These functions return operations.

func openSession(id znode.SessionID) znode.Op {
	return znode.Op{Kind: znode.OpOpenSession, Session: znode.Session{ID: id}}
}

func create(path string) znode.Op { return createWithACL(path, znode.OpenACL) }

func createWithACL(path string, acl []znode.ACL) znode.Op {
	return znode.Op{Kind: znode.OpCreate, Path: path, ACL: acl}
}

func remove(path string) znode.Op { return znode.Op{Kind: znode.OpDelete, Path: path, Version: -1} }

func set(path, data string) znode.Op {
	return znode.Op{Kind: znode.OpSetData, Path: path, Data: []byte(data), Version: -1}
}

func setACL(path string, acl []znode.ACL) znode.Op {
	return znode.Op{Kind: znode.OpSetACL, Path: path, ACL: acl, Version: -1}
}

var somePaths = []string{"/", "/a", "/b", "/a/b", "/a/b/c", "/a/c"}

// drawRequest draws a request that may be invalid. It uses few paths, so that requests meet watches.
func drawRequest(t *rapid.T) *znode.Request {
	r := &znode.Request{Session: 1}
	if rapid.Bool().Draw(t, "known") {
		r.Auth = []znode.Credential{ann}
	}
	for range rapid.SampledFrom([]int{1, 1, 1, 2, 3}).Draw(t, "ops") {
		path := rapid.SampledFrom(somePaths).Draw(t, "path")
		acl := rapid.SampledFrom([][]znode.ACL{znode.OpenACL, znode.OpenACL, onlyAnn}).Draw(t, "acl")
		withParents := createWithACL(path, acl)
		withParents.Parents = true
		ops := []znode.Op{createWithACL(path, acl), withParents, remove(path), set(path, "x"), setACL(path, acl)}
		r.Ops = append(r.Ops, rapid.SampledFrom(ops).Draw(t, "op"))
	}
	return r
}
