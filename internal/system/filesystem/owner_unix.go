//go:build unix

package filesystem

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// ChownLike gives target, and everything in it, the owner and group of model. It does nothing unless the
// process runs as root.
func ChownLike(model, target string) error {
	info, err := os.Stat(model)
	if err != nil {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || os.Geteuid() != 0 {
		return nil
	}
	return filepath.WalkDir(target, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}
