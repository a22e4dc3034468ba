package znode

import (
	"iter"
	"maps"
	"slices"
)

// etcd's keys hold a copy of the tree as it was after an earlier batch. This copy is called the table; see
// record.Marker. A checkpoint brings it up to date. Once TrackChanges is called, a member's tree records which keys
// differ from the table. All members apply the same log and so record the same keys: any of them can write the next
// checkpoint.

// A tableDiff holds the keys of everything that may differ from the table.
type tableDiff struct {
	nodes    keyDiff[string, savedNode]   // by path
	sessions keyDiff[SessionID, *Session] // nil: there is no such session
	fences   keyDiff[string, int64]       // by name
}

// A savedNode is a copy of a znode and its counters. exists is false if the path had no znode when it was read.
type savedNode struct {
	Content
	Counters
	exists bool
}

// A keyDiff holds the keys of one kind that may differ from the table.
//
// In changed and older, the value is true if the key is new: neither the table nor an unfinished checkpoint has it.
// If a new key is deleted, no checkpoint needs to write it. Most znodes of locks are deleted while they are new.
//
// older is replaced, but never modified in place, so writeAll can iterate over it while the tree changes.
type keyDiff[K comparable, V any] struct {
	read    func(K) V  // returns the current value in the tree
	changed map[K]bool // keys that have changed since the last checkpoint began
	older   map[K]bool // keys that the last checkpoint must write, because they changed before it began; nil once it is finished
	saved   map[K]V    // the values that keys in older had when that checkpoint began, if they have changed since
}

func newKeyDiff[K comparable, V any](read func(K) V) keyDiff[K, V] {
	return keyDiff[K, V]{read: read, changed: map[K]bool{}, saved: map[K]V{}}
}

func (d *keyDiff[K, V]) beginCheckpoint() {
	for key := range d.older {
		d.changed[key] = false // the unfinished checkpoint may have written it
	}
	d.changed, d.older, d.saved = map[K]bool{}, d.changed, map[K]V{}
}

func (d *keyDiff[K, V]) finishCheckpoint() { d.older, d.saved = nil, map[K]V{} }

// change records that a key is about to be created or changed.
func (d *keyDiff[K, V]) change(key K, created bool) {
	d.save(key)
	if _, known := d.changed[key]; !known {
		d.changed[key] = created
	}
}

// remove records that a key is about to be deleted.
func (d *keyDiff[K, V]) remove(key K) {
	d.save(key)
	if d.changed[key] {
		delete(d.changed, key)
	} else {
		d.changed[key] = false
	}
}

func (d *keyDiff[K, V]) save(key K) {
	if _, older := d.older[key]; !older {
		return
	}
	if _, saved := d.saved[key]; !saved {
		d.saved[key] = d.read(key)
	}
}

// writeAll yields one function for each key of the checkpoint. Each function calls write with the value that its key
// had when the checkpoint began. The tree may change during the iteration, but not while one of the functions runs.
func (d *keyDiff[K, V]) writeAll(write func(TableWriter, K, V)) iter.Seq[func(TableWriter)] {
	older := d.older
	return func(yield func(func(TableWriter)) bool) {
		for key := range older {
			if !yield(func(w TableWriter) {
				value, changed := d.saved[key]
				if !changed {
					value = d.read(key)
				}
				write(w, key, value)
			}) {
				return
			}
		}
	}
}

// TrackChanges makes the tree remember its differences from the table, which must equal the tree now.
func (t *Tree) TrackChanges() {
	t.diff = &tableDiff{
		nodes:    newKeyDiff(t.savedNode),
		sessions: newKeyDiff(func(id SessionID) *Session { s, _ := t.sessionRecord(id); return s }),
		fences:   newKeyDiff(func(name string) int64 { return t.fences[name] }),
	}
}

func (t *Tree) savedNode(path string) savedNode {
	n := t.nodes[path]
	if n == nil {
		return savedNode{}
	}
	return savedNode{Content: n.Content(), Counters: n.Counters(), exists: true}
}

// BeginCheckpoint begins a checkpoint of the tree as it is now. If the last one was not finished, the new one
// replaces it: it also contains all keys of the last one.
func (t *Tree) BeginCheckpoint() {
	t.diff.nodes.beginCheckpoint()
	t.diff.sessions.beginCheckpoint()
	t.diff.fences.beginCheckpoint()
}

// FinishCheckpoint records that the table equals the tree at the last BeginCheckpoint.
func (t *Tree) FinishCheckpoint() {
	t.diff.nodes.finishCheckpoint()
	t.diff.sessions.finishCheckpoint()
	t.diff.fences.finishCheckpoint()
}

// recordChange records the keys that c affects. Call it before c is applied to the tree.
func (d *tableDiff) recordChange(c *Change) {
	switch c.Kind {
	case Created, Deleted:
		dir, _ := Split(c.Path)
		d.nodes.change(dir, false)
		if c.Kind == Created {
			d.nodes.change(c.Path, true)
		} else {
			d.nodes.remove(c.Path)
		}
	case DataSet, ACLSet, DelayStarted, KindSet, AttemptsSet:
		d.nodes.change(c.Path, false)
	case SessionOpened, SessionMoved:
		d.sessions.change(c.Record.ID, c.Kind == SessionOpened)
	case RequestEnded:
		d.sessions.change(c.Owner, false)
	case SessionClosed:
		d.sessions.remove(c.Session)
	case FenceRaised, FenceDeleted:
		d.fences.change(c.Path, false)
	}
}

// recordMisfit corrects recordChange for a change that was not applied: its keys may be in the table, and may still exist.
func (d *tableDiff) recordMisfit(c *Change) {
	switch c.Kind {
	case Created, Deleted:
		d.nodes.changed[c.Path] = false
	case SessionOpened:
		d.sessions.changed[c.Record.ID] = false
	case SessionClosed:
		d.sessions.changed[c.Session] = false
	default:
	}
}

// A TableWriter receives the values of the table's keys. Nil, or the token 0, means: delete the key, if it exists.
type TableWriter interface {
	WriteNode(path string, content *Content)
	WriteCounters(path string, counters *Counters)
	WriteSession(id SessionID, s *Session)
	WriteFence(name string, token int64)
}

// A Checkpoint reads the keys that a checkpoint must write, with their values when it began.
type Checkpoint struct {
	next func() (func(TableWriter), bool)
	stop func()
}

// Checkpoint returns the last checkpoint that was begun. Stop it, unless Next has returned false.
func (t *Tree) Checkpoint() *Checkpoint {
	parts := []iter.Seq[func(TableWriter)]{
		t.diff.nodes.writeAll(writeNode),
		t.diff.sessions.writeAll(TableWriter.WriteSession),
		t.diff.fences.writeAll(TableWriter.WriteFence),
	}
	next, stop := iter.Pull(func(yield func(func(TableWriter)) bool) {
		for _, part := range parts {
			for write := range part {
				if !yield(write) {
					return
				}
			}
		}
	})
	return &Checkpoint{next, stop}
}

// Stop frees the resources of the checkpoint.
func (c *Checkpoint) Stop() { c.stop() }

// Next passes the next key to w, with its value when the checkpoint began. It returns false if no key is left.
// The tree must not change during the call, but may change between two calls.
func (c *Checkpoint) Next(w TableWriter) bool {
	write, ok := c.next()
	if ok {
		write(w)
	}
	return ok
}

// WriteDiff begins a checkpoint and passes all its keys to w. It passes the znodes in the order of their paths.
func (t *Tree) WriteDiff(w TableWriter) {
	t.BeginCheckpoint()
	paths := slices.AppendSeq(make([]string, 0, len(t.diff.nodes.older)), maps.Keys(t.diff.nodes.older))
	slices.Sort(paths)
	for _, path := range paths {
		writeNode(w, path, t.savedNode(path))
	}
	for id := range t.diff.sessions.older {
		w.WriteSession(id, t.diff.sessions.read(id))
	}
	for name := range t.diff.fences.older {
		w.WriteFence(name, t.diff.fences.read(name))
	}
}

func writeNode(w TableWriter, path string, n savedNode) {
	if !n.exists {
		w.WriteNode(path, nil)
		w.WriteCounters(path, nil)
		return
	}
	w.WriteNode(path, &n.Content)
	if n.Creates > 0 {
		w.WriteCounters(path, &n.Counters)
	} else {
		w.WriteCounters(path, nil)
	}
}
