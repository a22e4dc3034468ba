//go:build linux

package manual

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// recipeSteps is the number of steps in the work of each recipe.
const recipeSteps = 3

// httpRecipe returns the program of the recipe for REST or the sidecar, with a shorter pause between retries, and timeouts
// that a slow machine does not reach.
func httpRecipe(t *testing.T, page string, edits ...edit) program {
	edits = append(edits, edit{`sleep\(1\)`, "sleep(0.01)"}, edit{`timeout=10`, "timeout=600"},
		edit{`wait="10m"`, `wait=os.environ["WAIT"] + "s"`})
	return example{page, "def post", "orders/42", waits, edits}.programs(t)[0]
}

// sharedRules are the rules that the recipes for REST and the sidecar have in common. The proxy is in front of the member or
// the sidecar.
var sharedRules = map[string]func(*run, *restProxy){
	"it confirms the hold before each step":        httpLockIsFree,
	"it waits in one request":                      httpLockIsTaken,
	"it acquires again if the lock stays taken":    httpWaitEnds,
	"it starts no further step after a loss":       httpLockIsLost(1),
	"it reports a loss during the last step":       httpLockIsLost(recipeSteps),
	"it releases after a failed step":              httpStepFails,
	"it retries after 429":                         httpFirstAttemptsFail(http.StatusTooManyRequests),
	"it retries after 503":                         httpFirstAttemptsFail(http.StatusServiceUnavailable),
	"it retries a keepalive without a response":    httpKeepaliveIsLost,
	"it gives up after another error":              httpAcquireIsRejected,
	"it does not retry an invalid name":            httpNameIsInvalid("/orders/42"),
	"it does not retry a name that no URL allows":  httpNameIsInvalid("orders\t42"),
	"it stops after four keepalives have failed":   httpKeepalivesFail,
	"it stops if the keepalives reach a redirect":  httpKeepalivesAreRedirected,
	"it does not take a redirect for a grant":      func(r *run, _ *restProxy) { answerWith(http.StatusFound, `{"token": 1}`)(r) },
	"it does not take another service for a grant": func(r *run, _ *restProxy) { answerWith(http.StatusOK, "{}")(r) },
}

func TestRESTRecipe(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "python3")
	// A lock that the program leaves behind must not expire while the test waits for its release.
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--min-ttl", "10m"}})
	for _, rules := range []map[string]func(*run, *restProxy){sharedRules, {
		"it tries the next member":                      restFirstMemberIsDown,
		"it acquires again if the response is lost":     restGrantIsLost,
		"it gives up when an operator ends its session": restSessionIsClosed,
		"it starts no step unless the state is held":    restKeepaliveHasAnotherState,
	}} {
		for name, play := range rules {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				r := newRun(t, cluster, httpRecipe(t, "docs/programs/http-api.md"))
				play(r, newRESTProxy(r, &r.endpoint))
				r.wantNothingLeft()
			})
		}
	}
}

func TestRESTRecipeStopsIfItsTTLIsAboveTheLimit(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "python3")
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--max-ttl", "45s"}})
	r := newRun(t, cluster, httpRecipe(t, "docs/programs/http-api.md"))
	r.program.prints = "--max-ttl"
	r.start()
	r.want(outcome{})
}

// Two clients take turns with the lock, and each keeps it for longer than the recipe's TTL.
func TestRESTRecipeKeepsItsPlaceBehindSlowHolders(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "python3")
	const holding = 12 * time.Second
	recipe := httpRecipe(t, "docs/programs/http-api.md", edit{`ttl="1m"`, `ttl="10s"`})
	r := newRun(t, clustertest.Start(t, 1, clustertest.Options{}), recipe)
	enqueue := func() clustertest.Hold {
		hold, err := r.client.Enqueue(t.Context(), r.lock, clustertest.Acquire{Owner: rival, TTL: time.Hour})
		r.must(err)
		return hold
	}
	holders := []clustertest.Hold{enqueue(), enqueue()}
	r.start()
	awaitWaiters(r, 2)
	for _, holder := range holders {
		clustertest.Sleep(t, holding)
		enqueue() // its next turn, which it never ends
		_, err := r.client.Release(t.Context(), r.lock, holder.Session, holder.Token)
		r.must(err)
	}
	r.want(outcome{worked: recipeSteps, succeeded: true})
}

func (p *restProxy) wantActions(t *testing.T, want ...string) {
	t.Helper()
	if got := p.actions(); !slices.Equal(got, want) {
		t.Errorf("the requests are %q; want %q", got, want)
	}
}

func httpLockIsFree(r *run, p *restProxy) {
	r.work = func() bool {
		if got, want := len(p.queries("keepalive")), int(r.worked.Load()); got != want {
			r.t.Errorf("step %d follows %d keepalives", want, got)
		}
		return true
	}
	r.start()
	r.want(outcome{worked: recipeSteps, succeeded: true})
	for _, query := range append(p.queries("keepalive"), p.queries("release")...) {
		if query.Get("token") == "" {
			r.t.Errorf("a request has no token: %v", query)
		}
	}
}

func httpLockIsTaken(r *run, p *restProxy) {
	r.startWaiting()
	r.remove(r.queue().Holder)
	r.want(outcome{worked: recipeSteps, succeeded: true})
	p.wantActions(r.t, "acquire", "keepalive", "keepalive", "keepalive", "release")
}

func httpWaitEnds(r *run, p *restProxy) {
	r.wait = shortTime
	r.takeLock()
	r.start()
	clustertest.Eventually(r.t, poll.Timeout, "the program acquires again", func() bool { return r.ended() || len(p.queries("acquire")) > 1 })
	r.remove(r.queue().Holder)
	r.want(outcome{worked: recipeSteps, succeeded: true})
}

func httpLockIsLost(step int32) func(*run, *restProxy) {
	return func(r *run, _ *restProxy) {
		r.work = func() bool {
			if r.worked.Load() == step {
				r.remove(r.queue().Holder)
			}
			return true
		}
		r.start()
		r.want(outcome{worked: step})
	}
}

func httpStepFails(r *run, _ *restProxy) {
	r.work = func() bool { return false }
	r.start()
	r.want(outcome{worked: 1})
}

func httpFirstAttemptsFail(status int) func(*run, *restProxy) {
	return func(r *run, p *restProxy) {
		p.reject = func(action string) int {
			if len(p.queries(action)) <= 3 {
				return status
			}
			return 0
		}
		r.start()
		r.want(outcome{worked: recipeSteps, succeeded: true})
	}
}

func httpKeepaliveIsLost(r *run, p *restProxy) {
	p.change = func(action string, response *http.Response) {
		if action == "keepalive" && len(p.queries(action)) == 1 {
			loseBody(response)
		}
	}
	r.start()
	r.want(outcome{worked: recipeSteps, succeeded: true})
}

// rejectAll makes the proxy respond to each request for one action.
func (p *restProxy) rejectAll(rejected string, status int) {
	p.reject = func(action string) int {
		if action == rejected {
			return status
		}
		return 0
	}
}

func httpAcquireIsRejected(r *run, p *restProxy) {
	p.rejectAll("acquire", http.StatusUnauthorized)
	r.program.prints = "acquire: 401"
	r.start()
	r.want(outcome{})
	p.wantActions(r.t, "acquire")
}

func httpNameIsInvalid(name string) func(*run, *restProxy) {
	return func(r *run, p *restProxy) {
		r.program.prints = "acquire: 400"
		useInvalidName(name)(r)
		p.wantActions(r.t, "acquire")
	}
}

func httpKeepalivesFail(r *run, p *restProxy) {
	p.rejectAll("keepalive", http.StatusServiceUnavailable)
	r.start()
	r.want(outcome{})
	p.wantActions(r.t, "acquire", "keepalive", "keepalive", "keepalive", "keepalive", "release")
}

func httpKeepalivesAreRedirected(r *run, p *restProxy) {
	p.rejectAll("keepalive", http.StatusFound)
	r.start()
	r.want(outcome{})
}

func restFirstMemberIsDown(r *run, _ *restProxy) {
	r.endpoint = freeAddress(r.t) + "," + r.endpoint
	r.start()
	r.want(outcome{worked: recipeSteps, succeeded: true})
}

func restGrantIsLost(r *run, p *restProxy) {
	p.change = func(action string, response *http.Response) {
		if action == "acquire" && len(p.queries(action)) == 1 {
			loseBody(response)
		}
	}
	r.start()
	awaitWaiters(r, 1)
	if worked := r.worked.Load(); worked > 0 {
		r.t.Errorf("the program has begun %d steps without a grant", worked)
	}
	r.remove(r.queue().Holder) // it would expire
	r.want(outcome{worked: recipeSteps, succeeded: true})
}

func restKeepaliveHasAnotherState(r *run, p *restProxy) {
	p.change = func(action string, response *http.Response) {
		if action == "keepalive" {
			replaceBody(response, `{"state":"waiting"}`)
		}
	}
	r.start()
	r.want(outcome{})
}

func restSessionIsClosed(r *run, _ *restProxy) {
	r.must(r.client.CloseSession(r.t.Context(), r.startWaiting().Session))
	r.want(outcome{})
}
