//go:build linux

package manual

import (
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

const (
	// stepInterval is the time between the beginnings of two steps.
	stepInterval = 200 * time.Millisecond

	// controlFactor makes a step so long that it must overlap. Otherwise the fault has stopped the program too early to
	// show anything, or has left the lock to expire.
	controlFactor = 3
)

// nearly returns the part of a page's time limit that the test uses.
func nearly(limit time.Duration) time.Duration { return limit * 9 / 10 }

// Each program runs with its page's own times. It begins a step whenever its confirmation succeeds, like a server that
// gets many requests. The step then counts as running for nearly the time that the page allows.
func TestTimedNoStepOverlapsTheNextHolder(t *testing.T) {
	checkSteps(t, stepRecipes(t))
}

// checkSteps plays the faults of the recipes side by side. Only a few programs start at a time: a hundred starts would leave
// the member without a processor for seconds, and it would rightly add that time to all sessions.
func checkSteps(t *testing.T, recipes []stepRecipe) {
	skiptest.RequirePrograms(t, "curl", "jq", "python3")
	programs := make([]program, len(recipes))
	for i, recipe := range recipes { // the compilers would delay the steps
		programs[i] = recipe.programs(t)[0]
	}
	member := clustertest.Start(t, 1, clustertest.Options{Flags: javaSessionTimeout})
	var runs sync.WaitGroup // they mostly wait, so -parallel need not limit them
	starting := make(chan struct{}, 2*runtime.NumCPU())
	for i, recipe := range recipes {
		for _, f := range recipe.faults {
			starting <- struct{}{}
			runs.Go(func() {
				started := sync.OnceFunc(func() { <-starting })
				defer started()
				t.Run(strings.ReplaceAll(recipe.page+" "+recipe.marker, "/", " ")+"/"+f.name, func(t *testing.T) {
					s := &stepRun{run: newRun(t, member, programs[i]), recipe: recipe, started: started}
					s.work, s.permits = s.step, recipe.permits
					s.check(f)
				})
			})
		}
	}
	runs.Wait()
}

// A fault ends the work of a program.
type fault struct {
	name    string
	play    func(*stepRun) <-chan time.Time // starts the program, and returns the time at which the next holder starts
	expires bool                            // the lock may stay held for as long as after a crash
}

// A stepRun is a run of a recipe's endless steps.
type stepRun struct {
	*run
	recipe  stepRecipe
	started func()      // reports that the program's start is over
	busy    atomic.Bool // the program stays in its current step
}

func (s *stepRun) step() bool {
	time.Sleep(stepInterval)
	if s.busy.Load() {
		<-s.t.Context().Done()
	}
	return true
}

// startWorking starts the program, and returns when it works.
func (s *stepRun) startWorking() {
	s.start()
	clustertest.Eventually(s.t, poll.Timeout, "the program has begun a step", func() bool { return s.ended() || s.worked.Load() > 0 })
	s.started()
	clustertest.Eventually(s.t, poll.Timeout, "the program has begun several steps", func() bool { return s.ended() || s.worked.Load() > 5 })
	if s.ended() {
		s.t.Fatal("the program has ended before the fault")
	}
}

// check plays the fault, and compares the program's last step with the start of the next holder.
func (s *stepRun) check(f fault) {
	next, ok := <-f.play(s)
	if !ok {
		return
	}
	clustertest.Sleep(s.t, 5*stepInterval) // a program that still works begins further steps
	gap, allowed := next.Sub(*s.began.Load()).Round(time.Millisecond), s.recipe.limit
	s.t.Logf("the page allows steps of %v; the next holder starts %v after the last step has begun", allowed, gap)
	if step := nearly(allowed); step > gap {
		s.t.Errorf("a step of %v overlaps the next holder for %v", step, step-gap)
	}
	if f.expires {
		if gap > crashPrice+3*time.Second { // the last step precedes the fault
			s.t.Errorf("the lock is blocked for %v; the manual names %v", gap, crashPrice)
		}
	} else if control := controlFactor * allowed; control <= gap {
		s.t.Errorf("even a step of %v does not overlap the next holder", control)
	}
}
