//go:build linux

package churn

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// smallLimits replaces the sizes of histories and caches that no flag sets, so that a short warm-up fills them.
var smallLimits = []struct{ file, constant, value string }{
	{"lock/jobindex/job.go", "rememberGone", "100"},
	{"lease/events.go", "maxEndedSessions", "16"},
	{"lock/endedholds.go", "maxEndedHolds", "64"},
	{"lock/holdtimes.go", "DefaultHoldTimesKept", "16"},
	{"lock/lock.go", "DefaultEventsKept", "64"},
	{"internal/quorum/config.go", "DefaultKeepRevisions", "4"},
	{"internal/quorum/config.go", "DefaultCompactEvery", "time.Second / 2"},
	{"internal/quorum/embed.go", "catchUpEntries", "10"},
	{"sdk/fence/local.go", "defaultMaxNames", "16"},
	{"sidecar/holds.go", "maxCandidates", "16"},
	{"sidecar/sessions.go", "maxFormerSessions", "16"},
	{"internal/store/config.go", "DefaultCheckpointEvery", "time.Second"},
	{"internal/store/replication/checkpoint.go", "checkpointLogBytes", "1 << 20"},
	{"internal/model/znode/attempt.go", "MaxEnded", "16"},
}

// build compiles lockkeeper and the Go driver with small limits and testdata/probe.go. CHURN_COMMIT selects other sources.
func build(t *testing.T) (lockkeeper, driver string) {
	t.Helper()
	tree := drivertest.Repository
	if commit := os.Getenv("CHURN_COMMIT"); commit != "" {
		tree = buildtest.Tree(t, commit)
	}
	probe := readFile(t, "testdata/probe.go")
	files := map[string]string{
		"cmd/lockkeeper/heapprobe.go": probe, "cmd/driver/heapprobe.go": probe, "cmd/driver/driver.go": readFile(t, "testdata/driver.go"),
	}
	replace := func(file, pattern, replacement string) {
		source, re := cmp.Or(files[file], readFile(t, filepath.Join(tree, file))), regexp.MustCompile(pattern)
		if !re.MatchString(source) && tree == drivertest.Repository { // another version may lack a limit
			t.Fatalf("%s has no match of %s", file, pattern)
		}
		files[file] = re.ReplaceAllString(source, replacement)
	}
	for _, limit := range smallLimits {
		replace(limit.file, `(?m)^((?:const |\t)`+limit.constant+` += ).*`, "${1}"+limit.value)
	}
	// The sidecar remembers a failed request for one TTL. A short TTL would let its session expire on a busy machine.
	replace("sidecar/abandoned.go", `[\w.]+\.TTL\b`, "func() time.Duration { return time.Second }")
	dir := t.TempDir()
	err := buildtest.Run(tree, "go", "build", buildtest.Overlay(t, tree, files), "-ldflags=-s", "-o", dir, "./cmd/lockkeeper", "./cmd/driver")
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "lockkeeper"), filepath.Join(dir, "driver")
}
