package znode

import "testing"

// acquireWithAlias returns the operations of a try-acquire with compat=all.
func acquireWithAlias(dir, id string) []Op {
	ops := acquire(dir, id)
	ops[1].Path, ops[1].KazooAlias = dir+"/_c_"+id+"-lock-", true
	return ops
}

const (
	mainPath  = "/l/_c_" + someID + "-lock-0000000000"
	aliasPath = "/l/k0123456789abcdef0123456789abcdef__lock__0000000001"
)

func TestLockIsCreatedWithAlias(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	made := w.mustAs(1, acquireWithAlias("/l", someID)...)
	one, two := w.stat(mainPath), w.stat(aliasPath)
	if made.Path != mainPath || two.EphemeralOwner != 1 || two.Czxid != one.Czxid || two.DataLength != one.DataLength {
		t.Fatalf("created %+v, and the alias %+v", made, two)
	}
	dir, _ := w.tree.Get("/l")
	if first := dir.QueueHead(); dir.QueueLen() != 1 || first.Path() != mainPath {
		t.Errorf("%d queue entries, the first is %q; want only the lock's", dir.QueueLen(), first.Path())
	}
	held := w.mustReject(ErrHeld, Request{Session: 2, Ops: acquire("/l", "f"+someID[1:])})
	if held.Path != mainPath {
		t.Errorf("held by %q; want the main name", held.Path)
	}
	if again := w.mustAs(1, acquireWithAlias("/l", someID)...); !again.Repeated || w.stat("/l").NumChildren != 2 {
		t.Errorf("repeated create = %+v", again)
	}
	if next := w.mustAs(2, sequential("/l/n-")); next.Path != "/l/n-0000000002" {
		t.Errorf("next sequential znode is %q; want number 2", next.Path)
	}
}

func TestLockIsDeletedWithItsAliases(t *testing.T) {
	tests := []struct {
		name string
		by   SessionID
		ops  []Op
	}{
		{"the session deletes the main name", 1, []Op{remove(mainPath)}},
		{"the session deletes the alias", 1, []Op{remove(aliasPath)}},
		{"another session deletes the main name", 2, []Op{remove(mainPath)}},
		{"another session deletes the alias", 2, []Op{remove(aliasPath)}},
		{"one request deletes both", 1, []Op{remove(mainPath), remove(aliasPath)}},
		{"one request deletes both, the alias first", 2, []Op{remove(aliasPath), remove(mainPath)}},
		{"the session is closed", 1, []Op{{Kind: OpCloseSession}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			w.open(2)
			w.mustAs(1, acquireWithAlias("/l", someID)...)
			w.mustAs(test.by, test.ops...)
			if w.exists(mainPath) || w.exists(aliasPath) || w.tree.EphemeralCount() != 0 {
				t.Error("a znode of the lock is left")
			}
		})
	}
	t.Run("a rejected request deletes neither", func(t *testing.T) {
		w := newTestTree(t)
		w.open(1)
		w.mustAs(1, acquireWithAlias("/l", someID)...)
		w.mustReject(ErrNoNode, Request{Session: 1, Ops: []Op{remove(mainPath), remove("/none")}})
		if !w.exists(mainPath) || !w.exists(aliasPath) {
			t.Error("a znode of the lock is missing")
		}
		w.mustReject(ErrNoNode, Request{Session: 1, Ops: []Op{remove(mainPath), remove(mainPath)}})
	})
	t.Run("both changes have the reason", func(t *testing.T) {
		w := newTestTree(t)
		w.open(1)
		w.mustAs(1, acquireWithAlias("/l", someID)...)
		op := remove(aliasPath)
		op.Note = "maintenance"
		w.evaluate(&Request{Ops: []Op{op}})
		for _, c := range w.batch.Changes() {
			if c.Note != op.Note || c.SideEffect != (c.Path == mainPath) {
				t.Errorf("%+v", c)
			}
		}
		w.commit(t)
	})
}

func TestUnrelatedZnodesAreNotAliases(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	w.must(create("/l"))
	w.mustAs(1, ephemeral(mainPath))
	w.mustAs(1, ephemeral(aliasPath))
	w.mustAs(2, remove(aliasPath))
	if !w.exists(mainPath) {
		t.Error("deleted a znode that an earlier request had created")
	}
	plain := acquire("/p", someID)
	w.mustAs(1, plain...)
	w.mustReject(ErrNodeExists, Request{Session: 1, Ops: acquireWithAlias("/p", someID)})

	bad := func(change func(op *Op)) {
		t.Helper()
		ops := acquireWithAlias("/q", "f"+someID[1:])
		change(&ops[1])
		w.mustReject(ErrBadArguments, Request{Session: 1, Ops: ops})
	}
	bad(func(op *Op) { op.Protected = "short" })
	bad(func(op *Op) { op.Sequential = false })
	bad(func(op *Op) { op.Path = "/q/n-" })
	bad(func(op *Op) { op.Protected = "F" + someID[1:]; op.Path = "/q/_c_" + op.Protected + "-lock-" })
	w.must(create("/r"))
	w.must(create("/r/k0123456789abcdef0123456789abcdef__lock__0000000002"))
	w.mustReject(ErrNodeExists, Request{Session: 1, Ops: acquireWithAlias("/r", someID)})
}
