package sidecar

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"
)

// In each round, all requests that the sidecar admits are at the member at once.
func TestSidecarKeepsAConnectionForEachRequest(t *testing.T) {
	t.Parallel()
	const workers = 24
	var mu sync.Mutex
	connections, arrived, full := map[string]bool{}, 0, make(chan struct{})
	proxy := behind(t, "/acquire", func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		mu.Lock()
		round := full
		connections[r.RemoteAddr] = true
		arrived++
		if arrived%workers == 0 {
			close(full)
			full = make(chan struct{})
		}
		mu.Unlock()
		select {
		case <-round:
			member.ServeHTTP(w, r)
		case <-t.Context().Done():
		}
	})
	app := startSidecar(t, proxy, func(c *Config) {
		c.Endpoints = slices.Repeat(c.Endpoints, 4) // with fewer, the sidecar repeats slow requests
		c.Limits.MaxRequests, c.TTL = workers, 10*time.Minute
	}).appURL
	for round := range 3 {
		var answers []<-chan response
		for worker := range workers {
			answers = append(answers, acquireInBackground(t, app+"/v1/locks/"+testName(t, fmt.Sprint(round, "-", worker))+"/acquire", ""))
		}
		for _, answer := range answers {
			if got := <-answer; got.status != http.StatusOK || got.header.Get("Content-Length") == "" {
				t.Fatalf("the answer is %+v; want 200 with a Content-Length", got)
			}
		}
	}
	mu.Lock()
	defer mu.Unlock()
	if len(connections) != workers {
		t.Errorf("%d workers have used %d connections", workers, len(connections))
	}
}
