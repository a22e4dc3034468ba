// Package pemcopy passes checked certificates and keys to a library that reads them only from files.
// It is no part of package pemfile, which the SDK imports, because it needs golang.org/x/sys.
package pemcopy

import (
	"errors"
	"os"
	"path/filepath"
)

// A Copy is a private file for a library that reads certificates only by their path, such as etcd. The library then
// gets checked content, whatever happens to the user's files.
type Copy interface {
	Path() string
	Replace(content []byte) error // readers get the old or the new content, never a part
	Close() error
}

// New returns an empty Copy. On Linux it is in memory, so that no key reaches a disk, and no directory has to be
// writable. Elsewhere, and without /proc, it is in a temporary directory that only this user can read.
func New() (Copy, error) {
	if c := newMemoryCopy(); c != nil {
		return c, nil
	}
	dir, err := os.MkdirTemp("", "lockkeeper-")
	return diskCopy(dir), err
}

// A diskCopy is the directory of a Copy.
type diskCopy string

func (d diskCopy) Path() string { return filepath.Join(string(d), "copy.pem") }
func (d diskCopy) Close() error { return os.RemoveAll(string(d)) }

func (d diskCopy) Replace(content []byte) error {
	next := d.Path() + ".new"
	if err := os.WriteFile(next, content, 0o600); err != nil {
		return errors.Join(err, os.Remove(next))
	}
	return os.Rename(next, d.Path())
}
