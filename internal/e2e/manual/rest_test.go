//go:build linux

package manual

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/poll"
	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

// restRecipe returns the script of the REST guide's recipe, with other steps, a shorter pause between retries, and timeouts
// that a slow machine does not reach.
func restRecipe(steps string) example {
	return example{"docs/http-api.md", "request_id=", "orders/42", waits, []edit{
		{`\./pack.sh \./ship.sh`, steps}, {`sleep 1`, "sleep 0.01"}, {`send \d+ `, "send 600 "},
	}}
}

// TestExamplesFailSafely runs the recipe with one step. This test adds the rules that only the recipe follows.
func TestRESTRecipe(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "curl", "jq", "timeout")
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--min-ttl", "10m"}})
	for name, play := range map[string]func(*run, *restProxy){
		"it runs both steps if the lock is free":              restLockIsFree,
		"it renews its session while the lock is taken":       restLockIsTaken,
		"it starts no further step after a loss":              restLockIsLost,
		"it repeats requests whose responses are lost":        restResponsesAreLost,
		"it releases when it gives up":                        restGivesUp,
		"it counts the safe time from sending the keepalive":  restKeepaliveIsSlow,
		"it kills a step that would outlast the safe time":    restStepHangs,
		"it kills the children that a step leaves behind":     restStepLeavesAChild,
		"it starts no further step while no member responds":  restNetworkIsCut,
		"it stops waiting when an operator ends its session":  restSessionIsClosed,
		"it tries a member that is down only once, and works": restFirstMemberIsDown,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRun(t, cluster, restRecipe("work work").programs(t)[0])
			play(r, newRESTProxy(r, &r.endpoint))
			r.wantNothingLeft()
		})
	}
}

func restLockIsFree(r *run, p *restProxy) {
	r.start()
	r.want(outcome{worked: 2, succeeded: true})
	session := p.queries("acquire")[0].Get("session")
	if got, want := p.actions(), []string{"sessions", "acquire", "keepalive", "keepalive", "release", session}; !slices.Equal(got, want) {
		r.t.Errorf("the requests are %q; want %q", got, want)
	}
}

func restLockIsTaken(r *run, p *restProxy) {
	r.wait = 100 * time.Millisecond
	r.takeLock()
	r.start()
	clustertest.Eventually(r.t, poll.Timeout, "the script acquires again", func() bool { return r.ended() || len(p.queries("acquire")) > 1 })
	r.remove(r.queue().Holder)
	r.want(outcome{worked: 2, succeeded: true})
	if got, want := p.actions()[:4], []string{"sessions", "acquire", "keepalive", "acquire"}; !slices.Equal(got, want) {
		r.t.Errorf("the first requests are %q; want %q", got, want)
	}
	if q := p.queries("acquire"); q[0].Get("request_id") == q[1].Get("request_id") || q[1].Get("attempt") != "1" {
		r.t.Errorf("the acquires are %v; want a new request after the refusal", q)
	}
}

func restLockIsLost(r *run, _ *restProxy) {
	r.work = func() bool {
		r.remove(r.queue().Holder)
		return true
	}
	r.start()
	r.want(outcome{worked: 1})
}

func restResponsesAreLost(r *run, p *restProxy) {
	p.change = func(action string, response *http.Response) {
		if len(p.queries(action)) == 1 {
			response.Body.Close()
			response.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF)) // the proxy then closes the connection
		}
	}
	r.start()
	r.want(outcome{worked: 2, succeeded: true})
	for _, action := range []string{"sessions", "acquire", "release"} {
		if q := p.queries(action); len(q) != 2 || q[0].Get("request_id") == "" || q[0].Get("request_id") != q[1].Get("request_id") {
			r.t.Fatalf("the requests for %s are %v; want two with the same request_id", action, q)
		}
	}
	if q := p.queries("acquire"); q[0].Get("attempt") != "1" || q[1].Get("attempt") != "2" {
		r.t.Errorf("the acquires are %v; want the attempts 1 and 2", q)
	}
}

func restGivesUp(r *run, p *restProxy) {
	p.change = func(action string, response *http.Response) {
		if action == "acquire" {
			response.StatusCode = http.StatusInternalServerError
		}
	}
	r.start()
	r.want(outcome{})
	if q := p.queries("release"); len(q) != 1 || q[0].Get("request_id") != p.queries("acquire")[0].Get("request_id") {
		r.t.Errorf("the releases are %v; want one with the acquire's request_id", q)
	}
}

func restKeepaliveIsSlow(r *run, p *restProxy) {
	p.change = func(action string, response *http.Response) {
		if action == "keepalive" {
			time.Sleep(2 * time.Second) // the network's delay; with the script's margin, it leaves no time for a step
			replaceBody(response, `{"deadline_after_ms":4500}`)
		}
	}
	r.start()
	r.want(outcome{})
}

// useStep replaces the recipe's steps with one shell script.
func useStep(r *run, script string) {
	step := filepath.Join(r.t.TempDir(), "step")
	r.must(os.WriteFile(step, []byte("#!/bin/sh\n"+script), 0o700))
	r.program = restRecipe(step).programs(r.t)[0]
}

func restStepHangs(r *run, p *restProxy) {
	p.change = func(action string, response *http.Response) {
		if action == "keepalive" {
			replaceBody(response, `{"deadline_after_ms":12000}`)
		}
	}
	useStep(r, "echo the step runs; sleep 600")
	r.program.prints = "the step runs"
	r.start()
	r.want(outcome{})
}

// A run ends only when the child has ended too, because it has the script's output.
func restStepLeavesAChild(r *run, _ *restProxy) {
	useStep(r, "sleep 600 & work")
	r.start()
	r.want(outcome{worked: 1, succeeded: true})
}

func restNetworkIsCut(r *run, p *restProxy) {
	r.work = func() bool {
		p.server.Close()
		return true
	}
	r.start()
	r.want(outcome{worked: 1})
	r.remove(r.queue().Holder) // it would expire
}

func restSessionIsClosed(r *run, p *restProxy) {
	r.startWaiting()
	_, err := r.client.Request(r.t.Context(), http.MethodDelete, "/v1/sessions/"+p.queries("acquire")[0].Get("session"), nil, 0)
	r.must(err)
	r.want(outcome{})
}

func restFirstMemberIsDown(r *run, _ *restProxy) {
	recipe := restRecipe("work work")
	recipe.edits = append(recipe.edits, edit{`members="http`, `members="http://` + freeAddress(r.t) + " http"})
	r.program = recipe.programs(r.t)[0]
	r.start()
	r.want(outcome{worked: 2, succeeded: true})
	if failures := strings.Count(r.output.String(), "curl: "); failures != 1 {
		r.t.Errorf("%d requests fail; want 1", failures)
	}
}

// A restProxy records the requests that it forwards to the member. A request's action is the last segment of its path.
type restProxy struct {
	server *httptest.Server
	change func(action string, response *http.Response) // may be set before the run starts

	mu       sync.Mutex
	requests []url.URL
}

// newRESTProxy puts a proxy between the run and its member or sidecar, and replaces that address.
func newRESTProxy(r *run, address *string) *restProxy {
	p := &restProxy{change: func(string, *http.Response) {}}
	member := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: *address})
	member.ModifyResponse = func(response *http.Response) error {
		p.change(path.Base(response.Request.URL.Path), response)
		return nil
	}
	p.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		p.mu.Lock()
		p.requests = append(p.requests, *request.URL)
		p.mu.Unlock()
		member.ServeHTTP(w, request)
	}))
	r.t.Cleanup(p.server.Close)
	*address = p.server.Listener.Addr().String()
	return p
}

func (p *restProxy) actions() (actions []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, request := range p.requests {
		actions = append(actions, path.Base(request.Path))
	}
	return actions
}

func (p *restProxy) queries(action string) (queries []url.Values) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, request := range p.requests {
		if path.Base(request.Path) == action {
			queries = append(queries, request.Query())
		}
	}
	return queries
}

func replaceBody(response *http.Response, body string) {
	response.Body.Close()
	response.Header.Del("Content-Length")
	response.Body, response.ContentLength = io.NopCloser(strings.NewReader(body)), int64(len(body))
}
