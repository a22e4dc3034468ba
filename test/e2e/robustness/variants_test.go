//go:build linux

package robustness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
)

// clockVariable is the environment variable with the path of a file that changes a member's wall clock. The file
// has a number of seconds, which the member adds to the machine's clock whenever it reads it.
const clockVariable = "ROBUSTNESS_CLOCK"

// clockSource is a file that is added to Go's package time.
const clockSource = `package time

import (
	"syscall"
	"unsafe"
)

var wallClockOffset = mapWallClockOffset()

func mapWallClockOffset() *int64 {
	path, ok := syscall.Getenv("` + clockVariable + `")
	if !ok {
		return new(int64)
	}
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		panic(path + ": " + err.Error())
	}
	data, err := syscall.Mmap(fd, 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(path + ": " + err.Error())
	}
	return (*int64)(unsafe.Pointer(&data[0]))
}
`

// buildClockBinary builds a lockkeeper binary whose wall clock can be changed, and creates the file for it. The
// monotonic clock stays unchanged, as on a machine whose wall clock jumps.
func buildClockBinary(t *testing.T) (path string, file *os.File) {
	t.Helper()
	source := filepath.Join(goEnv(t, "GOROOT"), "src", "time")
	const now = "\tsec, nsec, mono := runtimeNow()\n"
	path = buildVariant(t, map[string]string{
		filepath.Join(source, "time.go"):            replaceOnce(t, filepath.Join(source, "time.go"), "func Now() Time {\n"+now, "func Now() Time {\n"+now+"\tsec += *wallClockOffset\n"),
		filepath.Join(source, "wallclockoffset.go"): clockSource,
	})
	file, err := os.Create(filepath.Join(t.TempDir(), "clock"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
	if _, err := file.Write(make([]byte, 8)); err != nil {
		t.Fatal(err)
	}
	return path, file
}

// ruleVariable is the environment variable with the number of the rule that a member ignores.
const ruleVariable = "ROBUSTNESS_RULE_OFF"

// ruleSource is a file that is added to package rule. It reads the variable at the first use, because clustertest also
// runs "serve --help" without it.
const ruleSource = `package rule

import (
	"os"
	"strconv"
	"sync"
)

var off = sync.OnceValue(func() Rule {
	n, err := strconv.ParseUint(os.Getenv("` + ruleVariable + `"), 10, 8)
	if err != nil {
		panic(err)
	}
	return Rule(n)
})
`

// buildRuleBinary builds a lockkeeper binary that ignores the rule in ruleVariable.
func buildRuleBinary(t *testing.T) string {
	t.Helper()
	source := filepath.Join(filepath.Dir(goEnv(t, "GOMOD")), "internal", "model", "rule")
	const on = "func (s Set) On(r Rule) bool { return "
	return buildVariant(t, map[string]string{
		filepath.Join(source, "rule.go"): replaceOnce(t, filepath.Join(source, "rule.go"), on, on+"r != off() && "),
		filepath.Join(source, "off.go"):  ruleSource,
	})
}

// buildVariant builds a lockkeeper binary from changed sources. The source tree stays as it is.
func buildVariant(t *testing.T, files map[string]string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "lockkeeper")
	root := filepath.Dir(goEnv(t, "GOMOD"))
	if err := buildtest.Run(root, "go", "build", buildtest.Overlay(t, "/", files), "-o", path, "./cmd/lockkeeper"); err != nil {
		t.Fatal(err)
	}
	return path
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "env", name).Output()
	if err != nil {
		t.Fatalf("go env %s: %v", name, err)
	}
	return strings.TrimSpace(string(out))
}

// replaceOnce returns the text of a file in which one part is replaced.
func replaceOnce(t *testing.T, path, before, after string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(text), before); n != 1 {
		t.Fatalf("%s has %d times %q; want once", path, n, before)
	}
	return strings.Replace(string(text), before, after, 1)
}

// missingRules are the rules without which TestMissingRulesAreFound runs the suite. See package rule.
var missingRules = []struct {
	name     string
	rule     rule.Rule
	workload workload
}{
	{"ResetKeepAlives", rule.ResetKeepAlives, allProtocols},
	{"RememberGuard", rule.RememberGuard, allProtocols},
	{"EvaluateAfterPreviousBatch", rule.EvaluateAfterPreviousBatch, allProtocols},
	{"WithdrawOwnAttempt", rule.WithdrawOwnAttempt, allRecipes},
	{"GrantBeatsTimeout", rule.GrantBeatsTimeout, allRecipes},
}

// TestMissingRulesAreFound shows that the suite finds errors. It runs the suite with members that ignore one
// safety rule, until the suite reports a violation.
func TestMissingRulesAreFound(t *testing.T) {
	duration, seed := readSettings(t)
	if duration == 0 {
		t.Skipf("takes several minutes: run it with %s=10m", durationVariable)
	}
	binary := buildRuleBinary(t)
	for _, missing := range missingRules {
		t.Run(missing.name, func(t *testing.T) {
			s := &suite{plan: plan{workload: missing.workload, seed: seed, members: 3}, report: newReport(seed)}
			s.ruleBinary, s.ruleSettings = binary, []string{fmt.Sprintf("%s=%d", ruleVariable, missing.rule)}
			s.report.expected = true
			s.start(t)
			s.run(t, duration, 0)
			if !s.report.failed() {
				t.Errorf("no violation in %v without the rule %s", duration, missing.name)
				return
			}
			t.Logf("without the rule %s, the first violation came after %v: %s", missing.name, time.Since(s.report.begun).Round(time.Second), s.report.violations[0])
		})
	}
}
