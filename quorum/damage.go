package quorum

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/lockkeeper/lockkeeper/internal/damage"
)

// unreadable adds the data directory and the remedy to an error that a damaged file can cause.
func (r *resolvedConfig) unreadable(err error) error { return damage.Explain(err, r.DataDir, r.Name) }

// suggestsDamage reports whether err, with which etcd has failed to start, is a panic, a fatal log entry, or about the
// contents of the log or the database. Etcd has no types for most of these errors.
func suggestsDamage(err error) bool {
	signs := []string{"wal:", "walpb:", "proto:", "unexpected EOF", "unexpected block type", "database file", "version"}
	return errors.Is(err, ErrStopped) || slices.ContainsFunc(signs, func(s string) bool { return strings.Contains(err.Error(), s) })
}

// checkDatabase returns an error if the structure of the database is damaged. Etcd would panic in a goroutine of its own.
func (r *resolvedConfig) checkDatabase() (err error) {
	path := filepath.Join(r.DataDir, memberDir, "snap", "db")
	if info, err := os.Stat(path); err != nil || info.Size() == 0 || !r.initialized() {
		return nil //nolint:nilerr // etcd creates the database, or reports the error
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // a damaged offset can point outside the mapped file
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("database: %v", p)
		}
	}()
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if errors.Is(err, bbolterrors.ErrTimeout) {
		return nil // etcd waits until the other process has closed it
	}
	if err != nil {
		return fmt.Errorf("database: %w", err)
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return db.View(func(tx *bbolt.Tx) error {
		if err := tx.ForEach(readBucket); err != nil { // first, because only this goroutine survives a fault
			return err
		}
		var broken error
		for err := range tx.Check() { // Check's goroutine ends when the channel is drained
			broken = fmt.Errorf("database: %w", err)
		}
		return broken
	})
}

// readBucket reads both ends of each key and value, and decodes the revisions. It panics if that is not possible.
func readBucket(name []byte, b *bbolt.Bucket) error {
	revisions := string(name) == string(schema.Key.Name())
	var sum byte
	return b.ForEach(func(key, value []byte) error {
		if revisions {
			mvcc.BytesToBucketKey(key)
		}
		for _, field := range [][]byte{key, value} {
			if len(field) > 0 {
				sum += field[0] + field[len(field)-1]
			}
		}
		return nil
	})
}
