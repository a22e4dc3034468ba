//go:build linux

// Package apscheduler tests a Python job that runs in one of several replicas.
package apscheduler

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// TestOneReplicaRunsEachTick watches three replicas for two ticks, kills the one that ran last, and watches the
// others for two more.
func TestOneReplicaRunsEachTick(t *testing.T) {
	python := childtest.Python(t)
	member := clustertest.Start(t, 1, clustertest.Options{}).Members[0]
	var replicas []*exampletest.Process
	for i := range 3 {
		cmd := exampletest.Command(python, "report.py")
		cmd.Env = append(os.Environ(), "LOCKKEEPER_ENDPOINTS="+member.URL())
		replicas = append(replicas, exampletest.Start(t, fmt.Sprint("replica ", i), cmd))
	}

	seen := map[string]bool{}
	// nextRunner waits for a new tick that all replicas have finished, and returns the one that ran the job.
	nextRunner := func() int {
		var runners []int
		clustertest.Eventually(t, clustertest.WaitTimeout, "all replicas finish a tick", func() bool {
			for tick, outcomes := range outcomesByTick(replicas) {
				if len(outcomes) == len(replicas) && !seen[tick] {
					seen[tick] = true
					for i, outcome := range outcomes {
						if outcome == "ran" {
							runners = append(runners, i)
						}
					}
					return true
				}
			}
			return false
		})
		if len(runners) != 1 {
			t.Fatalf("the replicas %v ran the job in one tick; want exactly one", runners)
		}
		return runners[0]
	}

	nextRunner()
	last := nextRunner()
	replicas[last].Kill(t)
	for tick := range outcomesByTick(replicas) { // the killed replica may have run these
		seen[tick] = true
	}
	replicas = slices.Delete(replicas, last, last+1)
	nextRunner()
	nextRunner()
}

var tickLine = regexp.MustCompile(`(?m)^(\S+) (ran|skipped)$`)

// outcomesByTick returns "ran" or "skipped" for each tick, in the order of the replicas that have finished it.
func outcomesByTick(replicas []*exampletest.Process) map[string][]string {
	outcomes := map[string][]string{}
	for _, p := range replicas {
		for _, match := range tickLine.FindAllStringSubmatch(p.Output(), -1) {
			outcomes[match[1]] = append(outcomes[match[1]], match[2])
		}
	}
	return outcomes
}
