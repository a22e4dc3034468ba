//go:build linux

package exampletest

import (
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// InstallNodePackages builds the TypeScript client, and installs the packages of the example in the current directory.
func InstallNodePackages(tb testing.TB) {
	tb.Helper()
	skiptest.RequirePrograms(tb, "node", "npm")
	if output, err := Command("../../clients/typescript/setup.sh", ".").CombinedOutput(); err != nil {
		tb.Fatalf("install the example's packages: %v\n%s", err, output)
	}
}
