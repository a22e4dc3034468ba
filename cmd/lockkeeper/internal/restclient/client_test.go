package restclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/test/kit/fakemember"
)

// newTestClient returns a client that uses no proxy.
func newTestClient(t *testing.T, endpoints ...string) *Client {
	t.Helper()
	c, err := New(endpoints, memberhttp.Files{}, http.ProxyURL(nil))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// get requests /v1/status from the endpoints in turn, and returns the first answer.
func get(t *testing.T, timeout time.Duration, endpoints ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	var raw json.RawMessage
	err := newTestClient(t, endpoints...).Do(ctx, http.MethodGet, "/v1/status", nil, nil, &raw)
	return string(raw), err
}

func TestClientTriesTheNextMemberAfterAFailure(t *testing.T) {
	for _, tc := range []struct {
		name  string
		first func(t *testing.T) string
	}{
		{"unreachable", fakemember.ClosedEndpoint},
		{"no quorum", func(t *testing.T) string {
			url, _ := fakemember.Start(t, fakemember.Problem(503, `{"code":"unavailable","detail":"no quorum"}`))
			return url
		}},
		{"silent", func(t *testing.T) string {
			url, _ := fakemember.Start(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
			return url
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			good, _ := fakemember.Start(t, fakemember.Answer(`{"ok":true}`))
			got, err := get(t, 2*time.Second, tc.first(t), good)
			if err != nil || got != `{"ok":true}` {
				t.Errorf("do = %s, %v; want the second member's answer", got, err)
			}
		})
	}
}

// The first member does not answer. An empty id is that of a member that has never had a leader.
func TestClientChangesNothingIfTheOthersBelongToDifferentClusters(t *testing.T) {
	for _, tc := range []struct {
		name, method string
		clusters     [2]string
		want         int64 // requests besides GET /readyz
	}{
		{"different clusters", http.MethodPost, [2]string{"1a", "2b"}, 0},
		{"one cluster", http.MethodPost, [2]string{"1a", "1a"}, 1},
		{"a member without a cluster id", http.MethodPost, [2]string{"", "2b"}, 1},
		{"a read", http.MethodGet, [2]string{"1a", "2b"}, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var requests atomic.Int64
			endpoints := []string{fakemember.ClosedEndpoint(t)}
			for _, cluster := range tc.clusters {
				endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path != "/readyz" {
						requests.Add(1)
					}
					fmt.Fprintf(w, `{"status":"ready","cluster":%q}`, cluster)
				})
				endpoints = append(endpoints, endpoint)
			}
			var raw json.RawMessage
			err := newTestClient(t, endpoints...).Do(t.Context(), tc.method, "/v1/locks/x/release", nil, nil, &raw)
			if got := requests.Load(); got != tc.want || (err == nil) != (tc.want == 1) {
				t.Errorf("do = %v after %d requests; want %d", err, got, tc.want)
			}
			if err != nil && !strings.Contains(err.Error(), "different clusters") {
				t.Errorf("do = %v; want the reason", err)
			}
		})
	}
}

func TestClientStopsAfterARejection(t *testing.T) {
	first, _ := fakemember.Start(t, fakemember.Problem(404, `{"code":"not_found","detail":"no such route"}`))
	second, requests := fakemember.Start(t, fakemember.Answer(`{}`))
	_, err := get(t, 5*time.Second, first, second)
	if p, ok := errors.AsType[*ProblemError](err); !ok || p.Code != "not_found" {
		t.Errorf("do = %v; want the problem not_found", err)
	}
	if requests.Load() != 0 {
		t.Error("the second member got a request after the first had rejected it")
	}
}

func TestClientErrorsHaveAnExitCodeAndOneLine(t *testing.T) {
	for _, tc := range []struct {
		name    string
		handler http.HandlerFunc
		code    int
		text    string
	}{
		{"bad request", fakemember.Problem(400, `{"code":"bad_request","detail":"name: is empty","fix":"give one"}`), exit.Usage, "name: is empty (bad_request); give one"},
		{"not held", fakemember.Problem(409, `{"code":"not_held","title":"not held"}`), exit.NotFound, "not held (not_held); try again in 2 s"},
		{"session lost", fakemember.Problem(410, `{"code":"session_lost","detail":"session over."}`), exit.NotFound, "session over (session_lost)"},
		{"held", fakemember.Problem(423, `{"code":"lock_held","detail":"held by a"}`), exit.Held, "held by a (lock_held)"},
		{"no quorum", fakemember.Problem(503, `{"code":"unavailable","detail":"no quorum"}`), exit.Unavailable, "no quorum (unavailable); try again in 2 s"},
		{"uncertain", fakemember.Problem(503, `{"code":"uncertain","detail":"not known"}`), exit.Uncertain, "not known (uncertain)"},
		{"disk full", fakemember.Problem(507, `{"code":"storage_full","detail":"full"}`), exit.Failure, "full (storage_full)"},
		{"another server", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }, exit.Failure, "is not a Lockkeeper member"},
		{"not JSON", fakemember.Answer("hello"), exit.Failure, "read the answer"},
		{"redirect", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/elsewhere", http.StatusFound) }, exit.Failure, "HTTP 302"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			endpoint, _ := fakemember.Start(t, tc.handler)
			_, err := get(t, 5*time.Second, endpoint)
			if err == nil || !strings.Contains(err.Error(), tc.text) || strings.Contains(err.Error(), "\n") {
				t.Errorf("do = %v; want one line with %q", err, tc.text)
			}
			if got := exit.Code(err); got != tc.code {
				t.Errorf("exit code of %v = %d; want %d", err, got, tc.code)
			}
		})
	}
}

// An endpoint without a port means port 80, which does not belong to the test. So the transport opens no connection.
// A member that runs may lack a quorum. Starting another would found a second cluster.
func TestOnlyRefusedConnectionsSuggestToStartAMember(t *testing.T) {
	refused, silent := plainError(syscall.ECONNREFUSED), plainError(context.DeadlineExceeded)
	if text := UnavailableError([]error{refused, silent}).Error(); strings.Contains(text, "lockkeeper serve") || !strings.Contains(text, "lockkeeper doctor") {
		t.Errorf("with a silent member: %s", text)
	}
	if text := UnavailableError([]error{refused, refused}).Error(); !strings.Contains(text, "lockkeeper serve") {
		t.Errorf("without a member: %s", text)
	}
}

func TestClientErrorNamesTheDefaultPort(t *testing.T) {
	refuse := func(context.Context, string, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	for endpoint, want := range map[string]string{
		"http://127.0.0.1":      "http://127.0.0.1: connection refused; add the port, by default 7070",
		"http://127.0.0.1:7071": "http://127.0.0.1:7071: connection refused",
	} {
		c := newTestClient(t, endpoint)
		c.http.Transport = &http.Transport{DialContext: refuse}
		_, err := c.Get(t.Context(), "/v1/status", nil, &struct{}{})
		if err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("the error for %s is %v; want it to end with %q", endpoint, err, want)
		}
	}
}

// A member's client port sends HTTP/2 settings without waiting for a request. With a real member, they arrive before the
// request is sent only now and then. This test always holds the request back until net/http has rejected them.
func TestClientErrorNamesThePortIfTheServerSendsFirst(t *testing.T) {
	local, remote := net.Pipe()
	defer remote.Close()
	c := newTestClient(t, "http://127.0.0.1:2379")
	c.http.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return local, nil }}
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) {
		fmt.Fprint(remote, "\x00\x00\x00\x04\x00\x00\x00\x00\x00")
		_, _ = io.Copy(io.Discard, remote) // returns when net/http closes the connection
	}})
	_, err := c.Get(ctx, "/v1/status", nil, &struct{}{})
	if want := "this is not Lockkeeper's HTTP port; the port is 7070"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v; want %q", err, want)
	}
}

func TestClientStopsAfterItsTimeout(t *testing.T) {
	silent, _ := fakemember.Start(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	_, err := get(t, 100*time.Millisecond, silent)
	if err == nil || !strings.Contains(err.Error(), "no answer in time") || exit.Code(err) != exit.Unavailable {
		t.Errorf("do = %v, exit code %d; want no answer in time, %d", err, exit.Code(err), exit.Unavailable)
	}
}

// The path of such a name must end with a slash. The test covers all actions in the API's OpenAPI files.
func TestRoutePathOfNamesThatEndLikeActions(t *testing.T) {
	files, err := filepath.Glob(filepath.Join("..", "..", "..", "..", "httpapi", "openapi", "*.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	path := regexp.MustCompile(`(?m)^  (/\S+):$`)
	action := regexp.MustCompile(`^/v1/([a-z-]+)/\{name\}/([a-z]+)$`)
	found := 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, described := range path.FindAllStringSubmatch(string(text), -1) {
			m := action.FindStringSubmatch(described[1])
			if m == nil {
				continue
			}
			found++
			if got := RoutePath(m[1], m[2], ""); strings.HasSuffix(got, "/") {
				t.Errorf("the path of %q in %s is %s; want no slash at its end", m[2], m[1], got)
			}
			if got := RoutePath(m[1], "a/"+m[2], ""); !strings.HasSuffix(got, "/") {
				t.Errorf("the path of %q in %s is %s; want a slash at its end", "a/"+m[2], m[1], got)
			}
		}
	}
	if found < 10 {
		t.Errorf("only %d actions were found", found)
	}
}

func TestLockPath(t *testing.T) {
	for name, want := range map[string]string{
		"orders/42":  "/v1/locks/orders/42/release",
		"a b/ü?x#y":  "/v1/locks/a%20b/%C3%BC%3Fx%23y/release",
		"100%/a%2Fb": "/v1/locks/100%25/a%252Fb/release",
	} {
		if got := LockPath(name, "release"); got != want {
			t.Errorf("lockPath(%q) = %s; want %s", name, got, want)
		}
	}
}

// The first proxy refuses the request, the second does not listen.
func TestClientErrorsNameTheProxy(t *testing.T) {
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "not allowed", http.StatusForbidden)
	}))
	t.Cleanup(refusing.Close)
	for _, proxy := range []string{refusing.URL, fakemember.ClosedEndpoint(t)} {
		u, err := url.Parse(proxy)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		c, err := New([]string{"http://m1.example.com:7070"}, memberhttp.Files{}, http.ProxyURL(u))
		if err != nil {
			t.Fatal(err)
		}
		var raw json.RawMessage
		err = c.Do(ctx, http.MethodGet, "/v1/status", nil, nil, &raw)
		if err == nil || !strings.Contains(err.Error(), "the proxy "+proxy) || !strings.Contains(err.Error(), "no_proxy=m1.example.com") || exit.Code(err) != exit.Unavailable {
			t.Errorf("do = %v, exit code %d; want the proxy %s, no_proxy and %d", err, exit.Code(err), proxy, exit.Unavailable)
		}
		if p := c.Probe(ctx, "http://m1.example.com:7070", "/healthz"); p.OK || !strings.Contains(p.Reason, "the proxy "+proxy) {
			t.Errorf("probe = %+v; want the proxy %s", p, proxy)
		}
	}
}
