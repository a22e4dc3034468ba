//go:build linux

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/store/record"
	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestMemberExitsAtALaterFormat lets this version meet the next storage format: while it runs, when it starts, in a
// snapshot, and when it joins.
func TestMemberExitsAtALaterFormat(t *testing.T) {
	t.Parallel()
	later := buildNextFormat(t, "v99.0.0")
	const advice = "install version v99.0.0"
	c := clustertest.Start(t, 3, clustertest.Options{})
	m, others := c.Members[0], only(c, c.Members[1:]...)
	m.Pause(t)
	others.KillAll(t)
	for _, other := range others.Members {
		other.SetBinary(later)
		other.Restart(t)
	}
	others.WaitReady(t, others.Members...)
	m.Resume(t)
	checkExit(t, m, advice)
	m.Restart(t)
	checkExit(t, m, advice)

	snapshot := filepath.Join(t.TempDir(), "later.snapshot")
	if result := c.RunBinary(t, later, "snapshot", "save", snapshot); result.Code != 0 {
		t.Fatalf("save a snapshot: %s%s", result.Out, result.Err)
	}
	if result := c.Run(t, "snapshot", "verify", snapshot); result.Code == 0 || !strings.Contains(result.Err, advice) {
		t.Errorf("snapshot verify ends with code %d: %s; want %q", result.Code, result.Err, advice)
	}

	joining := clustertest.NewMember(t, "joining", "--join", c.Others(m)[0].Client)
	joining.Restart(t)
	checkExit(t, joining, fmt.Sprint("too old: the cluster uses format ", record.NewestFormat+1))

	if log := m.Log(t) + joining.Log(t); strings.Contains(log, "corrupt") {
		t.Errorf("a member calls the data corrupt:\n%s", log)
	}
	m.SetBinary(later)
	m.Restart(t)
	c.WaitReady(t, m)
}

// checkExit waits until a member exits, and checks that it fails with a message that contains want.
func checkExit(t *testing.T, m *clustertest.Member, want string) {
	t.Helper()
	err := m.WaitExit(t)
	log := strings.TrimSpace(m.Log(t))
	if last := log[strings.LastIndex(log, "\n")+1:]; err == nil || !strings.Contains(last, want) {
		t.Fatalf("%s exits with %v and %q; want an error with %q", m.Name, err, last, want)
	}
}

// buildNextFormat builds this version with the next storage format as its newest.
func buildNextFormat(t *testing.T, version string) (binary string) {
	t.Helper()
	const file = "internal/store/record/record.go"
	source, err := os.ReadFile(filepath.Join(sourceTree, file))
	if err != nil {
		t.Fatal(err)
	}
	changed := regexp.MustCompile(`NewestFormat += \w+`).ReplaceAllString(string(source), "$0 + 1")
	binary = filepath.Join(t.TempDir(), "lockkeeper")
	overlay := buildtest.Overlay(t, sourceTree, map[string]string{file: changed})
	if err := buildtest.Run(sourceTree, "go", "build", noDebugInfo+" -X main.version="+version, overlay, "-o", binary, "./cmd/lockkeeper"); err != nil {
		t.Fatal(err)
	}
	return binary
}
