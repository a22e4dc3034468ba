package deadlock

import (
	"cmp"
	"math"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A Component is a set of two or more actors that all wait for each other, directly or through others.
type Component struct {
	Actors  int
	Waiters []*znode.Node // those that wait for one of its actors, newest first
	Cycle   []Link        // one of its cycles, through several locks if there is one; nil if the search has reached its limit

	SeveralLocks bool // Cycle has waits for more than one lock
}

// List returns all components. The one whose newest wait is oldest comes first. Limit applies twice: to the search
// for the components, and to the search for their cycles.
//
// Only an actor's first contender in each queue counts, and a writer behind its own read lock. Other contenders belong to
// threads that share the actor and take turns.
func (search Search) List() (list []Component, complete bool) {
	g := newWaitGraph(search)
	list = g.components()
	slices.SortFunc(list, func(a, b Component) int { return cmp.Compare(a.Waiters[0].Czxid(), b.Waiters[0].Czxid()) })
	s := cycleSearch{walk: walk{Search: search}, newest: math.MaxInt64, only: g.counted}
	for i := range list {
		// Search from the newest wait first, because the deadlock most likely began with it.
		for _, n := range list[i].Waiters {
			cycle := s.run(n)
			several := slices.ContainsFunc(cycle, func(k Link) bool { return k.Waits.Parent() != n.Parent() })
			if several || list[i].Cycle == nil {
				list[i].Cycle, list[i].SeveralLocks = cycle, several
			}
			if several || !s.complete() || cycle != nil && withinOneLock(list[i].Waiters) {
				break
			}
		}
	}
	return list, g.complete() && s.complete()
}

func withinOneLock(waiters []*znode.Node) bool {
	return !slices.ContainsFunc(waiters, func(n *znode.Node) bool { return n.Parent() != waiters[0].Parent() })
}

// An edge leads from an actor to one that blocks its waiter.
type edge struct {
	to     int
	waiter *znode.Node
}

// A waitGraph is the wait-for graph of the actors that both block others and wait. An actor has edges
// only to its nearest blockers. The other blockers can be reached through these.
type waitGraph struct {
	walk
	actors  map[actor]int        // indexes in edges
	edges   [][]edge             // by actor index
	counted map[*znode.Node]bool // the contenders in the graph
}

func newWaitGraph(s Search) *waitGraph {
	g := &waitGraph{walk: walk{Search: s}, actors: map[actor]int{}, counted: map[*znode.Node]bool{}}
	dirs := map[*znode.Node]bool{}
	for _, state := range s.Index {
		if state.Blocking == 0 {
			continue
		}
		for n := range state.Each {
			if !dirs[n.Parent()] && !state.blocksOnlyWith(n) && n.IsWaiting() {
				dirs[n.Parent()] = true
			}
		}
	}
	for dir := range dirs {
		if len(dirs) > 1 || !dir.AllExclusive() { // within one lock, only a reader can close a cycle
			g.addQueue(dir)
		}
	}
	return g
}

// actorIndex returns the actor's index in edges, and adds the actor if it is new.
func (g *waitGraph) actorIndex(a actor) int {
	i, ok := g.actors[a]
	if !ok {
		i = len(g.edges)
		g.actors[a] = i
		g.edges = append(g.edges, nil)
	}
	return i
}

func (g *waitGraph) addQueue(dir *znode.Node) {
	exclusive := -1            // actor of the nearest exclusive contender ahead; -1: none
	var readers []int          // actors of the readers behind that contender
	mayWrite := map[int]bool{} // has the actors with a counted contender; true: that is a reader that holds the lock
	for n := range dir.Queue() {
		if !g.examine() {
			return
		}
		if state := g.Index[n.Owner()]; state.Blocking == 0 || state.queued() == 0 {
			continue // its actor does not wait or blocks no other actor, so it is in no cycle
		}
		i := g.actorIndex(g.actorOf(n))
		if may, repeated := mayWrite[i]; repeated && (!may || n.Shared()) {
			continue
		}
		mayWrite[i], g.counted[n] = n.Shared() && !n.IsWaiting(), true
		if exclusive >= 0 && exclusive != i {
			g.edges[i] = append(g.edges[i], edge{exclusive, n})
		}
		if n.Shared() {
			readers = append(readers, i)
			continue
		}
		for _, r := range readers {
			if r != i {
				g.edges[i] = append(g.edges[i], edge{r, n})
			}
		}
		exclusive, readers = i, readers[:0]
	}
}

// components returns the strongly connected components with more than one actor, found by Tarjan's
// algorithm without recursion. It does not set their Cycle.
func (g *waitGraph) components() (list []Component) {
	type frame struct{ node, edge int }
	var (
		order   = make([]int, len(g.edges)) // order in which the actors were reached, from 1
		low     = make([]int, len(g.edges))
		onStack = make([]bool, len(g.edges))
		next    = 1
		stack   []int
		calls   []frame
	)
	reach := func(i int) {
		order[i], low[i], onStack[i] = next, next, true
		next++
		stack, calls = append(stack, i), append(calls, frame{i, 0})
	}
	for root := range g.edges {
		if order[root] != 0 {
			continue
		}
		for reach(root); len(calls) > 0; {
			top := &calls[len(calls)-1]
			i := top.node
			if top.edge < len(g.edges[i]) {
				to := g.edges[i][top.edge].to
				top.edge++
				if order[to] == 0 {
					reach(to)
				} else if onStack[to] {
					low[i] = min(low[i], order[to])
				}
				continue
			}
			calls = calls[:len(calls)-1]
			if len(calls) > 0 {
				parent := calls[len(calls)-1].node
				low[parent] = min(low[parent], low[i])
			}
			if low[i] != order[i] {
				continue
			}
			start := len(stack) - 1
			for stack[start] != i { // from the top: a search from the bottom would be quadratic for a long chain
				start--
			}
			if component := stack[start:]; len(component) > 1 {
				list = append(list, Component{Actors: len(component), Waiters: g.waitsOf(component)})
			}
			for _, j := range stack[start:] {
				onStack[j] = false
			}
			stack = stack[:start]
		}
	}
	return list
}

// waitsOf returns the contenders of a component's actors that wait for one of these actors, newest first.
func (g *waitGraph) waitsOf(component []int) (list []*znode.Node) {
	inside := make(map[int]bool, len(component))
	for _, i := range component {
		inside[i] = true
	}
	for _, i := range component {
		for _, e := range g.edges[i] {
			if inside[e.to] {
				list = append(list, e.waiter)
			}
		}
	}
	slices.SortFunc(list, func(a, b *znode.Node) int {
		return cmp.Or(cmp.Compare(b.Czxid(), a.Czxid()), cmp.Compare(a.Path(), b.Path()))
	})
	return slices.Compact(list)
}
