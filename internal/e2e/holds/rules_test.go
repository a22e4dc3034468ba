//go:build linux

package holds

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
)

// rulesVariable makes TestMissingRulesAreFound run its changed builds, which takes some minutes.
const rulesVariable = "HOLDS_RULES"

const repository = "../../.."

// missingRules each replace text that occurs once in a file of the member or the SDK.
var missingRules = []struct{ rule, file, old, new, failure string }{
	{
		rule: "a member reports an end unless it knows that the holder has asked for it",
		file: "internal/acquire/caller.go",
		old:  "return slices.ContainsFunc(n.Attempts(),", new: "return true || slices.ContainsFunc(n.Attempts(),",
		failure: "but the cluster has no such entry",
	},
	{
		rule: "keepalives confirm holds",
		file: "sdk/confirm.go",
		old:  "due = append(due, h)", new: "_ = h",
		failure: "more than a TTL after the loss",
	},
	{
		rule: "no call returns a hold whose release has begun",
		file: "sdk/grant.go",
		old:  "case old != nil, slices.Contains(", new: "case false && slices.Contains(",
		failure: "but the cluster has no such entry",
	},
	{
		rule: "a failed call cleans up",
		file: "sdk/cleanup.go",
		old:  "case k.acquires() && (", new: "case false && (",
		failure: "which the program does not know",
	},
}

// TestMissingRulesAreFound takes one rule at a time out of the product, and expects TestProgramAndClusterAgree to fail for
// that reason. Without rulesVariable, it checks only that the replacements fit the sources.
func TestMissingRulesAreFound(t *testing.T) {
	for _, missing := range missingRules {
		t.Run(missing.rule, func(t *testing.T) {
			source, err := os.ReadFile(filepath.Join(repository, missing.file))
			if err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(string(source), missing.old); n != 1 {
				t.Fatalf("%s contains %q %d times; adapt the replacement to the code", missing.file, missing.old, n)
			}
			if os.Getenv(rulesVariable) == "" {
				return
			}
			out, err := runChanged(t, missing.file, strings.Replace(string(source), missing.old, missing.new, 1))
			found := regexp.MustCompile(`seed \d+, sequence .*\n.*`+missing.failure+`.*`).FindAllString(out, -1)
			if err == nil || len(found) == 0 {
				t.Fatalf("without the rule, the test ends with %v; want the failure %q\n%s", err, missing.failure, out)
			}
			t.Logf("found in %d sequences, first in %s", len(found), found[0])
		})
	}
}

// runChanged runs TestProgramAndClusterAgree with members and an SDK in which a file has other content.
func runChanged(t *testing.T, file, content string) (output string, err error) {
	t.Helper()
	overlay := buildtest.Overlay(t, repository, map[string]string{file: content})
	program := filepath.Join(t.TempDir(), "lockkeeper")
	if err := buildtest.Run(repository, "go", "build", overlay, "-o", program, "./cmd/lockkeeper"); err != nil {
		t.Fatal(err)
	}
	test := exec.CommandContext(t.Context(), "go", "test", overlay, "-vet=off", "-count=1", "-run", "^TestProgramAndClusterAgree$", ".")
	test.Env = append(os.Environ(), "LK_TEST_PROGRAM="+program)
	out, err := test.CombinedOutput()
	return string(out), err
}
