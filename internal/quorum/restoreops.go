package quorum

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"
)

// applyOps appends ops to the restored database at path as one revision, and returns the database's revision. It writes
// the same records as etcd, but without etcd's index of all keys, which takes seconds to build.
func applyOps(path string, ops []Op) (revision int64, err error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, db.Sync(), db.Close()) }()

	// etcd stores each operation's position, and the databases of all members must be equal.
	ops = slices.Clone(ops)
	slices.SortFunc(ops, func(a, b Op) int { return strings.Compare(a.Key, b.Key) })
	w := &revisionWriter{ops: ops, stored: make([]storedKey, len(ops))}
	if err := db.View(w.readStored); err != nil {
		return 0, err
	}
	for len(w.ops) > 0 {
		if err := db.Update(w.writeSome); err != nil {
			return 0, err
		}
	}
	if w.next.Sub == 0 { // a transaction without changes has no revision
		return w.next.Main - 1, nil
	}
	return w.next.Main, nil
}

// A revisionWriter writes the records of one revision in several transactions of the database.
type revisionWriter struct {
	ops    []Op          // not yet written, sorted by key
	stored []storedKey   // for each of ops
	next   mvcc.Revision // of the next record
}

// A storedKey has etcd's numbers of a key. Both are 0 if the key does not exist.
type storedKey struct{ createRevision, version int64 }

// readStored sets w.stored and w.next from the database's records.
func (w *revisionWriter) readStored(tx *bbolt.Tx) error {
	var kv mvccpb.KeyValue
	return tx.Bucket(schema.Key.Name()).ForEach(func(at, record []byte) error {
		revision := mvcc.BytesToBucketKey(at).Main
		w.next.Main = revision + 1
		key, _, err := splitKeyValue(record)
		if err != nil {
			return fmt.Errorf("revision %d: %w", revision, err)
		}
		i, found := slices.BinarySearchFunc(w.ops, string(key), func(op Op, key string) int { return strings.Compare(op.Key, key) })
		if !found {
			return nil
		}
		if err := proto.Unmarshal(record, &kv); err != nil {
			return fmt.Errorf("revision %d: %w", revision, err)
		}
		w.stored[i] = storedKey{kv.CreateRevision, kv.Version} // a tombstone has neither
		return nil
	})
}

// writeSome writes the next operations, up to about createTxnBytes.
func (w *revisionWriter) writeSome(tx *bbolt.Tx) error {
	bucket := tx.Bucket(schema.Key.Name())
	bucket.FillPercent = 1 // keys are only appended
	for size := 0; len(w.ops) > 0 && size < createTxnBytes; w.ops, w.stored = w.ops[1:], w.stored[1:] {
		op, old := w.ops[0], w.stored[0]
		if op.Delete && old.version == 0 {
			continue
		}
		at := mvcc.RevToBytes(w.next, mvcc.NewRevBytes())
		kv := &mvccpb.KeyValue{Key: []byte(op.Key)}
		if op.Delete {
			at = append(at, tombstoneMark)
		} else {
			kv.Value, kv.Version = op.Value, old.version+1
			kv.CreateRevision, kv.ModRevision = cmp.Or(old.createRevision, w.next.Main), w.next.Main
		}
		record, err := proto.Marshal(kv)
		if err != nil {
			return err
		}
		if err := bucket.Put(at, record); err != nil {
			return err
		}
		size += len(record)
		w.next.Sub++
	}
	return nil
}
