package znode

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestReap(t *testing.T) {
	reap := func(path string) Request { return Request{Ops: []Op{{Kind: OpReap, Path: path}}} }
	w := newTestTree(t)
	w.must(container("/used"), container("/unused"), container("/full"), ttl("/ttl", 10), ttl("/parent", 10), create("/plain"))
	w.must(create("/used/c"), create("/full/c"), create("/parent/c"))
	w.mustReject(ErrNotEmpty, reap("/used"))
	w.must(remove("/used/c"))
	w.mustReject(ErrBadVersion, reap("/unused"))
	w.mustReject(ErrNotEmpty, reap("/full"))
	w.mustReject(ErrBadVersion, reap("/ttl"))
	w.mustReject(ErrBadVersion, reap("/plain"))
	w.mustReject(ErrNoNode, reap("/no"))

	born := w.stat("/ttl").Mtime
	if diff := cmp.Diff([]string{"/used"}, w.tree.Reapable(born+10, 9)); diff != "" {
		t.Errorf("112 reapable at the end of the TTL (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"/used", "/ttl"}, w.tree.Reapable(born+11, 9)); diff != "" {
		t.Errorf("113 reapable after the end of the TTL (-want +got):\n%s", diff)
	}
	if got := w.tree.Reapable(born+11, 1); len(got) != 1 {
		t.Errorf("Reapable with limit 1 = %v", got)
	}
	if got := w.tree.Reapable(born+11, 0); len(got) != 0 {
		t.Errorf("Reapable with limit 0 = %v", got)
	}

	w.now += 20
	w.must(set("/ttl", "again"))
	w.mustReject(ErrBadVersion, reap("/ttl"))
	if diff := cmp.Diff([]string{"/used"}, w.tree.Reapable(w.now, 9)); diff != "" {
		t.Errorf("113 reapable after a set (-want +got):\n%s", diff)
	}
	w.must(remove("/parent/c"))
	if diff := cmp.Diff([]string{"/used", "/parent"}, w.tree.Reapable(w.now, 9)); diff != "" {
		t.Errorf("reapable after the last child of an expired znode (-want +got):\n%s", diff)
	}
	if code, _ := w.do(reap("/parent")); code != OK || w.exists("/parent") {
		t.Errorf("reap of an expired znode = %v", code)
	}
	if code, _ := w.do(reap("/used")); code != OK || w.exists("/used") {
		t.Errorf("reap of an empty container = %v", code)
	}
	if got := w.stat("/").Pzxid; got != w.zxid {
		t.Errorf("114 pzxid of the parent = %d; want %d", got, w.zxid)
	}
}

func TestLongestEmptyContainerIsReapedFirst(t *testing.T) {
	w := newTestTree(t)
	w.must(container("/a"), container("/b"), create("/a/x"), create("/b/x"))
	w.must(remove("/b/x"))
	w.must(remove("/a/x"))
	if diff := cmp.Diff([]string{"/b", "/a"}, w.tree.Reapable(w.now, 9)); diff != "" {
		t.Errorf("containers, longest empty first (-want +got):\n%s", diff)
	}
}
