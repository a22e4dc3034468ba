// Package watch keeps the watches of a member's ZooKeeper clients, and notifies them of changes to the tree.
//
// Watches are not replicated: each member has one [Table] for its own connections. A client that reconnects sends its
// watches again, and [MissedEvents] finds the changes that happened in between.
package watch

import (
	"iter"
	"math/bits"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// An EventType says what happened to a znode. The numbers are ZooKeeper's.
type EventType int32

// The types of events.
const (
	NodeCreated         EventType = 1
	NodeDeleted         EventType = 2
	NodeDataChanged     EventType = 3
	NodeChildrenChanged EventType = 4
)

// An Event is one notification for a watcher.
type Event struct {
	Type EventType
	Path string // of the znode that changed, whichever watch matched
	Zxid int64  // of the change; -1 from MissedEvents
}

// A Watcher receives events, usually for one connection. Its type must be comparable, such as a
// pointer.
type Watcher interface {
	// Notify is called with each event, in order, while the tree is being changed. It must not block
	// and must not call the [Table].
	Notify(Event)
	// MayRead reports whether the watcher may see events of a znode with this ACL.
	MayRead(acl []znode.ACL) bool
}

// A Counter is a [Watcher] that keeps track of the memory for its watches.
type Counter interface {
	// CountWatch is called with the [Size] of each path that the watcher begins to watch, and with its negative when
	// the last watch of the path is removed. The rules of Notify apply.
	CountWatch(bytes int64)
}

// Size returns the approximate memory, in bytes, that one watcher's watches of a path take.
func Size(path string) int64 {
	const indexes = 200 // the entries in the maps of a Table, and a watcherSet
	return indexes + int64(len(path))
}

// A Mode is a set of ways to watch one path.
type Mode uint8

// The ways to watch. A one-shot watch is removed after its first event.
const (
	Data       Mode = 1 << iota // one-shot: created, data changed, deleted
	Children                    // one-shot: children changed, deleted
	Persistent                  // both of the above, until it is removed
	Recursive                   // created, data changed, deleted, at and below the path, until it is removed
	Any        = Data | Children | Persistent | Recursive
)

// The modes that receive each group of events. They correspond to ZooKeeper's two tables of watches.
const (
	nodeEventModes  = Data | Persistent | Recursive // NodeCreated, NodeDataChanged, NodeDeleted
	childEventModes = Children | Persistent         // NodeChildrenChanged
)

// ModeOf returns the modes for a WatcherType of ZooKeeper: 1 children, 2 data, 3 any, 4 persistent, 5
// recursive. It returns false for other numbers.
func ModeOf(watcherType int32) (m Mode, ok bool) {
	m, ok = modesByType[watcherType]
	return m, ok
}

var modesByType = map[int32]Mode{1: Children, 2: Data, 3: Any, 4: Persistent, 5: Recursive}

// A Table holds the watches of one member's connections. It is not safe for concurrent use. It stores
// paths, not znodes, so a watch can wait for a znode that does not exist.
type Table struct {
	byPath    map[string]*watcherSet
	byWatcher map[Watcher]map[string]struct{}
	recursive int // number of watches with Recursive; while it is 0, Fire ignores ancestors
	standIns  int // number of watches whose paths may be stand-ins; while it is 0, Fire ignores stand-ins
	watches   int // number of watches; see Len

	notified map[Watcher]struct{} // used only within fireNode, to save allocations
}

// NewTable returns a Table without watches.
func NewTable() *Table {
	return &Table{
		byPath:    make(map[string]*watcherSet),
		byWatcher: make(map[Watcher]map[string]struct{}),
		notified:  make(map[Watcher]struct{}),
	}
}

// Add adds the modes m to those in which w watches path.
func (t *Table) Add(path string, w Watcher, m Mode) {
	if m == 0 {
		return
	}
	watchers := t.byPath[path]
	if watchers == nil {
		watchers = new(watcherSet)
		t.byPath[path] = watchers
	}
	before := watchers.get(w)
	t.set(path, watchers, w, before, before|m)
}

// Has reports whether w watches path in one of the modes m.
func (t *Table) Has(path string, w Watcher, m Mode) bool {
	watchers := t.byPath[path]
	return watchers != nil && watchers.get(w)&m != 0
}

// Remove removes the modes m from those in which w watches path. It reports whether there was one.
func (t *Table) Remove(path string, w Watcher, m Mode) bool {
	watchers := t.byPath[path]
	if watchers == nil {
		return false
	}
	before := watchers.get(w)
	if before&m == 0 {
		return false
	}
	t.set(path, watchers, w, before, before&^m)
	return true
}

// Drop removes all watches of w, as at the end of a connection.
func (t *Table) Drop(w Watcher) { t.DropSome(w, len(t.byWatcher[w])) }

// DropSome removes the watches of w on up to n paths, and reports whether more are left.
func (t *Table) DropSome(w Watcher, n int) (more bool) {
	for path := range t.byWatcher[w] {
		if n--; n < 0 {
			return true
		}
		t.Remove(path, w, Any)
	}
	return false
}

// set replaces the modes in which w watches path, and updates all indexes.
func (t *Table) set(path string, watchers *watcherSet, w Watcher, before, after Mode) {
	if before == after {
		return
	}
	watchers.set(w, before, after)
	if watchers.len() == 0 {
		delete(t.byPath, path)
	}
	paths := t.byWatcher[w]
	switch {
	case after == 0:
		countWatch(w, -Size(path))
		delete(paths, path)
		if len(paths) == 0 {
			delete(t.byWatcher, w)
		}
	case before == 0:
		if paths == nil {
			paths = make(map[string]struct{})
			t.byWatcher[w] = paths
		}
		paths[path] = struct{}{}
		countWatch(w, Size(path))
	}
	t.watches += after.count() - before.count()
	t.recursive += (after & Recursive).count() - (before & Recursive).count()
	if znode.MayBeStandIn(path) {
		t.standIns += after.count() - before.count()
	}
}

func countWatch(w Watcher, bytes int64) {
	if counter, ok := w.(Counter); ok {
		counter.CountWatch(bytes)
	}
}

func (m Mode) count() int { return bits.OnesCount8(uint8(m)) }

// NumWatchers returns the number of watchers that have a watch.
func (t *Table) NumWatchers() int { return len(t.byWatcher) }

// NumPaths returns the number of watched paths.
func (t *Table) NumPaths() int { return len(t.byPath) }

// Len returns the number of watches. Each mode of a watcher on a path counts as one.
func (t *Table) Len() int { return t.watches }

// All yields each path with each of its watchers, in no particular order.
func (t *Table) All() iter.Seq2[string, Watched] {
	return func(yield func(string, Watched) bool) {
		for path, watchers := range t.byPath {
			for w, m := range watchers.all() {
				if !yield(path, Watched{w, m}) {
					return
				}
			}
		}
	}
}

// A Watched is a watcher of a path, with its modes.
type Watched struct {
	Watcher Watcher
	Mode    Mode
}
