package znode

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestCreateChecks(t *testing.T) {
	read := ACL{PermRead, "world", "anyone"}
	ann := ACL{PermAll, "digest", "ann:1"}
	tests := []struct {
		name    string
		session SessionID
		op      Op
		full    bool
		want    Code
	}{
		{name: "plain", op: create("/new"), want: OK},
		{name: "31 missing parent", op: create("/no/such"), want: ErrNoNode},
		{name: "31 existing znode", op: create("/p"), want: ErrNodeExists},
		{name: "31 root", op: create("/"), want: ErrNodeExists},
		{name: "31 relative", op: create("a"), want: ErrBadArguments},
		{name: "31 trailing slash", op: create("/p/"), want: ErrBadArguments},
		{name: "31 trailing slash, no parent", op: create("/no/"), want: ErrNoNode},
		{name: "31 empty component", op: create("/p//b"), want: ErrNoNode},
		{name: "dot component before the name", op: create("/p/./b"), want: ErrNoNode},
		{name: "invalid path before the ACL", op: createWithACL("/p/\x00"), want: ErrBadArguments},
		{name: "32 ephemeral parent", op: create("/e/c"), want: ErrNoChildrenForEphemerals},
		{name: "exists, with an ephemeral parent", op: create("/e"), want: ErrNodeExists},
		{name: "32 container parent", op: create("/box/c"), want: OK},
		{name: "32 TTL parent", op: create("/ttl/c"), want: OK},
		{name: "34 dot", op: create("/p/."), want: ErrBadArguments},
		{name: "34 two dots", op: create("/p/.."), want: ErrBadArguments},
		{name: "34 name with dots", op: create("/p/..a"), want: OK},
		{name: "35 empty ACL before the missing parent", op: createWithACL("/no/such"), want: ErrInvalidACL},
		{name: "35 unknown scheme", op: createWithACL("/x", ACL{PermAll, "foo", "x"}), want: ErrInvalidACL},
		{name: "35 auth without an identity", op: createWithACL("/x", ACL{PermAll, "auth", ""}), want: ErrInvalidACL},
		{name: "no permission", op: create("/ann/c"), want: ErrNoAuth},
		{name: "no permission before exists", op: create("/ann/sub"), want: ErrNoAuth},
		{name: "no permission before an invalid name", op: create("/ann/."), want: ErrNoAuth},
		{name: "110 ACLs are not inherited", op: create("/ann/sub/c"), want: OK},
		{name: "invalid kind", op: Op{Kind: OpCreate, Path: "/x", ACL: OpenACL, Node: 4}, want: ErrBadArguments},
		{name: "36 TTL 0", op: ttl("/x", 0), want: ErrBadArguments},
		{name: "36 negative TTL", op: ttl("/x", -1), want: ErrBadArguments},
		{name: "longest TTL", op: ttl("/x", MaxTTL), want: OK},
		{name: "TTL too long", op: ttl("/x", MaxTTL+1), want: ErrBadArguments},
		{name: "TTL for a persistent znode", op: Op{Kind: OpCreate, Path: "/x", ACL: OpenACL, TTL: 5}, want: ErrBadArguments},
		{name: "invalid TTL before the unknown session", session: 9, op: ttl("/x", 0), want: ErrBadArguments},
		{name: "unknown session before the invalid path", session: 9, op: create("x"), want: ErrSessionExpired},
		{name: "ephemeral without a session", op: ephemeral("/x"), want: ErrSessionExpired},
		{name: "ephemeral", session: 1, op: ephemeral("/x"), want: OK},
		{name: "full", op: create("/x"), full: true, want: ErrFull},
		{name: "exists before a full disk", op: create("/p"), full: true, want: ErrNodeExists},
		{name: "47 sequential without a name", op: sequential("/p/"), want: OK},
		{name: "sequential with an invalid name", op: sequential("/p/\x01"), want: ErrBadArguments},
		{name: "below a system znode", op: create("/zookeeper/x"), want: OK},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			w.must(create("/p"), container("/box"), ttl("/ttl", 5))
			w.mustAs(1, ephemeral("/e"))
			w.must(create("/ann"), create("/ann/sub"), setACL("/ann", read, ann))
			w.batch.Full = test.full
			before := stateOf(w.tree, w.now)
			code, _ := w.do(Request{Session: test.session, Ops: []Op{test.op}})
			if code != test.want {
				t.Errorf("create %q = %v; want %v", test.op.Path, code, test.want)
			}
			if code != OK {
				before.Reapable = stateOf(w.tree, w.now).Reapable // time has passed
				if diff := cmp.Diff(before, stateOf(w.tree, w.now)); diff != "" {
					t.Errorf("a rejected create changed the tree (-before +after):\n%s", diff)
				}
			}
		})
	}
}

func TestCreateStats(t *testing.T) {
	w := newTestTree(t)
	w.must(create("/p"))
	before := w.stat("/p")
	r := w.must(create("/p/c"))
	want := Stat{Czxid: w.zxid, Mzxid: w.zxid, Pzxid: w.zxid, Ctime: w.now, Mtime: w.now, DataLength: 1}
	if r.Path != "/p/c" {
		t.Errorf("28 path = %q; want /p/c", r.Path)
	}
	if diff := cmp.Diff(want, r.Stat); diff != "" {
		t.Errorf("29 Stat after create (-want +got):\n%s", diff)
	}
	after := before
	after.NumChildren, after.Cversion, after.Pzxid = 1, 1, w.zxid
	if diff := cmp.Diff(after, w.stat("/p")); diff != "" {
		t.Errorf("30 parent after create (-want +got):\n%s", diff)
	}

	w.open(7)
	if s := w.mustAs(7, ephemeral("/e")).Stat; s.EphemeralOwner != 7 {
		t.Errorf("39 owner of an ephemeral = %d; want 7", s.EphemeralOwner)
	}
	for _, op := range []Op{container("/box"), ttl("/ttl", 5)} {
		if s := w.mustAs(7, op).Stat; s.EphemeralOwner != 0 {
			t.Errorf("39 owner of a %v znode = %d; want 0", op.Node, s.EphemeralOwner)
		}
	}
	w.must(Op{Kind: OpCreate, Path: "/null", ACL: OpenACL}, Op{Kind: OpCreate, Path: "/empty", ACL: OpenACL, Data: []byte{}})
	null, _ := w.tree.Get("/null")
	empty, _ := w.tree.Get("/empty")
	if null.Data() != nil || empty.Data() == nil {
		t.Errorf("38 null = %#v, empty = %#v", null.Data(), empty.Data())
	}
}

func TestSequenceNumbers(t *testing.T) {
	w := newTestTree(t)
	w.must(create("/p"))
	steps := []struct {
		name string
		ops  []Op
		want string // of the last operation
	}{
		{"41 the first number is 0", []Op{sequential("/p/c-")}, "/p/c-0000000000"},
		{"42 other creates count", []Op{create("/p/a"), create("/p/b"), sequential("/p/c-")}, "/p/c-0000000003"},
		{"42 deletes do not count", []Op{remove("/p/a"), sequential("/p/c-")}, "/p/c-0000000004"},
		{"44 two in one request", []Op{sequential("/p/c-"), sequential("/p/c-")}, "/p/c-0000000006"},
		{"47 no name", []Op{sequential("/p/")}, "/p/0000000007"},
		{"in the root", []Op{sequential("/")}, "/0000000001"},
	}
	for _, step := range steps {
		if got := w.must(step.ops...).Path; got != step.want {
			t.Errorf("%s: created %q; want %q", step.name, got, step.want)
		}
	}
	w.mustReject(ErrNodeExists, Request{Ops: []Op{create("/p/b")}})
	w.mustReject(ErrNoNode, Request{Ops: []Op{sequential("/p/c-"), check("/no", -1)}})
	if got, want := w.must(sequential("/p/c-")).Path, "/p/c-0000000008"; got != want {
		t.Errorf("43 after rejected requests, created %q; want %q", got, want)
	}
	w.must(create("/q"), sequential("/q/c-"), remove("/q/c-0000000000"), remove("/q"), create("/q"))
	if got, want := w.must(sequential("/q/c-")).Path, "/q/c-0000000000"; got != want {
		t.Errorf("46 after the parent was created again, created %q; want %q", got, want)
	}
}

// ZooKeeper's own counter has 32 bits.
func TestSequenceNumbersExceed32Bits(t *testing.T) {
	tree := NewTree()
	tree.LoadNode("/p", Content{ACL: OpenACL, Czxid: 1, Mzxid: 1})
	tree.LoadCounters("/p", Counters{Creates: 1<<31 - 1, Pzxid: 7})
	if err := tree.Finish(); err != nil {
		t.Fatal(err)
	}
	b := NewBatch(tree)
	for zxid, want := range []string{"/p/lock-2147483647", "/p/lock-2147483648"} {
		b.Evaluate(&Request{Ops: []Op{sequential("/p/lock-")}}, int64(zxid+10), 0)
		if got := b.Changes()[zxid].Path; got != want {
			t.Errorf("created %q; want %q", got, want)
		}
	}
}

func TestCreateWithParents(t *testing.T) {
	deep := func(path string) Op {
		op := create(path)
		op.Parents = true
		return op
	}
	w := newTestTree(t)
	w.open(1)
	w.must(deep("/a/b/c"))
	for _, path := range []string{"/a", "/a/b"} {
		if n, ok := w.tree.Get(path); !ok || n.Kind() != Container || n.Czxid() != w.zxid || !cmp.Equal(n.ACL(), OpenACL) {
			t.Errorf("parent %q is not an open container with the same zxid: %+v", path, n)
		}
	}
	w.must(deep("/a/b/d"))
	w.mustAs(1, ephemeral("/e"))
	w.must(createWithACL("/shut", readACL...))
	long := slices.Repeat([]byte("/x"), MaxMissingParents+2)
	tests := []struct {
		name string
		op   Op
		want Code
	}{
		{"exists", deep("/a/b/c"), ErrNodeExists},
		{"relative", deep("a/b"), ErrBadArguments},
		{"empty component", deep("/n//b"), ErrBadArguments},
		{"invalid last component", deep("/n/m/."), ErrBadArguments},
		{"below an ephemeral", deep("/e/x/y"), ErrNoChildrenForEphemerals},
		{"no permission", deep("/shut/x/y"), ErrNoAuth},
		{"too many parents", deep(string(long)), ErrBadArguments},
		{"without Parents", create("/n/m"), ErrNoNode},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w.t = t
			nodes := w.tree.Len()
			w.mustReject(test.want, Request{Ops: []Op{test.op}})
			if w.tree.Len() != nodes {
				t.Errorf("a rejected create left %d znodes", w.tree.Len()-nodes)
			}
		})
	}
}

func TestDeleteAndSetChecks(t *testing.T) {
	ann := []Credential{{"digest", "ann:1"}}
	super := []Credential{{"super", ""}}
	readAndDelete := []ACL{{PermRead | PermDelete, "world", "anyone"}}
	tests := []struct {
		name    string
		session SessionID
		auth    []Credential
		op      Op
		full    bool
		want    Code
	}{
		{name: "delete", op: remove("/p/c"), want: OK},
		{name: "49 delete a missing znode", op: remove("/no"), want: ErrNoNode},
		{name: "delete below a missing znode", op: remove("/no/c"), want: ErrNoNode},
		{name: "49 delete the root", op: remove("/"), want: ErrBadArguments},
		{name: "49 delete /zookeeper", op: remove("/zookeeper"), want: ErrBadArguments},
		{name: "49 delete /zookeeper/config", op: remove("/zookeeper/config"), want: ErrBadArguments},
		{name: "delete /zookeeper/quota", op: remove("/zookeeper/quota"), want: ErrBadArguments},
		{name: "delete without a slash", op: remove("x"), want: ErrBadArguments},
		{name: "delete with a NUL", op: remove("/p\x00"), want: ErrBadArguments},
		{name: "delete with a trailing slash", op: remove("/p/"), want: ErrNoNode},
		{name: "delete in an unknown session", session: 9, op: remove("x"), want: ErrSessionExpired},
		{name: "delete with children", op: remove("/p"), want: ErrNotEmpty},
		{name: "48 wrong version before children", op: versioned(remove("/p"), 5), want: ErrBadVersion},
		{name: "delete with the right version", op: versioned(remove("/p/c"), 0), want: OK},
		{name: "51 delete without permission in the parent", op: remove("/shut/c"), want: ErrNoAuth},
		{name: "51 delete without permission in the znode", op: remove("/closed"), want: OK},
		{name: "no permission before missing", op: remove("/shut/no"), want: ErrNoAuth},
		{name: "delete with another czxid", op: Op{Kind: OpDelete, Path: "/p/c", Version: -1, Czxid: 1}, want: ErrNoNode},
		{name: "delete an own znode", session: 1, op: Op{Kind: OpDelete, Path: "/e", Version: -1, Own: true}, want: OK},
		{name: "delete another session's znode", session: 2, op: Op{Kind: OpDelete, Path: "/e", Version: -1, Own: true}, want: ErrNotOwner},
		{name: "delete an own znode without a session", op: Op{Kind: OpDelete, Path: "/p/c", Version: -1, Own: true}, want: ErrNotOwner},
		{name: "delete with a full disk", full: true, op: remove("/p/c"), want: OK},

		{name: "set", op: set("/p", "x"), want: OK},
		{name: "set a missing znode", op: set("/no", "x"), want: ErrNoNode},
		{name: "set with an invalid path", op: set("/p/", "x"), want: ErrBadArguments},
		{name: "set in an unknown session", session: 9, op: set("/p/", "x"), want: ErrSessionExpired},
		{name: "set the root", op: set("/", "x"), want: OK},
		{name: "set with the right version", op: versioned(set("/p", "x"), 0), want: OK},
		{name: "54 set with a wrong version", op: versioned(set("/p", "x"), 1), want: ErrBadVersion},
		{name: "53 set with version -2", op: versioned(set("/p", "x"), -2), want: ErrBadVersion},
		{name: "54 no permission before a wrong version", op: versioned(set("/closed", "x"), 5), want: ErrNoAuth},
		{name: "set /zookeeper/config", op: set("/zookeeper/config", "x"), want: ErrNoAuth},
		{name: "109 a super user sets /zookeeper/config", auth: super, op: set("/zookeeper/config", "x"), want: OK},
		{name: "set more data with a full disk", full: true, op: set("/p", "dd"), want: ErrFull},
		{name: "set as much data with a full disk", full: true, op: set("/p", "x"), want: OK},

		{name: "setACL", op: setACL("/p", readAndDelete...), want: OK},
		{name: "setACL of a missing znode", op: setACL("/no", readAndDelete...), want: ErrNoNode},
		{name: "setACL with an empty ACL before missing", op: setACL("/no"), want: ErrInvalidACL},
		{name: "setACL with an invalid path before the ACL", op: setACL("/no/"), want: ErrBadArguments},
		{name: "110 setACL without permission", op: setACL("/closed", readAndDelete...), want: ErrNoAuth},
		{name: "setACL with permission", auth: ann, op: setACL("/closed", readAndDelete...), want: OK},
		{name: "109 setACL by a super user", auth: super, op: setACL("/zookeeper/config", readAndDelete...), want: OK},
		{name: "55 setACL with a wrong version", op: versioned(setACL("/p", readAndDelete...), 3), want: ErrBadVersion},

		{name: "check", op: check("/p", 0), want: OK},
		{name: "check with any version", op: check("/p", -1), want: OK},
		{name: "70 check a missing znode", op: check("/no", -1), want: ErrNoNode},
		{name: "70 check without permission", op: check("/closed", -1), want: ErrNoAuth},
		{name: "check with a wrong version", op: check("/p", 1), want: ErrBadVersion},
		{name: "check with version -2", op: check("/p", -2), want: ErrBadVersion},
		{name: "check with an invalid path", op: check("p", -1), want: ErrBadArguments},

		{name: "unknown operation", op: Op{Kind: 99, Path: "/p"}, want: ErrUnimplemented},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			w.open(2)
			w.must(create("/p"), create("/p/c"), createWithACL("/closed", ACL{PermAll, "digest", "ann:1"}))
			w.must(create("/shut"), create("/shut/c"), setACL("/shut", readACL...))
			w.mustAs(1, ephemeral("/e"))
			w.batch.Full = test.full
			if code, _ := w.do(Request{Session: test.session, Auth: test.auth, Ops: []Op{test.op}}); code != test.want {
				t.Errorf("%+v = %v; want %v", test.op, code, test.want)
			}
		})
	}
}

func TestDeleteAndSetStats(t *testing.T) {
	w := newTestTree(t)
	w.must(create("/p"), create("/p/c"))
	parent, want := w.stat("/p"), w.stat("/p/c")

	want.Version, want.DataLength = 1, 4
	got := w.must(set("/p/c", "data")).Stat
	want.Mzxid, want.Mtime = w.zxid, w.now
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("52 Stat after set (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(parent, w.stat("/p")); diff != "" {
		t.Errorf("52 parent after set (-want +got):\n%s", diff)
	}

	want.Aversion = 1
	if diff := cmp.Diff(want, w.must(setACL("/p/c", readACL...)).Stat); diff != "" {
		t.Errorf("55 Stat after setACL (-want +got):\n%s", diff)
	}
	w.must(versioned(setACL("/p", OpenACL...), 0))

	w.must(remove("/p/c"))
	parent = w.stat("/p")
	if parent.NumChildren != 0 || parent.Cversion != 2 || parent.Pzxid != w.zxid {
		t.Errorf("50 parent after delete = %+v; want no children, cversion 2, pzxid %d", parent, w.zxid)
	}
}

func TestDeleteByCzxidSparesANewerZnode(t *testing.T) {
	w := newTestTree(t)
	first := w.must(create("/a")).Stat.Czxid
	w.must(remove("/a"), create("/a"))
	second := w.stat("/a").Czxid
	w.mustReject(ErrNoNode, Request{Ops: []Op{{Kind: OpDelete, Path: "/a", Version: -1, Czxid: first}}})
	w.must(Op{Kind: OpDelete, Path: "/a", Version: -1, Czxid: second})
}

// The keys must show the new counters too.
func TestRecreatedZnodeHasNewCounters(t *testing.T) {
	w := newTestTree(t)
	w.must(create("/p"), create("/p/a"), remove("/p/a"))
	if w.counters["/p"].Creates != 1 {
		t.Fatalf("counters of /p = %+v; want one create", w.counters["/p"])
	}
	w.evaluate(&Request{Ops: []Op{remove("/p")}})
	w.evaluate(&Request{Ops: []Op{create("/p")}})
	w.commit(t)
	w.compare(t)
	if c, ok := w.counters["/p"]; ok {
		t.Errorf("counters of the new /p = %+v; want none", c)
	}
	w.evaluate(&Request{Ops: []Op{create("/q"), create("/q/a"), remove("/q/a"), remove("/q")}})
	w.commit(t)
	if _, ok := w.nodes["/q"]; ok {
		t.Error("a znode created and deleted in one batch left a key")
	}
}
