//go:build linux

package manual

import (
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/poll"
	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

const (
	// unnamedStep is the length of a step if the page names none.
	unnamedStep = 4 * time.Second

	// stepInterval is the time between the beginnings of two steps.
	stepInterval = 200 * time.Millisecond

	// controlFactor makes a step so long that it must overlap. Otherwise the outage has stopped the program too early to
	// show anything.
	controlFactor = 3
)

// nearly returns the part of a page's time limit that the test uses.
func nearly(limit time.Duration) time.Duration { return limit * 9 / 10 }

// Each program runs with its page's own times. It begins a step whenever its confirmation succeeds, like a server that
// gets many requests. The step then counts as running for nearly the time that the page allows.
func TestTimedNoStepOverlapsTheNextHolder(t *testing.T) {
	skiptest.RequirePrograms(t, "curl", "jq", "python3")
	recipes := stepRecipes()
	programs := make([]program, len(recipes))
	for i, recipe := range recipes { // the compilers would delay the steps
		programs[i] = recipe.programs(t)[0]
	}
	member := clustertest.Start(t, 1, clustertest.Options{Flags: javaSessionTimeout})
	var runs sync.WaitGroup // they mostly wait, so -parallel need not limit them
	for i, recipe := range recipes {
		for _, o := range recipe.outages {
			runs.Go(func() {
				t.Run(strings.ReplaceAll(recipe.page+" "+recipe.marker, "/", " ")+"/"+o.name, func(t *testing.T) {
					s := &stepRun{run: newRun(t, member, programs[i]), recipe: recipe}
					s.work = s.step
					s.check(o.play(s))
				})
			})
		}
	}
	runs.Wait()
}

// A stepRun is a run of a recipe's endless steps.
type stepRun struct {
	*run
	recipe stepRecipe
	busy   atomic.Bool // the program stays in its current step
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
	clustertest.Eventually(s.t, poll.Timeout, "the program has begun several steps", func() bool { return s.ended() || s.worked.Load() > 5 })
	if s.ended() {
		s.t.Fatal("the program has ended before the outage")
	}
}

// check compares the program's last step with the start of the next holder.
func (s *stepRun) check(granted <-chan time.Time) {
	next, ok := <-granted
	if !ok {
		return
	}
	clustertest.Sleep(s.t, 5*stepInterval) // a program that still works begins further steps
	gap, allowed := next.Sub(*s.began.Load()).Round(time.Millisecond), s.recipe.allowedStep(s.t)
	s.t.Logf("the page allows steps of %v; the next holder starts %v after the last step has begun", allowed, gap)
	if step := nearly(allowed); step > gap {
		s.t.Errorf("a step of %v overlaps the next holder for %v", step, step-gap)
	}
	if control := controlFactor * allowed; control <= gap {
		s.t.Errorf("even a step of %v does not overlap the next holder", control)
	}
}

// allowedStep returns the longest time that the page allows for a step.
func (r stepRecipe) allowedStep(t *testing.T) time.Duration {
	found := regexp.MustCompile(r.allows).FindStringSubmatch(readPage(t, r.page))
	if found == nil {
		t.Errorf("%s names no limit for a step that matches %q", r.page, r.allows)
		return unnamedStep
	}
	allowed, err := time.ParseDuration(found[1] + "s")
	if err != nil {
		t.Fatal(err)
	}
	return allowed
}
