//go:build linux

package manual

import (
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// goRecipe builds the whole program of the Go guide's recipe. Its step becomes a request for the test's work. If that work
// returns false, the step lasts until the hold ends, and then succeeds: only the recipe's own check can stop the next.
func goRecipe(t *testing.T) program {
	const step = `response, err := http.Get(os.Getenv("WORK"))
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			<-holdEnded
		}`
	text := example{page: "docs/programs/sdk.md", marker: "package main"}.block(t).text
	for _, change := range []edit{
		{`"log"`, `"log"; "net/http"`},
		{`fmt.Println\("shipping.*`, step},
		{`fmt.Println\("orders.*`, "holdEnded = ctx.Done(); $0"},
		{`\z`, "var holdEnded <-chan struct{}\n"},
		{`"orders/42"`, `os.Getenv("LOCK")`},
	} {
		before := text
		if text = apply(text, change); text == before {
			t.Fatalf("the recipe has no %q:\n%s", change.pattern, text)
		}
	}
	return program{command: buildGo(t, writeProgram(t, "main.go", text))}
}

func TestGoRecipe(t *testing.T) {
	t.Parallel()
	recipe := goRecipe(t)
	// A lock that the program leaves behind must not expire while the test waits for its release.
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--min-ttl", "10m"}})
	for name, play := range map[string]func(*run){
		"the lock is free": func(r *run) {
			r.start()
			r.want(outcome{worked: recipeSteps, succeeded: true})
		},
		"the lock is taken for a time": func(r *run) {
			r.startWaiting()
			r.remove(r.queue().Holder)
			r.want(outcome{worked: recipeSteps, succeeded: true})
		},
		"the lock is lost during a step": func(r *run) {
			r.program.prints = "is lost: forced"
			r.work = func() bool {
				r.remove(r.queue().Holder)
				return false
			}
			r.start()
			r.want(outcome{worked: 1})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRun(t, cluster, recipe)
			play(r)
			r.wantNothingLeft()
		})
	}

	t.Run("the network is cut during a step", func(t *testing.T) {
		t.Parallel()
		r := newRun(t, clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--max-ttl", "6s"}}), recipe)
		relay := relaytest.Start(t, r.endpoint)
		r.endpoint, r.program.prints = relay.Address, "is lost with its session: expired"
		startLongGoStep(r)
		relay.SilenceAll()
		r.want(outcome{worked: 1})
		r.wantNothingLeft()
	})
}

// startLongGoStep starts the program of goRecipe, and returns when it is in a step that lasts until the hold ends.
func startLongGoStep(r *run) {
	var working atomic.Bool
	r.work = func() bool {
		working.Store(true)
		return false
	}
	r.start()
	clustertest.Eventually(r.t, poll.Timeout, "the first step runs", working.Load)
}
