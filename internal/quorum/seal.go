package quorum

import (
	"fmt"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
)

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
