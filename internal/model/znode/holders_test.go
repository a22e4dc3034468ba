package znode

import (
	"slices"
	"strings"
	"testing"
)

// A lockQueue is the queue of a lock, with the entries that hold the lock.
type lockQueue struct {
	All, Hold []string
}

// queuesByRule returns the queues in a tree. It finds the holders by the rule itself: the first entry,
// and readers without a writer ahead.
func queuesByRule(t *Tree) map[string]lockQueue {
	queues := map[string]lockQueue{}
	for n := range t.All() {
		var q lockQueue
		free := true
		for name := range queueEntries(n) {
			if shared := strings.Contains(name, "__READ__") || strings.Contains(name, "__rlock__"); len(q.All) == 0 || shared && free {
				q.Hold = append(q.Hold, name)
				free = free && shared
			} else if !shared {
				free = false
			}
			q.All = append(q.All, name)
		}
		if len(q.All) > 0 {
			queues[n.Path()] = q
		}
	}
	return queues
}

// batchQueues returns the queues as the batch leaves them.
func (r *replica) batchQueues() map[string]lockQueue {
	paths := map[string]bool{}
	for n := range r.tree.All() {
		paths[n.Path()] = true
	}
	for path := range r.batch.nodes {
		paths[path] = true
	}
	queues := map[string]lockQueue{}
	for path := range paths {
		dir := r.batch.find(path)
		if dir == nil {
			continue
		}
		var q lockQueue
		var list []*batchNode
		for n := range r.batch.queue(dir) {
			list = append(list, n)
		}
		for _, n := range list {
			q.All = append(q.All, n.name())
			if r.batch.holds(dir, n) {
				q.Hold = append(q.Hold, n.name())
			}
		}
		if len(q.All) > 0 {
			queues[path] = q
		}
	}
	return queues
}

// holdersOf returns the last digit of each holder's sequence number.
func holdersOf(n *Node) (names []string) {
	for h := range n.Holders() {
		names = append(names, h.Name()[len(h.Name())-1:])
	}
	return names
}

func TestHolders(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.must(create("/l"))
	for i, stem := range []string{"a-__READ__", "b-__READ__", "c-__WRIT__", "d-__READ__", "e-__READ__", "f-lock-", "g__rlock__"} {
		op := ephemeral("/l/" + stem)
		op.Sequential = true
		if made := w.mustAs(1, op); !strings.HasSuffix(made.Path, string(rune('0'+i))) {
			t.Fatalf("created %q", made.Path)
		}
	}
	dir, _ := w.tree.Get("/l")
	leave := func(name, want string) {
		t.Helper()
		gone, _ := w.tree.Get("/l/" + name)
		w.mustAs(1, remove("/l/"+name))
		if got := strings.Join(holdersOf(dir), ""); got != want {
			t.Fatalf("without %q, the holders are %q; want %q", name, got, want)
		}
		for name := range queueEntries(dir) {
			want := slices.Contains(holdersOf(dir), name[len(name)-1:])
			if got := holds(dir, name); got != want {
				t.Errorf("Holds(%q) = %v; want %v", name, got, want)
			}
		}
		for h := range dir.HoldersAfter(gone) {
			if !holds(dir, h.Name()) || bySequence(h, gone) {
				t.Errorf("HoldersAfter(%q) yields %q", gone.Name(), h.Name())
			}
		}
	}
	if got := strings.Join(holdersOf(dir), ""); got != "01" {
		t.Fatalf("the first holders are %q; want 0 and 1", got)
	}
	if first := dir.firstExclusive(); first == nil || first.Name() != "c-__WRIT__0000000002" || dir.queueLen-dir.numShared != 2 {
		t.Errorf("the first of %d exclusive entries is %v", dir.queueLen-dir.numShared, first)
	}
	leave("a-__READ__0000000000", "1")
	leave("b-__READ__0000000001", "2")
	leave("e-__READ__0000000004", "2")
	leave("c-__WRIT__0000000002", "3")
	leave("f-lock-0000000005", "36")
	leave("d-__READ__0000000003", "6")
	leave("g__rlock__0000000006", "")
}
