package quorum

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/etcd/etcdutl/v3/snapshot"

	"github.com/lockkeeper/lockkeeper/internal/system/filesystem"
)

// RevisionBump is how much one restore raises the revision, so that the new cluster never reuses a
// revision of the old one. A cluster needs years to commit that many revisions after a snapshot. Even after thousands
// of restores, revisions stay below 2^53, up to which JSON clients read numbers exactly.
const RevisionBump = int64(1) << 40

// ErrDataDirUsed is returned by [Restore] for a data directory that is not empty.
var ErrDataDirUsed = errors.New("the data directory is not empty")

// A RestoreOptions describes what [Restore] makes from a snapshot.
type RestoreOptions struct {
	Snapshot string // the snapshot file

	// Bumps is how many times the revision is raised by RevisionBump: 1, plus the number of earlier restores
	// since the snapshot was taken. 0 means 1.
	Bumps int64

	// Ops are applied in one transaction on top of the snapshot. Their keys must differ, and their order does not
	// matter. Empty: none.
	Ops []Op

	// Variant distinguishes restores of one snapshot with different Ops. Their members reject each other.
	Variant string

	// Wait, if not nil, is called after all checks, and before the data directory is created. Its error ends the restore.
	Wait func() error
}

// Restore creates the data directory of cfg's member for a new cluster with the keys of a snapshot.
// The new cluster consists of the members of cfg.InitialCluster, or of cfg's member alone. Restore each member from
// the same file with the same RestoreOptions. If Bumps counts all earlier restores, the new cluster has new ids, even
// at the same addresses, and rejects the members of earlier clusters.
//
// The data directory may exist if it is empty; its owner then owns the data. The data appears
// completely or not at all. Restore returns the new cluster's first revision. It returns
// ErrInvalidSnapshot, ErrDataDirUsed, or the errors of [Config.Validate].
func Restore(ctx context.Context, cfg Config, from RestoreOptions) (revision int64, err error) {
	r, err := cfg.resolve()
	if err != nil {
		return 0, err
	}
	if err := r.checkClusterNamed(); err != nil {
		return 0, fmt.Errorf("%w; %s", err, r.listAdvice())
	}
	s, err := OpenSnapshot(ctx, from.Snapshot)
	if err != nil {
		return 0, err
	}
	defer s.Close()
	r.warnOfSplit(s)
	dir := filepath.Clean(r.DataDir)
	if from.Wait != nil {
		if err := from.wait(ctx, s, dir); err != nil {
			return 0, err
		}
	}
	_, statErr := os.Stat(dir)
	workDir, err := prepareDataDir(dir)
	if err != nil {
		return 0, err
	}
	defer func() {
		err = errors.Join(err, os.RemoveAll(workDir))
		if err != nil && errors.Is(statErr, fs.ErrNotExist) { // this call has created dir
			_ = os.Remove(dir)
		}
	}()
	bumps := max(from.Bumps, 1)
	revision, err = r.buildDataDir(snapshot.RestoreConfig{
		SnapshotPath: from.Snapshot, Name: r.Name, OutputDataDir: workDir,
		PeerURLs: []string{r.peerAdvertise.String()}, InitialCluster: r.memberList,
		InitialClusterToken: fmt.Sprintf("lockkeeper-%x-%d%s", s.Checksum[:8], bumps, from.Variant),
		RevisionBump:        uint64(bumps * RevisionBump), MarkCompacted: true,
	}, from.Ops)
	switch {
	case err != nil:
		return 0, fmt.Errorf("restore: %w", err)
	case ctx.Err() != nil:
		return 0, context.Cause(ctx)
	}
	if err := filesystem.ChownLike(dir, workDir); err != nil {
		return 0, fmt.Errorf("change the owner of the data to that of %s: %w", dir, err)
	}
	if err := r.syncMemberDir(workDir); err != nil {
		return 0, fmt.Errorf("sync the restored data: %w", err)
	}
	if err := os.Rename(filepath.Join(workDir, memberDir), filepath.Join(dir, memberDir)); err != nil {
		return 0, fmt.Errorf("fill the data directory: %w", err)
	}
	return revision, errors.Join(filesystem.SyncDir(dir), filesystem.SyncDir(filepath.Dir(dir)))
}

// warnOfSplit warns if a snapshot of several members is restored as a single one. That is right on only one machine.
func (r *resolvedConfig) warnOfSplit(s *SnapshotFile) {
	members, _, _ := readMembers(s.db) // the restore replaces the list, so an unreadable one is no obstacle
	if len(members) > 1 && len(r.InitialCluster) <= 1 {
		r.Logger.Warn("restoring a snapshot of several members as a cluster of one; do that on only one machine, "+
			"or several clusters grant the same locks; to restore all members, give each the same --initial-cluster",
			"snapshot_members", formatMembers(members))
	}
}

// memberDir is etcd's subdirectory of a data directory.
const memberDir = "member"

// restorePrefix starts the names of the temporary directories of a restore.
const restorePrefix = ".restore-"

// volumeDirs are directories that file systems put into a new volume: ext4, NetApp, ZFS and Windows. They do not count as
// content.
var volumeDirs = []string{"lost+found", ".snapshot", ".zfs", "System Volume Information", "$RECYCLE.BIN"}

// prepareDataDir creates the data directory, or checks that it is empty, and creates a temporary
// directory in it. It removes the remains of a killed restore.
func prepareDataDir(dir string) (workDir string, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("create the data directory: %w", err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", fmt.Errorf("read the data directory: %w", err)
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.IsDir() && slices.Contains(volumeDirs, e.Name()) })
	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), restorePrefix) {
			return "", fmt.Errorf("%s: %w: it contains %q; choose another --data-dir, or stop any member that uses this one and move its contents elsewhere",
				dir, ErrDataDirUsed, entry.Name())
		}
	}
	for _, entry := range entries {
		if err := os.RemoveAll(filepath.Join(dir, entry.Name())); err != nil {
			return "", fmt.Errorf("remove an unfinished restore: %w", err)
		}
	}
	if workDir, err = os.MkdirTemp(dir, restorePrefix); err != nil {
		return "", fmt.Errorf("fill the data directory: %w", err)
	}
	return workDir, nil
}

// wait calls Wait if the restore can fill dir. etcd opens the snapshot by its name afterwards, so wait checks that it is still s.
func (o *RestoreOptions) wait(ctx context.Context, s *SnapshotFile, dir string) error {
	if err := tryDataDir(dir); err != nil {
		return err
	}
	if err := o.Wait(); err != nil {
		return err
	}
	now, err := OpenSnapshot(ctx, o.Snapshot)
	if err != nil {
		return err
	}
	_ = now.Close() // it was only read
	if now.Checksum != s.Checksum {
		return fmt.Errorf("%s was replaced during the wait; restore a copy that no backup job writes", o.Snapshot)
	}
	return nil
}

// tryDataDir returns the error of prepareDataDir, and removes the directories again.
func tryDataDir(dir string) error {
	_, statErr := os.Stat(dir)
	workDir, err := prepareDataDir(dir)
	if err != nil {
		return err
	}
	if err := os.Remove(workDir); err != nil || statErr == nil {
		return err
	}
	return os.Remove(dir)
}

// buildDataDir lets etcd create the data directory, and then applies ops. On a fatal error, such as
// a full disk, etcd panics or ends the calling goroutine, so it runs in a separate goroutine.
func (r *resolvedConfig) buildDataDir(config snapshot.RestoreConfig, ops []Op) (revision int64, err error) {
	setWALFileSize()
	exit := newExitState()
	log := newZap(r.etcdLog, exit)
	err = ErrStopped // remains if a fatal log entry ends the goroutine
	done := make(chan struct{})
	go func() { // the receive below waits for it
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("%w: %v", ErrStopped, p)
			}
		}()
		if restoreErr := snapshot.NewV3(log).Restore(config); restoreErr != nil {
			err = restoreErr
			return
		}
		revision, err = applyOps(filepath.Join(config.OutputDataDir, memberDir, "snap", "db"), ops)
	}()
	<-done
	return revision, errors.Join(err, exit.cause())
}
