package replication

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store/record"
)

// A Loader builds a replica from the stored history of etcd's keys. It reads the table (the keys of znodes, counters,
// sessions and fences) as of the last complete checkpoint, and applies the later batches; see [record.Marker]. In
// storage format 1, the table already has the changes of all batches. The zero Loader is ready for use.
type Loader struct {
	// Compacted is the revision up to which compaction has removed all but the last change of each key; 0: none.
	Compacted int64

	// OnMisfit, unless nil, makes Finish skip each change that does not fit the tree, instead of failing. It receives
	// the epoch of the change's batch, and the error. A missing batch makes Finish fail nevertheless.
	OnMisfit func(epoch uint64, err error)

	oldest   int64                      // revision of the oldest batch; 0: none
	table    []tableChange              // changes of the table's keys, oldest first
	complete int                        // how many of them count; an unfinished checkpoint has written the others
	log      []quorum.Revision          // batches after the table
	tableRev int64                      // revision of the last batch in the table; 0: format 1
	single   map[string]quorum.Revision // last change of each other key, such as the guard
	err      error                      // of the first marker that cannot be decoded

	tableBatch     storedBatch // the newest batch that is not in log
	tableEndsEpoch bool        // a takeover, a restore or an import has completed the table, not a checkpoint
}

// A tableChange is one stored change of a key of the table.
type tableChange struct {
	quorum.Event
	index int // in the history
}

// Add adds the next change of the history. It is a [quorum.HistoryFunc], and leaves all errors to Finish.
func (l *Loader) Add(revision int64, e quorum.Event) error {
	kind, _, ok := record.ParseKey(e.Key)
	if !ok {
		return nil
	}
	if l.single == nil {
		l.single = map[string]quorum.Revision{}
	}
	switch kind {
	case record.NodeKind, record.CountersKind, record.SessionKind, record.FenceKind:
		if len(l.table) == cap(l.table) {
			l.table = slices.Grow(l.table, len(l.table)) // append would grow it by only a quarter
		}
		l.table = append(l.table, tableChange{e, len(l.table)})
		if l.tableRev == 0 {
			l.complete = len(l.table)
		}
	case record.BatchKind:
		l.oldest = cmp.Or(l.oldest, revision)
		if l.tableRev != 0 {
			l.log = append(l.log, quorum.Revision{Number: revision, Events: []quorum.Event{e}})
		} else {
			l.tableBatch = storedBatch{revision, e.Value}
		}
	case record.MarkerKind:
		if e.Delete { // a restore by version 0.11.0 or earlier has written the complete table, in format 1
			l.checkpointDone(revision, record.Marker{})
			l.tableRev = 0
			return nil
		}
		t, err := record.DecodeMarker(e.Value)
		if err != nil {
			l.err = cmp.Or(l.err, fmt.Errorf("revision %d: %w", revision, err))
			return nil
		}
		l.checkpointDone(revision, t)
	default:
		l.single[e.Key] = quorum.Revision{Number: revision, Events: []quorum.Event{e}}
	}
	return nil
}

// checkpointDone makes the changes of the checkpoint that was completed at revision count. If t.Revision is 0,
// the table includes everything up to revision.
func (l *Loader) checkpointDone(revision int64, t record.Marker) {
	l.tableRev, l.tableEndsEpoch = cmp.Or(t.Revision, revision), t.Revision == 0
	l.complete = len(l.table)
	for len(l.log) > 0 && l.log[0].Number <= l.tableRev {
		l.tableBatch = storedBatch{l.log[0].Number, l.log[0].Events[0].Value}
		l.log = l.log[1:]
	}
}

// errGap means that a tree loaded from the history could lack changes.
var errGap = errors.New("compaction has removed batches that no checkpoint contains")

// Finish returns the replica. revision is the newest of the history. The Loader must not be used again.
// Finish returns a [*record.FormatError] if the history has a later storage format. It also fails if the batches after
// the table do not follow each other, or end before the guard key's batch.
func (l *Loader) Finish(revision int64) (*Replica, error) {
	r := NewReplica()
	r.onMisfit = l.OnMisfit
	if err := l.applySingleKeys(r); err != nil {
		return nil, err
	}
	if l.tableRev != 0 && l.tableRev < l.oldest && l.oldest <= l.Compacted {
		return nil, fmt.Errorf("%w: the last checkpoint is at revision %d, and the oldest batch at %d", errGap, l.tableRev, l.oldest)
	}
	if err := r.loadTable(l.takeTable()); err != nil {
		return nil, err
	}
	if l.tableRev != 0 {
		r.tree.TrackChanges()
	}
	r.last = l.tableEnd()
	for _, rev := range l.log {
		if _, err := r.Apply(rev, 0, 0); err != nil { // 0, 0: no member waits for outcomes
			return nil, err
		}
	}
	r.pos.TableRev, r.onMisfit = l.tableRev, nil
	if err := r.checkLogEnd(); err != nil {
		return nil, err
	}
	r.last = idOfGuard(r.pos.Guard) // a takeover may have followed the last batch, and format 1 loads no batches
	r.tree.LoadZxid(r.pos.Guard.Zxid)
	r.pos.Revision = revision
	return r, nil
}

// takeTable returns the keys that exist in the table, with their last values. It sorts them, so that siblings lie together
// in memory, which makes loading several times faster.
func (l *Loader) takeTable() []tableChange {
	table := l.table[:l.complete]
	l.table = nil
	slices.SortFunc(table, func(a, b tableChange) int { return cmp.Or(strings.Compare(a.Key, b.Key), b.index-a.index) })
	table = slices.CompactFunc(table, func(a, b tableChange) bool { return a.Key == b.Key }) // keeps the newest change
	return slices.DeleteFunc(table, func(c tableChange) bool { return c.Delete })
}

// applySingleKeys applies the keys outside the table and the log. If the guard has a later storage format, it
// returns that error and no other, because values in that format may look corrupt.
func (l *Loader) applySingleKeys(r *Replica) error {
	err := l.err
	for _, key := range slices.Sorted(maps.Keys(l.single)) { // the guard follows the registrations
		rev := l.single[key]
		keyErr := r.applyKey(rev.Number, &rev.Events[0])
		if _, later := errors.AsType[*record.FormatError](keyErr); later {
			return keyErr
		}
		if err == nil && keyErr != nil {
			err = fmt.Errorf("key %q: %w", key, keyErr)
		}
	}
	return err
}

// loadTable builds the tree from the keys of the table.
func (r *Replica) loadTable(table []tableChange) error {
	znodes := 0
	for _, c := range table {
		if kind, _, _ := record.ParseKey(c.Key); kind == record.NodeKind {
			znodes++
		}
	}
	r.tree.Reserve(znodes)
	for _, c := range table {
		if err := r.loadKey(c.Key, c.Value); err != nil {
			return fmt.Errorf("key %q: %w", c.Key, err)
		}
	}
	return r.tree.Finish()
}

// loadKey adds one key of the table to the tree.
func (r *Replica) loadKey(key string, value []byte) error {
	kind, rest, _ := record.ParseKey(key)
	var err error
	switch kind {
	case record.NodeKind:
		var c znode.Content
		if c, err = record.DecodeContent(value); err == nil {
			r.tree.LoadNode(rest, c)
		}
	case record.CountersKind:
		var c znode.Counters
		if c, err = record.DecodeCounters(value); err == nil {
			r.tree.LoadCounters(rest, c)
		}
	case record.SessionKind:
		var s znode.Session
		if s, err = record.DecodeSession(value); err == nil {
			r.tree.LoadSession(s)
		}
	case record.FenceKind:
		var token int64
		if token, err = record.DecodeFence(value); err == nil {
			r.tree.LoadFence(rest, token)
		}
	}
	return err
}
