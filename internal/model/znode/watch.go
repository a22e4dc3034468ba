package znode

import (
	"iter"
	"math/bits"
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
	// and must not call the [Watches].
	Notify(Event)
	// MayRead reports whether the watcher may see events of a znode with this ACL.
	MayRead(acl []ACL) bool
}

// A WatchCounter is a [Watcher] that keeps track of the memory for its watches.
type WatchCounter interface {
	// CountWatch is called with the [WatchSize] of each path that the watcher begins to watch, and with its negative when
	// the last watch of the path is removed. The rules of Notify apply.
	CountWatch(bytes int64)
}

// WatchSize returns the approximate memory, in bytes, that one watcher's watches of a path take.
func WatchSize(path string) int64 {
	const indexes = 200 // the entries in the maps of Watches, and a watcherSet
	return indexes + int64(len(path))
}

// A WatchMode is a set of ways to watch one path.
type WatchMode uint8

// The ways to watch. A one-shot watch is removed after its first event.
const (
	WatchData       WatchMode = 1 << iota // one-shot: created, data changed, deleted
	WatchChildren                         // one-shot: children changed, deleted
	WatchPersistent                       // both of the above, until it is removed
	WatchRecursive                        // created, data changed, deleted, at and below the path, until it is removed
	WatchAny        = WatchData | WatchChildren | WatchPersistent | WatchRecursive
)

// The modes that receive each group of events. They correspond to ZooKeeper's two tables of watches.
const (
	nodeEventModes  = WatchData | WatchPersistent | WatchRecursive // NodeCreated, NodeDataChanged, NodeDeleted
	childEventModes = WatchChildren | WatchPersistent              // NodeChildrenChanged
)

// ModeOf returns the modes for a WatcherType of ZooKeeper: 1 children, 2 data, 3 any, 4 persistent, 5
// recursive. It returns false for other numbers.
func ModeOf(watcherType int32) (m WatchMode, ok bool) {
	m, ok = modesByType[watcherType]
	return m, ok
}

var modesByType = map[int32]WatchMode{1: WatchChildren, 2: WatchData, 3: WatchAny, 4: WatchPersistent, 5: WatchRecursive}

// Watches holds the watches of one member's connections. It is not safe for concurrent use. It stores
// paths, not znodes, so a watch can wait for a znode that does not exist.
type Watches struct {
	byPath    map[string]*watcherSet
	byWatcher map[Watcher]map[string]struct{}
	recursive int // number of watches with WatchRecursive; while it is 0, Fire ignores ancestors
	standIns  int // number of watches whose paths may be stand-ins; while it is 0, Fire ignores stand-ins
	watches   int // number of watches; see Len

	notified map[Watcher]struct{} // used only within fireNode, to save allocations
}

// NewWatches returns a Watches without watches.
func NewWatches() *Watches {
	return &Watches{
		byPath:    make(map[string]*watcherSet),
		byWatcher: make(map[Watcher]map[string]struct{}),
		notified:  make(map[Watcher]struct{}),
	}
}

// Add adds the modes m to those in which w watches path.
func (ws *Watches) Add(path string, w Watcher, m WatchMode) {
	if m == 0 {
		return
	}
	watchers := ws.byPath[path]
	if watchers == nil {
		watchers = new(watcherSet)
		ws.byPath[path] = watchers
	}
	before := watchers.get(w)
	ws.set(path, watchers, w, before, before|m)
}

// Has reports whether w watches path in one of the modes m.
func (ws *Watches) Has(path string, w Watcher, m WatchMode) bool {
	watchers := ws.byPath[path]
	return watchers != nil && watchers.get(w)&m != 0
}

// Remove removes the modes m from those in which w watches path. It reports whether there was one.
func (ws *Watches) Remove(path string, w Watcher, m WatchMode) bool {
	watchers := ws.byPath[path]
	if watchers == nil {
		return false
	}
	before := watchers.get(w)
	if before&m == 0 {
		return false
	}
	ws.set(path, watchers, w, before, before&^m)
	return true
}

// Drop removes all watches of w, as at the end of a connection.
func (ws *Watches) Drop(w Watcher) { ws.DropSome(w, len(ws.byWatcher[w])) }

// DropSome removes the watches of w on up to n paths, and reports whether more are left.
func (ws *Watches) DropSome(w Watcher, n int) (more bool) {
	for path := range ws.byWatcher[w] {
		if n--; n < 0 {
			return true
		}
		ws.Remove(path, w, WatchAny)
	}
	return false
}

// set replaces the modes in which w watches path, and updates all indexes.
func (ws *Watches) set(path string, watchers *watcherSet, w Watcher, before, after WatchMode) {
	if before == after {
		return
	}
	watchers.set(w, before, after)
	if watchers.len() == 0 {
		delete(ws.byPath, path)
	}
	paths := ws.byWatcher[w]
	switch {
	case after == 0:
		countWatch(w, -WatchSize(path))
		delete(paths, path)
		if len(paths) == 0 {
			delete(ws.byWatcher, w)
		}
	case before == 0:
		if paths == nil {
			paths = make(map[string]struct{})
			ws.byWatcher[w] = paths
		}
		paths[path] = struct{}{}
		countWatch(w, WatchSize(path))
	}
	ws.watches += after.count() - before.count()
	ws.recursive += (after & WatchRecursive).count() - (before & WatchRecursive).count()
	if mayBeStandIn(path) {
		ws.standIns += after.count() - before.count()
	}
}

func countWatch(w Watcher, bytes int64) {
	if counter, ok := w.(WatchCounter); ok {
		counter.CountWatch(bytes)
	}
}

func (m WatchMode) count() int { return bits.OnesCount8(uint8(m)) }

// NumWatchers returns the number of watchers that have a watch.
func (ws *Watches) NumWatchers() int { return len(ws.byWatcher) }

// NumPaths returns the number of watched paths.
func (ws *Watches) NumPaths() int { return len(ws.byPath) }

// Len returns the number of watches. Each mode of a watcher on a path counts as one.
func (ws *Watches) Len() int { return ws.watches }

// All yields each path with each of its watchers, in no particular order.
func (ws *Watches) All() iter.Seq2[string, Watched] {
	return func(yield func(string, Watched) bool) {
		for path, watchers := range ws.byPath {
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
	Mode    WatchMode
}
