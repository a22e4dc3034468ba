// Package fakemember answers HTTP requests in place of a member, for tests of responses that a real one rarely sends.
package fakemember

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
)

// Start starts a fake member and counts its requests.
func Start(t *testing.T, handler http.HandlerFunc) (endpoint string, requests *atomic.Int64) {
	t.Helper()
	requests = &atomic.Int64{}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		handler(w, r)
	}))
	t.Cleanup(srv.Close)
	return srv.URL, requests
}

// Problem returns a handler that rejects requests with a problem document.
func Problem(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.Header().Set("Retry-After", "2")
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

// Answer returns a handler that sends body.
func Answer(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }
}

// ClosedEndpoint returns an endpoint without a listener. No other server gets its port until the test ends.
func ClosedEndpoint(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("http://127.0.0.1:%d", freeport.Ports(t, 1)[0])
}
