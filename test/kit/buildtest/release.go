//go:build linux

// Package buildtest builds programs for tests: the last release of Lockkeeper, from the repository's history,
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

// Last is the commit of the last release, 0.12.0. Tests build no earlier release: test/e2e/compat has their data as fixtures.
const Last = "39761f5235d822a35eab7164689e971399b8c760"

// A Version is the source tree of a released version and the binary built from it.
type Version struct {
	Tree   string
	Binary string
}

// building keeps the tests of a process from building the same thing at once.
var building sync.Mutex

// Release returns the last release.
func Release(tb testing.TB) *Version {
	tb.Helper()
	return ReleaseAt(tb, Last)
}

// ReleaseAt returns a released version. It builds the binary beside the source tree, unless an earlier call has.
func ReleaseAt(tb testing.TB, commit string) *Version {
	tb.Helper()
	tree := Tree(tb, commit)
	r := &Version{Tree: tree, Binary: filepath.Join(filepath.Dir(tree), "lockkeeper")}
	if err := buildOnce(r.Binary, func(output string) error { return Run(tree, "go", "build", "-o", output, "./cmd/lockkeeper") }); err != nil {
		tb.Fatal(err)
	}
	return r
}

// Stamped returns a binary of the last release that reports another version, such as "v0.11.0". Tests use it in place of
// a member of that version.
func Stamped(tb testing.TB, version string) (binary string) {
	tb.Helper()
	tree := Tree(tb, Last)
	binary = filepath.Join(filepath.Dir(tree), "lockkeeper-"+version)
	build := func(output string) error {
		return Run(tree, "go", "build", "-ldflags=-s -w -X main.version="+version, "-o", output, "./cmd/lockkeeper")
	}
	if err := buildOnce(binary, build); err != nil {
		tb.Fatal(err)
	}
	return binary
}

// Tree returns the source tree of a released version. It extracts the tree into the user's cache directory, where
// later runs find it.
func Tree(tb testing.TB, commit string) string {
	tb.Helper()
	if err := Run(".", "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		tb.Fatalf("the released commit %.7s is not in this clone: run 'git fetch --unshallow' (%v)", commit, err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		tb.Fatal(err)
	}
	tree := filepath.Join(cache, "lockkeeper-compattest", commit, "tree")
	if err := buildOnce(tree, func(path string) error { return extract(commit, path) }); err != nil {
		tb.Fatal(err)
	}
	return tree
}

// buildOnce calls build to create path unless path exists. Another process may do the same at the same time, so build
// writes to a new directory, and buildOnce renames the result.
func buildOnce(path string, build func(path string) error) error {
	building.Lock()
	defer building.Unlock()
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(filepath.Dir(path), "new-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	result := filepath.Join(dir, filepath.Base(path))
	if err := build(result); err != nil {
		return err
	}
	if err := os.Rename(result, path); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// extract writes the source tree of a commit into a new directory.
func extract(commit, tree string) error {
	if err := os.Mkdir(tree, 0o700); err != nil {
		return err
	}
	archive := tree + ".tar"
	// Run git in the root of the repository, because git archives the current directory.
	root, err := exec.CommandContext(context.Background(), "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return fmt.Errorf("find the root of the repository: %w", err)
	}
	return errors.Join(Run(strings.TrimSpace(string(root)), "git", "archive", "--output", archive, commit), Run(tree, "tar", "-xf", archive))
}

// Run runs a command in a directory, with the environment of [Environ].
func Run(dir, name string, args ...string) error {
	cmd := exec.CommandContext(context.Background(), name, args...)
	cmd.Dir = dir
	cmd.Env = Environ()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %v: %w\n%s", name, args, err, out)
	}
	return nil
}
