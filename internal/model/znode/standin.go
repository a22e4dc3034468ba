package znode

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
)

// A ZooKeeper recipe decides by itself whether it holds a lock, from the names that it knows among the lock's children. If
// it would overlook another library's entry ahead, the member lists that entry under a name that the recipe knows: a
// stand-in, such as "~__lock__0000000007". A stand-in is not stored. Its name identifies its entry, so every member can
// resolve it. docs/adr/0070 has the reasons.
//
// A watch of a stand-in only ever fires as NodeDeleted, the one event after which all recipes list the queue again. That
// includes a reconnect: watch.MissedEvents finds no such znode, and the recipe then asks for the current state.

// The prefixes of the stand-ins of exclusive and shared entries. They differ because a reader that replaces a writer keeps
// its number. A recipe sorts names that it does not know as text, and "~" comes last.
const standInPrefix, sharedStandInPrefix = "~", "~shared-"

// maxListBytes is the most that the names of a list may take before it loses its aliases. ZooKeeper's Java client drops its
// connection at a response of 1 MiB, and with it the holds of all other locks. The rest is for the header and the Stat.
const maxListBytes = 1<<20 - 1<<10

// A recipe has the infixes by which a library's recipe knows exclusive and shared entries.
type recipe struct {
	library           Library
	exclusive, shared string
}

// selectiveRecipes are the recipes that wait only for some names. kazoo's WriteLock also knows "__rlock__", but its entries
// look like those of its Lock.
var selectiveRecipes = [...]recipe{
	{Kazoo, "__lock__", "__lock__"},
	{Curator, "lock-", "lock-"},
	{Curator, "latch-", "latch-"},
	{Curator, "__WRIT__", "__READ__"},
}

// goZooKeeperLock waits for all entries, but fails at the name of a latch, and then leaves its own entry in the queue.
var goZooKeeperLock = recipe{GoZooKeeper, "lock-", "lock-"}

// owns reports whether the recipe has created the entry n.
func (r *recipe) owns(n *Node) bool {
	library, infix := n.recipeName()
	return library == r.library && (library == Kazoo || infix == r.exclusive || infix == r.shared)
}

// knows reports whether the recipe knows the name of n, an entry or an alias.
func (r *recipe) knows(n *Node) bool {
	stem, _ := cutSequence(n.path)
	return strings.HasSuffix(stem, r.exclusive) || strings.HasSuffix(stem, r.shared)
}

// standIn returns the name under which the recipe sees the entry n.
func (r *recipe) standIn(n *Node) string {
	if n.shared {
		return fmt.Sprintf("%s%s%.*d", sharedStandInPrefix, r.shared, minSequenceDigits, n.seq)
	}
	return fmt.Sprintf("%s%s%.*d", standInPrefix, r.exclusive, minSequenceDigits, n.seq)
}

// ChildNamesFor returns the names that a ZooKeeper session sees among the children: those of [Node.ChildNames] that its
// recipes can use, and the stand-ins that its entries need. Its time is linear in the number of children.
//
// A list that is too long for Java has stand-ins in place of aliases. They are shorter, and only the recipes that wait for
// them get them. The first entry keeps its aliases, so that kazoo's contenders() still finds the holder.
func (n *Node) ChildNamesFor(session SessionID) []string {
	if n.queueLen < 2 {
		return n.ChildNames()
	}
	own := n.entriesOf(session)
	names := n.listFor(own, math.MaxInt64)
	if listBytes(names) <= maxListBytes || slices.ContainsFunc(own, (*Node).mayNeedAliases) {
		return names
	}
	return n.listFor(own, n.QueueHead().seq+maxAliases)
}

// listBytes returns the size of the names in a response.
func listBytes(names []string) (size int) {
	for _, name := range names {
		size += 4 + len(name)
	}
	return size
}

// mayNeedAliases reports whether the entry n has an unknown recipe. It gets no stand-ins, so aliases may be all that it waits for.
func (n *Node) mayNeedAliases() bool {
	return n.Library() != Lockkeeper && !goZooKeeperLock.owns(n) &&
		!slices.ContainsFunc(selectiveRecipes[:], func(r recipe) bool { return r.owns(n) })
}

// listFor returns the list for a session with the entries own. It omits the aliases whose numbers are above lastAlias.
func (n *Node) listFor(own []*Node, lastAlias int64) []string {
	replacesLatches := slices.ContainsFunc(own, goZooKeeperLock.owns)
	names := make([]string, 0, n.NumChildren())
	for c := range n.Children() {
		switch {
		case c.seq > lastAlias && c.isAlias():
		case replacesLatches && c.isForeignLatch():
			names = append(names, goZooKeeperLock.standIn(c))
		default:
			names = append(names, c.Name())
		}
	}
	names = n.omitMissorted(names, own)
	for i := range selectiveRecipes {
		r := &selectiveRecipes[i]
		if waiters := slices.DeleteFunc(slices.Clone(own), func(c *Node) bool { return !r.owns(c) }); len(waiters) > 0 {
			names = append(names, n.standIns(r, waiters, lastAlias)...)
		}
	}
	return names
}

// entriesOf returns the queue entries that may belong to a session, in order. A persistent entry of kazoo has no session,
// so it counts for every session that has not shown another library by an entry.
func (n *Node) entriesOf(session SessionID) (entries []*Node) {
	mayBeKazoo := true
	for c := range n.Queue() {
		if c.owner == session || c.kind == Persistent {
			entries = append(entries, c)
			mayBeKazoo = mayBeKazoo && c.Library() == Kazoo
		}
	}
	return slices.DeleteFunc(entries, func(c *Node) bool { return c.kind == Persistent && !mayBeKazoo })
}

// isForeignLatch reports whether n is an entry at whose name go-zookeeper's Lock fails.
func (n *Node) isForeignLatch() bool {
	stem, _ := cutSequence(n.path)
	return n.inQueue && strings.HasSuffix(stem, "latch-") && n.Library() != GoZooKeeper
}

// omitMissorted removes the names of kazoo's entries that a Curator recipe of the session would take for ahead of its own entry,
// although they are behind it. Both would wait for each other for ever. Curator compares its number with kazoo's random id as
// text, so "0000f3…" comes before 0001000000. A later Curator entry still sees the stand-in. own is in order.
func (n *Node) omitMissorted(names []string, own []*Node) []string {
	var first, last *Node // of the Curator entries
	var other *Node       // the last entry of another library, which needs the real names of all entries ahead
	for _, c := range own {
		if c.Library() == Curator {
			first, last = cmp.Or(first, c), c
		} else {
			other = c
		}
	}
	if first == nil {
		return names
	}
	_, number := cutSequence(last.path)
	return slices.DeleteFunc(names, func(name string) bool {
		if name >= number {
			return false
		}
		c, ok := n.Child(name)
		return ok && c.inQueue && c.Library() == Kazoo && first.IsAheadOf(c) && (other == nil || other.IsAheadOf(c))
	})
}

// standIns returns a stand-in for each entry of another library that one of the waiters must wait for, and would overlook.
// The waiters belong to the recipe r, and are in order. They do not see the aliases whose numbers are above lastAlias.
func (n *Node) standIns(r *recipe, waiters []*Node, lastAlias int64) (names []string) {
	behind := len(waiters) - 1 // the index of the nearest waiter behind c
	exclusiveBehind := !waiters[behind].shared
	aliases := map[int64]int64{} // the numbers of the aliases that r knows, by the czxid of their entry
	n.children.descendBefore(waiters[behind], func(c *Node) bool {
		switch {
		case behind > 0 && c == waiters[behind-1]:
			behind--
			exclusiveBehind = exclusiveBehind || !c.shared
		case !c.queueName:
		case !c.inQueue:
			if r.knows(c) {
				aliases[c.czxid] = c.seq
			}
		case r.knows(c), c.shared && !exclusiveBehind:
		default:
			// An alias has a greater number than its entry, so it may be behind the waiter, and not block it.
			seq, hasAlias := aliases[c.czxid]
			if hasAlias && (seq > lastAlias || seq >= waiters[behind].seq) || !hasAlias && c.Library() != r.library {
				names = append(names, r.standIn(c))
			}
		}
		return true
	})
	return slices.Compact(names) // a client can give two entries one number
}

// MayBeStandIn reports whether path may be that of a stand-in. It is a fast test that most other paths fail.
func MayBeStandIn(path string) bool { return strings.Contains(path, "/"+standInPrefix) }

// ResolveStandIn returns the queue entry whose stand-in has the path. It returns false if that entry has left the queue.
func (t *Tree) ResolveStandIn(path string) (entry *Node, ok bool) {
	if !MayBeStandIn(path) {
		return nil, false
	}
	parent, name := Split(path)
	dir := t.nodes[parent]
	if dir == nil {
		return nil, false
	}
	key := queueKey{seq: queueKeyOf(name).seq, shared: strings.HasPrefix(name, sharedStandInPrefix)}
	entry = dir.NextInQueue(&Node{queueKey: key})
	if entry == nil || !slices.ContainsFunc(selectiveRecipes[:], func(r recipe) bool { return r.standIn(entry) == name }) {
		return nil, false
	}
	return entry, true
}

// StandInPaths yields each path under which a recipe may see entry, a current or former entry of the queue of n.
func (n *Node) StandInPaths(entry *Node) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range selectiveRecipes {
			if !yield(Join(n.path, selectiveRecipes[i].standIn(entry))) {
				return
			}
		}
	}
}
