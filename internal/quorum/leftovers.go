package quorum

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"

	"github.com/lockkeeper/lockkeeper/internal/system/filesystem"
)

// temporaryFiles are the files in a data directory that a crash can leave behind: the copy of a defragmentation, a
// database that was being received, the file of MeasureDisk, and the directory of a restore. Remove them before etcd starts.
var temporaryFiles = []string{memberDir + "/snap/db.tmp*", memberDir + "/snap/tmp*", probePattern, restorePrefix + "*"}

// tornLogCopies are the copies that etcd makes of a log file before it cuts off a torn last record, which was never
// acknowledged. Version 0.4.0 does not start beside one.
const tornLogCopies = memberDir + "/wal/*.wal.broken"

// removeFiles removes the files of the data directory that match one of the patterns.
func (r *resolvedConfig) removeFiles(patterns ...string) error {
	for _, pattern := range patterns {
		names, _ := fs.Glob(os.DirFS(r.DataDir), pattern) // fails only for a malformed pattern
		for _, name := range names {
			if err := os.RemoveAll(filepath.Join(r.DataDir, name)); err != nil {
				return fmt.Errorf("remove a temporary file: %w", err)
			}
		}
	}
	return nil
}

// discardUnusedLog removes the log of a first start that ended before raft had saved any state. Such a member has neither
// voted nor acknowledged anything. Etcd would take the log for that of a cluster without members, and wait for good.
func (r *resolvedConfig) discardUnusedLog() error {
	if !r.neverSavedState() {
		return nil
	}
	dir := filepath.Join(r.DataDir, memberDir)
	discarded := filepath.Join(dir, "wal.tmp") // etcd removes wal.tmp when it creates a log
	if err := errors.Join(os.RemoveAll(filepath.Join(dir, "snap")), os.RemoveAll(discarded)); err != nil {
		return fmt.Errorf("remove the data of an interrupted first start: %w", err)
	}
	return os.Rename(r.logDir(), discarded) // in one step, because this start can be interrupted, too
}

// neverSavedState reports whether the log has no term and the database no members. With members, such a log is damaged.
func (r *resolvedConfig) neverSavedState() bool {
	if !r.initialized() {
		return false
	}
	if members, _, err := r.storedMembers(); err != nil || len(members) > 0 {
		return false
	}
	state, err := wal.Verify(nil, r.logDir(), &walpb.Snapshot{})
	return err == nil && state.GetTerm() == 0
}

// syncMemberDir makes the names of the log and the database in a data directory durable. Etcd syncs only their contents.
func (r *resolvedConfig) syncMemberDir(dataDir string) error {
	if r.NoFsync {
		return nil
	}
	dir := filepath.Join(dataDir, memberDir)
	return errors.Join(
		filesystem.SyncDir(filepath.Join(dir, "wal")), filesystem.SyncDir(filepath.Join(dir, "snap")), filesystem.SyncDir(dir),
	)
}
