package operations

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// Every command initializes all packages, and 'lockkeeper lock' does so again in its guard. The allocated bytes stand for
// that time, because they do not depend on the machine's load.
func TestNoRacePackagesAllocateLittleAtTheStart(t *testing.T) {
	t.Parallel()
	const limit = 400_000
	cmd := exec.CommandContext(t.Context(), clustertest.Binary(t), "version")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("lockkeeper version: %v\n%s", err, trace)
	}
	ours := regexp.MustCompile(`(?m)^init (?:main|github.com/lockkeeper/\S+) .* (\d+) bytes`)
	total := 0
	var lines []string
	for _, found := range ours.FindAllStringSubmatch(string(trace), -1) {
		bytes, _ := strconv.Atoi(found[1])
		total += bytes
		lines = append(lines, found[0])
	}
	if total == 0 || total > limit {
		t.Errorf("package variables allocate %d bytes; want 1 to %d: build large ones with sync.OnceValue\n%s", total, limit, strings.Join(lines, "\n"))
	}
}
