package quorum

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// A HistoryFunc receives one stored change of a key. An error from it ends History.
type HistoryFunc func(revision int64, e Event) error

// History calls fn for every stored change of every key, in the order of the log, and returns the newest
// revision. Compaction has removed changes up to the compacted revision, but never a key's current value. So
// the last change that fn gets for a key shows its current state, and a key without changes does not exist.
//
// w must come from Watch(ctx, 0), and nothing may have been read from it. After History, w continues with the
// revision after the returned one. Compaction and new changes do not disturb History, however long it takes.
// The first error of fn ends History, and is returned unchanged.
func (m *Member) History(ctx context.Context, w *Watch, fn HistoryFunc) (revision int64, err error) {
	if err := m.beginCall(); err != nil {
		return 0, err
	}
	defer m.endCall()
	ctx, cancel := m.callContext(ctx)
	defer cancel()
	stopCollecting := w.collect(ctx)
	defer func() {
		w.buffered, w.skip = stopCollecting(), revision
		for len(w.buffered) > 0 && w.buffered[0].Number <= revision {
			w.buffered = w.buffered[1:]
		}
	}()

	revision = m.Revision() // w was started earlier, so it receives all later revisions
	file, err := m.readDatabase()
	if err != nil {
		return revision, err
	}
	defer func() { _ = file.Close() }() // it was only read
	newest, err := m.written.recount(fn).callAll(ctx, file.Bucket(schema.Key.Name()))
	return max(revision, newest), err
}

// A databaseReader reads the buckets of a database as they were at one moment.
type databaseReader interface {
	Bucket(name []byte) *bbolt.Bucket
	Close() error
}

// readDatabase writes etcd's buffer to the database file, and opens a transaction on the file alone. Etcd's own read
// transactions add a cached copy of the buffer, even after it was written. Their ranges then repeat changes, or skip some.
func (m *Member) readDatabase() (databaseReader, error) {
	snapshot := m.server.Backend().Snapshot()
	if file, ok := snapshot.(databaseReader); ok {
		return file, nil
	}
	return nil, errors.Join(errors.New("cannot read the database; build with the version of etcd in Lockkeeper's go.mod"), snapshot.Close())
}

// callAll passes the changes in etcd's bucket of keys to fn, and returns the newest revision.
func (fn HistoryFunc) callAll(ctx context.Context, keys *bbolt.Bucket) (revision int64, err error) {
	err = keys.ForEach(func(key, stored []byte) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		revision = mvcc.BytesToBucketKey(key).Main
		if len(stored) == 0 { // a restore writes an empty value to raise the revision
			return nil
		}
		name, value, err := splitKeyValue(stored)
		if err != nil {
			return fmt.Errorf("revision %d: %w", revision, err)
		}
		return fn(revision, Event{Key: string(name), Value: bytes.Clone(value), Delete: mvcc.IsTombstone(key)})
	})
	return revision, err
}

// History works like [Member.History] on the snapshot.
func (s *SnapshotFile) History(ctx context.Context, fn HistoryFunc) (revision int64, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		revision, err = fn.callAll(ctx, tx.Bucket(schema.Key.Name()))
		return err
	})
	return revision, err
}

// collect reads from w in the background, so that etcd does not have to read the revisions from its database
// later. end stops collecting and returns the revisions. Collecting also stops if a read from w fails; the next
// read from w then returns that error.
func (w *Watch) collect(ctx context.Context) (end func() []Revision) {
	ctx, cancel := context.WithCancel(ctx)
	var list []Revision
	var reader sync.WaitGroup
	reader.Go(func() {
		for {
			more, err := w.NextBatch(ctx, nil)
			if err != nil {
				return
			}
			list = append(list, more...)
		}
	})
	return func() []Revision {
		cancel()
		reader.Wait()
		return list
	}
}
