// Package filesystem finishes files that a program has created: it makes their renames durable, and gives them the owner
// of their directory.
package filesystem

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
)

// SyncDir makes the renames in dir durable. It does nothing on Windows, which cannot sync a directory that
// [os.Open] has opened. It also skips a directory that the user may not read, such as a parent with mode 0711.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(dir)
	if errors.Is(err, fs.ErrPermission) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
