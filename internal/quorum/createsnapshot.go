package quorum

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"
)

const (
	createdRevision = 2       // of all keys in a created snapshot; etcd's first revision with keys
	createTxnBytes  = 4 << 20 // size of the keys and values after which CreateSnapshot writes them to the file
)

// CreateSnapshot writes a snapshot with the given keys and values to path, which must be an empty file. The keys must
// differ. A value may be reused after it was yielded. The same input results in the same bytes. If CreateSnapshot
// returns nil, the file is complete on the disk; otherwise the caller removes it. CreateSnapshot stops when ctx ends.
func CreateSnapshot(ctx context.Context, path string, keys iter.Seq2[string, []byte]) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true})
	if err != nil {
		return fmt.Errorf("create snapshot: %w", err)
	}
	size, err := fillDatabase(ctx, db, keys)
	if err = errors.Join(err, db.Close()); err == nil {
		err = appendChecksum(ctx, path, size)
	}
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// fillDatabase writes etcd's buckets and the keys, and returns the size of the database.
func fillDatabase(ctx context.Context, db *bbolt.DB, keys iter.Seq2[string, []byte]) (size int64, err error) {
	if err := db.Update(createBuckets); err != nil {
		return 0, err
	}
	var pending [][]byte
	var written int64
	flush := func(tx *bbolt.Tx) error {
		bucket := tx.Bucket(schema.Key.Name())
		bucket.FillPercent = 1 // keys are only appended
		for _, value := range pending {
			if err := bucket.Put(mvcc.RevToBytes(mvcc.Revision{Main: createdRevision, Sub: written}, mvcc.NewRevBytes()), value); err != nil {
				return err
			}
			written++
		}
		return context.Cause(ctx)
	}
	pendingBytes := 0
	kv := &mvccpb.KeyValue{CreateRevision: createdRevision, ModRevision: createdRevision, Version: 1}
	for key, value := range keys {
		kv.Key, kv.Value = append(kv.Key[:0], key...), value
		encoded, err := proto.Marshal(kv)
		if err != nil {
			return 0, err
		}
		pending = append(pending, encoded)
		if pendingBytes += len(encoded); pendingBytes >= createTxnBytes {
			if err := db.Update(flush); err != nil {
				return 0, err
			}
			pending, pendingBytes = pending[:0], 0
		}
	}
	if err := db.Update(flush); err != nil {
		return 0, err
	}
	err = db.View(func(tx *bbolt.Tx) error {
		size = tx.Size()
		return nil
	})
	return size, err
}

func createBuckets(tx *bbolt.Tx) error {
	for _, b := range schema.AllBuckets {
		if _, err := tx.CreateBucket(b.Name()); err != nil {
			return err
		}
	}
	return tx.Bucket(schema.Meta.Name()).Put(schema.MetaStorageVersionName, []byte(version.Cluster(version.Version)+".0"))
}

// appendChecksum sets the size of a database file, appends its SHA-256 and syncs it.
func appendChecksum(ctx context.Context, path string, size int64) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Truncate(size); err != nil {
		return err
	}
	sum := sha256.New()
	if _, err := io.Copy(contextWriter{ctx, sum}, f); err != nil {
		return err
	}
	if _, err := f.Write(sum.Sum(nil)); err != nil {
		return err
	}
	return f.Sync()
}
