package znode

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

func uuidOf(i int) string { return fmt.Sprintf("00000000-0000-0000-0000-%012x", i) }

func openAs(id SessionID, protocol Protocol) Op {
	return Op{Kind: OpOpenSession, Session: Session{ID: id, Protocol: protocol}}
}

// join returns the create of a queue entry of the lock /l.
func join(stem string) Op {
	return Op{Kind: OpCreate, Path: "/l/" + stem, Node: Ephemeral, Sequential: true, Parents: true, ACL: OpenACL, Data: []byte("d")}
}

func joinAsCurator(i int, infix string) Op { return join("_c_" + uuidOf(i) + infix) }
func joinAsKazoo(i int, infix string) Op   { return join(fmt.Sprintf("%032x%s", i, infix)) }

// newMixedTree returns a tree with a Lockkeeper client's session 1 and a ZooKeeper client's session 2.
func newMixedTree(t *testing.T) testTree {
	t.Helper()
	w := newTestTree(t)
	w.open(1)
	w.must(openAs(2, ZooKeeper))
	return w
}

func TestLeaderAddsAliasesForClientsThatNeedThem(t *testing.T) {
	goZooKeeper := join(fmt.Sprintf("_c_%032x-lock-", 2))
	for _, test := range []struct {
		name    string
		session SessionID // of the first entry
		infix   string
		second  Op
		aliases int
	}{
		{"kazoo behind a mutex", 1, "-lock-", joinAsKazoo(2, "__lock__"), 1},
		{"kazoo behind a reader", 1, "-__READ__", joinAsKazoo(2, "__lock__"), 2},
		{"kazoo's reader behind a writer", 1, "-__WRIT__", joinAsKazoo(2, "__rlock__"), 2},
		{"Curator's mutex behind a reader", 1, "-__READ__", joinAsCurator(2, "-lock-"), 2},
		{"Curator's mutex behind a writer", 1, "-__WRIT__", joinAsCurator(2, "-lock-"), 2},
		{"Curator's mutex behind a mutex", 1, "-lock-", joinAsCurator(2, "-lock-"), 0},
		{"Curator's writer behind a reader", 1, "-__READ__", joinAsCurator(2, "-__WRIT__"), 0},
		{"go-zookeeper behind a writer", 1, "-__WRIT__", goZooKeeper, 0},
		{"another znode behind a mutex", 1, "-lock-", join("n-"), 0},
		{"kazoo behind a latch", 1, "-latch-", joinAsKazoo(2, "__lock__"), 0},
		{"kazoo behind Curator's mutex", 2, "-lock-", joinAsKazoo(2, "__lock__"), 0},
		{"Curator's mutex behind Curator's writer", 2, "-__WRIT__", joinAsCurator(2, "-lock-"), 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newMixedTree(t)
			first := w.mustAs(test.session, joinAsCurator(1, test.infix))
			second := w.mustAs(2, test.second)
			if got := int(w.stat("/l").NumChildren) - 2; got != test.aliases {
				t.Errorf("%d aliases; want %d", got, test.aliases)
			}
			if want := appendSequence(test.second.Path, int64(test.aliases)+1); second.Path != want {
				t.Errorf("the second znode is %s; want %s", second.Path, want)
			}
			w.mustAs(test.session, remove(first.Path))
			if got := w.stat("/l").NumChildren; got != 1 {
				t.Errorf("%d znodes after the release; want only the second", got)
			}
		})
	}
}

// A leader of an earlier version has let a client join without aliases. The next client must not rely on that one.
func TestAliasesAheadOfAClientThatJoinedWithoutThem(t *testing.T) {
	for name, joinAs := range map[string]func(int) Op{
		"kazoo":   func(i int) Op { return joinAsKazoo(i, "__lock__") },
		"Curator": func(i int) Op { return joinAsCurator(i, "-lock-") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newMixedTree(t)
			w.mustAs(1, joinAsCurator(1, "-__WRIT__"))
			early := joinAs(2)
			early.Path, early.Sequential = appendSequence(early.Path, 1), false // this leader then adds no aliases either
			w.mustAs(2, early)
			if got := w.stat("/l").NumChildren; got != 2 {
				t.Fatalf("%d znodes; want no aliases yet", got)
			}
			w.mustAs(2, joinAs(3))
			if got := w.stat("/l").NumChildren; got != 5 {
				t.Errorf("%d znodes; want three entries, and the writer's two aliases", got)
			}
		})
	}
}

func TestNoLimitRefusesAliases(t *testing.T) {
	w := newTestTree(t)
	w.batch.EnforceQuota, w.batch.MaxBytes = true, 100_000
	w.batch.SetAccountShare(50)
	limits := create("/zookeeper/quota/l/zookeeper_limits")
	limits.Data, limits.Parents = []byte("count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3"), true
	w.must(create("/l"), limits, create("/zookeeper/quota/l/zookeeper_stats"))
	writer := joinAsCurator(1, "-__WRIT__")
	writer.Data = make([]byte, 40_000)
	for _, r := range []Request{
		{Auth: allNames("holder"), Ops: []Op{openAs(1, UnknownProtocol), writer}},
		{Auth: allNames("kazoo"), Ops: []Op{openAs(2, ZooKeeper), joinAsKazoo(2, "__lock__")}},
	} {
		if code, _ := w.do(r); code != OK {
			t.Fatalf("%s: %v", accountOf(r.Auth), code)
		}
	}
	if holder, kazoo := w.tree.uses["holder"].bytes, w.tree.uses["kazoo"].bytes; holder < 120_000 || kazoo > 10_000 {
		t.Errorf("the holder's account has %d bytes, and kazoo's %d; want both aliases in the holder's", holder, kazoo)
	}
}

func TestRejectedCreateAddsNoAliases(t *testing.T) {
	w := newMixedTree(t)
	w.mustAs(1, joinAsCurator(1, "-lock-"))
	kazoo := joinAsKazoo(2, "__lock__")
	kazoo.Parents = false
	w.mustReject(ErrNoNode, Request{Session: 2, Ops: []Op{kazoo, remove("/none")}})
	w.must(container(appendSequence(kazoo.Path, 3))) // the path behind the alias
	w.mustReject(ErrNodeExists, Request{Session: 2, Ops: []Op{kazoo}})
	if got := w.stat("/l").NumChildren; got != 2 {
		t.Errorf("%d znodes; want the holder and the container", got)
	}
}

// kazoo waits behind 10,000 entries, in whatever order they leave, and no request adds much to its batch.
func TestNoRaceAliasesInALongQueue(t *testing.T) {
	const entries = 10_000
	for _, infix := range []string{"-lock-", "-__READ__"} {
		for _, order := range []string{"first to last", "last to first"} {
			t.Run(infix+" "+order, func(t *testing.T) {
				w := newMixedTree(t)
				var paths []string
				for i := range entries {
					op := joinAsCurator(i, infix)
					w.evaluate(&Request{Session: 1, Ops: []Op{op}})
					paths = append(paths, appendSequence(op.Path, int64(i)))
				}
				w.commit(t)
				send := func(session SessionID, op Op, maxBytes, maxRead int) {
					t.Helper()
					code := w.evaluate(&Request{Session: session, Ops: []Op{op}})
					if size, read := w.batch.Size(), len(w.batch.nodeList); code != OK || size > maxBytes || read > maxRead {
						t.Fatalf("%s: %v, with %d bytes and %d znodes in the batch", op.Path, code, size, read)
					}
					w.commit(t)
				}
				send(2, joinAsKazoo(0, "__lock__"), aliasBytes+4096, 2000)
				if order == "last to first" {
					slices.Reverse(paths)
				}
				dir, _ := w.tree.Get("/l")
				for i, path := range paths {
					if dir.NumChildren() == dir.QueueLen() {
						t.Fatalf("no alias is left after %d entries have left", i)
					}
					send(1, remove(path), 4096, 10)
				}
				if dir.NumChildren() != 1 {
					t.Errorf("%d znodes are left; want only kazoo's", dir.NumChildren())
				}
			})
		}
	}
}

// A zooKeeperRecipe has the rule by which a ZooKeeper client waits, and the native entries that it must wait for.
type zooKeeperRecipe struct {
	sees     *regexp.Regexp // it waits for znodes with such a name and a smaller number
	excludes *regexp.Regexp
}

var (
	anyEntry       = regexp.MustCompile(`.`)
	exclusiveEntry = regexp.MustCompile(`(-lock-|__WRIT__)\d+$`)
	kazooLock      = zooKeeperRecipe{regexp.MustCompile(`__lock__\d+$`), exclusiveEntry} // also its ReadLock
	kazooWriteLock = zooKeeperRecipe{regexp.MustCompile(`__r?lock__\d+$`), anyEntry}
	curatorMutex   = zooKeeperRecipe{regexp.MustCompile(`lock-\d+$`), anyEntry}
)

// checkAliases checks that each alias has its entry, and that each ZooKeeper client sees a znode of a native entry ahead
// if it must wait for one. neverHeld collects the waiters of expired sessions, which no client needs to wait for.
func checkAliases(t *rapid.T, tree *Tree, neverHeld map[*Node]bool) {
	dir, ok := tree.Get("/l")
	if !ok {
		return
	}
	entryOf := map[*Node]*Node{} // for native znodes; without those that a session's close is about to delete
	for n := range dir.Children() {
		if s, open := tree.Session(n.owner); n.owner != 0 && (!open || s.FromZooKeeper()) {
			neverHeld[n] = neverHeld[n] || n.IsWaiting()
			continue
		}
		if entryOf[n], ok = dir.QueueEntryByCzxid(n.czxid); !ok {
			t.Fatalf("%s has no entry: %q", n.path, dir.ChildNames())
		}
	}
	for client := range dir.Queue() {
		var recipes []zooKeeperRecipe
		switch name := client.Name(); {
		case client.native:
		case strings.Contains(name, "lock__"):
			recipes = []zooKeeperRecipe{kazooLock, kazooWriteLock}
		case strings.Contains(name, "lock-"):
			recipes = []zooKeeperRecipe{curatorMutex}
		}
		for _, r := range recipes {
			waits, mustWait := false, false
			for n, entry := range entryOf {
				sees := n.seq < client.seq && r.sees.MatchString(n.Name())
				if sees && !entry.IsAheadOf(client) {
					t.Fatalf("%s waits for %s, which waits for it", client.path, entry.path)
				}
				waits = waits || sees
				mustWait = mustWait || n == entry && !neverHeld[n] && n.IsAheadOf(client) && r.excludes.MatchString(n.Name())
			}
			for n := range dir.Children() {
				if _, open := tree.Session(n.owner); !open && n.owner != 0 && n.seq < client.seq && r.sees.MatchString(n.Name()) {
					waits = true // for a closing session
				}
			}
			if mustWait && !waits {
				t.Fatalf("%s, which looks for %s, does not wait: %q", client.path, r.sees, dir.ChildNames())
			}
		}
	}
}

// Entries join and end in all ways. Large data makes the queue count as long. One tree shows each request at once, the
// other one lags behind by up to two batches.
func TestZooKeeperClientsNeverOvertakeNativeEntries(t *testing.T) {
	large := make([]byte, aliasBytes)
	rapid.Check(t, func(t *rapid.T) {
		plain, pipelined := newReplica(), &pipelinedReplica{replica: newReplica()}
		pipelined.previous = NewBatch(pipelined.tree)
		limit := rapid.SampledFrom([]int{0, 0, 2}).Draw(t, "close limit")
		plain.batch.CloseLimit, pipelined.batch.CloseLimit, pipelined.previous.CloseLimit = limit, limit, limit
		data := large[:rapid.SampledFrom([]int{0, aliasBytes, aliasBytes}).Draw(t, "bytes")]
		send := func(session SessionID, ops ...Op) {
			r := &Request{Session: session, Ops: ops}
			if want, got := plain.evaluate(r), pipelined.evaluate(r); got != want {
				t.Fatalf("%v with the previous batches applied, %v without", want, got)
			}
		}
		const zooKeeper = 9
		neverHeld := map[*Node]bool{}
		send(0, openAs(zooKeeper, ZooKeeper))
		for i := range rapid.IntRange(5, 60).Draw(t, "steps") {
			session := SessionID(rapid.IntRange(1, 4).Draw(t, "session"))
			some, head := &Node{path: "/l/none"}, &Node{path: "/l/none"}
			if dir, ok := plain.tree.Get("/l"); ok && dir.QueueLen() > 0 {
				some, head = dir.children.at(rapid.IntRange(0, dir.NumChildren()-1).Draw(t, "znode")), dir.QueueHead()
			}
			actions := []string{"join", "join", "join", "kazoo", "curator", "delete", "delete", "withdraw", "end", "downgrade", "hand over"}
			switch rapid.SampledFrom(actions).Draw(t, "action") {
			case "join":
				op := joinAsCurator(i, rapid.SampledFrom([]string{"-lock-", "-__READ__", "-__WRIT__"}).Draw(t, "mode"))
				op.Protected, op.Data, op.KazooAlias = uuidOf(i), data, rapid.IntRange(0, 7).Draw(t, "compat") == 7
				op.LockDelay = rapid.Int64Range(0, 1).Draw(t, "lock-delay")
				send(0, openAs(session, UnknownProtocol))
				send(session, op)
			case "kazoo":
				send(zooKeeper, joinAsKazoo(i, rapid.SampledFrom([]string{"__lock__", "__rlock__"}).Draw(t, "mode")))
			case "curator":
				send(zooKeeper, joinAsCurator(i, rapid.SampledFrom([]string{"-lock-", "-lock-", "-__READ__"}).Draw(t, "mode")))
			case "delete":
				send(0, remove(some.path))
			case "withdraw":
				send(some.owner, Op{Kind: OpWithdraw, Path: some.path, Czxid: some.czxid, Version: -1})
				send(0, Op{Kind: OpReap, Path: head.path})
			case "end":
				pipelined.commitLater(t) // the order and the steps of a close depend on the batches
				if limit > 0 {
					pipelined.commitLater(t)
					pipelined.commitLater(t)
				}
				for _, r := range []*replica{plain, pipelined.replica} {
					r.batch.Expire(session, r.zxid+1, r.now)
					r.zxid++
				}
			case "downgrade":
				send(head.owner, Op{Kind: OpDowngrade, Path: head.path})
			case "hand over":
				send(head.owner, Op{Kind: OpHandOver, Path: "/l", Czxid: head.czxid, Successor: some.czxid})
			}
			plain.commit(t)
			checkAliases(t, plain.tree, neverHeld)
			if rapid.IntRange(0, 2).Draw(t, "commit") == 0 {
				pipelined.commitLater(t)
			}
		}
		pipelined.commitLater(t)
		pipelined.applyPrevious(t)
		for _, other := range []*Tree{pipelined.tree, plain.load(t)} {
			if diff := cmp.Diff(nativeZnodes(plain.tree), nativeZnodes(other)); diff != "" {
				t.Fatalf("trees differ:\n%s", diff)
			}
		}
	})
}

// nativeZnodes describes all znodes, and says which of them are native entries.
func nativeZnodes(tree *Tree) map[string]string {
	all := map[string]string{}
	for n := range tree.All() {
		all[n.path] = fmt.Sprint(n.Stat(), n.native, n.numNative)
	}
	return all
}

func TestAliasesOfAHolderWhoseSessionIsExpiring(t *testing.T) {
	w := newMixedTree(t)
	w.batch.CloseLimit = 1
	holder := joinAsCurator(1, "-lock-")
	holder.LockDelay = 1000
	path := w.mustAs(1, holder).Path
	expire := func() {
		w.zxid++
		w.batch.Expire(1, w.zxid, w.now)
		w.commit(t)
	}
	expire() // only begins to close the session
	w.mustAs(2, joinAsKazoo(2, "__lock__"))
	expire()
	if got := w.stat("/l").NumChildren; got != 3 || w.stat(path).EphemeralOwner != 0 {
		t.Fatalf("%d znodes; want the holder in its lock-delay, its alias and kazoo's", got)
	}
	w.now += 2000
	w.must(Op{Kind: OpReap, Path: path})
	if got := w.stat("/l").NumChildren; got != 1 {
		t.Errorf("%d znodes after the lock-delay; want only kazoo's", got)
	}
}

func TestZooKeeperHolderCannotHandOver(t *testing.T) {
	w := newMixedTree(t)
	holder, waiter := w.mustAs(2, joinAsCurator(1, "-lock-")), w.mustAs(1, joinAsCurator(2, "-lock-"))
	op := Op{Kind: OpHandOver, Path: "/l", Czxid: holder.Stat.Czxid, Successor: waiter.Stat.Czxid}
	w.mustReject(ErrImmovable, Request{Session: 2, Ops: []Op{op}})
}
