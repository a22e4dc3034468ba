package sidecar

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// In each round, all requests that the sidecar admits are at the member at once. The first round is slow.
func TestSidecarKeepsAConnectionForEachRequest(t *testing.T) {
	t.Parallel()
	const workers = 24
	slowOnce := sync.OnceFunc(func() { time.Sleep(2 * quickAnswerTimeout) })
	var mu sync.Mutex
	connections, arrived, full := map[string]bool{}, 0, make(chan struct{})
	app := startPatient(t, func(*wire.Frame) {}, func(w http.ResponseWriter, r *http.Request, member http.Handler) {
		if actionOf(r.URL.Path) != "acquire" {
			member.ServeHTTP(w, r)
			return
		}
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
	}, func(c *Config) { c.Limits.MaxRequests = workers })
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
