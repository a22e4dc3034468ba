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

func TestPasswordOfAnEndpointIsNotShown(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	var streams balancer
	gateway := startGateway(t, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if down.Load() { // the sidecar's errors name the endpoint
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		r.Header.Del("Authorization")
		streams.handle(w, r, member)
	})
	r := startSidecar(t, func(c *Config) {
		c.Endpoints = []string{strings.Replace(gateway, "://", "://app:hunter2@", 1)}
		c.Limits.RetryTimeout = 300 * time.Millisecond
	})
	for _, path := range []string{"/state", "/readyz", "/v1/locks/x"} {
		eventually(t, path+" names the member", func() bool {
			text := request(t, http.MethodGet, r.appURL+path, "").text
			if strings.Contains(text, "hunter2") {
				t.Fatalf("%s shows the password: %s", path, text)
			}
			return strings.Contains(text, "app:[hidden]@127.0.0.1")
		})
		down.Store(true)
		streams.endStreams()
	}
	e := Event{Why: "http://app:hunter2@192.0.2.1:7070 does not answer"}
	if shown := fmt.Sprint(string(e.json()), hookEnvironment(e)); strings.Contains(shown, "hunter2") {
		t.Error("an event or a hook's variable shows the password")
	}
}
