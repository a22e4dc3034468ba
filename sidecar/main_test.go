package sidecar

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/sdk/sdktest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// member is the URL of the member that all tests of this package use.
var member string

// withService runs the tests while a service with one member is running.
type withService struct{ tests *testing.M }

func (r withService) Run() int {
	s, err := sdktest.Open()
	if err != nil {
		log.Fatal(err)
	}
	member = s.Endpoints()[0]
	code := r.tests.Run()
	if err := s.Close(); err != nil {
		log.Fatal(err)
	}
	return code
}

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == guardArgument { // in other processes, WithGuard would give all tests a guard
		WithGuard(context.Background())
		return
	}
	if os.Getenv("TEST_MEMBER") != "" { // a test has started this process, and shares its member
		m.Run()
		return
	}
	goleak.VerifyTestMain(withService{m}, quorumtest.IgnoreEtcd()...)
}

// testTimeout limits every wait in these tests.
const testTimeout = poll.Timeout

// A testSidecar is a sidecar that runs in the test process.
type testSidecar struct {
	appURL    string // listener of the application
	statusURL string // listener for probes
	stop      func() error
	beginStop func() // stop must follow
}

// startSidecar starts a sidecar and stops it when the test ends. Without tweaks the application always counts
// as present, and there is no grace.
func startSidecar(t *testing.T, tweaks ...func(*Config)) *testSidecar {
	t.Helper()
	r, err := tryStartSidecar(t, tweaks...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func tryStartSidecar(t *testing.T, tweaks ...func(*Config)) (*testSidecar, error) {
	t.Helper()
	cfg := DefaultConfig()
	cfg.Endpoints, cfg.Listen, cfg.StatusListen = []string{member}, "127.0.0.1:0", "127.0.0.1:0"
	cfg.App.Watch, cfg.App.CheckInterval = WatchAlways, 20*time.Millisecond
	cfg.Grace = new(time.Duration(0))
	cfg.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	for _, tweak := range tweaks {
		tweak(&cfg)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan Addresses, 1), make(chan error, 1)
	go func() { ended <- Run(ctx, cfg, func(addrs Addresses) { ready <- addrs }) }() // ends after cancel; stop waits for it
	var addrs Addresses
	select {
	case addrs = <-ready:
	case err := <-ended:
		cancel()
		return nil, err
	}
	r := &testSidecar{appURL: "http://" + addrs.Listen, statusURL: "http://" + addrs.StatusListen, beginStop: cancel}
	stopped := false
	r.stop = func() error {
		cancel()
		stopped = true
		return <-ended
	}
	t.Cleanup(func() {
		if stopped {
			return
		}
		r.releaseAll()
		if err := r.stop(); err != nil {
			t.Errorf("stop the sidecar: %v", err)
		}
	})
	return r, nil
}

// releaseAll closes the session if a test has left holds, for which the sidecar's stop would wait. After an error, it does wait.
func (r *testSidecar) releaseAll() {
	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	state := func() (state stateView) {
		resp, _ := send(ctx, http.MethodGet, r.appURL+"/state", "")
		_ = json.Unmarshal([]byte(resp.text), &state)
		return state
	}
	if left := state(); len(left.Holds) > 0 && left.Session != "" {
		_, _ = send(ctx, http.MethodDelete, member+"/v1/sessions/"+left.Session, "")
		for state().Session == left.Session {
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// withClaims adds claims to the configuration.
func withClaims(list ...Claim) func(*Config) {
	return func(c *Config) { c.Claims = append(c.Claims, list...) }
}

// testClient keeps no idle connections.
var testClient = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// A response is an HTTP response with its body. fields is nil if the body is not a JSON object.
type response struct {
	status int
	header http.Header
	text   string
	fields map[string]any
}

// request sends a request and returns the response. header holds pairs of names and values.
func request(t *testing.T, method, url, body string, header ...string) response {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	resp, err := send(ctx, method, url, body, header...)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

func send(ctx context.Context, method, url, body string, header ...string) (a response, err error) {
	h := http.Header{}
	for i := 0; i+1 < len(header); i += 2 {
		h.Set(header[i], header[i+1])
	}
	resp, err := httpcall.Send(ctx, httpcall.Request{Method: method, URL: url, Body: body, Header: h, Host: h.Get("Host"), Via: testClient.Do})
	a = response{status: resp.StatusCode, header: resp.Header, text: string(resp.Body)}
	_ = json.Unmarshal(resp.Body, &a.fields) // not every response is JSON
	return a, err
}

// requestOK is request for a request that must be answered with 200.
func requestOK(t *testing.T, method, url, body string, header ...string) response {
	t.Helper()
	resp := request(t, method, url, body, header...)
	if resp.status != http.StatusOK {
		t.Fatalf("%s %s %s: %d %s", method, url, body, resp.status, resp.text)
	}
	return resp
}

func (a response) token() int64 {
	n, _ := a.fields["token"].(float64)
	return int64(n)
}

// tokenQuery returns the query that names the hold in the response.
func (a response) tokenQuery() string { return fmt.Sprint("?token=", a.token()) }

func (a response) millis(key string) time.Duration {
	n, _ := a.fields[key].(float64)
	return time.Duration(n) * time.Millisecond
}

func (a response) string(key string) string {
	text, _ := a.fields[key].(string)
	return text
}

// checkProblem fails the test unless resp is an error response with that status and code.
func checkProblem(t *testing.T, resp response, status int, code string) {
	t.Helper()
	media := resp.header.Get("Content-Type")
	if resp.status != status || resp.string("code") != code || media != "application/problem+json" {
		t.Errorf("response = %d %s %s; want %d %s", resp.status, media, resp.text, status, code)
		return
	}
	if resp.string("type") != "urn:lockkeeper:problem:"+code || resp.string("title") == "" || resp.fields["status"] != float64(status) || resp.string("detail") == "" {
		t.Errorf("a field is missing or wrong in the error response %s", resp.text)
	}
}

// eventually waits until done returns true.
func eventually(t *testing.T, condition string, done func() bool) {
	t.Helper()
	poll.Require(t, 5*time.Millisecond, testTimeout, condition, done)
}

// waitUntilHeld waits until /leader or /held answers 200, and returns the token.
func waitUntilHeld(t *testing.T, url string) (token int64) {
	t.Helper()
	eventually(t, url+" answers 200", func() bool {
		resp := request(t, http.MethodGet, url, "")
		token = resp.token()
		return resp.status == http.StatusOK
	})
	return token
}

// holderToken returns the fencing token of a lock's holder, or 0 if the lock is free.
func holderToken(t *testing.T, name string) int64 {
	t.Helper()
	resp := requestOK(t, http.MethodGet, member+"/v1/locks/"+name+"?consistency=linearizable", "")
	holder, _ := resp.fields["holder"].(map[string]any)
	n, _ := holder["token"].(float64)
	return int64(n)
}

// queueLength returns the number of a lock's holders and waiters.
func queueLength(t *testing.T, name string) int {
	t.Helper()
	n, _ := requestOK(t, http.MethodGet, member+"/v1/locks/"+name+"?consistency=linearizable", "").fields["contenders"].(float64)
	return int(n)
}

// waitUntilFree waits until a lock has no holder.
func waitUntilFree(t *testing.T, name string) {
	t.Helper()
	eventually(t, name+" is free", func() bool { return holderToken(t, name) == 0 })
}

func forceRelease(t *testing.T, name string) {
	t.Helper()
	requestOK(t, http.MethodPost, member+"/v1/locks/"+name+"/release", `{"force":true,"reason":"test"}`)
}

// An eventStream is an open event stream.
type eventStream struct {
	events chan Event // closed at the end of the stream
	close  func()
}

// openStream opens an event stream and closes it when the test ends.
func openStream(t *testing.T, url string) *eventStream {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := testClient.Do(req)
	if err != nil {
		cancel()
		t.Fatal(err)
	}
	if media := resp.Header.Get("Content-Type"); resp.StatusCode != http.StatusOK || media != "text/event-stream" {
		cancel()
		t.Fatalf("%s returned %s, %s", url, resp.Status, media)
	}
	l := &eventStream{events: make(chan Event, 1024)}
	done := make(chan struct{})
	go func() { // ends with the stream, which close closes
		defer close(done)
		defer close(l.events)
		defer resp.Body.Close()
		lines := bufio.NewScanner(resp.Body)
		for lines.Scan() {
			if text, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
				var e Event
				if err := json.Unmarshal([]byte(text), &e); err != nil {
					t.Errorf("event %s: %v", text, err)
				}
				l.events <- e
			}
		}
	}()
	l.close = func() {
		cancel()
		<-done
	}
	t.Cleanup(l.close)
	return l
}

// next waits for an event of that type and name. It fails the test if an unwanted event for the same name
// comes first.
func (l *eventStream) next(t *testing.T, event, name string, unwanted ...string) Event {
	t.Helper()
	over := time.After(testTimeout)
	for {
		select {
		case e, ok := <-l.events:
			if !ok {
				t.Fatalf("the stream ended before the event %q for %q", event, name)
			}
			for _, n := range unwanted {
				if e.Event == n && e.Name == name {
					t.Errorf("unwanted event %+v", e)
				}
			}
			if e.Event == event && e.Name == name {
				if e.Time.IsZero() || time.Since(e.Time) > time.Minute {
					t.Errorf("wrong time in %+v", e)
				}
				return e
			}
		case <-over:
			t.Fatalf("timeout: no event %q for %q", event, name)
		}
	}
}

// testRuns has a random id for each *testing.T. The member outlasts a test, and so do some of the test's locks.
var testRuns sync.Map

// testName returns a lock name that no other test uses, nor another run of this one.
func testName(t *testing.T, what string) string {
	run, _ := testRuns.LoadOrStore(t, rand.Text()[:8])
	return fmt.Sprintf("%s-%s/%s", t.Name(), run, what)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err) // only for calls that cannot fail
	}
	return v
}

// heldByRequests returns the holds of GET /state, each as KIND NAME TOKEN.
func heldByRequests(t *testing.T, s *testSidecar) string {
	t.Helper()
	var list []string
	all, _ := requestOK(t, http.MethodGet, s.appURL+"/state", "").fields["holds"].([]any)
	for _, one := range all {
		h, _ := one.(map[string]any)
		token, _ := h["token"].(float64)
		list = append(list, fmt.Sprint(h["kind"], " ", h["name"], " ", int64(token)))
	}
	return strings.Join(list, "; ")
}
