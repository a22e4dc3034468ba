//go:build linux

package conformance

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// mutantVariable names the directory of a changed copy of the TypeScript client.
const mutantVariable = "LK_TEST_MUTANT"

// A patch replaces text that occurs once in a file of the compiled TypeScript client.
type patch struct{ file, old, new string }

// TestMutantsAreFound takes one rule at a time out of a copy of the TypeScript client, and expects a scenario to
// fail for that reason. This client has one thread, so a missing rule shows in every run.
func TestMutantsAreFound(t *testing.T) {
	installClient(t, "typescript")
	const readClock = "const end = this.#session.ended();"
	for _, tt := range []struct {
		rule     string
		patches  []patch
		scenario string
		failure  string
	}{
		{
			rule: "holds are lost at the safe time",
			patches: []patch{ // only a check notices the safe time
				{"session.js", ">= this.#safeUntil", ">= this.#safeUntil && arguments[0]"},
				{"hold.js", readClock, "const end = this.#session.ended(true);"},
			},
			scenario: "^13/typescript/towards", failure: "no event, want [lost]",
		},
		{
			rule:     "every check reads the clock",
			patches:  []patch{{"hold.js", readClock, "const end = undefined;"}},
			scenario: "^15", failure: "after the pause has not reported the loss",
		},
		{
			rule:     "a waiter has a ticket",
			patches:  []patch{{"lockkeeper.js", "waits(options) ? wire_js_1.Kind.ENQUEUE : wire_js_1.Kind.ACQUIRE,", "wire_js_1.Kind.ACQUIRE, waitMs: waits(options) ? -1 : 0,"}},
			scenario: "^09", failure: "has lost its place in the queue",
		},
		{
			rule:     "a hold is registered before the next frame",
			patches:  []patch{{"hold.js", "session.holds.add(this);", "queueMicrotask(() => session.holds.add(this));"}},
			scenario: "^07", failure: "has missed a loss that came with the grant",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			suite := exec.CommandContext(t.Context(), testBinary(t), "-test.run", "^TestScenarios$/"+tt.scenario)
			suite.Env = append(os.Environ(), "LK_TEST_DRIVERS=typescript", "LK_TEST_PROGRAM="+clustertest.Binary(t), mutantVariable+"="+mutant(t, tt.patches))
			if out, err := suite.CombinedOutput(); err == nil || !strings.Contains(string(out), tt.failure) {
				t.Errorf("without the rule, the suite ends with %v; want the failure %q\n%s", err, tt.failure, out)
			}
		})
	}
}

// mutant returns the directory of a patched copy of the TypeScript client.
func mutant(t *testing.T, patches []patch) string {
	t.Helper()
	require := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	original, err := filepath.Abs(filepath.Join(repository, typeScriptDir))
	require(err)
	dir := t.TempDir()
	for _, name := range []string{"dist", "test"} {
		require(os.CopyFS(filepath.Join(dir, name), os.DirFS(filepath.Join(original, name))))
	}
	for _, name := range []string{"package.json", "node_modules"} {
		require(os.Symlink(filepath.Join(original, name), filepath.Join(dir, name)))
	}
	for _, p := range patches {
		path := filepath.Join(dir, "dist", p.file)
		text, err := os.ReadFile(path)
		require(err)
		if n := strings.Count(string(text), p.old); n != 1 {
			t.Fatalf("dist/%s contains %q %d times; adapt the patch to the client", p.file, p.old, n)
		}
		require(os.WriteFile(path, []byte(strings.Replace(string(text), p.old, p.new, 1)), 0o600))
	}
	return dir
}
