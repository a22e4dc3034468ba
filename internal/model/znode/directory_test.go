package znode

import (
	"strings"
	"testing"
)

func createInPlace(path string) Op { op := create(path); op.TreatDirectoryAsMissing = true; return op }

func deleteInPlace(path string) Op { op := remove(path); op.TreatDirectoryAsMissing = true; return op }

// createNested creates an ephemeral of session 1. Its missing parents become containers.
func createNested(w testTree, path string) {
	op := ephemeral(path)
	op.Parents = true
	w.mustAs(1, op)
}

// A barrier can be closed and opened while a lock below its name is held.
func TestDirectoryBecomesABarrierAndBack(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	createNested(w, "/a/b/x")
	kind := func(want Kind, directory bool) {
		t.Helper()
		n, _ := w.tree.Get("/a")
		if n.Kind() != want || n.IsDirectory() != directory {
			t.Errorf("/a is %v, directory: %t; want %v, %t", n.Kind(), n.IsDirectory(), want, directory)
		}
	}
	kind(Container, true)
	w.mustReject(ErrNodeExists, Request{Ops: []Op{create("/a")}})
	w.mustReject(ErrNotEmpty, Request{Ops: []Op{remove("/a")}})
	w.must(createInPlace("/a"))
	kind(Persistent, false)
	w.mustReject(ErrNodeExists, Request{Ops: []Op{createInPlace("/a")}})
	w.mustReject(ErrNotEmpty, Request{Ops: []Op{remove("/a")}})
	w.must(deleteInPlace("/a"))
	kind(Container, true)
	w.mustReject(ErrNotEmpty, Request{Ops: []Op{deleteInPlace("/a")}})
	w.must(createInPlace("/a"), remove("/a/b/x"), remove("/a/b"), deleteInPlace("/a"))
	if w.exists("/a") {
		t.Error("/a still exists without children")
	}
	createNested(w, "/a/b/x")
	w.must(createInPlace("/a"), deleteInPlace("/a"), remove("/a/b/x"), remove("/a/b"))
	if paths := w.tree.Reapable(w.now, 10); len(paths) != 1 || paths[0] != "/a" {
		t.Errorf("reapable: %q; want /a", paths)
	}
	// A rejected request restores the kind.
	createNested(w, "/u/x")
	w.mustReject(ErrNoNode, Request{Ops: []Op{createInPlace("/u"), remove("/none")}})
	if n, _ := w.tree.Get("/u"); !n.IsDirectory() {
		t.Error("a rejected request left a persistent znode")
	}
}

// A client whose member is behind may still see the data that a directory had as a persistent znode.
func TestSharedSetDataRejectsADirectory(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	createNested(w, "/a/x")
	op := set("/a", "x")
	op.TreatDirectoryAsMissing = true
	w.must(createInPlace("/a"), op, deleteInPlace("/a"))
	w.mustReject(ErrNoNode, Request{Ops: []Op{op}})
	if n, _ := w.tree.Get("/a"); !n.IsDirectory() {
		t.Error("the directory has data")
	}
	w.must(set("/a", "x")) // as a ZooKeeper client does
	w.must(op)             // a container with data is not a directory
}

func TestDirectoryWithAClientsContainerStaysAContainer(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.must(Op{Kind: OpOpenSession, Session: Session{ID: 2, Labels: map[string]string{"door": "zookeeper"}}})
	createNested(w, "/d/x")
	w.mustAs(2, container("/d/y"))
	if n, _ := w.tree.Get("/d"); n.Kind() != Container {
		t.Errorf("the directory is %v; want a container", n.Kind())
	}
}

// kazoo checks only once whether its directory exists, so the reaper must not delete it.
func TestDirectoryUsedByKazooBecomesPersistent(t *testing.T) {
	kazoo := strings.Repeat("0123456789abcdef", 2) + "__lock__"
	for _, test := range []struct {
		name      string
		zooKeeper bool
		parent    func(w testTree)
		child     string
		want      Kind
	}{
		{"kazoo in a directory that Lockkeeper created", true, func(w testTree) { createNested(w, "/d/x") }, kazoo, Persistent},
		{"kazoo in a container that it created", true, func(w testTree) { w.must(container("/d")) }, kazoo, Container},
		{"Curator", true, func(w testTree) { createNested(w, "/d/x") }, "_c_" + someID + "-lock-", Container},
		{"Curator's double barrier", true, func(w testTree) { createNested(w, "/d/x") }, someID, Container},
		{"the Java library's alias", true, func(w testTree) { createNested(w, "/d/x") }, "k" + kazoo, Container},
		{"a session that is not from ZooKeeper", false, func(w testTree) { createNested(w, "/d/x") }, kazoo, Container},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			s := Session{ID: 2}
			if test.zooKeeper {
				s.Labels = map[string]string{"door": "zookeeper"}
			}
			w.must(Op{Kind: OpOpenSession, Session: s})
			test.parent(w)
			before := w.stat("/d")
			op := sequential("/d/" + test.child)
			op.Node = Ephemeral
			child := w.mustAs(2, op).Path
			n, _ := w.tree.Get("/d")
			if n.Kind() != test.want {
				t.Errorf("the directory is %v; want %v", n.Kind(), test.want)
			}
			if after := n.Stat(); after.Version != before.Version || after.Aversion != before.Aversion || after.Mzxid != before.Mzxid {
				t.Errorf("Stat has changed from %+v to %+v", before, after)
			}
			w.must(remove(child))
			if w.exists("/d/x") {
				w.must(remove("/d/x"))
			}
			if paths := w.tree.Reapable(w.now, 10); (len(paths) == 0) != (test.want == Persistent) {
				t.Errorf("reapable: %q", paths)
			}
		})
	}
}

func TestDeletionOfAParentsDataNeedsTheRightToWrite(t *testing.T) {
	w := newTestTree(t)
	config := create("/config")
	config.Data, config.ACL = []byte("settings"), []ACL{{PermAll &^ PermWrite, "world", "anyone"}}
	w.must(config, create("/config/child"))
	w.mustReject(ErrNoAuth, Request{Ops: []Op{deleteInPlace("/config")}})
	w.must(remove("/config/child"), deleteInPlace("/config")) // as in ZooKeeper, only the ACL above counts now
}

func TestDirectoryWithDataOrACLIsNotReaped(t *testing.T) {
	for name, change := range map[string]func(path string) Op{
		"data": func(path string) Op { return set(path, "42") },
		"ACL":  func(path string) Op { return setACL(path, readACL...) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			createNested(w, "/ours/x")
			w.must(container("/theirs"), create("/theirs/x"))
			w.must(remove("/ours/x"), remove("/theirs/x"))
			w.must(change("/ours"), change("/theirs"))
			if paths := w.tree.Reapable(w.now, 10); len(paths) != 1 || paths[0] != "/theirs" {
				t.Errorf("reapable: %q; want only the container that a client has created", paths)
			}
			// The leader may have chosen the znode before the change.
			w.mustReject(ErrBadVersion, Request{Ops: []Op{{Kind: OpReap, Path: "/ours"}}})
			w.must(Op{Kind: OpReap, Path: "/theirs"})

			// A leader of an earlier version still deletes the znode, and its change must fit.
			if e := w.tree.Apply(&Change{Kind: Deleted, Path: "/ours"}); e.Err != nil || len(w.tree.Reapable(w.now, 10)) != 0 {
				t.Errorf("the deletion by an earlier version: %v", e.Err)
			}
		})
	}
}

func TestDirectoryOfTheJavaLibraryKeepsItsData(t *testing.T) {
	w := newTestTree(t)
	w.must(openAs(1, ZooKeeper))
	entry, alias := sequential("/a/b/_c_"+someID+"-lock-"), sequential("/a/b/k0123456789abcdef0123456789abcdef__lock__")
	entry.Node, alias.Node = Ephemeral, Ephemeral
	directory := func(path string) Op { return Op{Kind: OpCreate, Node: Container, Path: path, ACL: OpenACL} }
	w.mustAs(1, directory("/theirs"), directory("/a"), directory("/a/b"), entry, alias)
	w.mustAs(1, Op{Kind: OpCheck, Path: appendSequence(entry.Path, 0), Version: -1}, create("/a/b/last-run"))
	w.must(remove("/a/b/last-run"))
	w.must(set("/a", "42"), set("/theirs", "42"), create("/theirs/x"), remove("/theirs/x"))
	w.mustAs(1, Op{Kind: OpCloseSession})
	w.must(Op{Kind: OpReap, Path: "/a/b"})
	w.mustReject(ErrBadVersion, Request{Ops: []Op{{Kind: OpReap, Path: "/a"}}})
	w.must(Op{Kind: OpReap, Path: "/theirs"})
}

func TestDirectoryIsReapedAfterItsDataIsDeleted(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	createNested(w, "/a/x")
	w.must(set("/a", "42"))
	w.must(deleteInPlace("/a"), remove("/a/x"))
	w.must(Op{Kind: OpReap, Path: "/a"})
}
