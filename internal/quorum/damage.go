package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/lockkeeper/lockkeeper/internal/quorum/damage"
)

// errCheckFailed is wrapped by the error of a check that has a fault of its own, and so proves no damage.
var errCheckFailed = errors.New("internal error, which is no sign of damage; keep the data directory, and report this")

// unreadable adds the data directory and the remedy to an error that a damaged file can cause.
func (r *resolvedConfig) unreadable(err error) error {
	if errors.Is(err, errCheckFailed) {
		return err
	}
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; the member's user must be able to read and write all of the data directory: correct that with 'chown -R' or 'chmod -R u+rwX'", err)
	}
	return damage.Explain(err, r.DataDir, r.Name)
}

// suggestsDamage reports whether err, with which etcd has failed to start, is a panic, a fatal log entry, or about the
// contents of the log or the database. Etcd has no types for most of these errors.
func suggestsDamage(err error) bool {
	signs := []string{"wal:", "walpb:", "proto:", "unexpected EOF", "unexpected block type", "database file", "version"}
	return errors.Is(err, ErrStopped) || slices.ContainsFunc(signs, func(s string) bool { return strings.Contains(err.Error(), s) })
}

// checkFiles returns an error if the database or the log is damaged, or if they do not belong together. Etcd would panic,
// or start with a log that has lost entries and votes. The summary is zero if the log was not read.
func (r *resolvedConfig) checkFiles() (log logSummary, err error) {
	if _, err := os.ReadDir(r.logDir()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return log, fmt.Errorf("log: %w", err) // initialized would report that there is no log
	}
	db, err := checkDatabase(r.databasePath())
	checksum, sealed := r.readSeal(db)
	switch {
	case errors.Is(err, errDatabaseInUse):
		return log, nil // etcd waits until the other process has closed it
	case err != nil:
		return log, fmt.Errorf("database: %w", err)
	case sealed && checksum != db.checksum:
		return log, errors.New("database: its list of members or its settings have changed since the member stopped")
	case !r.initialized() && db.index > 0:
		return log, errors.New("the log in member/wal is missing")
	case !r.initialized():
		return log, nil
	}
	log, err = readLog(r.logDir())
	if _, bug := errors.AsType[runtime.Error](err); bug { // unlike the database, the log has checksums
		return log, fmt.Errorf("check the log: %w: %w", errCheckFailed, err)
	}
	if err != nil {
		return log, fmt.Errorf("log: %w", err)
	}
	if db.index < log.snapshot { // legal after a crash, if the leader has sent a database that etcd has not renamed yet
		received, err := checkDatabase(filepath.Join(r.DataDir, memberDir, "snap", fmt.Sprintf("%016x.snap.db", log.snapshot)))
		if err != nil {
			return log, fmt.Errorf("received database: %w", err)
		}
		if received.index < log.snapshot {
			return log, fmt.Errorf("the database is missing or older than the log: it ends at entry %d, and the log continues from %d", db.index, log.snapshot)
		}
	}
	// A crash can leave the database ahead: etcd applies the founding entries, which have term 1, and entries that other
	// members have committed while it still writes them to the log.
	mayBeAhead := !sealed && (db.members > 1 || db.term <= 1)
	if db.index > log.last && !mayBeAhead {
		return log, fmt.Errorf("the log is incomplete or older than the database: it ends at entry %d, and the database at %d", log.last, db.index)
	}
	return log, nil
}

func (r *resolvedConfig) logDir() string { return filepath.Join(r.DataDir, memberDir, "wal") }

// A logSummary describes the write-ahead log. Etcd applies the entries after snapshot again at its start.
type logSummary struct {
	snapshot, last uint64
	member         types.ID // whose log it is; unlike a name or an address, the id never changes
	alone          bool     // the log has all entries since the founding, and they name no other member
}

// readLog reads the log as etcd does at its start, but changes nothing. A torn last record is no error.
func readLog(dir string) (log logSummary, err error) {
	defer recoverAsError(&err)
	snapshots, err := wal.ValidSnapshotEntries(zap.NewNop(), dir) // it logs the names of files that it ignores
	if err != nil {
		return log, err
	}
	if len(snapshots) == 0 { // even a new log has one
		return log, errors.New("its beginning is missing")
	}
	snapshot := snapshots[len(snapshots)-1]
	w, err := wal.OpenForRead(zap.NewNop(), dir, snapshot)
	if err != nil {
		return log, err
	}
	defer func() { _ = w.Close() }() // it was only read
	metadata, _, entries, err := w.ReadAll()
	if err != nil {
		return log, err
	}
	var ids etcdserverpb.Metadata
	if err := proto.Unmarshal(metadata, &ids); err != nil {
		return log, err
	}
	namesOther := func(e *raftpb.Entry) bool {
		var change raftpb.ConfChange
		return e.GetType() == raftpb.EntryConfChange && (proto.Unmarshal(e.GetData(), &change) != nil || change.GetNodeId() != ids.GetNodeID())
	}
	return logSummary{
		snapshot: snapshot.GetIndex(), last: snapshot.GetIndex() + uint64(len(entries)), member: types.ID(ids.GetNodeID()),
		alone: snapshot.GetIndex() == 0 && len(entries) > 0 && !slices.ContainsFunc(entries, namesOther),
	}, nil
}

// recoverAsError turns a panic into *err. It must be deferred directly.
func recoverAsError(err *error) {
	switch p := recover().(type) {
	case nil:
	case error:
		*err = p
	default:
		*err = fmt.Errorf("%v", p)
	}
}
