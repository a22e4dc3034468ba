package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
)

// ErrDataDirInUse is returned by [Run] if another process uses the data directory.
var ErrDataDirInUse = errors.New("data directory in use by another process")

// ErrRemoved is returned by [Run] if this member was removed from the cluster. Its data directory cannot be
// used again.
var ErrRemoved = quorum.ErrRemoved

// ErrDiffers is returned by [Run] if this member's data differ from the data of the majority. The member
// does not start again with this data directory.
var ErrDiffers = quorum.ErrDataDiffers

// LockDataDir creates dir if it is missing, and locks it until release is called or the process ends. If
// another process has the lock, it returns [ErrDataDirInUse] at once. Without the lock, a second member
// would wait for the first one's database without a time limit or a message.
func LockDataDir(dir string) (release func() error, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create data directory: %w", err)
	}
	path := filepath.Join(dir, "LOCK")
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	if err := lockFile(file); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), file.Close())
	}
	return file.Close, nil // closing the file releases the lock
}
