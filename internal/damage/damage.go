// Package damage finds damage in a database file, and words the error of a member that cannot read its data directory.
package damage

import (
	"errors"
	"fmt"
	"syscall"
)

// Explain adds the data directory and the remedy to err, with which the named member has failed to read its data. It
// returns nil and errors of the operating system, such as a missing permission, unchanged.
func Explain(err error, dir, member string) error {
	if _, system := errors.AsType[syscall.Errno](err); system || err == nil {
		return err
	}
	return fmt.Errorf("cannot read the data in %s, which may be damaged: %w; keep the directory; if most other members are ready, "+
		"run 'lockkeeper member remove %s' and serve with an empty --data-dir; otherwise restore a snapshot", dir, err, member)
}
