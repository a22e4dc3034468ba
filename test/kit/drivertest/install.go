//go:build linux

package drivertest

import (
	"os"
	"os/exec"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// Repository is the root of the repository, relative to a package in test/e2e. The drivers run there.
const Repository = "../../.."

// Go returns the command line of the Go SDK's driver, which is the test binary. See [RunGo].
func Go(tb testing.TB) []string {
	tb.Helper()
	path, err := os.Executable()
	if err != nil {
		tb.Fatal(err)
	}
	return []string{path, goDriverArgument}
}

// Python installs the Python client, and returns the command line of its driver. The style is "sync" or "asyncio".
func Python(tb testing.TB, style string) []string {
	tb.Helper()
	return []string{childtest.Python(tb), "clients/python/tests/driver.py", style}
}

// TypeScript builds the TypeScript client, and returns the command line of the driver in dir, which is
// "clients/typescript" or a copy of it.
func TypeScript(tb testing.TB, dir string) []string {
	tb.Helper()
	skiptest.RequirePrograms(tb, "node", "npm")
	install := exec.CommandContext(tb.Context(), "clients/typescript/setup.sh")
	install.Dir = Repository
	if out, err := install.CombinedOutput(); err != nil {
		tb.Fatalf("install the TypeScript client: %v\n%s", err, out)
	}
	return []string{"node", dir + "/test/driver.js"}
}
