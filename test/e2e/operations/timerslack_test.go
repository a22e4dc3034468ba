//go:build linux

package operations

import (
	"debug/buildinfo"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func TestOnlyMembersRaiseTheirTimerSlack(t *testing.T) {
	const raised = "1000000" // nanoseconds
	c := clustertest.Start(t, 1, clustertest.Options{})
	if got := c.MustRun(t, "lock", "slack", "--", "cat", "/proc/self/timerslack_ns"); strings.TrimSpace(got) == raised {
		t.Error("a command under a lock has a member's timer slack")
	}

	process := fmt.Sprintf("/proc/%d", c.Members[0].PID())
	build, err := buildinfo.ReadFile(process + "/exe")
	if err != nil {
		t.Fatal(err)
	}
	if slices.Contains(build.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"}) {
		skiptest.Skip(t, "a member with cgo keeps its timer slack; build it with CGO_ENABLED=0")
	}
	threads, err := os.ReadDir(process + "/task")
	if err != nil {
		t.Fatal(err)
	}
	for _, thread := range threads {
		got, err := os.ReadFile("/proc/" + thread.Name() + "/timerslack_ns")
		if errors.Is(err, fs.ErrPermission) {
			skiptest.Skip(t, "reading the timer slack of a member needs CAP_SYS_NICE")
		}
		if err != nil || strings.TrimSpace(string(got)) != raised {
			t.Errorf("thread %s has a timer slack of %q ns, err %v; want %s", thread.Name(), got, err, raised)
		}
	}
}
