package znode

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// A modelRecipe has the names of a real recipe's entries, and its rule for the names that it waits for.
type modelRecipe struct {
	library Library
	session SessionID // 1 is native
	stem    string    // with a verb for the id
	waits   string    // the recipe waits for the names with this text before a smaller number
}

const (
	curatorStem = "_c_00000000-0000-4000-8000-%012x-"
	javaStem    = "_c_00000000-0000-8000-8000-%012x-"
)

// Each session uses several recipes, as the threads of a program do. The Java library shares its session with Curator.
var modelRecipes = []modelRecipe{
	{Lockkeeper, 1, curatorStem + "lock-", ""},
	{Lockkeeper, 1, curatorStem + "latch-", ""},
	{Lockkeeper, 1, curatorStem + "__READ__", ""},
	{Lockkeeper, 1, curatorStem + "__WRIT__", ""},
	{Lockkeeper, 2, javaStem + "lock-", ""},
	{Lockkeeper, 2, javaStem + "__READ__", ""},
	{Curator, 2, curatorStem + "lock-", "lock-"},
	{Curator, 2, curatorStem + "latch-", "latch-"},
	{Curator, 2, curatorStem + "__READ__", "__WRIT__"},
	{Curator, 2, curatorStem + "__WRIT__", "__WRIT__|__READ__"},
	{Kazoo, 3, "%032x__lock__", "__lock__"},
	{Kazoo, 3, "%032x__lock__", "__r?lock__"},
	{Kazoo, 4, curatorStem + "lock-__lock__", "__lock__"},
	{Kazoo, 4, "%032x__rlock__", "__lock__"},
	{GoZooKeeper, 5, "_c_%032x-lock-", "lock-|__"},
	{UnknownLibrary, 6, "x%d-lock-", ""},
}

func newQueueTree(t *testing.T) testTree {
	t.Helper()
	w := newMixedTree(t)
	for id := SessionID(3); id <= 6; id++ {
		w.must(openAs(id, ZooKeeper))
	}
	return w
}

func (w testTree) listAs(session SessionID) []string {
	dir, _ := w.tree.Get("/l")
	return dir.ChildNamesFor(session)
}

// A recipe waits if another library's entry ahead excludes it. Otherwise it waits exactly if it would on ZooKeeper. That holds
// with all aliases, and also if a list omits any of them.
func TestRecipesWaitForOtherLibraries(outer *testing.T) {
	rules := map[string]*regexp.Regexp{}
	for _, r := range modelRecipes {
		rules[r.waits] = regexp.MustCompile(`(` + r.waits + `)\d{10}$`)
	}
	rapid.Check(outer, func(t *rapid.T) {
		w := newQueueTree(outer)
		recipes := rapid.SliceOfN(rapid.SampledFrom(modelRecipes), 1, 5).Draw(t, "recipes")
		oneLibrary := !slices.ContainsFunc(recipes, func(r modelRecipe) bool { return r.library != recipes[0].library })
		var queue []*Node
		recipeOf := map[*Node]modelRecipe{}
		for i := range rapid.IntRange(1, 12).Draw(t, "steps") {
			if at := rapid.IntRange(0, 3*len(queue)).Draw(t, "leaves"); at < len(queue) {
				w.must(remove(queue[at].path))
				queue = slices.Delete(queue, at, at+1)
			} else {
				r := rapid.SampledFrom(recipes).Draw(t, "joins")
				op := join(fmt.Sprintf(r.stem, i))
				if r.library == Lockkeeper && !strings.HasSuffix(r.stem, "latch-") && rapid.Bool().Draw(t, "with aliases") {
					op.KazooAlias, op.Protected = true, op.Path[len("/l/_c_"):][:idLength]
				}
				n, _ := w.tree.Get(w.mustAs(r.session, op).Path)
				queue, recipeOf[n] = append(queue, n), r
			}
			for at, own := range queue {
				r := recipeOf[own]
				names := w.listAs(r.session)
				if own.Library() != r.library || oneLibrary && !slices.Equal(names, own.parent.ChildNames()) {
					t.Fatalf("%s has the library %d, and lists %q", own.Name(), own.Library(), names)
				}
				if r.waits == "" {
					continue
				}
				if rapid.Bool().Draw(t, "long") {
					names = own.parent.listFor(own.parent.entriesOf(r.session), rapid.Int64Range(0, own.seq).Draw(t, "last alias"))
				}
				waitsFor := func(name string) bool { return rules[r.waits].MatchString(name) && queueKeyOf(name).seq < own.seq }
				want := slices.ContainsFunc(queue[:at], func(n *Node) bool {
					if recipeOf[n].library == r.library {
						return waitsFor(n.Name())
					}
					return !n.shared || !own.shared
				})
				// A session has one list. So kazoo's reader also sees the stand-ins of readers for a later Lock of its session.
				mayWait := r.library == Kazoo && own.shared && slices.ContainsFunc(queue[at:], func(n *Node) bool {
					return n.owner == own.owner && !n.shared
				})
				if got := slices.ContainsFunc(names, waitsFor); got != want && (want || !mayWait) {
					t.Fatalf("%s lists %q, and waits: %t; want %t", own.Name(), names, got, want)
				}
				for _, name := range names {
					_, isStandIn := w.tree.ResolveStandIn("/l/" + name)
					if isStandIn == w.exists("/l/"+name) || r.library == GoZooKeeper && !rules[r.waits].MatchString(name) {
						t.Fatalf("%s cannot use the name %s", own.Name(), name)
					}
				}
			}
		}
	})
}

func TestNoRaceLongListFitsJavasBuffer(t *testing.T) {
	const javaLimit, defaultMaxWaiters = 1<<20 - 1, 10_000
	for _, group := range nameGroups {
		w := newQueueTree(t)
		for i := range defaultMaxWaiters {
			var ops []Op
			for _, format := range group {
				ops = append(ops, join(format.stem(fmt.Sprintf("00000000-0000-8000-8000-%012x", i))))
			}
			w.evaluate(&Request{Session: 1, Ops: ops})
		}
		w.commit(t)
		check := func(who string, session SessionID, keepsAliases bool) {
			names := w.listAs(session)
			kazooAliases := len(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name[0] != 'k' }))
			size := 16 + 4 + listBytes(names) + 68 // with the header, the count and the Stat
			if keepsAliases && kazooAliases != defaultMaxWaiters || !keepsAliases && (size > javaLimit || kazooAliases < 1) {
				t.Errorf("behind %s, %s lists %d bytes, with %d aliases for kazoo", group[0].suffix, who, size, kazooAliases)
			}
		}
		check("a session without an entry", 2, false)
		// The second unknown recipe has the id of Curator's.
		for _, r := range slices.Concat(modelRecipes[4:], []modelRecipe{{UnknownLibrary, 2, curatorStem + "host-lock-", ""}}) {
			// Not mustAs, which compares the whole tree after each request.
			w.evaluate(&Request{Session: r.session, Ops: []Op{join(fmt.Sprintf(r.stem, defaultMaxWaiters))}})
			w.commit(t)
			dir, _ := w.tree.Get("/l")
			own := dir.entriesOf(r.session)
			if len(own) != 1 {
				t.Fatalf("the session of %s has %d entries", r.stem, len(own))
			}
			check(r.stem, r.session, r.library == UnknownLibrary)
			w.evaluate(&Request{Ops: []Op{remove(own[0].path)}})
			w.commit(t)
		}
	}
}

func TestOnlyJavasEntriesHaveALimit(t *testing.T) {
	java := fmt.Sprintf(javaStem, 1)
	for stem, want := range map[string]bool{
		java + "lock-": true, java + "__READ__": true, java + "__WRIT__": true, java + "p12-lock-": true,
		java + "wr-lock-": false, java + "rd-lock-": false, java + "lease-": false, "_c_lock-": false, "": false,
		fmt.Sprintf(curatorStem+"lock-", 1): false, "_c_00000000000000880000000000000000-lock-": false,
	} {
		if op := join(stem); op.CreatesJavaEntry() != want {
			t.Errorf("%q is an entry of the Java library: %t", stem, !want)
		}
	}
}

func TestEntryWithAnAliasGetsNoStandIn(t *testing.T) {
	w := newMixedTree(t)
	w.mustAs(1, joinAsCurator(1, "-lock-"))
	w.mustAs(2, joinAsKazoo(2, "__lock__"))
	if names := w.listAs(2); len(names) != 3 {
		t.Errorf("kazoo lists %q; want two entries and one alias", names)
	}
}

func TestPersistentEntryOfKazooGetsStandIns(t *testing.T) {
	w := newQueueTree(t)
	w.mustAs(2, joinAsCurator(1, "-lock-"))
	persistent := joinAsKazoo(2, "__lock__")
	persistent.Node = Persistent
	w.mustAs(3, persistent)
	if kazoo, curator := w.listAs(3), w.listAs(2); !slices.Contains(kazoo, "~__lock__0000000000") || len(curator) != 2 {
		t.Errorf("kazoo lists %q, and Curator %q; want a stand-in only for kazoo", kazoo, curator)
	}
}

// Curator sorts the names that it does not know as text among the numbers of the others.
func TestCuratorDoesNotWaitForKazooBehindIt(t *testing.T) {
	w := newQueueTree(t)
	w.must(create("/l"))
	for range 10 {
		w.must(remove(w.must(sequential("/l/n-")).Path))
	}
	w.mustAs(2, join(fmt.Sprintf(curatorStem+"lock-", 1)))
	_, kazoo := Split(w.mustAs(3, join("000000000f000000000000000000000f__lock__")).Path)
	if names := w.listAs(2); slices.Contains(names, kazoo) {
		t.Errorf("Curator lists %q, and sorts kazoo's entry before its own", names)
	}
	w.mustAs(2, join(fmt.Sprintf(curatorStem+"lock-", 2)))
	if names := w.listAs(2); slices.Contains(names, kazoo) || !slices.Contains(names, "~lock-0000000011") {
		t.Errorf("Curator lists %q; want only the stand-in of kazoo's entry, for its second thread", names)
	}
	w.mustAs(2, join(fmt.Sprintf(javaStem+"lock-", 3)))
	if names := w.listAs(2); !slices.Contains(names, kazoo) {
		t.Errorf("the Java library lists %q, and overlooks kazoo's entry", names)
	}
}

// A search from each of the session's readers would pass all other readers, and take minutes.
func TestNoRaceLongQueueHasEachStandInOnce(t *testing.T) {
	const readers = 50_000
	w := newMixedTree(t)
	w.mustAs(1, joinAsCurator(0, "-lock-"))
	for i := range readers {
		w.evaluate(&Request{Session: 2, Ops: []Op{joinAsCurator(i, "-__READ__")}})
	}
	w.commit(t)
	if names := w.listAs(2); len(names) != readers+2 || !strings.HasPrefix(slices.Max(names), "~__WRIT__") {
		t.Errorf("%d names; want the entries and one stand-in", len(names))
	}
}
