//go:build linux

package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) { exampletest.Main(m, main) }

// The replicas tick each second, but the gap lasts until the test ends it. So most ticks find the lock free, like those
// of a machine whose clock is behind.
func TestJobRunsOncePerGap(t *testing.T) {
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	start := func(name string) *exampletest.Process {
		cmd := exampletest.Program("LOCKKEEPER_ENDPOINTS=" + cluster.Members[0].URL())
		cmd.Args = append(cmd.Args, "-schedule", "* * * * * *", "-gap", "1h")
		return exampletest.Start(t, name, cmd)
	}
	const ran, skipped = "ran=true, error=<nil>", "ran=false, error=<nil>"
	first := start("replica 1")
	first.WaitFor(t, ran)
	first.Kill(t)

	second, third := start("replica 2"), start("replica 3")
	runs := func() int { return strings.Count(second.Output()+third.Output(), "writing the report") }
	second.WaitFor(t, skipped)
	third.WaitFor(t, skipped)
	if n := runs(); n != 0 {
		t.Fatalf("the job ran %d more times within its gap", n)
	}

	cluster.MustRun(t, "once", "report", "--reset")
	clustertest.Eventually(t, clustertest.WaitTimeout, "another replica runs the job", func() bool { return runs() > 0 })
	for _, p := range []*exampletest.Process{second, third} {
		before := len(p.Output())
		clustertest.Eventually(t, clustertest.WaitTimeout, "the replica skips a tick", func() bool {
			return strings.Contains(p.Output()[before:], skipped)
		})
		p.Terminate(t)
		if code := p.Wait(t); code != 0 {
			t.Errorf("exit code %d after SIGTERM; want 0", code)
		}
	}
	if n := runs(); n != 1 {
		t.Errorf("the job ran %d times after its gap; want once", n)
	}
}

func TestManualShowsThisProgram(t *testing.T) {
	withoutTabs := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return strings.ReplaceAll(string(text), "\t", "")
	}
	block := regexp.MustCompile("```go\n([^`]*gocron\\.[^`]*)```").FindStringSubmatch(withoutTabs("../../docs/reference/sdk-reference.md"))
	if block == nil || !strings.Contains(withoutTabs("main.go"), block[1]) {
		t.Error("the code for gocron in docs/reference/sdk-reference.md is not a part of main.go")
	}
}
