package lock

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/deadlock"
)

// A treeFixture is a tree of contenders that the test creates and deletes, as the store's apply loop
// would.
type treeFixture struct {
	t          *testing.T
	tree       *znode.Tree
	l          *Locker
	zxid       int64
	contenders int // number of contenders ever created; the newest one has it as its sequence number

	standby bool // join marks its contenders as standbys
}

func newTreeFixture(t *testing.T, sessions int) *treeFixture {
	f := &treeFixture{t: t, tree: znode.NewTree(), l: New(Config{Logger: slog.New(slog.DiscardHandler)})}
	f.l.Rebuilt(f.tree, 0)
	for id := 1; id <= sessions; id++ {
		f.zxid++
		f.apply(&znode.Change{Kind: znode.SessionOpened, Zxid: f.zxid, Record: znode.Session{ID: lease.ID(id)}}, nil)
	}
	for _, name := range testLocks {
		f.zxid++
		f.apply(&znode.Change{Kind: znode.Created, Zxid: f.zxid, Path: "/" + name, Node: znode.Container}, nil)
	}
	return f
}

var testLocks = []string{"a", "b", "c", "d"}

func (f *treeFixture) apply(c *znode.Change, data []byte) znode.Effect {
	f.t.Helper()
	c.Data, c.ACL = data, znode.OpenACL
	e := f.tree.Apply(c)
	if e.Err != nil {
		f.t.Fatal(e.Err)
	}
	f.l.Changed(f.tree, f.zxid, c, &e)
	return e
}

// join adds a contender to a lock's queue. form is one of nameForms.
func (f *treeFixture) join(lock string, session lease.ID, owner, form string) *znode.Node {
	f.zxid++
	f.contenders++
	data, err := (&contenderData{Owner: owner, Protocol: "rest", Standby: f.standby}).encode()
	if err != nil {
		f.t.Fatal(err)
	}
	if session%4 == 0 {
		data = []byte(owner) // as a ZooKeeper client writes it
	}
	path := fmt.Sprintf("/%s/"+form+"%010d", lock, f.contenders)
	e := f.apply(&znode.Change{Kind: znode.Created, Zxid: f.zxid, Time: f.zxid, Path: path, Node: znode.Ephemeral, Owner: session, Session: session}, data)
	return e.Node
}

func (f *treeFixture) leave(n *znode.Node) {
	f.zxid++
	f.apply(&znode.Change{Kind: znode.Deleted, Zxid: f.zxid, Time: f.zxid, Path: n.Path(), Session: n.Owner()}, nil)
}

// closedCycle returns the cycle that the wait of n has closed, for a request that refuses deadlocks.
func (f *treeFixture) closedCycle(n *znode.Node) ([]deadlock.Link, bool) {
	cycle := f.l.findCycle(f.tree, []*znode.Node{n})
	return cycle, cycle != nil
}

// A referenceGraph is the wait-for graph, built directly from its definition.
type referenceGraph struct {
	nodes []*znode.Node
	reach map[actor]map[actor]bool // reach[a][b]: a waits for b, directly or through others
}

// reference returns the graph of all waits with a czxid up to newest.
func (f *treeFixture) reference(newest int64) *referenceGraph {
	return f.referenceOf(newest, func(*znode.Node) bool { return true })
}

// countsInList reports whether n is its actor's first contender in its queue, or its first writer behind a read lock.
func countsInList(n *znode.Node) bool {
	var ahead []*znode.Node
	for b := range n.Parent().Children() {
		if number(b) < number(n) && actorOf(b) == actorOf(n) {
			ahead = append(ahead, b)
		}
	}
	writes := func(b *znode.Node) bool { return !b.Shared() }
	return len(ahead) == 0 || writes(n) && !ahead[0].IsWaiting() && !slices.ContainsFunc(ahead, writes)
}

// referenceOf is reference for the contenders that count.
func (f *treeFixture) referenceOf(newest int64, counts func(*znode.Node) bool) *referenceGraph {
	g := &referenceGraph{reach: map[actor]map[actor]bool{}}
	for _, name := range testLocks {
		dir, _ := f.tree.Get("/" + name)
		for n := range dir.Children() {
			if !counts(n) {
				continue
			}
			g.nodes = append(g.nodes, n)
			if g.reach[actorOf(n)] == nil {
				g.reach[actorOf(n)] = map[actor]bool{}
			}
		}
	}
	for _, n := range g.nodes {
		for _, b := range g.nodes {
			if n.Czxid() <= newest && blocks(b, n) {
				g.reach[actorOf(n)][actorOf(b)] = true
			}
		}
	}
	for k := range g.reach {
		for i := range g.reach {
			for j := range g.reach {
				if g.reach[i][k] && g.reach[k][j] {
					g.reach[i][j] = true
				}
			}
		}
	}
	return g
}

// blocks reports whether n waits for b.
func blocks(b, n *znode.Node) bool {
	return b != n && b.Parent() == n.Parent() && !(b.Shared() && n.Shared()) && number(b) < number(n)
}

func number(n *znode.Node) (seq int64) {
	seq, _ = znode.QueueSequence(n.Name())
	return seq
}

// inCycle reports whether n's wait is part of a cycle.
func (g *referenceGraph) inCycle(n *znode.Node) bool {
	self := actorOf(n)
	for _, b := range g.nodes {
		if blocks(b, n) && (actorOf(b) == self || g.reach[actorOf(b)][self]) {
			return true
		}
	}
	return false
}

// components returns the sets of actors that wait for each other, each of them sorted.
func (g *referenceGraph) components() (list []string) {
	done := map[actor]bool{}
	for a := range g.reach {
		if done[a] {
			continue
		}
		var component []string
		for b := range g.reach {
			if a == b || g.reach[a][b] && g.reach[b][a] {
				component, done[b] = append(component, fmt.Sprint(b)), true
			}
		}
		if len(component) > 1 {
			slices.Sort(component)
			list = append(list, fmt.Sprint(component))
		}
	}
	slices.Sort(list)
	return list
}

// requireCycle fails the test unless the links are a cycle.
func requireCycle(t *rapid.T, links []deadlock.Link) {
	t.Helper()
	for i, s := range links {
		next := links[(i+1)%len(links)]
		if actorOf(s.Waits) != actorOf(s.Blocker) || !blocks(next.Blocker, s.Waits) {
			t.Fatalf("link %d of %d: %v, which holds %v, does not wait for %v", i, len(links), s.Waits.Path(), s.Blocker.Path(), next.Blocker.Path())
		}
	}
}

// TestCyclesMatchReferenceGraph compares the cycles that are found in random queues with the reference
// graph.
func TestCyclesMatchReferenceGraph(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		f := newTreeFixture(t, 5)
		var contenders []*znode.Node
		owners := []string{"", "x", "y"}
		rt.Repeat(map[string]func(*rapid.T){
			"join": func(rt *rapid.T) {
				form := rapid.SampledFrom(nameForms).Draw(rt, "form")
				f.standby = rapid.IntRange(0, 3).Draw(rt, "standby") == 3
				n := f.join(rapid.SampledFrom(testLocks).Draw(rt, "lock"), lease.ID(rapid.IntRange(1, 5).Draw(rt, "session")), rapid.SampledFrom(owners).Draw(rt, "owner"), form)
				contenders = append(contenders, n)
				if !n.IsWaiting() {
					return
				}
				links, ok := f.closedCycle(n)
				if want := f.reference(n.Czxid()).inCycle(n); ok != want {
					rt.Fatalf("%s closes a cycle: %v; want %v", n.Path(), ok, want)
				}
				if ok {
					requireCycle(rt, links)
				}
			},
			"leave": func(rt *rapid.T) {
				if len(contenders) > 0 {
					i := rapid.IntRange(0, len(contenders)-1).Draw(rt, "contender")
					f.leave(contenders[i])
					contenders = slices.Delete(contenders, i, i+1)
				}
			},
			"rebuild": func(*rapid.T) {
				before := fmt.Sprint(summary(f.l.waitStates))
				f.l.Rebuilt(f.tree, f.zxid)
				if after := fmt.Sprint(summary(f.l.waitStates)); after != before {
					rt.Fatalf("after a rebuild: %s; before: %s", after, before)
				}
			},
			"": func(rt *rapid.T) { // rapid calls this between the other functions
				g := f.reference(math.MaxInt64)
				// One finder makes all searches, and those of one actor follow each other, so they share their results.
				finder := f.l.search(f.tree, math.MaxInt).Finder()
				byActor := func(a, b *znode.Node) int { return strings.Compare(fmt.Sprint(actorOf(a)), fmt.Sprint(actorOf(b))) }
				for _, n := range slices.SortedStableFunc(slices.Values(contenders), byActor) {
					links := finder.Cycle(n, math.MaxInt64)
					ok := links != nil
					if want := n.IsWaiting() && g.inCycle(n); n.IsWaiting() && ok != want {
						rt.Fatalf("%s is in a cycle: %v; want %v", n.Path(), ok, want)
					}
					if ok && n.IsWaiting() {
						requireCycle(rt, links)
					}
				}
				f.compareComponents(rt, f.referenceOf(math.MaxInt64, countsInList))
			},
		})
	})
}

// TestQueueBecomesSemaphoreAndLockAgain turns a lock's queue into a semaphore's and back. Its contenders
// must have waitStates only while it is a lock's queue, and none may be left at the end.
func TestQueueBecomesSemaphoreAndLockAgain(t *testing.T) {
	f := newTreeFixture(t, 5)
	change := func(kind znode.ChangeKind, path string) {
		f.zxid++
		node := znode.Container
		if path == "/a/limit" {
			node = znode.Persistent // an empty container would be the directory of a lock called "limit"
		}
		f.apply(&znode.Change{Kind: kind, Zxid: f.zxid, Path: path, Node: node}, nil)
	}
	requireWaitStates := func(what string, want int) {
		t.Helper()
		if got := f.l.waitStates; len(got) != want || f.l.Len() != min(1, want) {
			t.Errorf("%s: %v of %d locks; want %d waitStates", what, got, f.l.Len(), want)
		}
	}
	change(znode.Created, "/a/locks")
	first, second := f.join("a/locks", 1, "", "-lock-"), f.join("a/locks", 2, "", "-lock-")
	requireWaitStates("a lock's queue", 2)
	change(znode.Created, "/a/leases")
	requireWaitStates("a semaphore's queue", 0)
	change(znode.Created, "/a/limit")
	const permitWaiterForm = "_c_00000000-0000-4000-8000-000000000000-p2-lock-" // a waiter for two permits
	third, fourth := f.join("a/locks", 3, "", "-lock-"), f.join("a/locks", 4, "", permitWaiterForm)
	change(znode.Deleted, "/a/leases")
	requireWaitStates("still a semaphore's queue", 0)
	change(znode.Deleted, "/a/limit")
	requireWaitStates("a lock's queue again", 4)
	fifth := f.join("a/locks", 5, "", permitWaiterForm)
	requireWaitStates("after another join", 5)
	before := fmt.Sprint(summary(f.l.waitStates))
	f.l.Rebuilt(f.tree, f.zxid)
	if after := fmt.Sprint(summary(f.l.waitStates)); after != before {
		t.Errorf("after a rebuild: %s; before: %s", after, before)
	}
	for _, n := range []*znode.Node{second, fourth, first, third, fifth} {
		f.leave(n)
	}
	requireWaitStates("empty", 0)
}

// compareComponents compares the list of all cycles with the reference graph.
func (f *treeFixture) compareComponents(rt *rapid.T, g *referenceGraph) {
	components, complete := f.l.deadlockComponents(f.tree)
	if !complete {
		rt.Fatal("the list is not complete")
	}
	var list []string
	for _, c := range components {
		var members []string
		for _, n := range c.Waiters {
			members = append(members, fmt.Sprint(actorOf(n)))
		}
		slices.Sort(members)
		if members = slices.Compact(members); len(members) != c.Actors {
			rt.Fatalf("the component %v has %d actors", members, c.Actors)
		}
		list = append(list, fmt.Sprint(members))
		requireCycle(rt, c.Cycle)
		if len(c.Cycle) < 2 {
			rt.Fatalf("a cycle of %d actors", len(c.Cycle))
		}
	}
	slices.Sort(list)
	if got, want := fmt.Sprint(list), fmt.Sprint(g.components()); got != want {
		rt.Fatalf("components %s; want %s", got, want)
	}
}

type actor struct {
	session lease.ID
	owner   string
}

func actorOf(n *znode.Node) actor {
	data := decodeContenderData(n.Data())
	if data.Standby && n.IsWaiting() {
		return actor{owner: n.Path()}
	}
	return actor{n.Owner(), data.Owner}
}

// summary returns for each session how many of its contenders block others, and how many wait.
func summary(states deadlock.Index) map[lease.ID][2]int {
	all := map[lease.ID][2]int{}
	for id, state := range states {
		queued := 0
		state.Each(func(n *znode.Node) bool {
			if n.IsWaiting() {
				queued++
			}
			return true
		})
		if state.Blocking > 0 || queued > 0 {
			all[id] = [2]int{state.Blocking, queued}
		}
	}
	return all
}

// nameForms are the names that the contenders of all clients have, without the number.
var nameForms = []string{
	"_c_00000000-0000-4000-8000-000000000000-lock-",
	"0123456789abcdef0123456789abcdef__lock__",
	"_c_00000000-0000-4000-8000-000000000000-__WRIT__",
	"_c_00000000-0000-4000-8000-000000000000-__READ__",
	"0123456789abcdef0123456789abcdef__rlock__",
}

// BenchmarkSearch searches from the end of a long queue, for an actor that also blocks another lock.
func BenchmarkSearch(b *testing.B) {
	for _, length := range []int{4, 64, 1024} {
		b.Run(fmt.Sprint(length), func(b *testing.B) {
			t := &testing.T{}
			f := newTreeFixture(t, 2*length+2)
			for i := range length {
				f.join("a", lease.ID(2*i+3), "o", nameForms[0])
			}
			f.join("b", 1, "o", nameForms[0])
			f.join("b", 2, "o", nameForms[0])
			n := f.join("a", 1, "o", nameForms[0])
			b.ReportAllocs()
			for b.Loop() {
				if _, ok := f.closedCycle(n); ok {
					b.Fatal("a cycle")
				}
			}
		})
	}
}
