package znode

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestQueueOrder(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.must(create("/l"))
	for _, name := range []string{
		"z", "_c_a-lock-0000000003", "_c_b-lock-0000000001", "k__lock__0000000002", "_c_b-lease-0000000002",
		"a", "_c_c-__READ__0000000001", "0000000000",
	} {
		w.mustAs(1, ephemeral("/l/"+name))
	}
	n, _ := w.tree.Get("/l")
	want := []string{
		"0000000000", "_c_b-lock-0000000001", "_c_c-__READ__0000000001", "_c_b-lease-0000000002", "k__lock__0000000002",
		"_c_a-lock-0000000003", "a", "z",
	}
	if diff := cmp.Diff(want, n.ChildNames()); diff != "" {
		t.Errorf("children (-want +got):\n%s", diff)
	}
	queue := []string{"_c_b-lock-0000000001", "_c_c-__READ__0000000001", "k__lock__0000000002", "_c_a-lock-0000000003"}
	var got []string
	for name, seq := range queueEntries(n) {
		if s, _ := QueueSequence(name); s != seq {
			t.Errorf("queue entry %q has number %d", name, seq)
		}
		got = append(got, name)
	}
	if diff := cmp.Diff(queue, got); diff != "" {
		t.Errorf("queue (-want +got):\n%s", diff)
	}
	for i, name := range queue {
		if at, ok := n.Position(name); !ok || at != i {
			t.Errorf("Position(%q) = %d, %v; want %d", name, at, ok, i)
		}
		c, _ := n.Child(name)
		if before := n.PreviousInQueue(c); i == 0 && before != nil || i > 0 && before.Name() != queue[i-1] {
			t.Errorf("PreviousInQueue(%q) = %v", name, before)
		}
	}
	if _, ok := n.Position("a"); ok {
		t.Error("Position finds a child that is not in the queue")
	}
	if _, ok := n.Position("_c_a-lock-0000000009"); ok {
		t.Error("Position finds a missing child")
	}
	if z, _ := n.Child("z"); n.PreviousInQueue(z).Name() != queue[3] {
		t.Errorf("before the last child is the queue entry %q; want %q", n.PreviousInQueue(z).Name(), queue[3])
	}
	for _, name := range want {
		if child, ok := n.Child(name); !ok || child.Name() != name {
			t.Errorf("Child(%q) = %v, %v", name, child, ok)
		}
	}
	if _, ok := n.Child("b"); ok {
		t.Error("Child finds a missing name")
	}
	if first := n.QueueHead(); first.Name() != queue[0] || first.seq != 1 {
		t.Errorf("QueueHead() = %q, %d", first.Name(), first.seq)
	}
	root, _ := w.tree.Get("/")
	if root.QueueHead() != nil {
		t.Error("the root has a queue entry")
	}
}

// TestNoRaceLongQueue adds 100,000 queue entries, looks up the one before each, and deletes them.
func TestNoRaceLongQueue(t *testing.T) {
	const many = 100_000
	r := newReplica()
	r.evaluate(&Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: 1}}, create("/l")}})
	entry := ephemeral("/l/_c_x-lock-")
	entry.Sequential = true
	for i := range many {
		r.evaluate(&Request{Session: 1, Ops: []Op{entry}})
		if i%1000 == 999 {
			r.commit(t)
		}
	}
	n, _ := r.tree.Get("/l")
	for i := range int64(many) {
		name := fmt.Sprintf("_c_x-lock-%010d", i)
		c, _ := n.Child(name)
		if before := n.PreviousInQueue(c); (before != nil) != (i > 0) || before != nil && before.seq != i-1 {
			t.Fatalf("PreviousInQueue(%q) = %v", name, before)
		}
	}
	for i := range many {
		r.evaluate(&Request{Session: 1, Ops: []Op{remove(fmt.Sprintf("/l/_c_x-lock-%010d", i))}})
		if i%1000 == 999 {
			r.commit(t)
			if first := n.QueueHead(); first != nil && first.seq != int64(i+1) {
				t.Fatalf("after %d entries have left, the first one is %d", i+1, first.seq)
			}
		}
	}
	if n.NumChildren() != 0 {
		t.Errorf("%d children left", n.NumChildren())
	}
}

// queueNames are names that clients give to queue entries.
var queueNames = []string{
	"x-lock-0000000001", "lock-0000000001", "x__lock__0000000002", "_c_" + someID + "-lock-0000000003",
	"_c_" + someID + "-latch-0000000004", "_c_" + someID + "-__READ__0000000005", "_c_" + someID + "-__WRIT__0000000006",
	strings.Repeat("0123456789abcdef", 2) + "__lock__0000000007", "lock--0000000008",
}

// A directory of other locks may have the name of a queue entry.
func TestKindDecidesWhetherAZnodeIsInTheQueue(t *testing.T) {
	all := func(string) bool { return true }
	none := func(string) bool { return false }
	for _, kind := range []struct {
		name   string
		op     func(path string) Op
		queues func(name string) bool
	}{
		{"ephemeral", ephemeral, all},
		{"container", container, none},
		{"a container with a child", container, none},
		{"persistent; only with kazoo's name", create, func(name string) bool { return strings.HasSuffix(name, "__lock__0000000007") }},
		{"TTL; only with a name that may be in its lock-delay", func(path string) Op { return ttl(path, 1000) }, func(name string) bool {
			return strings.HasPrefix(name, "_c_") && !strings.Contains(name, "latch")
		}},
	} {
		t.Run(kind.name, func(t *testing.T) {
			for _, name := range queueNames {
				w := newTestTree(t)
				w.open(1)
				w.open(2)
				w.must(create("/l"))
				w.mustAs(1, kind.op("/l/"+name))
				if strings.HasSuffix(kind.name, "child") {
					w.must(create("/l/" + name + "/x"))
				}
				dir, _ := w.tree.Get("/l")
				queues := kind.queues(name)
				if got := dir.QueueLen() == 1 && holds(dir, name); got != queues {
					t.Errorf("%s holds: %t; want %t", name, got, queues)
				}
				try := acquire("/l", someIDs[2])
				try[0].Node = Ephemeral
				code, _ := w.do(Request{Session: 2, Ops: try})
				if (code == ErrHeld) != queues {
					t.Errorf("beside %s, a try-acquire returns %v", name, code)
				}
			}
		})
	}
}

// TestParticipants checks that neither queue entries nor directories count as participants.
func TestParticipants(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.must(create("/b"), create("/b/dir"), container("/b/other"), ttl("/b/ttl", 1000), create("/b/ready"))
	names := []string{"0b7a", "_c_" + someID + "-lease-0000000001"}
	for _, name := range append(slices.Clone(queueNames), names...) {
		w.mustAs(1, ephemeral("/b/"+name))
	}
	dir, _ := w.tree.Get("/b")
	if got := dir.NumParticipants(); got != len(names) {
		t.Errorf("%d participants; want %d", got, len(names))
	}
	for _, name := range names {
		w.must(remove("/b/" + name))
	}
	if got := dir.NumParticipants(); got != 0 {
		t.Errorf("%d participants after all of them have left", got)
	}
}

// The test clears inQueue in all other entries. An iteration over the queue would then count none of them.
func TestPositionInALongQueueNeedsNoIteration(t *testing.T) {
	for _, further := range []bool{false, true} {
		t.Run(fmt.Sprintf("with other children: %v", further), func(t *testing.T) {
			tree, dir := NewTree(), "/l"
			tree.LoadNode(dir, Content{ACL: OpenACL})
			const many = 1000
			name := func(i int) string { return fmt.Sprintf("_c_%036d-lock-%010d", i, 2*i) }
			for i := range many {
				tree.LoadNode(Join(dir, name(i)), Content{ACL: OpenACL, Kind: Ephemeral, Owner: 1, Czxid: int64(10 + i)})
				if further {
					tree.LoadNode(fmt.Sprintf("%s/other-%010d", dir, 2*i+1), Content{ACL: OpenACL, Czxid: int64(10 + i)})
				}
			}
			tree.LoadSession(Session{ID: 1})
			if err := tree.Finish(); err != nil {
				t.Fatal(err)
			}
			n, _ := tree.Get(dir)
			if first, ok := n.QueueEntryByCzxid(10 + 700); !ok || first.Name() != name(700) {
				t.Errorf("QueueEntryByCzxid = %v, %v", first, ok)
			}
			for child := range n.Children() {
				child.inQueue = false
			}
			for i := range many {
				self, _ := n.Child(name(i))
				self.inQueue = true
				if at, ok := n.Position(name(i)); !ok || at != i {
					t.Fatalf("Position of entry %d = %d, %v", i, at, ok)
				}
				self.inQueue = false
			}
		})
	}
}

func TestNoRacePositionsInAChangingQueue(t *testing.T) {
	w := newTestTree(t)
	w.must(create("/l"))
	w.open(1)
	for i := range 3 * maxSliceItems {
		w.mustAs(1, ephemeral(fmt.Sprintf("/l/x-lock-%010d", 3*i)))
		if i > maxSliceItems/2 {
			w.must(create(fmt.Sprintf("/l/y-%010d", 3*i+1)))
		}
		if i%3 == 2 {
			w.must(Op{Kind: OpDelete, Path: fmt.Sprintf("/l/x-lock-%010d", 3*(i-1)), Version: -1})
		}
		n, _ := w.tree.Get("/l")
		at := 0
		for name := range queueEntries(n) {
			if got, ok := n.Position(name); !ok || got != at {
				t.Fatalf("after %d: Position(%q) = %d, %v; want %d", i, name, got, ok, at)
			}
			c, _ := n.Child(name)
			if got, ok := n.QueueEntryByCzxid(c.Czxid()); !ok || got != c {
				t.Fatalf("after %d: QueueEntryByCzxid of %q = %v, %v", i, name, got, ok)
			}
			at++
		}
	}
}
