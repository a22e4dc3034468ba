package replication

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
)

var (
	simSeed   = flag.Uint64("sim.seed", 1, "first seed of the simulation")
	simSearch = flag.Int("sim.search", 20000, "maximum number of runs until a disabled rule causes an accident")
	simRuns   = flag.Int("sim.runs", 2112, "number of runs with all rules in force") // twelve for each pair of a profile and a scene
	simShrink = flag.Bool("sim.shrink", false, "shorten the accidents of disabled rules, and log their steps")

	errSimUnknown = errors.New("outcome unknown")
	errSimDropped = fmt.Errorf("dropped: %w", quorum.ErrDropped)
)

const simSteps = 400 // in one run, with the scene

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // the simulation allocates much and keeps little
	m.Run()
}

// seedsOf returns the seeds of a run: one for its scene, and one for each step.
func seedsOf(seed uint64, n int) []uint64 {
	rng := rand.New(rand.NewPCG(seed, 2))
	list := make([]uint64, n)
	for i := range list {
		list[i] = rng.Uint64()
	}
	return list
}

// shrink removes as many steps as possible while the run still ends in an accident.
func shrink(seeds []uint64, rules rule.Set, p profile, start scene) []uint64 {
	for size := len(seeds) / 2; size > 0; size /= 2 {
		for at := 1; at+size <= len(seeds); {
			fewer := append(append([]uint64(nil), seeds[:at]...), seeds[at+size:]...)
			if run(fewer, rules, p, start, false).accident != "" {
				seeds = fewer
			} else {
				at += size
			}
		}
	}
	return seeds
}

// describeAccident shortens a run that ended in an accident, repeats it, and returns the accident and all
// steps.
func describeAccident(seeds []uint64, rules rule.Set, p profile, start scene) string {
	w := run(shrink(seeds, rules, p, start), rules, p, start, true)
	return w.accident + "\n" + strings.Join(w.trace, "\n")
}

// With all rules in force, there must be no accident.
func TestNoRaceSimulation(t *testing.T) {
	for part := range simProfiles {
		t.Run(fmt.Sprintf("profile %d", part+1), func(t *testing.T) {
			t.Parallel()
			simulate(t, part)
		})
	}
}

var simProfiles = []profile{
	evenProfile,
	evenProfile.with(map[int]int{stepCrash: 1}),
	sessionProfile,
	evenProfile.with(map[int]int{stepLead: 8, stepLose: 4, stepDrop: 4}),
	semaphoreProfile,
	storageProfile,
	slowProfile,
	reopenProfile,
}

// simulate runs one profile. The runs are spread over the seeds.
func simulate(t *testing.T, part int) {
	started, runs, steps := time.Now(), 0, 0
	for i := part; i < *simRuns; i += len(simProfiles) {
		seed := *simSeed + uint64(i)
		p := simProfiles[part]
		seeds := seedsOf(seed, simSteps)
		start := scenes[i/len(simProfiles)%len(scenes)] // so that each profile starts from all scenes
		w := run(seeds, rule.All, p, start, false)
		runs, steps = runs+1, steps+w.steps
		if w.accident != "" {
			t.Fatalf("seed %d: %s", seed, describeAccident(seeds[:min(len(seeds), w.steps+2)], rule.All, p, start))
		}
	}
	t.Logf("%d runs, %d steps in %v, no accident", runs, steps, time.Since(started).Round(time.Millisecond))
}

// scenes lists the starting points of runs.
var scenes = []scene{
	nil, restHolds, zkHolds, deposed, zkDeposed, deposedReading, deposedCommitting, slowTakeover, closing, closeNotCommitted, queuedAtTakeover,
	lateReply, restLateConfirm, zkLateConfirm, deposedIdle, deposedBehind, longerTTL, silentHolder, grantsLeftOver,
	leadingAgain, lateRaise, reopenedBeforeItsDeadline,
}

// sessionProfile has more steps that affect sessions.
var sessionProfile = profile{
	stepSubmit: 1, stepClient: 20, stepSend: 6, stepUp: 8, stepDown: 6, stepNotice: 1, stepConnect: 2,
	stepApply: 10, stepCommit: 6, stepDrop: 1, stepLose: 1, stepOutcome: 5, stepRead: 5, stepReadResult: 5,
	stepLead: 1, stepTick: 5, stepTime: 9, stepPause: 1, stepWrite: 5, stepGroup: 10, stepSides: 20,
}
