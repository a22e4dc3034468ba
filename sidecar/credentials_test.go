package sidecar

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/fakemember"
)

// startGuardedMember starts a server that forwards requests to the member if they carry the secret.
func startGuardedMember(t *testing.T, secret *atomic.Value) string {
	t.Helper()
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(member)))
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); got != fmt.Sprint("Bearer ", secret.Load()) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"status":401,"code":"unauthenticated","detail":"no account has this secret","fix":"create one"}`)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(srv.Close)
	return srv.URL
}

func TestMembersGetTheSecretOfTheSidecar(t *testing.T) {
	t.Parallel()
	var secret atomic.Value
	secret.Store("lk_sidecar_1")
	file := filepath.Join(t.TempDir(), "secret")
	writeSecret := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	writeSecret("lk_sidecar_0") // the sidecar must continue when it is corrected
	events := make(chan string, 100)
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { events <- r.Header.Get("Authorization") }))
	t.Cleanup(webhook.Close)
	r := startSidecar(t, func(c *Config) {
		c.Endpoints, c.SecretFile, c.Notify.Webhook = []string{startGuardedMember(t, &secret)}, file, webhook.URL
		c.Limits.RetryTimeout = testTimeout
	})
	writeSecret("lk_sidecar_1")
	requestOK(t, http.MethodPost, r.appURL+"/v1/locks/credentials/acquire", "", "Authorization", "Bearer lk_app_1")
	if got := <-events; got != "" {
		t.Errorf("the webhook gets the credentials %q", got)
	}

	secret.Store("lk_sidecar_2")
	writeSecret("lk_sidecar_2")
	resp := requestOK(t, http.MethodGet, r.appURL+"/v1/locks/credentials", "", "Authorization", "Bearer lk_app_1")
	if strings.Contains(resp.text, "lk_") {
		t.Errorf("the response contains a secret: %s", resp.text)
	}
}

// The application cannot correct the sidecar's credentials, so it must not get status 401.
func TestRejectedSidecarIsUnavailable(t *testing.T) {
	t.Parallel()
	var secret atomic.Value
	secret.Store("lk_sidecar_1")
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("lk_sidecar_1"), 0o600); err != nil {
		t.Fatal(err)
	}
	stopped := fakemember.ClosedEndpoint(t)
	r := startSidecar(t, func(c *Config) {
		c.Endpoints, c.SecretFile = []string{startGuardedMember(t, &secret), stopped}, file
		c.Limits.RetryTimeout = testTimeout
	})
	requestOK(t, http.MethodGet, r.appURL+"/v1/locks/x", "")
	secret.Store("lk_sidecar_2")
	resp := request(t, http.MethodGet, r.appURL+"/v1/locks/x", "")
	checkProblem(t, resp, http.StatusServiceUnavailable, "unavailable")
	if !strings.Contains(resp.string("detail"), "the member rejects the sidecar's credentials: no account has this secret; create one") {
		t.Errorf("the problem is %q; want the member's answer", resp.string("detail"))
	}
}

func TestPasswordOfAnEndpointIsNotShown(t *testing.T) {
	t.Parallel()
	proxy := httputil.NewSingleHostReverseProxy(must(url.Parse(member)))
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/locks/large" { // the sidecar's error names the endpoint
			fmt.Fprint(w, strings.Repeat("x", 2048))
			return
		}
		r.Header.Del("Authorization")
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(srv.Close)
	r := startSidecar(t, func(c *Config) {
		c.Endpoints = []string{strings.Replace(srv.URL, "://", "://app:hunter2@", 1)}
		c.Limits.MaxResponseBytes, c.Limits.RetryTimeout = 1024, time.Second
	})
	for _, path := range []string{"/state", "/v1/locks/large"} {
		eventually(t, path+" names the member", func() bool {
			text := request(t, http.MethodGet, r.appURL+path, "").text
			if strings.Contains(text, "hunter2") {
				t.Fatalf("%s shows the password: %s", path, text)
			}
			return strings.Contains(text, "app:[hidden]@127.0.0.1")
		})
	}
	e := Event{Why: "http://app:hunter2@192.0.2.1:7070 does not answer"}
	if shown := fmt.Sprint(string(e.json()), hookEnvironment(e)); strings.Contains(shown, "hunter2") {
		t.Error("an event or a hook's variable shows the password")
	}
}
