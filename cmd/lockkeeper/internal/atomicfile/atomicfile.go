// Package atomicfile writes files that appear only when they are complete on the disk.
package atomicfile

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/system/filesystem"
)

// Create writes a file that must not exist yet. The file appears only when it is complete on the disk.
func Create(path string, text []byte) error {
	temp, err := writeTemp(path, text)
	if err != nil {
		return err
	}
	return MoveToNew(temp, path)
}

// MoveToNew renames the file temp to path, unless path exists. In any case, temp no longer exists afterwards.
func MoveToNew(temp, path string) error {
	defer os.Remove(temp)
	err := os.Link(temp, path)
	if err != nil && !errors.Is(err, fs.ErrExist) { // some file systems, such as FAT, have no links
		err = os.Rename(temp, path)
	}
	return errors.Join(err, filesystem.SyncDir(filepath.Dir(path)))
}

// Replace writes files of dir, by name, and returns the paths of those that have changed. It replaces none
// before all are complete on the disk. New files have the owner and the permissions of those that they replace.
func Replace(dir string, files map[string][]byte) (changed []string, err error) {
	var temps []string
	defer func() {
		for _, temp := range temps {
			_ = os.Remove(temp) // fails after the rename
		}
	}()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(dir, name)
		if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, files[name]) {
			continue
		}
		temp, err := writeTemp(path, files[name])
		if err != nil {
			return nil, err
		}
		temps, changed = append(temps, temp), append(changed, path)
	}
	for i, path := range changed {
		if err := os.Rename(temps[i], path); err != nil {
			return nil, err
		}
	}
	return changed, filesystem.SyncDir(dir)
}

// writeTemp writes the text of a file to a temporary file beside it, with the owner and permissions of the file. If
// that file does not exist yet, the owner is that of the directory, and only the owner can read a .key file.
func writeTemp(path string, text []byte) (temp string, err error) {
	model, mode := path, fs.FileMode(0o644)
	if strings.HasSuffix(path, ".key") {
		mode = 0o600
	}
	if old, err := os.Stat(path); err == nil {
		mode = old.Mode().Perm()
	} else {
		model = filepath.Dir(path)
	}
	file, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".")
	if err != nil {
		return "", err
	}
	_, err = file.Write(text)
	err = errors.Join(err, file.Chmod(mode), file.Sync(), file.Close(), filesystem.ChownLike(model, file.Name()))
	if err != nil {
		_ = os.Remove(file.Name())
	}
	return file.Name(), err
}
