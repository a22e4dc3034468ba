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
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// A cuttableSidecar is a sidecar whose streams a test can end. Its session outlasts the test.
type cuttableSidecar struct {
	balancer
	app  string
	down atomic.Bool // it gets no new stream
}

func startCuttable(t *testing.T) *cuttableSidecar {
	s := &cuttableSidecar{}
	endpoint := restProxy{handle: s.handle, admit: func(int) bool { return !s.down.Load() }}.start(t, member)
	s.app = startSidecar(t, withEndpoints(endpoint), func(c *Config) { c.TTL, c.Limits.RetryTimeout = time.Hour, testTimeout }).appURL
	t.Cleanup(func() { s.down.Store(false) }) // so that it can stop
	return s
}

// cut ends the stream, and admits no other.
func (s *cuttableSidecar) cut(t *testing.T) {
	t.Helper()
	s.down.Store(true)
	s.endStreams()
	eventually(t, "the stream has ended", func() bool { return request(t, get, s.app+"/readyz", "").status != http.StatusOK })
}

// waitBehindAHolder lets the application wait for a lock that another session holds.
func (s *cuttableSidecar) waitBehindAHolder(t *testing.T, name string, r recipe) <-chan response {
	t.Helper()
	requestOK(t, post, member+"/v1/locks/"+name+"/acquire?ttl=1h", "")
	path, body := r.with(name)
	answer := acquireInBackground(t, s.app+path, body)
	eventually(t, "the application waits", func() bool { return queueLength(t, name) == 2 })
	return answer
}

var lockWaits = map[string]recipe{
	"plain":     recipes["a lock"],
	"own-id":    {"locks/NAME/acquire?wait=10m&request_id=mine", ""},
	"reentrant": {"locks/NAME/acquire?wait=10m&reentrant=true&owner=me", ""},
	"several":   recipes["several locks"],
}

func TestWaiterLeavesAfterItsStreamHasClosedForGood(t *testing.T) {
	t.Parallel()
	s := startCuttable(t)
	for what, r := range lockWaits {
		s.waitBehindAHolder(t, testName(t, what), r)
	}
	granted := testName(t, "granted")
	s.waitBehindAHolder(t, granted, recipe{"locks/NAME/acquire?wait=10m&lock_delay=30s", ""})
	began := time.Now()
	s.cut(t)
	forceRelease(t, granted)
	for what := range lockWaits {
		eventually(t, what+" has left", func() bool { return queueLength(t, testName(t, what)) == 1 })
		if took := time.Since(began); took < acquire.ReconnectGrace {
			t.Errorf("%s has left after %v; want at least %v", what, took, acquire.ReconnectGrace)
		}
	}
	waitUntilFree(t, granted)
	requestOK(t, post, member+"/v1/locks/"+granted+"/acquire?ttl=1m", "") // without a lock-delay
}

func TestWaitMovesWithTheStreamAndKeepsItsPlace(t *testing.T) {
	t.Parallel()
	s, witness := startCuttable(t), startCuttable(t)
	answers := map[string]<-chan response{}
	for what, r := range lockWaits {
		name := testName(t, what)
		answers[name] = s.waitBehindAHolder(t, name, r)
		request(t, post, member+"/v1/locks/"+name+"/enqueue?ttl=1h", "")
	}
	witness.waitBehindAHolder(t, testName(t, "witness"), recipes["a lock"])
	s.endStreams()
	eventually(t, "the waits are repeated", func() bool { return s.acquires.Load() >= int64(2*len(lockWaits)) })
	witness.cut(t)
	eventually(t, "the grace has passed", func() bool { return queueLength(t, testName(t, "witness")) == 1 })
	for name, answer := range answers {
		forceRelease(t, name)
		if got := <-answer; got.status != http.StatusOK || queueLength(t, name) != 2 {
			t.Errorf("the wait for %s = %d %s; want the lock before the later waiter", name, got.status, got.text)
		}
	}
}

// The member withdraws the hold of a request whose stream has closed, and reports that to no one.
func TestKeepAliveConfirmsNoHoldThatTheMemberWithdraws(t *testing.T) {
	t.Parallel()
	s, witness, name := startCuttable(t), startCuttable(t), testName(t, "l")
	witness.waitBehindAHolder(t, testName(t, "witness"), recipes["a lock"])
	requestOK(t, post, member+"/v1/locks/"+name+"/acquire?ttl=1h", "")
	ctx, leave := context.WithCancel(t.Context())
	var caller sync.WaitGroup
	caller.Go(func() { _, _ = send(ctx, post, s.app+"/v1/locks/"+name+"/acquire?wait=10m&request_id=mine", "") })
	eventually(t, "the application waits", func() bool { return queueLength(t, name) == 2 })
	s.cut(t)
	leave()
	caller.Wait()
	forceRelease(t, name)
	s.down.Store(false)
	keepAlive := request(t, post, s.app+"/v1/locks/"+name+"/keepalive", "") // fails if the machine has been slower than the grace
	witness.cut(t)
	eventually(t, "the grace has passed", func() bool { return queueLength(t, testName(t, "witness")) == 1 })
	if held := queueLength(t, name) == 1; held != (keepAlive.status == http.StatusOK) {
		t.Errorf("the lock is held: %v; the keepalive = %d %s", held, keepAlive.status, keepAlive.text)
	}
}

// A request that was never sent has had no effect. So the sidecar may send it later, although it must not repeat it.
func TestRequestWithoutAStreamMovesWhenTheStreamWorks(t *testing.T) {
	t.Parallel()
	s := startCuttable(t)
	openAppSession(t, s.app)
	s.cut(t)
	defer time.AfterFunc(600*time.Millisecond, func() { s.down.Store(false) }).Stop() // nothing shows that the request has begun to wait
	if got := requestOK(t, put, s.app+"/v1/data/"+testName(t, "v"), "one"); got.fields["version"] != 0.0 {
		t.Errorf("the write = %s; want the first version", got.text)
	}
}

func TestAllAdmittedRequestsAreAtTheMemberAtOnce(t *testing.T) {
	t.Parallel()
	const workers = 24
	var arrived atomic.Int32
	all, noteAll := context.WithCancel(t.Context())
	defer noteAll()
	app := startPatient(t, nil, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if actionOf(r.URL.Path) == "acquire" {
			if arrived.Add(1) == workers {
				noteAll()
			}
			<-all.Done()
		}
		member.ServeHTTP(w, r)
	}, func(c *Config) { c.Limits.MaxRequests = workers })
	var answers []<-chan response
	for worker := range workers {
		answers = append(answers, acquireInBackground(t, app+"/v1/locks/"+testName(t, fmt.Sprint(worker))+"/acquire", ""))
	}
	for _, answer := range answers {
		if got := <-answer; got.status != http.StatusOK || got.header.Get("Content-Length") == "" {
			t.Fatalf("the answer is %+v; want 200 with a Content-Length", got)
		}
	}
}

func TestBodiesWaitForRoomButKeepAlivesDoNot(t *testing.T) {
	t.Parallel()
	for _, size := range []int{2 * restframe.PartBytes, 30_000, restframe.SmallBytes} {
		t.Run(fmt.Sprint(size, "-bytes"), func(t *testing.T) {
			t.Parallel()
			checkWindowOfBodies(t, size)
		})
	}
}

// checkWindowOfBodies writes three windows of values over a link that delivers none of them for a while.
func checkWindowOfBodies(t *testing.T, size int) {
	var sent atomic.Int64
	var writes sync.Map // has their ids
	acknowledged := make(chan struct{})
	endpoint := restProxy{delay: func(f *wire.Frame) <-chan struct{} {
		if f.Kind == wire.Body || f.Method == put {
			sent.Add(int64(len(f.Data)))
		}
		if f.Method == put {
			writes.Store(f.ID, nil)
		}
		if _, isWrite := writes.Load(f.ID); f.Kind == wire.Ack || f.Kind == wire.OK && isWrite {
			return acknowledged
		}
		return nil
	}}.start(t, member)
	app := startSidecar(t, withEndpoints(endpoint), func(c *Config) { c.TTL = time.Hour }).appURL
	lock := app + "/v1/locks/" + testName(t, "l")
	requestOK(t, post, lock+"/acquire", "")
	var writers sync.WaitGroup
	defer writers.Wait()
	defer close(acknowledged)
	for i := range 3 * restframe.WindowBytes / size {
		writers.Go(func() {
			url, value := app+"/v1/data/"+testName(t, fmt.Sprint(i)), strings.Repeat(fmt.Sprint(i%10), size)
			_, _ = send(t.Context(), put, url, value) // the read shows the outcome
			if got, err := send(t.Context(), get, url, ""); got.text != value {
				t.Errorf("value %d has %d bytes, %v; want the written one", i, len(got.text), err)
			}
		})
	}
	eventually(t, "the window is full", func() bool { return sent.Load() >= restframe.WindowBytes*3/4 })
	for range 10 { // meanwhile, further writes arrive at the sidecar
		requestOK(t, post, lock+"/keepalive", "")
	}
	if size > restframe.SmallBytes {
		requestOK(t, get, lock, "") // a short request passes too
	}
	if n, limit := sent.Load(), int64(restframe.WindowBytes+min(size, restframe.PartBytes)); n >= limit {
		t.Errorf("%d bytes are on their way; want less than %d", n, limit)
	}
}

func TestLongBodyOfACallerThatHasLeftIsNotWritten(t *testing.T) {
	t.Parallel()
	var parts atomic.Int64
	acknowledged := make(chan struct{})
	endpoint := restProxy{delay: func(f *wire.Frame) <-chan struct{} {
		if f.Kind == wire.Body {
			parts.Add(1)
		} else if f.Kind == wire.Ack {
			return acknowledged
		}
		return nil
	}}.start(t, member)
	values := startSidecar(t, withEndpoints(endpoint), func(c *Config) { c.Limits.MaxRequests = 1 }).appURL + "/v1/data/"
	left, next, long := values+testName(t, "left"), values+testName(t, "next"), strings.Repeat("x", restframe.WindowBytes)
	ctx, leave := context.WithCancel(t.Context())
	var caller sync.WaitGroup
	caller.Go(func() { _, _ = send(ctx, put, left, long) })
	eventually(t, "the window is full", func() bool { return parts.Load() == restframe.WindowBytes/restframe.PartBytes })
	leave()
	caller.Wait()
	eventually(t, "the request has ended", func() bool { return request(t, get, left, "").status == http.StatusNotFound })
	close(acknowledged)
	eventually(t, "the next body has passed", func() bool { return request(t, put, next, long).status == http.StatusOK })
	if got := request(t, get, member+"/v1/data/"+testName(t, "left"), ""); got.status != http.StatusNotFound {
		t.Errorf("the abandoned value = %d; want none", got.status)
	}
}

func TestValueHasTheHeadersOfTheMember(t *testing.T) {
	t.Parallel()
	app, path := startSidecar(t).appURL, "/v1/data/"+testName(t, "v")
	requestOK(t, put, app+path, "one")
	got, want := requestOK(t, get, app+path, "").header, requestOK(t, get, member+path, "").header
	for name := range want {
		changes := name == "Date" || name == "Lockkeeper-Revision"
		if got.Get(name) == "" || !changes && got.Get(name) != want.Get(name) {
			t.Errorf("%s = %q; want %q", name, got.Get(name), want.Get(name))
		}
	}
}

func TestRequestThatTheStopEndsNamesTheStop(t *testing.T) {
	t.Parallel()
	arrived := make(chan struct{}, 2)
	s := startSidecar(t, behind(t, "value", func(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
		arrived <- struct{}{}
		<-r.Context().Done()
	}), func(c *Config) { c.Limits.RetryTimeout = time.Hour })
	var callers sync.WaitGroup
	defer callers.Wait()
	for method, code := range map[string]string{put: "uncertain", get: "unavailable"} {
		callers.Go(func() {
			got, _ := send(t.Context(), method, s.appURL+"/v1/data/"+testName(t, "value"), "")
			checkProblem(t, got, http.StatusServiceUnavailable, code)
			if !strings.Contains(got.string("detail"), "the sidecar has stopped") {
				t.Errorf("%s = %s; want the stop as its cause", method, got.text)
			}
		})
		<-arrived
	}
	must(0, s.stop())
}

func TestEventsPassThroughTheSidecar(t *testing.T) {
	t.Parallel()
	name := testName(t, "l")
	events := openStream(t, startSidecar(t).appURL+"/v1/events?prefix="+name)
	token := requestOK(t, post, member+"/v1/locks/"+name+"/acquire?ttl=1m", "").token()
	if e := <-events.events; e.Name != name || e.Token != token {
		t.Errorf("the first event is %+v; want that of token %d", e, token)
	}
}

// An event stream has no deadline: it lasts as long as the sidecar keeps its connection.
func TestEventsContinueAfterAShortStall(t *testing.T) {
	t.Parallel()
	var stalled atomic.Bool
	ended := make(chan struct{})
	endpoint := restProxy{admit: func(int) bool { return !stalled.Load() }, delay: func(f *wire.Frame) <-chan struct{} {
		if f.Kind == wire.OK && stalled.Load() {
			return ended
		}
		return nil
	}}.start(t, member)
	app := startSidecar(t, withEndpoints(endpoint), func(c *Config) {
		c.TTL, c.Limits.RetryTimeout = 12*time.Second, 500*time.Millisecond
	}).appURL
	openAppSession(t, app)
	name := testName(t, "l")
	events := openStream(t, app+"/v1/events?prefix="+name)
	stalled.Store(true)
	eventually(t, "the sidecar notices the stall", func() bool { return request(t, get, app+"/readyz", "").status != http.StatusOK })
	time.Sleep(400 * time.Millisecond) // a request with a deadline has failed by then
	close(ended)
	token := requestOK(t, post, member+"/v1/locks/"+name+"/acquire?ttl=1m", "").token()
	if e := <-events.events; e.Token != token {
		t.Errorf("the first event is %+v; want that of token %d", e, token)
	}
}

func TestResponseAboveTheLimitGetsAClearError(t *testing.T) {
	t.Parallel()
	for _, limit := range []int{1000, 40_000} { // in the answer, and in parts
		app := startSidecar(t, func(c *Config) { c.Limits.MaxResponseBytes = limit }).appURL
		value := app + "/v1/data/" + testName(t, fmt.Sprint(limit))
		requestOK(t, put, value, strings.Repeat("x", limit+1))
		for range 3 { // more than the member's window, whose room must come back
			got := request(t, get, value, "")
			checkProblem(t, got, http.StatusServiceUnavailable, "unavailable")
			if !strings.Contains(got.string("detail"), fmt.Sprint(limit)) || !strings.Contains(got.string("fix"), "--max-answer-bytes") {
				t.Errorf("the error is %s; want the limit and its flag", got.text)
			}
		}
		requestOK(t, put, value, strings.Repeat("x", limit))
		if got := requestOK(t, get, value, ""); len(got.text) != limit {
			t.Errorf("the value has %d bytes; want %d", len(got.text), limit)
		}
	}
}

// The sidecar cannot replace its stream, so a request that breaks it would fail all later ones.
func TestOddRequestsDoNotBreakTheStream(t *testing.T) {
	t.Parallel()
	lock := startPatient(t, nil, nil) + "/v1/locks/" + testName(t, "l")
	requestOK(t, get, lock, "", "Accept", "\xff")
	checkProblem(t, request(t, post, lock+"/acquire?reason=\xff&wait=x", ""), http.StatusBadRequest, "bad_request")
	if got := request(t, "BREW", lock, ""); got.status != http.StatusMethodNotAllowed || got.header.Get("Allow") == "" {
		t.Errorf("an unknown method = %d %v; want 405 with the allowed ones", got.status, got.header)
	}
	requestOK(t, post, lock+"/acquire", "")
}

// wantUnavailable checks that /readyz and the errors of requests name the reason.
func wantUnavailable(t *testing.T, app, reason string) {
	t.Helper()
	eventually(t, "/readyz names the reason", func() bool {
		got := request(t, get, app+"/readyz", "")
		return got.status == http.StatusServiceUnavailable && strings.Contains(got.text, reason)
	})
	for path, method := range map[string]string{"/v1/locks/orders/1": get, "/v1/locks/orders/1/acquire": post, "/v1/data/orders/1": put} {
		got := request(t, method, app+path, "")
		checkProblem(t, got, http.StatusServiceUnavailable, "unavailable")
		if !strings.Contains(got.string("detail"), reason) {
			t.Errorf("%s %s = %s; want %q in it", method, path, got.text, reason)
		}
	}
}
