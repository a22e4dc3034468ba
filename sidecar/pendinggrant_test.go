package sidecar

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// A tappedSidecar is a sidecar whose reads of its holds a test can see.
type tappedSidecar struct {
	app          string
	reads        atomic.Int32
	lost         chan struct{} // gets a value when the member reports a loss
	beforeAnswer sync.Map      // by an action: a func() that runs before its next REST answer passes
}

func startTapped(t *testing.T) *tappedSidecar {
	s := &tappedSidecar{lost: make(chan struct{}, 1)}
	s.app = startPatient(t, s.see, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		relay(w, r, member, func() {
			if hook, ok := s.beforeAnswer.LoadAndDelete(actionOf(r.URL.Path)); ok {
				hook.(func())()
			}
		})
	})
	return s
}

// startPatient starts a sidecar behind a [restProxy], and returns its URL. It cannot replace its stream, so it does not repeat
// slow requests.
func startPatient(t *testing.T, pass func(*wire.Frame) bool, handle restHandler, tweaks ...func(*Config)) string {
	var connected atomic.Bool
	endpoint := restProxy{handle: handle, pass: pass, admit: func(int) bool { return !connected.Load() }}.start(t, member)
	app := startSidecar(t, append(tweaks, withEndpoints(endpoint), func(c *Config) { c.TTL = 10 * time.Minute })...).appURL
	eventually(t, "the session is open", func() bool { return request(t, post, app+"/v1/sessions", "").status == http.StatusOK })
	connected.Store(true)
	return app
}

func (s *tappedSidecar) see(f *wire.Frame) bool {
	if f.Kind == wire.Queue || f.Kind == wire.Semaphore {
		s.reads.Add(1)
	}
	if f.Kind == wire.HoldLost && len(s.lost) == 0 {
		s.lost <- struct{}{}
	}
	return true
}

// takeAway releases a lock of the sidecar by force, and returns when the report of that is ahead of later answers.
func (s *tappedSidecar) takeAway(t *testing.T, name string) {
	send(t.Context(), post, member+"/v1/locks/"+name+"/release?force=true", "")
	select {
	case <-s.lost:
	case <-t.Context().Done():
	}
	send(t.Context(), get, s.app+"/v1/status", "") // its response follows the report
}

func (s *tappedSidecar) wantReads(t *testing.T, want bool) {
	t.Helper()
	if n := s.reads.Load(); n > 0 != want {
		t.Errorf("the sidecar has sent %d reads; want any: %t", n, want)
	}
}

func TestNewGrantIsWatchedWithoutTheLeader(t *testing.T) {
	t.Parallel()
	s := startTapped(t)
	s.beforeAnswer.Store("acquire", func() { send(t.Context(), post, s.app+"/v1/locks/"+testName(t, "other")+"/release?token=1", "") })
	for what, recipe := range recipes {
		path, body := recipe.with(testName(t, strings.ReplaceAll(what, " ", "-")))
		requestOK(t, post, s.app+path, body)
	}
	lock := s.app + "/v1/locks/" + testName(t, "again")
	for range 3 {
		requestOK(t, post, fmt.Sprint(lock, "/release?token=", requestOK(t, post, lock+"/acquire", "").token()), "")
	}
	s.wantReads(t, false)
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
			s.wantReads(t, true)
		})
	}
}

func TestLeaderConfirmsTheHoldsOfSeveralLocksTogether(t *testing.T) {
	t.Parallel()
	var reads atomic.Int32
	dropReads := func(f *wire.Frame) bool {
		if f.Kind == wire.Queue {
			reads.Add(1)
		}
		return f.Kind != wire.Queue
	}
	app := startPatient(t, dropReads, func(w http.ResponseWriter, r *http.Request, member http.Handler) { member.ServeHTTP(w, r) })
	body := fmt.Sprintf(`{"names":[%q,%q,%q],"request_id":"r","session":%q}`,
		testName(t, "a"), testName(t, "b"), testName(t, "c"), openAppSession(t, app))
	requestOK(t, post, member+"/v1/multilocks/acquire", body)
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { send(ctx, post, app+"/v1/multilocks/acquire", body) }) // a repetition, which the leader must confirm
	eventually(t, "the sidecar has sent a read for each lock", func() bool { return reads.Load() >= 3 })
}

func TestWatchesThatAreStartingCountAgainstMaxHolds(t *testing.T) {
	t.Parallel()
	s := &sidecar{}
	s.cfg.Limits.MaxHolds = 2
	h := newRequestHolds(s, nil)
	wantRoom := func(name string, want bool) {
		t.Helper()
		if _, full := h.reserve(holdKey{name: name}); full == want {
			t.Fatalf("with the reservations %v, room for %s is %t; want %t", h.starting, name, !full, want)
		}
	}
	wantRoom("a", true)
	wantRoom("b", true)
	wantRoom("c", false)
	wantRoom("a", true) // a second response reports the same hold
	h.unreserveLocked(holdKey{name: "a"})
	wantRoom("c", false)
	h.unreserveLocked(holdKey{name: "a"})
	wantRoom("c", true)
}

func TestConcurrentRequestsForSeveralLocksStayWithinMaxHolds(t *testing.T) {
	t.Parallel()
	const maxHolds = 3
	r := startSidecar(t, withMaxHolds(maxHolds))
	session, bodies := openAppSession(t, r.appURL), make([]string, 8)
	for i := range bodies {
		name := testName(t, fmt.Sprint(i))
		bodies[i] = fmt.Sprintf(`{"names":[%q,%q,%q],"request_id":"r%d","session":%q}`, name+"/a", name+"/b", name+"/c", i, session)
		requestOK(t, post, member+"/v1/multilocks/acquire", bodies[i])
	}
	var wg sync.WaitGroup
	for _, body := range bodies { // repetitions, whose watches start only when the leader has confirmed them
		wg.Go(func() {
			if resp, err := send(t.Context(), post, r.appURL+"/v1/multilocks/acquire", body); err != nil || resp.status != http.StatusOK {
				t.Errorf("the acquire = %s, %v", resp.text, err)
			}
		})
	}
	wg.Wait()
	if got := heldByRequests(t, r); strings.Count(got, testName(t, "")) != maxHolds {
		t.Errorf("the sidecar watches %s; want %d holds", got, maxHolds)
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
		s.wantReads(t, true)
	}
}

func TestLossThatOvertakesItsGrantIsNotDelivered(t *testing.T) {
	t.Parallel()
	s, name := startTapped(t), testName(t, "l")
	s.beforeAnswer.Store("acquire", func() { s.takeAway(t, name) })
	checkProblem(t, request(t, post, s.app+"/v1/locks/"+name+"/acquire", ""), http.StatusGone, "hold_lost")
}

// The sidecar's keepalives are too rare to find a missing hold.
func TestLossAtAnyMomentOfAGrantReachesTheApplication(t *testing.T) {
	t.Parallel()
	app := startSidecar(t, func(c *Config) { c.TTL = time.Hour }).appURL
	events := openStream(t, app+"/events")
	for i := range 20 {
		name := testName(t, fmt.Sprint(i))
		answer := acquireInBackground(t, app+"/v1/locks/"+name+"/acquire", "")
		poll.Require(t, 50*time.Microsecond, testTimeout, "the lock is taken away", func() bool {
			return request(t, post, member+"/v1/locks/"+name+"/release?force=true", "").status == http.StatusOK
		})
		if got := <-answer; got.status == http.StatusOK {
			events.next(t, Lost, name)
		} else if got.status != http.StatusGone {
			t.Errorf("the acquire = %d %s; want 200 or 410", got.status, got.text)
		}
	}
}

// The member has found the hold, but another thread ends it before that answer arrives. No member reports this end.
func TestHoldThatIsReleasedWhileItsWatchStartsIsNotDelivered(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"resign?request_id=mine", "handover"} {
		found, deliver := make(chan struct{}), make(chan struct{})
		holdBack := sync.OnceFunc(func() { close(found) })
		endpoint := restProxy{delay: func(f *wire.Frame) <-chan struct{} {
			if f.Kind != wire.OK || f.Name == "" || len(f.Contenders) == 0 {
				return nil
			}
			holdBack()
			return deliver
		}}.start(t, member)
		r := startSidecar(t, withEndpoints(endpoint), func(c *Config) { c.TTL = 10 * time.Minute })
		path := "/v1/elections/" + testName(t, action[:6]) + "/"
		requestOK(t, post, member+path+"campaign?request_id=mine&session="+openAppSession(t, r.appURL), "")
		answer := acquireInBackground(t, r.appURL+path+"campaign?request_id=mine", "") // a repetition, so the sidecar asks
		<-found
		body := ""
		if action == "handover" {
			body = fmt.Sprintf(`{"candidate":%d}`, request(t, post, member+path+"enqueue?ttl=1m", "").token())
		}
		requestOK(t, post, r.appURL+path+action, body)
		close(deliver)
		checkProblem(t, <-answer, http.StatusGone, "hold_lost")
		if holds := heldByRequests(t, r); holds != "" {
			t.Errorf("after %s, the sidecar watches %s", action, holds)
		}
	}
}

// Another thread ends a new hold before its grant arrives.
func TestHoldThatIsReleasedBeforeItsGrantArrivesIsNotDelivered(t *testing.T) {
	t.Parallel()
	s := startTapped(t)
	lock := s.app + "/v1/locks/" + testName(t, "l")
	s.beforeAnswer.Store("acquire", func() { send(t.Context(), post, lock+"/release?request_id=mine", "") })
	checkProblem(t, request(t, post, lock+"/acquire?request_id=mine", ""), http.StatusGone, "hold_lost")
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
