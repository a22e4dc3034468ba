package znode

import (
	"cmp"
	"iter"
	"strings"
)

// A Tree is the replicated state: znodes, sessions and fences. Concurrent reads are safe. Methods
// that change the tree need exclusive access.
type Tree struct {
	nodes          map[string]*Node
	sessionEntries map[SessionID]*sessionEntry
	fences         map[string]int64     // the highest token that each fence has seen, by its name
	fenceNames     orderedSet[string]   // the keys of fences
	fenceBytes     int64                // their part of storedBytes
	fenceGroups    map[string]int64     // the bytes of the fences with a slash in their names, by the first segment
	sessions       orderedSet[*Session] // the records of all sessions, in the order of their ids
	numEphemerals  int
	dataSize       int64
	storedBytes    int64 // see StoredBytes
	zxid           int64

	// The znodes that the leader deletes by itself, now or later; see Reapable.
	emptyContainers orderedSet[*Node] // containers that have had children and have none, by pzxid
	ttlNodes        orderedSet[*Node] // TTL znodes without children, by the end of their time to live; not those in lockDelays
	lockDelays      orderedSet[*Node] // expired holders, by the end of their lock-delay
	delayedReaders  map[string]int    // the number of readers in lockDelays, by the path of their lock

	diff *tableDiff // nil: changes are not tracked

	uses            accountUses         // see UseOf
	accounts        map[string]*Account // by name
	quotas          map[string]*Quota   // by the paths that they limit
	pendingCounters map[string]Counters // while the tree is being loaded: counters by path, for Finish
	unlinked        []*Node             // while the tree is being loaded: the znodes that Finish adds to their parents

	// The semaphores with waiters to which the leader must grant permits, and the number of these waiters.
	// Curator clients in the queue do not count: they take their permits themselves.
	permitQueues map[string]int
}

// A sessionEntry is a session with its ephemerals. record is nil only while the tree is being loaded.
type sessionEntry struct {
	record     *Session
	ephemerals orderedSet[*Node] // by path
}

// NewTree returns a tree with the znodes that always exist: "/", "/zookeeper", "/zookeeper/quota" and
// "/zookeeper/config". Everyone can read the last one, and only a super user can write it.
func NewTree() *Tree {
	t := &Tree{
		nodes:          make(map[string]*Node),
		sessionEntries: make(map[SessionID]*sessionEntry),
		fences:         make(map[string]int64),
		fenceGroups:    make(map[string]int64),
		uses:           accountUses{},
		accounts:       make(map[string]*Account),
		quotas:         make(map[string]*Quota),
		permitQueues:   make(map[string]int),
		delayedReaders: make(map[string]int),

		sessions:   orderedSet[*Session]{less: bySessionID},
		fenceNames: orderedSet[string]{less: cmp.Less[string]},

		emptyContainers: orderedSet[*Node]{less: byPzxid},
		ttlNodes:        orderedSet[*Node]{less: byTTLEnd},
		lockDelays:      orderedSet[*Node]{less: byTTLEnd},
	}
	var parent *Node
	for _, path := range []string{rootPath, systemPath, quotaPath, configPath} {
		n := t.newNode(path)
		n.data, n.acl = []byte{}, OpenACL
		if parent != nil {
			parent.addChild(n, nil)
		}
		if path == rootPath || path == systemPath {
			parent = n
		}
	}
	t.nodes[configPath].acl = readACL
	return t
}

// Zxid returns the highest zxid of any change that the tree has applied.
func (t *Tree) Zxid() int64 { return t.zxid }

// newNode adds a znode to the map, but not to its parent.
func (t *Tree) newNode(path string) *Node {
	n := &Node{path: path}
	n.queueKey = queueKeyOf(n.Name())
	t.nodes[path] = n
	t.dataSize += int64(len(path))
	return n
}

// Get returns the znode at path.
func (t *Tree) Get(path string) (*Node, bool) {
	n, ok := t.nodes[path]
	return n, ok
}

// All yields all znodes in no particular order. It yields siblings together, which is much faster than the map's order.
func (t *Tree) All() iter.Seq[*Node] {
	return func(yield func(*Node) bool) {
		parents := []*Node{t.nodes[rootPath]}
		more := yield(parents[0])
		visit := func(n *Node) bool {
			if n.children != nil {
				parents = append(parents, n)
			}
			more = yield(n)
			return more
		}
		for more && len(parents) > 0 {
			parent := parents[len(parents)-1]
			parents = parents[:len(parents)-1]
			parent.children.all(visit)
		}
	}
}

// Len returns the number of znodes, including the four that always exist.
func (t *Tree) Len() int { return len(t.nodes) }

// DataSize returns the total length of all paths and data, in bytes.
func (t *Tree) DataSize() int64 { return t.dataSize }

// EphemeralCount returns the number of ephemeral znodes.
func (t *Tree) EphemeralCount() int { return t.numEphemerals }

// Session returns a session's record. It returns false if the session does not exist or is closing; see
// [Session.Closing]. A record is never modified: a change replaces it.
func (t *Tree) Session(id SessionID) (record *Session, ok bool) {
	record, ok = t.sessionRecord(id)
	if !ok || record.TTL < 0 {
		return nil, false
	}
	return record, true
}

// Sessions yields the records of all open sessions in the order of their ids.
func (t *Tree) Sessions() iter.Seq[*Session] { return t.SessionsAfter(0) }

// SessionsAfter yields the records of the open sessions with an id above after, in the order of their
// ids. Finding the first one takes O(log n) time, so a caller can read a long list in pages.
func (t *Tree) SessionsAfter(after SessionID) iter.Seq[*Session] {
	return func(yield func(*Session) bool) {
		t.sessions.ascendFrom(&Session{ID: after}, func(s *Session) bool { return s.ID == after || s.TTL < 0 || yield(s) })
	}
}

// NumSessions returns the number of sessions, including those that are closing.
func (t *Tree) NumSessions() int { return t.sessions.len() }

// Ephemerals yields the paths of a session's ephemerals in order.
func (t *Tree) Ephemerals(id SessionID) iter.Seq[string] {
	return func(yield func(string) bool) {
		if entry := t.sessionEntries[id]; entry != nil {
			entry.ephemerals.all(func(n *Node) bool { return yield(n.path) })
		}
	}
}

// NumEphemerals returns the number of a session's ephemerals.
func (t *Tree) NumEphemerals(id SessionID) int {
	if entry := t.sessionEntries[id]; entry != nil {
		return entry.ephemerals.len()
	}
	return 0
}

// OwnChild returns the path of the session's first ephemeral directly under parent whose name begins
// with prefix.
func (t *Tree) OwnChild(id SessionID, parent, prefix string) (path string, ok bool) {
	t.ownChildren(id, Join(parent, prefix), func(n *Node) bool {
		path, ok = n.path, true
		return false
	})
	return path, ok
}

// OwnChildren yields the session's ephemerals directly under parent whose names begin with prefix, in
// the order of their paths.
func (t *Tree) OwnChildren(id SessionID, parent, prefix string) iter.Seq[*Node] {
	return func(yield func(*Node) bool) { t.ownChildren(id, Join(parent, prefix), yield) }
}

// ownChildren yields the session's ephemerals whose paths begin with stem and that have the same parent as
// stem.
func (t *Tree) ownChildren(id SessionID, stem string, yield func(*Node) bool) {
	entry := t.sessionEntries[id]
	if entry == nil || entry.ephemerals.len() == 0 {
		return
	}
	for pivot := stem; pivot != ""; {
		next := ""
		entry.ephemerals.ascendFrom(&Node{path: pivot}, func(n *Node) bool {
			rest, matches := strings.CutPrefix(n.path, stem)
			if !matches {
				return false
			}
			if i := strings.IndexByte(rest, '/'); i >= 0 {
				// A znode further down. Skip all that have this ancestor ('0' follows '/').
				next = n.path[:len(stem)+i] + "0"
				return false
			}
			return yield(n)
		})
		pivot = next
	}
}

// Fence returns the highest token that a fence has seen. It returns false if the fence has seen none.
func (t *Tree) Fence(name string) (token int64, ok bool) {
	token, ok = t.fences[name]
	return token, ok
}

// NumFences returns the number of fences.
func (t *Tree) NumFences() int { return len(t.fences) }

// FencesFrom yields the names and highest tokens of the fences in the order of their names, from the name first on.
func (t *Tree) FencesFrom(first string) iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		t.fenceNames.ascendFrom(first, func(name string) bool { return yield(name, t.fences[name]) })
	}
}

// sessionEntryFor returns the entry of a session. It creates a missing one.
func (t *Tree) sessionEntryFor(id SessionID) *sessionEntry {
	entry := t.sessionEntries[id]
	if entry == nil {
		entry = &sessionEntry{ephemerals: orderedSet[*Node]{less: byPath}}
		t.sessionEntries[id] = entry
	}
	return entry
}

func (t *Tree) setSession(s Session) {
	entry := t.sessionEntryFor(s.ID)
	t.storedBytes += s.storedBytes() - entry.record.storedBytes()
	t.uses.replaceSession(entry.record, &s)
	entry.record = &s
	t.sessions.insert(&s)
}

// setFence sets the highest token that a fence has seen. The token 0 deletes the fence.
func (t *Tree) setFence(name string, token int64) {
	old := t.fences[name]
	t.countFence(name, fenceBytes(name, token)-fenceBytes(name, old))
	if token == 0 {
		delete(t.fences, name)
		t.fenceNames.remove(name)
		return
	}
	if t.fences[name] = token; old == 0 {
		t.fenceNames.insert(name)
	}
}

func bySessionID(a, b *Session) bool { return a.ID < b.ID }

func (t *Tree) addEphemeral(n *Node) {
	t.sessionEntryFor(n.owner).ephemerals.insert(n)
	t.numEphemerals++
}
