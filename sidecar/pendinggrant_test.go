package sidecar

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/testkit/frametest"
)

// A tappedSidecar is a sidecar whose reads of its holds a test can see.
type tappedSidecar struct {
	app             string
	local, atLeader atomic.Int32                      // the reads with and without a revision
	onAnswer        atomic.Pointer[func(*wire.Frame)] // gets the next answer to a read
	beforeAnswer    sync.Map                          // by an action: a func() that runs before its next REST answer passes
}

func startTapped(t *testing.T) *tappedSidecar {
	s := &tappedSidecar{}
	s.app = startPatient(t, s.see, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		relay(w, r, member, func() {
			if hook, ok := s.beforeAnswer.LoadAndDelete(actionOf(r.URL.Path)); ok {
				hook.(func())()
			}
		})
	})
	return s
}

// startPatient starts a sidecar behind a proxy, and returns its URL. It has three endpoints and cannot replace its stream,
// so it does not repeat slow requests. see gets all frames, and handle all REST requests.
func startPatient(
	t *testing.T, see func(*wire.Frame), handle func(w http.ResponseWriter, r *http.Request, member http.Handler), tweaks ...func(*Config),
) string {
	rest := httputil.NewSingleHostReverseProxy(must(url.Parse(member)))
	rest.Transport = testClient.Transport
	var connected atomic.Bool
	proxy := frametest.Start(t, frametest.Config{
		Members: []string{member, member, member},
		Admit:   func(int) bool { return !connected.Load() },
		Serve: func(stream *frametest.Stream, _ int) {
			stream.Run(func(d frametest.Direction, frames []wire.Frame) {
				for i := range frames {
					see(&frames[i])
				}
				stream.Send(d, frames)
			}, func() bool { return false })
		},
		ServeREST: func(w http.ResponseWriter, r *http.Request, _ int) { handle(w, r, rest) },
	})
	t.Cleanup(proxy.Close)
	app := startSidecar(t, append(tweaks, func(c *Config) { c.Endpoints, c.TTL = proxy.Endpoints, 10*time.Minute })...).appURL
	openAppSession(t, app)
	connected.Store(true)
	return app
}

func (s *tappedSidecar) see(f *wire.Frame) {
	switch isRead := f.Kind == wire.Queue || f.Kind == wire.Semaphore; {
	case isRead && f.Revision != 0:
		s.local.Add(1)
	case isRead:
		s.atLeader.Add(1)
	case f.Kind == wire.OK && f.Name != "" && len(f.Contenders) > 0:
		if hook := s.onAnswer.Swap(nil); hook != nil {
			(*hook)(f)
		}
	}
}

func (s *tappedSidecar) wantReads(t *testing.T, local, atLeader bool) {
	t.Helper()
	if s.local.Load() > 0 != local || s.atLeader.Load() > 0 != atLeader {
		t.Errorf("%d reads with a revision and %d without; want any: %t and %t", s.local.Load(), s.atLeader.Load(), local, atLeader)
	}
}

func TestNewGrantIsWatchedWithoutTheLeader(t *testing.T) {
	t.Parallel()
	s := startTapped(t)
	s.beforeAnswer.Store("acquire", func() { send(t.Context(), post, s.app+"/v1/locks/"+testName(t, "other")+"/release?token=1", "") })
	for _, recipe := range recipes {
		path, body := recipe.with(testName(t, fmt.Sprint(s.local.Load())))
		requestOK(t, post, s.app+path, body)
	}
	lock := s.app + "/v1/locks/" + testName(t, "again")
	for range 3 {
		requestOK(t, post, fmt.Sprint(lock, "/release?token=", requestOK(t, post, lock+"/acquire", "").token()), "")
	}
	s.wantReads(t, true, false)
}

func TestLeaderConfirmsAHoldThatMayHaveEndedWithoutAReport(t *testing.T) {
	t.Parallel()
	for what, tt := range map[string]struct{ before, collection, request string }{
		"a repeated acquire":           {"request_id=r", "locks", "acquire?request_id=r"},
		"a keepalive":                  {"request_id=r", "locks", "keepalive"},
		"an inner reentrant acquire":   {"reentrant=true&owner=me", "locks", "acquire?reentrant=true&owner=me"},
		"a candidate without an owner": {"", "elections", "campaign?value=v&owner="},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			s, path := startTapped(t), "/v1/"+tt.collection+"/"+testName(t, "l")+"/"
			if tt.before != "" {
				requestOK(t, post, member+path+"acquire?"+tt.before+"&session="+openAppSession(t, s.app), "")
			}
			requestOK(t, post, s.app+path+tt.request, "")
			s.wantReads(t, false, true)
		})
	}
}

func TestLeaderConfirmsAGrantThatAReleaseHasOverlapped(t *testing.T) {
	t.Parallel()
	for _, actions := range [][2]string{{"acquire", "release"}, {"release", "acquire"}} {
		s := startTapped(t)
		lock := s.app + "/v1/locks/" + testName(t, actions[0]) + "/"
		bodies := map[string]string{"release": `{"token":1}`}
		s.beforeAnswer.Store(actions[0], func() { send(t.Context(), post, lock+actions[1], bodies[actions[1]]) })
		request(t, post, lock+actions[0], bodies[actions[0]])
		s.wantReads(t, false, true)
	}
}

func TestTreeInWhichTheHoldStillWaitsIsNoLoss(t *testing.T) {
	t.Parallel()
	s := startTapped(t)
	s.onAnswer.Store(new(func(f *wire.Frame) { f.Contenders[0].State = wire.Waits }))
	requestOK(t, post, s.app+"/v1/locks/"+testName(t, "l")+"/acquire", "")
	s.wantReads(t, true, true)
}

// The member has found the hold, but another thread ends it before that answer arrives. No member reports this end.
func TestHoldThatIsReleasedWhileItsWatchStartsIsNotDelivered(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"resign?request_id=mine", "handover"} {
		s := startTapped(t)
		path := "/v1/elections/" + testName(t, action[:6]) + "/"
		s.onAnswer.Store(new(func(*wire.Frame) {
			body := ""
			if action == "handover" {
				next, _ := send(t.Context(), post, member+path+"enqueue?ttl=1m", "")
				body = fmt.Sprintf(`{"candidate":%d}`, next.token())
			}
			send(t.Context(), post, s.app+path+action, body)
		}))
		checkProblem(t, request(t, post, s.app+path+"campaign?request_id=mine", ""), http.StatusGone, "hold_lost")
		if holds := heldByRequests(t, &testSidecar{appURL: s.app}); holds != "" {
			t.Errorf("after %s, the sidecar watches %s", action, holds)
		}
	}
}

func TestFinishedRequestsLeaveNoPendingGrant(t *testing.T) {
	h := newRequestHolds(nil, nil)
	first, second := h.expectGrant(&proxyRequest{names: []string{"a", "b", "a"}}), h.expectGrant(&proxyRequest{names: []string{"a"}})
	first()
	if len(h.pending) != 1 || len(h.pending["a"]) != 1 {
		t.Errorf("pending: %v; want the second request", h.pending)
	}
	second()
	if len(h.pending) != 0 {
		t.Errorf("pending: %v; want none", h.pending)
	}
}
