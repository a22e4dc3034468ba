package znode

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestNewTree(t *testing.T) {
	tree := NewTree()
	want := map[string]Stat{
		"/":                 {Cversion: -1, NumChildren: 1},
		"/zookeeper":        {Cversion: -2, NumChildren: 2},
		"/zookeeper/quota":  {},
		"/zookeeper/config": {},
	}
	got := map[string]Stat{}
	for n := range tree.All() {
		got[n.Path()] = n.Stat()
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("56 initial Stats (-want +got):\n%s", diff)
	}
	if n, _ := tree.Get("/"); n.Descendants() != 3 {
		t.Errorf("61 descendants of / = %d; want 3", n.Descendants())
	}
}

func TestOwnChild(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	w.must(create("/p"), create("/p/a-"), create("/p/a-/deep"))
	w.mustAs(1, ephemeral("/p/a-/x"), ephemeral("/p/a-/deep/y"), ephemeral("/p/a-9"), ephemeral("/p/a-1"), ephemeral("/p/b"))
	w.mustAs(2, ephemeral("/p/a-0"))
	tests := []struct {
		name           string
		session        SessionID
		parent, prefix string
		want           string
	}{
		{"first of several", 1, "/p", "a-", "/p/a-1"},
		{"of another session", 2, "/p", "a-", "/p/a-0"},
		{"exact", 1, "/p", "b", "/p/b"},
		{"none", 1, "/p", "c", ""},
		{"elsewhere", 1, "/", "p", ""},
		{"any name", 1, "/p/a-/deep", "", "/p/a-/deep/y"},
		{"unknown session", 3, "/p", "a-", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got, ok := w.tree.OwnChild(test.session, test.parent, test.prefix); got != test.want || ok != (test.want != "") {
				t.Errorf("OwnChild(%d, %q, %q) = %q, %v; want %q", test.session, test.parent, test.prefix, got, ok, test.want)
			}
		})
	}
}

func TestFinishReportsOrphans(t *testing.T) {
	tests := []struct {
		name string
		load func(*Tree)
		path string
	}{
		{"no parent", func(t *Tree) { t.LoadNode("/a/b", Content{}) }, "/a/b"},
		{"ephemeral parent", func(t *Tree) {
			t.LoadSession(Session{ID: 1})
			t.LoadNode("/e", Content{Kind: Ephemeral, Owner: 1})
			t.LoadNode("/e/c", Content{})
		}, "/e/c"},
		{"no session", func(t *Tree) { t.LoadNode("/e", Content{Kind: Ephemeral, Owner: 1}) }, "/e"},
		{"counters without a znode", func(t *Tree) { t.LoadCounters("/a", Counters{Creates: 1}) }, "/a"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			tree := NewTree()
			test.load(tree)
			orphan, ok := errors.AsType[*OrphanError](tree.Finish())
			if !ok || orphan.Path != test.path {
				t.Errorf("Finish() = %v; want an OrphanError for %q", orphan, test.path)
			}
		})
	}
}

func TestApplyReportsMismatches(t *testing.T) {
	tests := []struct {
		name   string
		change Change
	}{
		{"no parent", Change{Kind: Created, Path: "/a/b"}},
		{"exists", Change{Kind: Created, Path: "/zookeeper"}},
		{"ephemeral without a session", Change{Kind: Created, Path: "/e", Owner: 5}},
		{"delete a missing znode", Change{Kind: Deleted, Path: "/a"}},
		{"delete the root", Change{Kind: Deleted, Path: "/"}},
		{"delete a znode with children", Change{Kind: Deleted, Path: "/zookeeper"}},
		{"set data of a missing znode", Change{Kind: DataSet, Path: "/a"}},
		{"set the ACL of a missing znode", Change{Kind: ACLSet, Path: "/a"}},
		{"move a missing session", Change{Kind: SessionMoved, Record: Session{ID: 5}}},
		{"open an open session", Change{Kind: SessionOpened, Record: Session{ID: 1}}},
		{"close a missing session", Change{Kind: SessionClosed, Session: 5}},
		{"no kind", Change{}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			tree := NewTree()
			tree.LoadSession(Session{ID: 1})
			if err := tree.Finish(); err != nil {
				t.Fatal(err)
			}
			before := stateOf(tree, 0)
			e := tree.Apply(&test.change)
			if _, ok := errors.AsType[*MismatchError](e.Err); !ok {
				t.Errorf("Apply(%+v).Err = %v; want a MismatchError", test.change, e.Err)
			}
			if diff := cmp.Diff(before, stateOf(tree, 0)); diff != "" {
				t.Errorf("a change that does not fit changed the tree (-before +after):\n%s", diff)
			}
		})
	}
}
