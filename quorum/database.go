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
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/lockkeeper/lockkeeper/internal/damage"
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

// checkRevision returns an error or panics unless etcd can decode a revision of a key.
func checkRevision(key, value []byte) error {
	if !bytes.Equal(key, mvcc.BucketKeyToBytes(mvcc.BytesToBucketKey(key), mvcc.NewRevBytes())) {
		return fmt.Errorf("malformed revision %.40x", key)
	}
	_, _, err := splitKeyValue(value)
	return err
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

// The seal is a file with the checksum of a databaseSummary, written when the member closes normally. It applies only
// to the database with the same commit and index, so every later run makes it void. The checksum is there twice, so that
// damage to the seal makes it void, too.
const (
	sealFile   = "db.checksum"
	sealFormat = "commit %d index %d checksum %x %x\n"
)

// writeSeal must be called after etcd has closed the database. A seal also says that the log has all entries of the
// database. That is certain only if the member has been ready and has not failed.
func (m *Member) writeSeal() {
	select {
	case <-m.ready:
	default:
		return
	}
	if m.Err() != nil {
		return
	}
	err := viewDatabase(m.cfg.databasePath(), func(tx *bbolt.Tx) error {
		db := summarize(tx)
		text := fmt.Appendf(nil, sealFormat, db.commit, db.index, db.checksum, db.checksum)
		return os.WriteFile(filepath.Join(m.cfg.DataDir, memberDir, sealFile), text, 0o600)
	})
	if err != nil {
		m.log.Debug("cannot save the checksum of the database", "err", err)
	}
}

// readSeal returns the checksum in the seal, and whether the seal applies to db.
func (r *resolvedConfig) readSeal(db databaseSummary) (checksum uint32, applies bool) {
	text, _ := os.ReadFile(filepath.Join(r.DataDir, memberDir, sealFile)) // without text, the scan fails
	var seal databaseSummary
	var again uint32
	_, err := fmt.Sscanf(string(text), sealFormat, &seal.commit, &seal.index, &seal.checksum, &again)
	return seal.checksum, err == nil && seal.commit == db.commit && seal.index == db.index && seal.checksum == again
}
