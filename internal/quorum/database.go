package quorum

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/lockkeeper/lockkeeper/internal/quorum/damage"
)

var errDatabaseInUse = errors.New("another process uses the database")

func (r *resolvedConfig) databasePath() string {
	return filepath.Join(r.DataDir, memberDir, "snap", "db")
}

// A databaseSummary describes a closed database. It is zero for a missing or empty file.
type databaseSummary struct {
	index, term uint64 // of the last applied entry of the log
	commit      int    // bbolt's number of the last transaction
	members     int
	checksum    uint32 // of the data that members do not compare: all buckets but that of the keys
}

// viewDatabase calls read for a closed database, unless the file is missing or empty.
func viewDatabase(path string, read func(*bbolt.Tx) error) (err error) {
	if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return nil
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true)) // a damaged offset can point outside the mapped file
	defer recoverAsError(&err)
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if errors.Is(err, bbolterrors.ErrTimeout) {
		return errDatabaseInUse
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return db.View(read)
}

// checkDatabase returns an error if the structure of a database is damaged, or a record cannot be decoded.
func checkDatabase(path string) (summary databaseSummary, err error) {
	err = viewDatabase(path, func(tx *bbolt.Tx) error {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }() // it was only read
		if err := damage.CheckPages(file, tx.Size(), tx.DB().Info().PageSize, uint64(tx.Cursor().Bucket().Root())); err != nil {
			return err
		}
		var broken error
		for err := range tx.Check() { // for the list of free pages; Check's goroutine ends when the channel is drained
			broken = err
		}
		if broken != nil {
			return broken
		}
		summary = summarize(tx)
		return tx.ForEach(checkBucket)
	})
	return summary, err
}

func checkBucket(name []byte, b *bbolt.Bucket) error {
	switch {
	case bytes.Equal(name, schema.Key.Name()):
		return b.ForEach(checkRevision)
	case bytes.Equal(name, schema.Members.Name()):
		return b.ForEach(checkMember)
	case bytes.Equal(name, schema.Lease.Name()):
		return b.ForEach(checkLease)
	case !slices.ContainsFunc(schema.AllBuckets, func(known backend.Bucket) bool { return bytes.Equal(name, known.Name()) }):
		return fmt.Errorf("unknown bucket %.40q", name)
	}
	return nil
}

// checkMember returns an error unless the record of a member has its id and valid addresses.
func checkMember(key, value []byte) error {
	var m membership.Member
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&m)
	if err == nil {
		_, err = types.NewURLs(m.PeerURLs)
	}
	if err != nil || m.ID.String() != string(key) {
		return fmt.Errorf("malformed member %.200q", value)
	}
	return nil
}

// checkLease returns an error unless the record of a lease has its id. Etcd would not delete the lease's keys at this member.
func checkLease(key, value []byte) error {
	var l leasepb.Lease
	if proto.Unmarshal(value, &l) != nil || uint64(l.GetID()) != binary.BigEndian.Uint64(key) {
		return fmt.Errorf("malformed lease %.40x", value)
	}
	return nil
}

func summarize(tx *bbolt.Tx) databaseSummary {
	number := func(key []byte) uint64 {
		if meta := tx.Bucket(schema.Meta.Name()); meta != nil && meta.Get(key) != nil {
			return binary.BigEndian.Uint64(meta.Get(key))
		}
		return 0
	}
	db := databaseSummary{index: number(schema.MetaConsistentIndexKeyName), term: number(schema.MetaTermKeyName), commit: tx.ID()}
	_ = tx.ForEach(func(name []byte, b *bbolt.Bucket) error { // neither function fails
		if bytes.Equal(name, schema.Key.Name()) {
			return nil
		}
		return b.ForEach(func(key, value []byte) error {
			if bytes.Equal(name, schema.Members.Name()) {
				db.members++
			}
			db.checksum = crc32.Update(db.checksum, crc32.IEEETable, slices.Concat(name, key, value))
			return nil
		})
	})
	return db
}
