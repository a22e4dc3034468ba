// Package damage finds damage in a database file, and words the error of a member that cannot read its data directory.
//
// The reason after "may be damaged" says which file is affected. The remedy is the same for all:
//
//   - "database: …" and "read the tree: …": member/snap/db is damaged or truncated.
//   - "log: …" and "the log in member/wal is missing": a file in member/wal is damaged or missing.
//   - "the database is missing or older than the log": member/snap/db was deleted, emptied or replaced by a copy.
//   - "the log is incomplete or older than the database": member/wal has lost its end, or was replaced by a copy.
//
// A member needs neither member/snap/*.snap nor member/db.checksum. It rebuilds an older database if its log still has all
// later entries.
package damage

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/lockkeeper/lockkeeper/internal/text/shell"
)

// ErrUnconfirmed is the reason why a member that has a quorum refuses a snapshot. 'snapshot save' looks for its text in the response.
var ErrUnconfirmed = errors.New("the other members have not confirmed this member's data")

// Explain adds the data directory and the remedy to err, with which the named member has failed to read its data. It
// returns nil, its own results and errors of the operating system, such as a missing permission, unchanged.
func Explain(err error, dir, member string) error {
	_, system := errors.AsType[syscall.Errno](err)
	if _, explained := errors.AsType[*explainedError](err); explained || system || IsDiskError(err) || err == nil {
		return err
	}
	return &explainedError{err, dir, member}
}

type explainedError struct {
	cause       error
	dir, member string
}

func (e *explainedError) Unwrap() error { return e.cause }

// Error returns one line, so that a log shows the directory and the remedy together.
func (e *explainedError) Error() string {
	return fmt.Sprintf("cannot read the data in %s, which may be damaged: %s; keep the directory; if most other members are ready, "+
		"run %s and serve with an empty --data-dir; otherwise restore a snapshot",
		e.dir, strings.ReplaceAll(e.cause.Error(), "\n", ": "), shell.Lockkeeper("member remove", e.member))
}
