//go:build linux

// Package buildtest builds programs for tests: the released version of Lockkeeper, from the repository's history,
// and versions with changed files.
package buildtest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// releasedCommit is the commit of the released version. All later versions must be compatible with it.
const releasedCommit = "14a4f6037c3999421b7244ab8296b62dc400bda9"

// A Version is the source tree of the released version and the binary built from it.
type Version struct {
	Tree   string
	Binary string
}

// release extracts and builds the released version once for all tests.
var release = sync.OnceValues(buildRelease)

// Release returns the released version. The first call of a process extracts and builds it, unless an earlier process
// has done so.
func Release(tb testing.TB) *Version {
	tb.Helper()
	r, err := release()
	if err != nil {
		tb.Fatal(err)
	}
	return r
}

// buildRelease builds the released version in the user's cache directory, where later runs find it.
func buildRelease() (*Version, error) {
	if err := exec.Command("git", "cat-file", "-e", releasedCommit+"^{commit}").Run(); err != nil {
		return nil, fmt.Errorf("the released commit %.7s is not in this clone: run 'git fetch --unshallow' (%w)", releasedCommit, err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	dir := filepath.Join(cache, "lockkeeper-compattest", releasedCommit)
	r := &Version{Tree: filepath.Join(dir, "tree"), Binary: filepath.Join(dir, "lockkeeper")}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	// Another process may build at the same time. So each step writes to a new directory and renames its result.
	if err := buildOnce(r.Tree, extract); err != nil {
		return nil, err
	}
	return r, buildOnce(r.Binary, func(output string) error { return Run(r.Tree, "go", "build", "-o", output, "./cmd/lockkeeper") })
}

// buildOnce calls build to create path unless path exists.
func buildOnce(path string, build func(path string) error) error {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	dir, err := os.MkdirTemp(filepath.Dir(path), "new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	result := filepath.Join(dir, filepath.Base(path))
	if err := build(result); err != nil {
		return err
	}
	if err := os.Rename(result, path); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// extract writes the released source tree into a new directory.
func extract(tree string) error {
	if err := os.Mkdir(tree, 0o700); err != nil {
		return err
	}
	archive := tree + ".tar"
	// Run git in the root of the repository, because git archives the current directory.
	root, err := exec.Command("git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return fmt.Errorf("find the root of the repository: %w", err)
	}
	return errors.Join(Run(strings.TrimSpace(string(root)), "git", "archive", "--output", archive, releasedCommit), Run(tree, "tar", "-xf", archive))
}

// Run runs a command in a directory, without cgo and without the flags of this test run.
func Run(dir, name string, args ...string) error {
	cmd := exec.CommandContext(context.Background(), name, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false -trimpath", "GOWORK=off")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %v: %w\n%s", name, args, err, out)
	}
	return nil
}
