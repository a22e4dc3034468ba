package quorum

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/quorum/founding"
	"github.com/lockkeeper/lockkeeper/internal/system/filesystem"
	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// A foundingRecord is a file that lies beside the raft log and holds the random id of the data directory. As long as
// the directory has the same id, the other members assume that the directory still contains the log, and so the votes
// of this member. So the file must be lost together with the log, and no other directory may have a copy.
type foundingRecord struct {
	founding.State

	// InitialCluster is the --initial-cluster of the last start, in etcd's notation. checkCluster accepts the same
	// list again. Empty: none.
	InitialCluster string `json:"cluster,omitempty"`

	// MostMembers is the size of the largest cluster that a start without data has named. Join names at least two.
	MostMembers int `json:"most_members,omitempty"`

	// PeerAddress is the configured peer address of the last start that passed checkAddress, or had no data. Empty: the data
	// is from an older version or a restore.
	PeerAddress string `json:"peer_address,omitempty"`

	// DialedBy is the IP address from which a cluster dialed this member when it was about to found one alone. Empty: none
	// did, or none did during a later start with FoundAnyway.
	DialedBy string `json:"dialed_by,omitempty"`

	path   string
	noSync bool
	isNew  bool // this start created the record; the data, if any, is from an older version or a restore
}

// openRecord reads the record of the data directory. If there is none, it creates one with a new id.
func (r *resolvedConfig) openRecord() (*foundingRecord, error) {
	rec := &foundingRecord{path: filepath.Join(r.DataDir, memberDir, "founding.json"), noSync: r.NoFsync}
	text, err := os.ReadFile(rec.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		rec.DirectoryID, rec.isNew = rand.Text(), true
		return rec, rec.save()
	case err != nil:
		return nil, fmt.Errorf("read the founding record: %w", err)
	}
	if err := json.Unmarshal(text, rec); err != nil || rec.DirectoryID == "" {
		return nil, fmt.Errorf("%s is damaged: run %s, then start this member with an empty --data-dir; if it is the only member, or has never been in a cluster, delete only this file",
			rec.path, shell.Lockkeeper("member remove", r.Name))
	}
	return rec, nil
}

// recordFounders saves the members that this start, which has no data, names, and its own address.
func (r *resolvedConfig) recordFounders(rec *foundingRecord) error {
	earlier := strings.Count(rec.InitialCluster, ",") + 1 // earlier versions saved only the list
	rec.MostMembers, rec.InitialCluster = max(rec.MostMembers, earlier, len(r.InitialCluster)), ""
	if len(r.InitialCluster) > 1 {
		rec.InitialCluster = r.memberList
	}
	if len(r.join) > 0 {
		rec.MostMembers = max(rec.MostMembers, 2)
	}
	rec.PeerAddress = r.peerAdvertise.String()
	return rec.save()
}

// checkFounders returns ErrFewerFounders if this member must not found the cluster that this start names.
func (r *resolvedConfig) checkFounders(rec *foundingRecord) error {
	if max(len(r.InitialCluster), 1) >= rec.MostMembers {
		return nil
	}
	if r.FoundAnyway {
		r.Logger.Warn(foundAnywayWarning)
		return nil
	}
	return fmt.Errorf("%w, and a new cluster without them could grant their locks again: start with the earlier --initial-cluster or --join; "+
		"if the other members never ran or their data is lost for good, start once with --found-anyway", ErrFewerFounders)
}

// save writes the record durably and atomically.
func (rec *foundingRecord) save() error {
	text, err := json.Marshal(rec)
	if err != nil {
		return err
	}
	dir := filepath.Dir(rec.path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("write the founding record: %w", err)
	}
	if err := rec.replace(dir, text); err != nil {
		return fmt.Errorf("write the founding record: %w", err)
	}
	return nil
}

// replace writes text to a new file and renames it over the record.
func (rec *foundingRecord) replace(dir string, text []byte) error {
	next := rec.path + ".new"
	f, err := os.OpenFile(next, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err == nil && !rec.noSync {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(next, rec.path); err != nil || rec.noSync {
		return err
	}
	// The directory and its parents may be new, too.
	parent := filepath.Dir(dir)
	return errors.Join(filesystem.SyncDir(dir), filesystem.SyncDir(parent), filesystem.SyncDir(filepath.Dir(parent)))
}
