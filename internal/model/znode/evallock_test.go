package znode

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

const someID = "01234567-89ab-cdef-0123-456789abcdef"

// acquire returns the operations of a try-acquire.
func acquire(dir, id string) []Op {
	entry := ephemeral(dir + "/_c_" + id + "-lock-")
	entry.Sequential, entry.Parents, entry.Protected = true, true, id
	return []Op{{Kind: OpCheckFree, Path: dir, Protected: id}, entry}
}

func TestTryAcquire(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	first := w.mustAs(1, acquire("/l", someID)...)
	if want := "/l/_c_" + someID + "-lock-0000000000"; first.Path != want || first.Repeated {
		t.Fatalf("first acquire = %+v; want %q", first, want)
	}

	other := "f" + someID[1:]
	held := w.mustReject(ErrHeld, Request{Session: 2, Ops: acquire("/l", other)})
	if held.Path != first.Path || held.Stat.EphemeralOwner != 1 || held.Stat.Czxid != first.Stat.Czxid {
		t.Errorf("held by %+v; want %+v", held, first)
	}
	w.mustReject(ErrHeld, Request{Session: 1, Ops: acquire("/l", other)})

	again := w.mustAs(1, acquire("/l", someID)...)
	if !again.Repeated || again.Path != first.Path || again.Stat.Czxid != first.Stat.Czxid {
		t.Errorf("repeated acquire = %+v; want the first znode %+v", again, first)
	}
	if n := w.stat("/l").NumChildren; n != 1 {
		t.Errorf("a repeated acquire left %d queue entries", n)
	}
	// The id counts only within a session.
	w.mustReject(ErrHeld, Request{Session: 2, Ops: acquire("/l", someID)})

	w.must(remove(first.Path))
	if got := w.mustAs(2, acquire("/l", other)...); got.Repeated {
		t.Errorf("acquire of the free lock = %+v", got)
	}
	w.must(create("/quiet"), create("/quiet/reader-0000000001"))
	w.must(Op{Kind: OpCheckFree, Path: "/quiet"})
	w.must(createWithACL("/shut", ACL{PermAll, "digest", "ann:1"}))
	w.mustReject(ErrNoAuth, Request{Ops: []Op{{Kind: OpCheckFree, Path: "/shut"}}})
	w.mustReject(ErrBadArguments, Request{Ops: []Op{{Kind: OpCheckFree, Path: "/x/"}}})
	w.mustReject(ErrSessionExpired, Request{Session: 9, Ops: []Op{{Kind: OpCheckFree, Path: "/x"}}})
}

func TestTryAcquireSeesEarlierRequestsOfTheBatch(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	other := "f" + someID[1:]
	steps := []struct {
		name    string
		session SessionID
		ops     []Op
		want    Code
	}{
		{"first", 1, acquire("/l", someID), OK},
		{"held by the same batch", 2, acquire("/l", other), ErrHeld},
		{"repeated in the same batch", 1, acquire("/l", someID), OK},
		{"release", 1, []Op{remove("/l/_c_" + someID + "-lock-0000000000")}, OK},
		{"free again", 2, acquire("/l", other), OK},
	}
	for _, step := range steps {
		if code := w.evaluate(&Request{Session: step.session, Ops: step.ops}); code != step.want {
			t.Errorf("%s = %v; want %v", step.name, code, step.want)
		}
	}
	effects := w.commit(t)
	w.compare(t)
	for i, e := range effects {
		if e.Result.Code == ErrHeld && e.Result.Path != "/l/_c_"+someID+"-lock-0000000000" {
			t.Errorf("change %d: held by %q; want the holder at that moment", i, e.Result.Path)
		}
	}
}

// The session may be opened by the same request. A repeated request creates no znodes.
func TestRequestCreatesSeveralZnodesUnderOneID(t *testing.T) {
	w := newTestTree(t)
	ops := func(id SessionID) []Op {
		second := ephemeral("/l/k__lock__")
		second.Sequential, second.Protected = true, someID
		return append(acquire("/l", someID), second)
	}
	open := Op{Kind: OpOpenSession, Session: Session{ID: 3, OneShot: true}}
	code, results := w.do(Request{Ops: append([]Op{open}, ops(3)...)})
	if code != OK || results[2].Path != "/l/_c_"+someID+"-lock-0000000000" || results[3].Path != "/l/k__lock__0000000001" {
		t.Fatalf("one-shot acquire = %v, %+v", code, results)
	}
	if owner := results[3].Stat.EphemeralOwner; owner != 3 {
		t.Errorf("owner = %d; want the session opened in the request", owner)
	}
	code, results = w.do(Request{Session: 3, Ops: ops(3)})
	if code != OK || !results[1].Repeated || !results[2].Repeated || w.stat("/l").NumChildren != 2 {
		t.Errorf("repeated request = %v, %+v", code, results)
	}
	existing := w.mustReject(ErrSessionExists, Request{Ops: append([]Op{open}, ops(3)...)})
	if existing.Session.ID != 3 || !existing.Session.OneShot {
		t.Errorf("rejected with session %+v; want the one that exists", existing.Session)
	}
}

func TestFenceOnlyGrows(t *testing.T) {
	w := newTestTree(t)
	raise := func(token int64) Op { return Op{Kind: OpFence, Path: "db", Czxid: token} }
	tests := []struct {
		name  string
		token int64
		want  Code
		after int64
	}{
		{"first", 5, OK, 5},
		{"equal", 5, OK, 5},
		{"lower", 4, ErrStaleToken, 5},
		{"higher", 9, OK, 9},
		{"zero", 0, ErrBadArguments, 9},
		{"negative", -3, ErrBadArguments, 9},
	}
	for _, test := range tests {
		code, results := w.do(Request{Ops: []Op{raise(test.token)}})
		if code != test.want {
			t.Errorf("%s: fence %d = %v; want %v", test.name, test.token, code, test.want)
		}
		if code != ErrBadArguments && results[0].Token != test.after {
			t.Errorf("%s: the result has token %d; want %d", test.name, results[0].Token, test.after)
		}
		if got, _ := w.tree.Fence("db"); got != test.after {
			t.Errorf("%s: the fence has token %d; want %d", test.name, got, test.after)
		}
	}
	w.mustReject(ErrBadArguments, Request{Ops: []Op{{Kind: OpFence, Czxid: 1}}})
	// A rejected request restores the fences, whether the batch had raised them before or not.
	w.evaluate(&Request{Ops: []Op{raise(20)}})
	w.evaluate(&Request{Ops: []Op{raise(21), raise(22), {Kind: OpFence, Path: "new", Czxid: 1}, check("/no", -1)}})
	w.commit(t)
	w.compare(t)
	if got, _ := w.tree.Fence("db"); got != 20 || len(w.tree.fences) != 1 {
		t.Errorf("fence after a rejected request = %d of %d; want 20 of 1", got, len(w.tree.fences))
	}
}

// No writer can pass the reader, and the readers behind it also get the lock.
func TestDowngradedReaderTakesTheWritersPlace(t *testing.T) {
	const writer, reader = "/l/_c_" + someID + "-__WRIT__0000000000", "/l/_c_" + someID + "-__READ__0000000000"
	for _, aliases := range []bool{false, true} {
		w := newTestTree(t)
		w.open(1)
		w.open(2)
		w.must(create("/l"))
		op := ephemeral("/l/_c_" + someID + "-__WRIT__")
		op.Sequential, op.Protected, op.KazooAlias = true, someID, aliases
		made := w.mustAs(1, op)
		for _, stem := range []string{"/l/b-__READ__", "/l/c-__WRIT__"} {
			op := ephemeral(stem)
			op.Sequential = true
			w.mustAs(2, op)
		}
		down := Op{Kind: OpDowngrade, Path: writer, Czxid: made.Stat.Czxid}
		w.mustReject(ErrNotOwner, Request{Session: 2, Ops: []Op{down}})
		down.Czxid++
		w.mustReject(ErrNoNode, Request{Session: 1, Ops: []Op{down}})
		down.Czxid--
		if got := w.mustAs(1, down); got.Path != reader || got.Stat.Czxid != made.Stat.Czxid || got.Stat.Mzxid <= made.Stat.Mzxid {
			t.Fatalf("downgrade = %+v", got)
		}
		dir, _ := w.tree.Get("/l")
		want := 2
		if n := len(holdersOf(dir)); n != want || !holds(dir, "_c_"+someID+"-__READ__0000000000") || w.exists(writer) {
			t.Errorf("aliases %v: %d holders; want %d", aliases, n, want)
		}
		if aliases {
			w.stat("/l/k0123456789abcdef0123456789abcdef__rlock__0000000001")
			w.stat("/l/_c_" + someID + "-rd-lock-0000000002")
		}
		w.mustAs(1, remove(reader))
		if want := 2; dir.NumChildren() != want {
			t.Errorf("aliases %v: %q are left; want %d", aliases, dir.ChildNames(), want)
		}
	}
}

func TestCheckHolder(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	one := w.mustAs(1, acquire("/l", "u")...)
	two := w.mustAs(1, acquire("/l", "v")[1:]...)
	held := func(token int64) Op { return Op{Kind: OpCheckHolder, Path: "/l", Czxid: token} }
	w.must(held(one.Stat.Czxid), set("/l", "x"))
	if r := w.mustReject(ErrNotHolder, Request{Ops: []Op{held(two.Stat.Czxid), set("/l", "y")}}); r.Path != one.Path {
		t.Errorf("the rejection names %q; want %q", r.Path, one.Path)
	}
	w.mustReject(ErrNotHolder, Request{Ops: []Op{{Kind: OpCheckHolder, Path: "/none", Czxid: 5}}})
	w.mustReject(ErrBadArguments, Request{Ops: []Op{{Kind: OpCheckHolder, Path: "/l"}}})
	w.mustAs(1, remove(one.Path))
	w.must(held(two.Stat.Czxid))
}

// Many readers and nested names make the tree and the batch use the queue's indexes.
func TestNoRaceCheckHolderAmongReadersAndNestedNames(t *testing.T) {
	const many = 2 * maxSliceItems
	for _, nestedBefore := range []int{0, 1, 2} { // how many entries join before the names
		w := newTestTree(t)
		w.open(1)
		w.must(create("/l"))
		var paths []string
		var tokens []int64
		for i, stem := range append(slices.Repeat([]string{"r-__READ__"}, many), "w-__WRIT__", "r-__READ__") {
			for n := 0; i == nestedBefore && n < many; n++ {
				w.must(create(fmt.Sprintf("/l/order-%010d", 2*n)))
			}
			entry := ephemeral("/l/" + stem)
			entry.Sequential = true
			r := w.mustAs(1, entry)
			paths, tokens = append(paths, r.Path), append(tokens, r.Stat.Czxid)
		}
		held := func(i int) Op { return Op{Kind: OpCheckHolder, Path: "/l", Czxid: tokens[i]} }
		dir, _ := w.tree.Get("/l")
		for i, path := range paths {
			if head := dir.QueueHead(); head.Path() != path || len(slices.Collect(dir.Queue())) != len(paths)-i {
				t.Fatalf("after %d entries have left, the queue begins with %s; want %s", i, head.Path(), path)
			}
			w.must(held(i))
			if i < many {
				w.must(held(many - 1))
				w.mustReject(ErrNotHolder, Request{Ops: []Op{held(many)}})
			}
			if i <= many {
				w.mustReject(ErrNotHolder, Request{Ops: []Op{held(many + 1)}})
			}
			w.mustReject(ErrNotHolder, Request{Session: 1, Ops: []Op{remove(path), held(i)}})
			if i == many {
				w.mustAs(1, remove(path), held(many+1)) // the tree still has the writer
			} else {
				w.mustAs(1, remove(path))
			}
		}
	}
}

// ZooKeeper clients can choose their sequence numbers, and one transaction gives several entries one token.
func TestCheckHolderAmongReadersInAnyOrder(t *testing.T) {
	for outOfOrder := range 4 {
		w := newTestTree(t)
		w.open(1)
		w.must(create("/l"))
		random := rand.New(rand.NewPCG(1, uint64(outOfOrder)))
		numbers := random.Perm(1000)[:2*maxSliceItems]
		slices.Sort(numbers[:len(numbers)-outOfOrder])
		for len(numbers) > 0 {
			var ops []Op
			for range min(len(numbers), 1+random.IntN(2)) {
				stem := "r-__READ__"
				if numbers[0] > 900 {
					stem = "w-__WRIT__"
				}
				ops, numbers = append(ops, ephemeral(fmt.Sprintf("/l/%s%010d", stem, numbers[0]))), numbers[1:]
			}
			w.mustAs(1, ops...)
		}
		dir, _ := w.tree.Get("/l")
		holders := map[int64]bool{}
		for n := range dir.Queue() {
			holders[n.Czxid()] = holders[n.Czxid()] || !n.IsWaiting()
		}
		holders[1<<40] = false
		for token, want := range holders {
			if code, _ := w.do(Request{Ops: []Op{{Kind: OpCheckHolder, Path: "/l", Czxid: token}}}); (code == OK) != want {
				t.Fatalf("with %d entries out of order, the check of token %d returns %v; holds: %t", outOfOrder, token, code, want)
			}
		}
	}
}

func TestLockDelayOnlyAfterAnExpiredHolder(t *testing.T) {
	for _, aliases := range []bool{false, true} {
		w := newTestTree(t)
		w.open(1)
		w.open(2)
		op := Op{Kind: OpCreate, Path: "/l/_c_" + someID + "-lock-", Data: []byte("d"), ACL: OpenACL, Node: Ephemeral, Sequential: true, Parents: true, Protected: someID, LockDelay: 50, KazooAlias: aliases}
		one := w.mustAs(1, op)
		waits := op
		waits.Path, waits.Protected, waits.KazooAlias = "/l/x-lock-", "", false
		two := w.mustAs(2, waits)
		if !w.batch.Expire(1, w.zxid+1, w.now) {
			t.Fatal("the session did not expire")
		}
		w.zxid++
		w.commit(t)
		w.compare(t)
		dir, _ := w.tree.Get("/l")
		n, ok := w.tree.Get(one.Path)
		if !ok || n.Owner() != 0 || n.Kind() != TTL || n.Stat().EphemeralOwner != 0 || !holds(dir, n.Name()) {
			t.Fatalf("aliases %v: the holder's znode was deleted", aliases)
		}
		w.mustReject(ErrNotHolder, Request{Ops: []Op{{Kind: OpCheckHolder, Path: "/l", Czxid: one.Stat.Czxid}}})
		reap := Op{Kind: OpReap, Path: one.Path}
		w.mustReject(ErrBadVersion, Request{Ops: []Op{reap}})
		w.now += 60
		if got := w.tree.Reapable(w.now, 10); !slices.Contains(got, one.Path) {
			t.Errorf("reapable: %q; want %q among them", got, one.Path)
		}
		w.must(reap)
		_, name := Split(two.Path)
		if !holds(dir, name) || dir.NumChildren() != 1 {
			t.Errorf("aliases %v: %q are left", aliases, dir.ChildNames())
		}
		// Waiters leave at once, and so do holders that close their session.
		w.mustAs(2, Op{Kind: OpCloseSession})
		if dir.NumChildren() != 0 {
			t.Errorf("%q are left", dir.ChildNames())
		}
	}
}

func TestFenceOfThePreviousBatchCounts(t *testing.T) {
	w := newTestTree(t)
	w.evaluate(&Request{Ops: []Op{{Kind: OpFence, Path: "f", Czxid: 9}}})
	next := NewBatch(w.tree)
	next.SetPrevious(w.batch)
	if code, _ := next.Evaluate(&Request{Ops: []Op{{Kind: OpFence, Path: "f", Czxid: 8}}}, w.zxid+1, w.now); code != ErrStaleToken {
		t.Errorf("a lower token gets %v; want %v", code, ErrStaleToken)
	}
}
