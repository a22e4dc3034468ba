package sidecar

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk/sdktest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// The sidecar adds the parameters that the application leaves out: session, request id, owner and token.
func TestLocksUseTheApplicationsSession(t *testing.T) {
	t.Parallel()
	r := startSidecar(t, func(c *Config) { c.Owner = "app-7" })
	n := testName(t, "l")
	at := r.appURL + "/v1/locks/" + n
	for _, body := range []string{"", "{}", ` { "wait" : "1s" } `} {
		a := requestOK(t, http.MethodPost, at+"/acquire", body)
		session := requestOK(t, http.MethodPost, r.appURL+"/v1/sessions", "")
		if a.token() == 0 || a.string("owner") != "app-7" || a.string("session") != session.string("session") {
			t.Errorf("acquire with body %q = %s; want session %s", body, a.text, session.text)
		}
		if got, want := heldByRequests(t, r), fmt.Sprint("lock ", n, " ", a.token()); got != want {
			t.Errorf("holds = %q; want %q", got, want)
		}
		if keep := requestOK(t, http.MethodPost, at+"/keepalive", ""); keep.token() != a.token() {
			t.Errorf("keepalive = %s", keep.text)
		}
		released := requestOK(t, http.MethodPost, at+"/release"+a.tokenQuery(), strings.ReplaceAll(body, `"wait" : "1s"`, ""))
		if released.token() != a.token() || released.string("state") != "released" {
			t.Errorf("release with body %q = %s", body, released.text)
		}
		if got := heldByRequests(t, r); got != "" {
			t.Errorf("holds after the release = %q; want none", got)
		}
	}
	a := requestOK(t, http.MethodPost, at+"/acquire?wait=1s&reason=by+query", "")
	if a.string("reason") != "by query" {
		t.Errorf("acquire with a query = %s", a.text)
	}
	if view := requestOK(t, http.MethodGet, r.appURL+"/v1/locks/"+n, ""); !strings.Contains(view.text, fmt.Sprint(a.token())) {
		t.Errorf("the lock lacks the holder's token: %s", view.text)
	}
	requestOK(t, http.MethodPost, at+"/release?token="+fmt.Sprint(a.token()), "")
	waitUntilFree(t, n)

	// A reentrant lock is held until its last release.
	first := requestOK(t, http.MethodPost, at+"/acquire", `{"reentrant":true}`)
	if again := requestOK(t, http.MethodPost, at+"/acquire", `{"reentrant":true}`); again.token() != first.token() {
		t.Errorf("second acquire = %s; want the token of %s", again.text, first.text)
	}
	requestOK(t, http.MethodPost, at+"/release"+first.tokenQuery(), "")
	if heldByRequests(t, r) == "" {
		t.Error("the reentrant lock is no longer tracked after its first release")
	}
	requestOK(t, http.MethodPost, at+"/release"+first.tokenQuery(), "")
	if got := heldByRequests(t, r); got != "" {
		t.Errorf("holds after the last release = %q; want none", got)
	}

	// After a downgrade, the hold has the token of the read lock.
	read := requestOK(t, http.MethodPost, at+"/acquire", `{"mode":"write"}`)
	down := requestOK(t, http.MethodPost, at+"/downgrade"+read.tokenQuery(), "")
	if got, want := heldByRequests(t, r), fmt.Sprint("lock ", n, " ", down.token()); got != want {
		t.Errorf("holds = %q after acquire %s and downgrade %s; want %q", got, read.text, down.text, want)
	}
	requestOK(t, http.MethodPost, at+"/release"+down.tokenQuery(), "")
}

// The sidecar keeps a session and a request id that the application sends, and tracks only holds of its own
// session.
func TestOwnSessionAndRequestIDAreKept(t *testing.T) {
	t.Parallel()
	r := startSidecar(t)
	n := testName(t, "l")
	own := requestOK(t, http.MethodPost, member+"/v1/sessions", `{"ttl":"1m"}`).string("session")
	a := requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/acquire", fmt.Sprintf(`{"session":%q,"request_id":"mine"}`, own))
	if a.string("session") != own {
		t.Errorf("acquire = %s; want session %s", a.text, own)
	}
	if got := heldByRequests(t, r); got != "" {
		t.Errorf("holds = %q; want none", got)
	}
	again := requestOK(t, http.MethodPost, member+"/v1/locks/"+n+"/acquire", fmt.Sprintf(`{"session":%q,"request_id":"mine"}`, own))
	if again.token() != a.token() || again.fields["repeated"] != true {
		t.Errorf("repeated acquire = %s; want the same hold", again.text)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/release", fmt.Sprintf(`{"session":%q}`, own))
	waitUntilFree(t, n)

	// Two acquisitions with one request id are one hold.
	first := requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/acquire", `{"request_id":"twice"}`)
	if second := requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/acquire", `{"request_id":"twice"}`); second.token() != first.token() {
		t.Errorf("the same request id gave %s and %s", first.text, second.text)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/release", `{"request_id":"twice"}`)
	waitUntilFree(t, n)
	if got := heldByRequests(t, r); got != "" {
		t.Errorf("holds = %q; want none", got)
	}
}

// The sidecar starts tracking the hold when the response to the wait for the ticket reports the grant.
func TestTicketBecomesAHold(t *testing.T) {
	t.Parallel()
	r := startSidecar(t)
	n := testName(t, "l")
	other := requestOK(t, http.MethodPost, member+"/v1/locks/"+n+"/acquire", `{"ttl":"1m"}`)
	place := request(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/enqueue", "")
	if place.status != http.StatusAccepted || place.string("ticket") == "" {
		t.Fatalf("enqueue = %d %s; want 202 with a ticket", place.status, place.text)
	}
	if got := heldByRequests(t, r); got != "" {
		t.Errorf("holds while waiting = %q; want none", got)
	}
	requestOK(t, http.MethodPost, member+"/v1/locks/"+n+"/release", fmt.Sprintf(`{"session":%q}`, other.string("session")))
	a := requestOK(t, http.MethodGet, r.appURL+"/v1/tickets/"+place.string("ticket")+"?wait=10s", "")
	if got, want := heldByRequests(t, r), fmt.Sprint("lock ", n, " ", a.token()); got != want {
		t.Errorf("holds = %q; want %q", got, want)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/release"+a.tokenQuery(), "")

	other = requestOK(t, http.MethodPost, member+"/v1/locks/"+n+"/acquire", `{"ttl":"1m"}`)
	place = request(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/enqueue", "")
	requestOK(t, http.MethodDelete, r.appURL+"/v1/tickets/"+place.string("ticket"), "")
	if got := queueLength(t, n); got != 1 {
		t.Errorf("queue length after the withdrawal = %d; want 1", got)
	}
	requestOK(t, http.MethodPost, member+"/v1/locks/"+n+"/release", fmt.Sprintf(`{"session":%q}`, other.string("session")))
}

// The response to the wait for the ticket does not say that the hold is a term.
func TestCandidatesTicketBecomesATerm(t *testing.T) {
	t.Parallel()
	r := startSidecar(t)
	n := testName(t, "e")
	other := requestOK(t, http.MethodPost, member+"/v1/elections/"+n+"/campaign", `{"ttl":"1m"}`)
	place := request(t, http.MethodPost, r.appURL+"/v1/elections/"+n+"/enqueue", "")
	requestOK(t, http.MethodPost, member+"/v1/elections/"+n+"/resign", fmt.Sprintf(`{"session":%q}`, other.string("session")))
	term := requestOK(t, http.MethodGet, r.appURL+"/v1/tickets/"+place.string("ticket")+"?wait=10s", "")
	if got, want := heldByRequests(t, r), fmt.Sprint("election ", n, " ", term.token()); got != want {
		t.Errorf("holds = %q; want %q", got, want)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/elections/"+n+"/resign"+term.tokenQuery(), "")
}

// After a candidate has left the queue in any way, a lock with the name of its election is a lock.
func TestLockIsNoElectionAfterACandidateHasWaited(t *testing.T) {
	t.Parallel()
	r := startSidecar(t)
	n := testName(t, "n")
	other := requestOK(t, http.MethodPost, member+"/v1/elections/"+n+"/campaign", `{"ttl":"1m"}`)
	place := request(t, http.MethodPost, r.appURL+"/v1/elections/"+n+"/enqueue", "")
	requestOK(t, http.MethodPost, member+"/v1/locks/"+n+"/release", fmt.Sprintf(`{"force":true,"token":%d,"reason":"test"}`, place.token()))
	requestOK(t, http.MethodPost, member+"/v1/elections/"+n+"/resign", fmt.Sprintf(`{"session":%q}`, other.string("session")))
	a := requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/acquire", "")
	if got, want := heldByRequests(t, r), fmt.Sprint("lock ", n, " ", a.token()); got != want {
		t.Errorf("holds = %q; want %q", got, want)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/release"+a.tokenQuery(), "")
}

func TestTicketsOfFormerCandidatesAreForgotten(t *testing.T) {
	t.Parallel()
	const waiting = `{"name":"e","session":"0000000000000000","token":5,"state":"waiting","ticket":"5.e"}`
	for name, responses := range map[string][][2]string{ // each with the ticket of the request
		"the candidate leaves with its ticket":      {{"", waiting}, {"5.e", `{"name":"e","token":5,"state":"released"}`}},
		"the candidate resigns":                     {{"", waiting}, {"", `{"name":"e","token":5,"state":"released"}`}},
		"the candidate's token changes, it resigns": {{"", waiting}, {"5.e", strings.ReplaceAll(waiting, "5", "9")}, {"", `{"name":"e","token":9,"state":"released"}`}},
	} {
		h := newRequestHolds(&sidecar{}, nil)
		for _, r := range responses {
			p := &proxyRequest{route: route{kind: Election}, ticket: ticket(r[0])}
			if r[0] != "" {
				p.route.kind = Lock // as in the routes of tickets
			}
			h.noteRelease(p, parseReports([]byte(r[1])))
		}
		if len(h.candidates) > 0 {
			t.Errorf("%s: the sidecar still has the tickets %v", name, h.candidates)
		}
	}
}

// The requests of one application can take turns. A member would refuse a wait for a lock of the same actor after
// one second (--deadlock-report-after).
func TestRequestsOfOneApplicationWaitForEachOther(t *testing.T) {
	t.Parallel()
	r := startSidecar(t)
	for _, x := range []struct{ name, acquire, release, first, second, code string }{
		{"a lock", "/v1/locks/%s/acquire", "/v1/locks/%s/release", ``, `{"wait":"20s"}`, ""},
		{"an election", "/v1/elections/%s/campaign", "/v1/elections/%s/resign", ``, `{"wait":"20s"}`, ""},
		{"a lock, with the parameters in the query", "/v1/locks/%s/acquire?wait=20s", "/v1/locks/%s/release", ``, ``, ""},
		{"a lock, with an owner for each thread", "/v1/locks/%s/acquire", "/v1/locks/%s/release", `{"owner":"one"}`, `{"owner":"two","wait":"20s"}`, ""},
		{"a lock, twice by one thread with an owner", "/v1/locks/%s/acquire", "/v1/locks/%s/release", `{"owner":"one"}`, `{"owner":"one","wait":"20s"}`, "deadlock"},
		{"a lock, if a refusal is requested", "/v1/locks/%s/acquire", "/v1/locks/%s/release", ``, `{"deadlock":"refuse","wait":"20s"}`, "deadlock"},
	} {
		t.Run(x.name, func(t *testing.T) {
			t.Parallel()
			n := testName(t, "n")
			acquire, release := r.appURL+fmt.Sprintf(x.acquire, n), r.appURL+fmt.Sprintf(x.release, n)
			first := requestOK(t, http.MethodPost, acquire, x.first)
			answered := make(chan response, 1)
			go func() { // ends with the answer
				resp, err := send(t.Context(), http.MethodPost, acquire, x.second)
				if err != nil {
					t.Error(err)
				}
				answered <- resp
			}()
			if x.code != "" {
				checkProblem(t, <-answered, http.StatusConflict, x.code)
				requestOK(t, http.MethodPost, release+first.tokenQuery(), "")
				return
			}
			select {
			case resp := <-answered:
				t.Fatalf("the second request = %d %s; want it to wait", resp.status, resp.text)
			case <-time.After(1500 * time.Millisecond):
			}
			requestOK(t, http.MethodPost, release+first.tokenQuery(), "")
			if second := <-answered; second.status != http.StatusOK || second.token() <= first.token() {
				t.Errorf("after the release, the second request = %d %s; want the lock", second.status, second.text)
			}
		})
	}
}

// This covers several locks, semaphores, elections, barriers, fences and data.
func TestAllRecipesWorkThroughTheSidecar(t *testing.T) {
	t.Parallel()
	r := startSidecar(t)
	a, b := testName(t, "a"), testName(t, "b")
	locks := fmt.Sprintf(`{"names":[%q,%q],"request_id":"both"}`, a, b)
	requestOK(t, http.MethodPost, r.appURL+"/v1/multilocks/acquire", locks)
	if got := heldByRequests(t, r); !strings.Contains(got, a) || !strings.Contains(got, b) {
		t.Errorf("holds = %q; want both locks", got)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/multilocks/release", locks)

	s := testName(t, "s")
	requestOK(t, http.MethodPut, r.appURL+"/v1/semaphores/"+s, `{"limit":3}`)
	p := requestOK(t, http.MethodPost, r.appURL+"/v1/semaphores/"+s+"/acquire", `{"permits":2}`)
	if got, want := heldByRequests(t, r), fmt.Sprint("semaphore ", s, " ", p.token()); got != want {
		t.Errorf("holds = %q; want %q", got, want)
	}
	q := requestOK(t, http.MethodPost, r.appURL+"/v1/semaphores/"+s+"/acquire", "")
	checkProblem(t, request(t, http.MethodPost, r.appURL+"/v1/semaphores/"+s+"/release", `{"token":1}`), http.StatusConflict, "not_held")
	requestOK(t, http.MethodPost, r.appURL+"/v1/semaphores/"+s+"/release", fmt.Sprintf(`{"token":%d}`, q.token()))
	requestOK(t, http.MethodPost, r.appURL+"/v1/semaphores/"+s+"/keepalive", fmt.Sprintf(`{"token":%d}`, p.token()))
	requestOK(t, http.MethodPost, r.appURL+"/v1/semaphores/"+s+"/release"+p.tokenQuery(), "")

	e := testName(t, "e")
	term := requestOK(t, http.MethodPost, r.appURL+"/v1/elections/"+e+"/campaign", `{"value":"first"}`)
	if got, want := heldByRequests(t, r), fmt.Sprint("election ", e, " ", term.token()); got != want {
		t.Errorf("holds = %q; want %q", got, want)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/elections/"+e+"/proclaim", `{"value":"second"}`)
	if view := requestOK(t, http.MethodGet, r.appURL+"/v1/elections/"+e, ""); !strings.Contains(view.text, `"second"`) {
		t.Errorf("the election lacks the new value: %s", view.text)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/elections/"+e+"/resign"+term.tokenQuery(), "")
	if got := heldByRequests(t, r); got != "" {
		t.Errorf("holds = %q; want none", got)
	}

	d := testName(t, "d")
	requestOK(t, http.MethodPost, r.appURL+"/v1/double-barriers/"+d+"/enter", `{"count":1,"id":"me"}`)
	requestOK(t, http.MethodPost, r.appURL+"/v1/double-barriers/"+d+"/leave", `{"id":"me"}`)
	gate := r.appURL + "/v1/barriers/" + testName(t, "gate")
	requestOK(t, http.MethodPut, gate, "")
	requestOK(t, http.MethodDelete, gate, "")
	requestOK(t, http.MethodPost, gate+"/wait", "")

	f := testName(t, "f")
	requestOK(t, http.MethodPost, r.appURL+"/v1/fences/"+f+"/check", fmt.Sprintf(`{"token":%d}`, term.token()))
	checkProblem(t, request(t, http.MethodPost, r.appURL+"/v1/fences/"+f+"/check", `{"token":1}`), http.StatusPreconditionFailed, "stale_token")

	v := r.appURL + "/v1/data/" + testName(t, "v")
	put := requestOK(t, http.MethodPut, v, "one")
	if got := requestOK(t, http.MethodGet, v, ""); got.text != "one" || got.header.Get("Lockkeeper-Version") != fmt.Sprint(put.fields["version"]) {
		t.Errorf("get = %q %v; want the value of %s", got.text, got.header, put.text)
	}
	requestOK(t, http.MethodPut, v+"?version=0", "two")
	if late := request(t, http.MethodDelete, v+"?version=0", ""); late.status/100 != 4 {
		t.Errorf("delete with an old version = %d %s; want an error", late.status, late.text)
	}
	requestOK(t, http.MethodDelete, v, "")
}

// These are requests for operators, requests of web pages, and invalid ones.
func TestForbiddenRequestsAreRejected(t *testing.T) {
	t.Parallel()
	r := startSidecar(t, func(c *Config) { c.Limits.MaxBodyBytes = 1000 })
	id := requestOK(t, http.MethodPost, r.appURL+"/v1/sessions", "").string("session")
	for _, x := range []struct {
		method, path, body string
		status             int
		code               string
	}{
		{http.MethodGet, "/v1/members", "", http.StatusNotFound, "not_here"},
		{http.MethodPost, "/v1/members", "{}", http.StatusNotFound, "not_here"},
		{http.MethodPut, "/v1/accounts/me", "{}", http.StatusNotFound, "not_here"},
		{http.MethodPost, "/v1/members/1/lead", "", http.StatusNotFound, "not_here"},
		{http.MethodGet, "/v1/%6dembers", "", http.StatusNotFound, "not_here"},
		{http.MethodGet, "/v1/snapshot", "", http.StatusNotFound, "not_here"},
		{http.MethodPost, "/v1/defrag", "", http.StatusNotFound, "not_here"},
		{http.MethodGet, "/v1/diagnosis", "", http.StatusNotFound, "not_here"},
		{http.MethodGet, "/v1/stream", "", http.StatusNotFound, "not_here"},
		{http.MethodDelete, "/v1/sessions/" + id, "", http.StatusNotFound, "not_here"},
		{http.MethodGet, "/v1/nothing", "", http.StatusNotFound, "unknown_route"},
		{http.MethodGet, "/nothing", "", http.StatusNotFound, "unknown_route"},
		{http.MethodPost, "/healthz", "", http.StatusNotFound, "unknown_route"},
		{http.MethodGet, "/leader", "", http.StatusNotFound, "no_claim"},
		{http.MethodPost, "/v1/locks/a//b/acquire", "", http.StatusBadRequest, "bad_request"},
		{http.MethodPost, "/v1/locks/a/../b/acquire", "", http.StatusBadRequest, "bad_request"},
		{http.MethodPost, "/v1/locks/" + testName(t, "l") + "/acquire", strings.Repeat(" ", 1001), http.StatusRequestEntityTooLarge, "body_too_large"},
		{http.MethodPost, "/v1/locks/" + testName(t, "l") + "/acquire?ttl=30s", "", http.StatusBadRequest, "bad_request"},
		{http.MethodPost, "/v1/locks/" + testName(t, "l") + "/acquire", `{"labels":{}}`, http.StatusBadRequest, "bad_request"},
		{http.MethodPost, "/v1/locks/" + testName(t, "l") + "/acquire", "[1]", http.StatusBadRequest, "bad_request"},
		{http.MethodPost, "/v1/locks/" + testName(t, "l") + "/acquire", `{"wait":`, http.StatusBadRequest, "bad_request"},
	} {
		t.Run(x.method+" "+x.path, func(t *testing.T) {
			checkProblem(t, request(t, x.method, r.appURL+x.path, x.body), x.status, x.code)
		})
	}
	lock := r.appURL + "/v1/locks/" + testName(t, "l") + "/acquire"
	checkProblem(t, request(t, http.MethodPost, lock, "", "Sec-Fetch-Site", "cross-site"), http.StatusForbidden, "cross_origin")
	checkProblem(t, request(t, http.MethodPost, lock, "", "Origin", "http://elsewhere.example"), http.StatusForbidden, "cross_origin")
	checkProblem(t, request(t, http.MethodGet, r.appURL+"/app", "", "Sec-Fetch-Site", "cross-site"), http.StatusForbidden, "cross_origin")
	checkProblem(t, request(t, http.MethodGet, r.appURL+"/state", "", "Host", "rebound.example"), http.StatusForbidden, "cross_origin")
	requestOK(t, http.MethodGet, r.appURL+"/state", "", "Host", "localhost:7071")
	for _, path := range []string{"/v1/status", "/state", "/events", "/app"} {
		checkProblem(t, request(t, http.MethodGet, r.statusURL+path, ""), http.StatusNotFound, "unknown_route")
	}
	if view := requestOK(t, http.MethodGet, r.appURL+"/v1/sessions/"+id, ""); view.string("session") != id {
		t.Errorf("session = %s", view.text)
	}
	requestOK(t, http.MethodPost, r.appURL+"/v1/sessions/"+id+"/keepalive", "")
	requestOK(t, http.MethodGet, r.appURL+"/v1/status", "")
	if doc := requestOK(t, http.MethodGet, r.appURL+"/openapi.yaml", ""); !strings.Contains(doc.text, "openapi:") {
		t.Errorf("openapi.yaml = %s", doc.text)
	}
	if m := requestOK(t, http.MethodGet, r.statusURL+"/metrics", ""); !strings.Contains(m.text, "lockkeeper_sidecar_app_present 1") {
		t.Errorf("/metrics lacks app_present: %s", m.text)
	}
	for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodOptions} {
		requestOK(t, method, r.statusURL+"/healthz", "")
		requestOK(t, method, r.statusURL+"/readyz", "")
	}
	for _, path := range []string{"/leader", "/leader/token", "/held", "/held/token"} {
		checkProblem(t, request(t, http.MethodOptions, r.statusURL+path, ""), http.StatusNotFound, "no_claim") // as for GET
	}
}

func TestReadsNeedNoApplication(t *testing.T) {
	t.Parallel()
	r := startSidecar(t, func(c *Config) { c.App.Watch = WatchConnection })
	requestOK(t, http.MethodGet, r.appURL+"/v1/locks/"+testName(t, "l"), "")
	requestOK(t, http.MethodPut, r.appURL+"/v1/semaphores/"+testName(t, "s"), `{"limit":3}`)
	checkProblem(t, request(t, http.MethodPost, r.appURL+"/v1/sessions", ""), http.StatusConflict, "app_absent")
}

// A request that waits for a lock leaves the queue when its client disconnects.
func TestDisconnectedClientLeavesTheQueue(t *testing.T) {
	t.Parallel()
	r := startSidecar(t)
	n := testName(t, "l")
	other := requestOK(t, http.MethodPost, member+"/v1/locks/"+n+"/acquire", `{"ttl":"1m"}`)
	ctx, disconnect := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { // ends with disconnect
		defer close(done)
		_, _ = send(ctx, http.MethodPost, r.appURL+"/v1/locks/"+n+"/acquire", `{"wait":"1m"}`)
	}()
	eventually(t, "the request waits", func() bool { return queueLength(t, n) == 2 })
	disconnect()
	<-done
	eventually(t, "the request has left the queue", func() bool { return queueLength(t, n) == 1 })
	requestOK(t, http.MethodPost, member+"/v1/locks/"+n+"/release", fmt.Sprintf(`{"session":%q}`, other.string("session")))
	waitUntilFree(t, n)
}

// A disconnectingClient disconnects as soon as it has the response.
type disconnectingClient struct {
	*httptest.ResponseRecorder
	disconnect func()
}

func (c disconnectingClient) Flush() {
	c.ResponseRecorder.Flush()
	c.disconnect()
}

func TestGrantIsNotUndoneAfterTheResponse(t *testing.T) {
	t.Parallel()
	run, _ := startRun(t)
	name := testName(t, "l")
	p := newPost("/v1/locks/"+name+"/acquire", "", "")
	ctx, disconnect := context.WithCancel(t.Context())
	run.serve(disconnectingClient{httptest.NewRecorder(), disconnect}, httptest.NewRequestWithContext(ctx, p.method, p.path, nil), p)
	run.wg.Wait()
	if ctx.Err() == nil || holderToken(t, name) == 0 {
		t.Error("the lock is not held after the client has received the grant and disconnected")
	}
}

// The members grant the lock, but the sidecar never receives the answer.
func TestUnansweredAcquireIsUndone(t *testing.T) {
	t.Parallel()
	granted := make(chan bool, 100)
	r := startSidecar(t, behind(t, "/acquire", func(_ http.ResponseWriter, r *http.Request, member http.Handler) {
		response := httptest.NewRecorder()
		member.ServeHTTP(response, r)
		granted <- response.Code == http.StatusOK
		breakStream()
	}), func(c *Config) { c.Limits.RetryTimeout = time.Second })
	n := testName(t, "l")
	checkProblem(t, request(t, http.MethodPost, r.appURL+"/v1/locks/"+n+"/acquire", ""), http.StatusServiceUnavailable, "uncertain")
	if !<-granted {
		t.Error("the lock was not granted")
	}
	waitUntilFree(t, n)
}

// The token of one cluster means nothing to another.
func TestRequestsDoNotReachAnotherCluster(t *testing.T) {
	t.Parallel()
	own, other := sdktest.Start(t), sdktest.Start(t).Endpoints()[0]
	relay := relaytest.Start(t, strings.TrimPrefix(other, "http://"))
	relay.SilenceAll() // or the sidecar would refuse its endpoints
	r := startSidecar(t, func(c *Config) {
		c.Endpoints, c.Limits.RetryTimeout = []string{own.Endpoints()[0], relay.Address}, time.Second
	})
	waitUntilHeld(t, r.appURL+"/readyz")
	const check = "/v1/fences/f/check"
	requestOK(t, http.MethodPost, r.appURL+check, `{"token":5}`)
	relay.Heal()
	own.Stop(t)
	checkProblem(t, request(t, http.MethodPost, r.appURL+check, `{"token":6}`), http.StatusServiceUnavailable, "unavailable")
	requestOK(t, http.MethodPost, other+check, `{"token":1}`) // fails if the other cluster has seen a higher token
}

// The sidecar asks each other member for its cluster before it sends the request. If a member does not answer that
// question, the request has had no effect.
func TestRequestIsNotUncertainIfTheCheckOfTheClusterFails(t *testing.T) {
	t.Parallel()
	first := sdktest.Start(t)
	eventually(t, "the member knows its cluster", func() bool {
		return request(t, http.MethodGet, first.Endpoints()[0]+"/readyz", "").string("cluster") != ""
	})
	received := make(chan string, 100)
	second := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		received <- r.Method + " " + r.URL.Path
		panic(http.ErrAbortHandler) // closes the connection without an answer
	}))
	t.Cleanup(second.Close)
	r := startSidecar(t, func(c *Config) {
		c.Endpoints, c.Limits.RetryTimeout = []string{first.Endpoints()[0], second.URL}, time.Second
	})
	eventually(t, "the sidecar is connected", func() bool {
		return request(t, http.MethodGet, r.appURL+"/readyz", "").status == http.StatusOK
	})
	first.Stop(t)
	put := request(t, http.MethodPut, r.appURL+"/v1/data/"+testName(t, "v"), "one")
	checkProblem(t, put, http.StatusServiceUnavailable, "unavailable")
	second.Close()
	close(received)
	for got := range received {
		if strings.HasPrefix(got, http.MethodPut) {
			t.Errorf("the member received %s; want no change", got)
		}
	}
}

// The sidecar does not see the end of a candidate that is removed by force or at a member.
func TestOnlyTheNewestCandidatesAreRemembered(t *testing.T) {
	t.Parallel()
	h := newRequestHolds(&sidecar{}, nil)
	for token := range int64(maxCandidates + 2) {
		h.kindOfHold(&proxyRequest{route: route{kind: Election}}, &holdReport{Name: "e", Token: token, Ticket: ticket(fmt.Sprint(token, ".e"))})
	}
	for ticket, want := range map[ticket]bool{"0.e": false, "1.e": false, "2.e": true} {
		if _, known := h.candidates[ticket]; known != want {
			t.Errorf("the ticket %s is remembered: %v; want %v", ticket, known, want)
		}
	}
}
