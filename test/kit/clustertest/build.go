//go:build linux

package clustertest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
)

const (
	mainModule  = "github.com/lockkeeper/lockkeeper"
	mainPackage = mainModule + "/cmd/lockkeeper"
)

// A binaryBuild builds the lockkeeper binary once for this test process.
type binaryBuild struct {
	mu   sync.Mutex
	dir  string
	path string
	err  error
}

var builtBinary binaryBuild

// Main runs the tests and then removes the binary that they built. Call it as the last statement of TestMain.
// No os.Exit is needed: when TestMain returns, package testing exits with the result of the tests.
func Main(m *testing.M) {
	defer builtBinary.remove()
	m.Run()
}

// binaryVariable is the environment variable with the path of the lockkeeper binary to test. The Makefile sets
// it, so that all packages share one build.
const binaryVariable = "LK_TEST_PROGRAM"

// Binary returns the path of the lockkeeper binary to test. Unless LK_TEST_PROGRAM has the path, the first call
// builds the binary as it is released: static and without the race detector. Concurrent calls wait for that
// build.
func Binary(tb testing.TB) string {
	tb.Helper()
	path, err := builtBinary.get()
	if err != nil {
		tb.Fatal(err)
	}
	return path
}

// memberBinary returns the binary that members run: the one in LK_TEST_MEMBER, such as a build with the race detector,
// or else that of Binary.
func memberBinary(tb testing.TB) string {
	tb.Helper()
	if path := os.Getenv("LK_TEST_MEMBER"); path != "" {
		return path
	}
	return Binary(tb)
}

func (b *binaryBuild) get() (string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.path != "" || b.err != nil {
		return b.path, b.err
	}
	if b.path = os.Getenv(binaryVariable); b.path != "" {
		return b.path, nil
	}
	if b.dir, b.err = os.MkdirTemp("", "lockkeeper-bin-"); b.err != nil {
		return "", b.err
	}
	// Build in the main module: go.sum of deploy/test, a module of its own, lacks the command's dependencies.
	root, err := exec.CommandContext(context.Background(), "go", "list", "-m", "-f", "{{.Dir}}", mainModule).Output()
	if err != nil {
		b.err = fmt.Errorf("find the directory of %s: %w", mainModule, err)
		return "", b.err
	}
	path := filepath.Join(b.dir, "lockkeeper")
	b.err = buildtest.Run(strings.TrimSpace(string(root)), "go", "build", "-o", path, mainPackage)
	if b.err != nil {
		return "", b.err
	}
	b.path = path
	return path, nil
}

func (b *binaryBuild) remove() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.dir != "" {
		_ = os.RemoveAll(b.dir)
	}
}
