//go:build linux

// Package robustness runs clients of every protocol on the same locks, while it injects faults that are chosen at
// random from a seed. It checks what docs/concepts/guarantees.md promises. See README.md.
package robustness

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMain(m *testing.M) {
	if settings := os.Getenv(workerVariable); settings != "" {
		runWorkerProcess(settings)
		return
	}
	clustertest.Main(m)
}

// The environment variables that configure a run.
const (
	durationVariable = "ROBUSTNESS_DURATION" // how long clients and faults run, such as "30m"; empty: one short round
	seedVariable     = "ROBUSTNESS_SEED"     // a number; empty: 1
	faultsVariable   = "ROBUSTNESS_FAULTS"   // the only kinds of faults, such as "power cut,defrag"; empty: all
)

// readSettings returns the duration and the seed of the run. The duration is 0 if it is not set.
func readSettings(t *testing.T) (duration time.Duration, seed uint64) {
	t.Helper()
	var err error
	if text := os.Getenv(durationVariable); text != "" {
		if duration, err = time.ParseDuration(text); err != nil {
			t.Fatalf("%s: %v", durationVariable, err)
		}
	}
	seed = 1
	if text := os.Getenv(seedVariable); text != "" {
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("%s: %v", seedVariable, err)
		}
	}
	return duration, seed
}

// completeRun is the duration from which a run has every fault and upgrade, even if that takes longer.
const completeRun = 30 * time.Minute

// TestRobustness runs each workload for half of the duration, first with three members and then with five. Without a
// duration, it runs one short round of each with three members, without the clients and faults that need other
// programs, other builds or disks of their own.
func TestRobustness(t *testing.T) {
	duration, seed := readSettings(t)
	for _, w := range []workload{allProtocols, allRecipes} {
		t.Run(string(w), func(t *testing.T) {
			if duration == 0 {
				newSuite(t, plan{workload: w, seed: seed, members: 3}).run(t, 15*time.Second, 0)
				return
			}
			runSize := func(members int, share time.Duration, leastRounds int) bool {
				if duration < completeRun {
					leastRounds = 0
				}
				return t.Run(fmt.Sprint(members), func(t *testing.T) {
					newSuite(t, plan{workload: w, seed: seed, members: members, full: true}).run(t, share, leastRounds)
				})
			}
			rounds := 1
			if w == allProtocols {
				rounds += len(releases)
			}
			if runSize(3, duration*3/10, rounds) {
				runSize(5, duration*2/10, 1)
			}
		})
		if t.Failed() {
			return
		}
	}
}
