package sidecar

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// A balancer stands for several members behind one endpoint. It plays a failed member for some acquires.
type balancer struct {
	silent   int64 // number of acquires that get no answer
	arrive   bool  // they reach the cluster nevertheless
	acquires atomic.Int64

	mu      sync.Mutex
	streams []context.CancelFunc
}

// endStreams ends all streams so far. The client may use any of its parallel attempts, not only the last.
func (b *balancer) endStreams() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, cancel := range b.streams {
		cancel()
	}
}

func (b *balancer) handle(w http.ResponseWriter, r *http.Request, member http.Handler) {
	switch actionOf(r.URL.Path) {
	case "stream":
		ctx, cancel := context.WithCancel(r.Context())
		b.mu.Lock()
		b.streams = append(b.streams, cancel)
		b.mu.Unlock()
		r = r.WithContext(ctx)
	case "acquire":
		if b.acquires.Add(1) > b.silent {
			break
		}
		if b.arrive {
			member.ServeHTTP(httptest.NewRecorder(), r)
		}
		<-r.Context().Done()
		return
	}
	member.ServeHTTP(w, r)
}

// acquireInBackground sends an acquire, and returns a channel for the response.
func acquireInBackground(t *testing.T, url, body string) <-chan response {
	answer := make(chan response, 1)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		resp, _ := send(ctx, http.MethodPost, url, body) // an error leaves the status 0
		answer <- resp
	}()
	return answer
}

// startGateway starts an HTTP proxy for the member, which sees only the handshakes of streams. It returns its endpoint.
func startGateway(t *testing.T, handle restHandler) string {
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(member)))
	proxy.Transport = testClient.Transport
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handle(w, r, proxy) }))
	t.Cleanup(gateway.Close)
	return gateway.URL
}

// dialImpatient returns an upstream whose client gives up a stream if a request has no answer for a second.
func dialImpatient(t *testing.T, endpoint string) *upstream {
	u := newUpstream(DefaultConfig())
	client := must(sdk.Dial(t.Context(), []string{endpoint}, forwarding, sdk.WithRequestTimeout(time.Second)))
	t.Cleanup(func() { _ = client.Close(context.WithoutCancel(t.Context())) })
	u.setClient(client)
	return u
}

func TestRequestLeavesASilentMemberWhileTheStreamWorks(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		query  string
		arrive bool
	}{
		"a try":                       {"", false},
		"a wait that does not arrive": {"wait=10m", false},
		"a wait whose grant is lost":  {"wait=10m", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := &balancer{silent: 1, arrive: tt.arrive}
			u, lock := dialImpatient(t, restProxy{handle: b.handle}.start(t, member)), testName(t, "l")
			u.limits.RetryTimeout = testTimeout
			p := newPost("/v1/locks/"+lock+"/acquire", tt.query, "")
			p.session = requestOK(t, post, member+"/v1/sessions?ttl=10m", "").string("session")
			p.addDefaults("me")
			got := u.exchange(t.Context(), p)
			if !got.succeeded() || got.resp.reports()[0].Token != holderToken(t, lock) || queueLength(t, lock) != 1 {
				t.Errorf("acquire = %+v, %v; want the only hold", got.resp, got.err)
			}
		})
	}
}

// The stream works, so the member may be healthy and only slow.
func TestSlowMemberGetsNoHarmfulOrNeedlessCopy(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		route, before, request string
		held                   bool // by another session
		retryTimeout           time.Duration
		status                 int
	}{
		"a proclaim":                            {"elections", "campaign?value=a", "proclaim?value=b&", false, testTimeout, http.StatusOK},
		"an acquire with the application's id":  {"locks", "", "acquire?request_id=0123456789abcdef", false, testTimeout, http.StatusOK},
		"a wait that ends":                      {"locks", "", "acquire?wait=200ms", true, testTimeout, http.StatusLocked},
		"a release without time for a new copy": {"locks", "acquire", "release?", false, time.Second, http.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var copies atomic.Int64
			action, _, _ := strings.Cut(tt.request, "?")
			app := startPatient(t, nil, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
				if actionOf(r.URL.Path) == action {
					copies.Add(1)
					clock.Sleep(r.Context(), 1200*time.Millisecond)
				}
				member.ServeHTTP(w, r)
			}, func(c *Config) { c.Limits.RetryTimeout = tt.retryTimeout })
			path, query := "/v1/"+tt.route+"/"+testName(t, "l")+"/", ""
			if tt.held {
				requestOK(t, http.MethodPost, member+path+"acquire?ttl=10m", "")
			}
			if tt.before != "" {
				query = fmt.Sprint("token=", requestOK(t, http.MethodPost, app+path+tt.before, "").token())
			}
			if got := request(t, http.MethodPost, app+path+tt.request+query, ""); got.status != tt.status || copies.Load() != 1 {
				t.Errorf("after %d copies, the answer is %d %s; want %d after one", copies.Load(), got.status, got.text, tt.status)
			}
		})
	}
}

// The wait is behind a hold of its own session, as during each hand-over between two threads. It outlasts the time for retries.
func TestWaitAtAHealthyMemberIsSentOnce(t *testing.T) {
	t.Parallel()
	const retryTimeout = 500 * time.Millisecond
	b, name := &balancer{}, testName(t, "l")
	lock := startPatient(t, nil, b.handle, func(c *Config) { c.Limits.RetryTimeout = retryTimeout }) + "/v1/locks/" + name
	hold := requestOK(t, http.MethodPost, lock+"/acquire?wait=10m", "")
	answer := acquireInBackground(t, lock+"/acquire?wait=10m", "")
	eventually(t, "the thread waits", func() bool { return queueLength(t, name) == 2 })
	time.Sleep(2 * retryTimeout)
	requestOK(t, http.MethodPost, lock+"/release"+hold.tokenQuery(), "")
	if got := <-answer; got.status != http.StatusOK || b.acquires.Load() != 2 {
		t.Errorf("the wait = %d %s after %d acquires; want 200 after two", got.status, got.text, b.acquires.Load())
	}
}

func TestRetryWaitsOnlyForTheRest(t *testing.T) {
	t.Parallel()
	waits := make(chan string, 100)
	app := startPatient(t, nil, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if actionOf(r.URL.Path) == "acquire" {
			if waits <- r.URL.Query().Get("wait"); len(waits) == 1 {
				time.Sleep(2 * waitSlack)
				refuse(w, http.StatusServiceUnavailable, "unavailable", "", "")
				return
			}
		}
		member.ServeHTTP(w, r)
	})
	requestOK(t, post, app+"/v1/locks/"+testName(t, "l")+"/acquire?wait=10m", "")
	if first, second := must(time.ParseDuration(<-waits)), must(time.ParseDuration(<-waits)); second >= first {
		t.Errorf("the attempts wait for %v and %v; want less in the second", first, second)
	}
}

func TestWaitOfARetryIsShortened(t *testing.T) {
	t.Parallel()
	for wait, want := range map[string]string{
		"7s": "7s 4.1s 1.1s", "3s": "3s 1s 1s", "500ms": "500ms 500ms 500ms", "forever": "forever forever forever",
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPost("/v1/locks/l/acquire", "wait="+wait, "")
			p.waitEnd = time.Now().Add(p.wait())
			var waits []string
			for range 3 {
				attempt := *p
				attempt.shortenWait()
				waits = append(waits, attempt.text("wait"))
				time.Sleep(3 * time.Second)
			}
			if got := strings.Join(waits, " "); got != want {
				t.Errorf("the attempts wait for %s; want %s", got, want)
			}
		})
	}
}
