//go:build linux

// Package nodecron tests a node-cron job that runs on one of several replicas.
package nodecron

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// The schedule and the gap, in seconds.
const interval, gap = 6, "4"

var runLine = regexp.MustCompile(`(?m)^(\S+): writing the report with token \d+$`)

func TestReplicaExitsAtSIGTERM(t *testing.T) {
	exampletest.InstallNodePackages(t)
	member := clustertest.Start(t, 1, clustertest.Options{}).Members[0]
	cmd := exampletest.Command("node", "report.js", "* * * * * *", gap)
	cmd.Env = append(os.Environ(), "LOCKKEEPER_ENDPOINTS="+member.URL())
	replica := exampletest.Start(t, "replica", cmd)
	replica.WaitFor(t, `: writing`)
	replica.Terminate(t)
	if code := replica.Wait(t); code != 0 {
		t.Errorf("the replica exited with %d; want 0", code)
	}
}

// TestJobRunsOncePerTick starts three replicas. The last one's schedule is a second late, like a clock that is behind,
// so it finds the lock free. The replica that has run the job is killed, until only one is left.
func TestJobRunsOncePerTick(t *testing.T) {
	exampletest.InstallNodePackages(t)
	member := clustertest.Start(t, 1, clustertest.Options{}).Members[0]
	var replicas []*exampletest.Process
	for i, late := range []int{0, 0, 1} {
		cmd := exampletest.Command("node", "report.js", fmt.Sprintf("%d-59/%d * * * * *", late, interval), gap)
		cmd.Env = append(os.Environ(), "LOCKKEEPER_ENDPOINTS="+member.URL())
		replicas = append(replicas, exampletest.Start(t, fmt.Sprint("replica ", i+1), cmd))
	}
	for _, p := range replicas {
		p.WaitFor(t, `: (skipped|writing)`)
	}
	replicas[2].WaitFor(t, `: (skipped|writing)`) // all three have had this tick

	for alive := slices.Clone(replicas); len(alive) > 0; {
		var winner int
		clustertest.Eventually(t, clustertest.WaitTimeout, "a living replica runs the job", func() bool {
			winner = slices.IndexFunc(alive, func(p *exampletest.Process) bool { return runLine.MatchString(p.Output()) })
			return winner >= 0
		})
		alive[winner].Kill(t)
		alive = slices.Delete(alive, winner, winner+1)
	}

	runs := map[time.Time]int{}
	for _, p := range replicas {
		for _, match := range runLine.FindAllStringSubmatch(p.Output(), -1) {
			at, err := time.Parse(time.RFC3339, match[1])
			if err != nil {
				t.Fatal(err)
			}
			runs[at.Truncate(interval*time.Second)]++
		}
	}
	for tick, n := range runs {
		if n != 1 {
			t.Errorf("the job ran %d times for the tick at %s; want once", n, tick.Format(time.TimeOnly))
		}
	}
}
