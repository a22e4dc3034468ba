// Package skiptest skips tests for which the machine lacks a program, a library or a permission. With CI=true
// in the environment such tests fail instead, because CI should have everything.
package skiptest

import (
	"os"
	"os/exec"
	"testing"
)

// Skip skips the test, or fails it if CI is "true". The message names the missing part.
func Skip(tb testing.TB, format string, args ...any) {
	tb.Helper()
	if os.Getenv("CI") == "true" {
		tb.Fatalf(format+" (with CI=true, this fails the test)", args...)
	} else {
		tb.Skipf(format, args...)
	}
}

// SkipMissing skips the test as Skip does, because a program or a library is not installed.
func SkipMissing(tb testing.TB, name string) {
	tb.Helper()
	Skip(tb, "%s is not installed; run scripts/install-test-deps.sh", name)
}

// RequirePrograms skips the test as Skip does if one of the programs is not in PATH.
func RequirePrograms(tb testing.TB, names ...string) {
	tb.Helper()
	if os.Getenv("LK_TEST_ONLY_GO") != "" { // set by "make test"
		tb.Fatalf("this test needs %v: begin its name with TestSystem, so that \"make test\" leaves it out", names)
	}
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			SkipMissing(tb, name)
		}
	}
}
