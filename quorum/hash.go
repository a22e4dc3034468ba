package quorum

import (
	"context"
	"hash/crc32"

	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// A databaseView is the database at one moment. Its hash equals etcd's HashByRev at that moment. But etcd applies nothing
// while it hashes, and a view disturbs neither writes nor compaction.
type databaseView struct {
	file      databaseReader
	revision  int64
	compacted int64 // -1: never, as in etcd's hashes
}

// openView returns the current database. Until release is called, the database cannot reuse the view's pages, and
// cannot be defragmented.
func (m *Member) openView() (v databaseView, release func(), err error) {
	if err := m.defragLock.beginSnapshot(); err != nil {
		return v, nil, err
	}
	v = databaseView{revision: m.Revision(), compacted: -1}
	if v.file, err = m.readDatabase(); err != nil {
		m.defragLock.endSnapshot()
		return v, nil, err
	}
	if stored := v.file.Bucket(schema.Meta.Name()).Get(schema.ScheduledCompactKeyName); stored != nil {
		v.compacted = mvcc.BytesToRev(stored).Main
	}
	return v, func() {
		_ = v.file.Close() // it was only read
		m.defragLock.endSnapshot()
	}, nil
}

// hash reads the view twice, and returns the checksum of its changes. It omits the compacted changes that are not a key's
// current value, because members remove those at different times.
func (v databaseView) hash(ctx context.Context) (mvcc.KeyValueHash, error) {
	current := map[string]int{} // for each key that exists, the number of its last change
	var outdated []bool         // by the number of a change
	err := v.eachChange(ctx, func(key, value []byte) {
		name, _, _ := splitKeyValue(value) // a damaged value changes the hash
		if previous, ok := current[string(name)]; ok {
			outdated[previous] = true
		}
		deleted := mvcc.IsTombstone(key)
		if deleted {
			delete(current, string(name))
		} else {
			current[string(name)] = len(outdated)
		}
		outdated = append(outdated, deleted)
	})
	if err != nil {
		return mvcc.KeyValueHash{}, err
	}
	sum, number, empty := crc32.New(crc32.MakeTable(crc32.Castagnoli)), 0, len(current) == 0
	sum.Write(schema.Key.Name())
	err = v.eachChange(ctx, func(key, value []byte) {
		at := mvcc.BytesToBucketKey(key).Main
		omitted := at <= v.compacted && outdated[number] && !empty || at == v.compacted && mvcc.IsTombstone(key)
		if !omitted {
			sum.Write(key)
			sum.Write(value)
		}
		number++
	})
	return mvcc.KeyValueHash{Hash: sum.Sum32(), CompactRevision: v.compacted, Revision: v.revision}, err
}

// eachChange passes the view's entries of the database to fn, oldest first, until ctx ends.
func (v databaseView) eachChange(ctx context.Context, fn func(key, value []byte)) error {
	cursor := v.file.Bucket(schema.Key.Name()).Cursor()
	for key, value := cursor.First(); key != nil && mvcc.BytesToBucketKey(key).Main <= v.revision; key, value = cursor.Next() {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		fn(key, value)
	}
	return nil
}
