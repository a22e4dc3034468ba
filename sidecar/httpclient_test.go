package sidecar

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/freeport"
)

// In each round, all requests that the sidecar admits are at the member at once. The first round is slow.
func TestSidecarKeepsAConnectionForEachRequest(t *testing.T) {
	t.Parallel()
	const workers = 24
	slowOnce := sync.OnceFunc(func() { time.Sleep(2 * quickAnswerTimeout) })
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
			slowOnce()
			member.ServeHTTP(w, r)
		case <-t.Context().Done():
		}
	})
	app := startSidecar(t, proxy, func(c *Config) {
		for _, port := range freeport.Ports(t, 2) { // two members that are down; with fewer than three, the sidecar repeats slow requests
			c.Endpoints = append(c.Endpoints, fmt.Sprint("http://127.0.0.1:", port))
		}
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
