package quorum

import (
	"context"
	"hash/crc32"
	"iter"
	"runtime/debug"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// A databaseView is the database at one moment. Its hash equals etcd's HashByRev at that moment. But etcd applies nothing
// while it hashes, and a view disturbs neither writes nor compaction.
type databaseView struct {
	file      databaseReader
	revision  int64
	compacted int64 // -1: never, as in etcd's hashes
	purged    int64 // the revision of the last finished compaction; up to it, the file has at most one change of each key
}

// openView returns the current database. Until release is called, the database cannot reuse the view's pages, and
// cannot be defragmented.
func (m *Member) openView() (v databaseView, release func(), err error) {
	if err := m.defragLock.beginSnapshot(); err != nil {
		return v, nil, err
	}
	v = databaseView{revision: m.Revision()}
	if v.file, err = m.readDatabase(); err != nil {
		m.defragLock.endSnapshot()
		return v, nil, err
	}
	v.compacted, v.purged = v.storedRevision(schema.ScheduledCompactKeyName), v.storedRevision(schema.FinishedCompactKeyName)
	return v, func() {
		_ = v.file.Close() // it was only read
		m.defragLock.endSnapshot()
	}, nil
}

// storedRevision returns a revision from etcd's metadata, or -1.
func (v databaseView) storedRevision(name []byte) int64 {
	if stored := v.file.Bucket(schema.Meta.Name()).Get(name); stored != nil {
		return mvcc.BytesToRev(stored).Main
	}
	return -1
}

// hash returns the checksum of the view's changes. It omits the compacted changes that are not a key's current value, because
// members remove those at different times.
func (v databaseView) hash(ctx context.Context) (_ mvcc.KeyValueHash, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer recoverAsError(&err) // a damaged key or page causes a panic
	omits := v.omissions(ctx)
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	sum.Write(schema.Key.Name())
	for key, value := range v.changes(ctx, 0) {
		if !omits(key, value) {
			sum.Write(key)
			sum.Write(value)
		}
	}
	return mvcc.KeyValueHash{Hash: sum.Sum32(), CompactRevision: v.compacted, Revision: v.revision}, context.Cause(ctx)
}

// omissions returns a function that reports whether the hash omits a change. It remembers only recently changed keys. A table
// of all keys would start the garbage collector, which can stall a member with millions of znodes.
func (v databaseView) omissions(ctx context.Context) func(key, value []byte) bool {
	if v.compacted < 0 {
		return func(_, _ []byte) bool { return false }
	}
	lastChange := map[string]mvcc.Revision{}
	for key, value := range v.changes(ctx, v.purged+1) {
		name, _, _ := splitKeyValue(value) // a damaged value changes the hash
		lastChange[string(name)] = mvcc.BytesToRev(key)
	}
	outdated := func(key, value []byte) bool {
		name, _, _ := splitKeyValue(value)
		return mvcc.IsTombstone(key) || lastChange[string(name)].GreaterThan(mvcc.BytesToRev(key))
	}
	hasKeys := false // without any, etcd hashes outdated changes too
	for key, value := range v.changes(ctx, 0) {
		if hasKeys = !outdated(key, value); hasKeys {
			break
		}
	}
	return func(key, value []byte) bool {
		at := mvcc.BytesToRev(key).Main
		return at <= v.compacted && hasKeys && outdated(key, value) || at == v.compacted && mvcc.IsTombstone(key)
	}
}

// changes iterates over the view's entries of the database from a revision on, until ctx ends.
func (v databaseView) changes(ctx context.Context, from int64) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		cursor := v.file.Bucket(schema.Key.Name()).Cursor()
		key, value := cursor.Seek(mvcc.RevToBytes(mvcc.Revision{Main: from}, mvcc.NewRevBytes()))
		for key != nil && mvcc.BytesToRev(key).Main <= v.revision && ctx.Err() == nil && yield(key, value) {
			key, value = cursor.Next()
		}
	}
}
