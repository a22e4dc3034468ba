package restclient

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/test/kit/fakemember"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// startBalancer returns an endpoint whose first two connections lead to failed, and all others to a healthy member. It
// counts the changes that arrive at either.
func startBalancer(t *testing.T, failed http.HandlerFunc) (endpoint string, changes *atomic.Int64) {
	var mu sync.Mutex
	bad := map[string]bool{} // by the client's address
	changes = new(atomic.Int64)
	endpoint, _ = fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			changes.Add(1)
		}
		mu.Lock()
		if len(bad) < 2 {
			bad[r.RemoteAddr] = true
		}
		isBad := bad[r.RemoteAddr]
		mu.Unlock()
		if isBad {
			failed(w, r)
		} else {
			fakemember.Answer(`{}`)(w, r)
		}
	})
	return endpoint, changes
}

func TestRequestFindsTheHealthyMemberBehindOneEndpoint(t *testing.T) {
	for name, failed := range map[string]http.HandlerFunc{
		"silent":           func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"without a quorum": fakemember.Problem(503, `{"code":"unavailable"}`),
		"dying": func(w http.ResponseWriter, _ *http.Request) {
			if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_ = conn.Close()
			}
		},
	} {
		for method, wantChanges := range map[string]int64{http.MethodGet: 0, http.MethodPost: 1} {
			t.Run(name+"/"+method, func(t *testing.T) {
				t.Parallel()
				ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
				defer cancel()
				endpoint, changes := startBalancer(t, failed)
				err := newTestClient(t, endpoint).Do(ctx, method, "/v1/locks/x/release", nil, nil, new(json.RawMessage))
				if err != nil || changes.Load() != wantChanges {
					t.Errorf("Do = %v after %d changes; want success after %d", err, changes.Load(), wantChanges)
				}
			})
		}
	}
}

func TestReadIsNotRepeatedWhileItsAnswerArrives(t *testing.T) {
	t.Parallel()
	var begun, later atomic.Int64
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if begun.Load() != 0 && time.Since(time.Unix(0, begun.Load())) > 2*hedgeDelay { // earlier ones may have been on their way
			later.Add(1)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, "{")
		_ = http.NewResponseController(w).Flush()
		begun.CompareAndSwap(0, time.Now().UnixNano())
		clock.Sleep(r.Context(), 8*hedgeDelay)
		_, _ = io.WriteString(w, "}")
	})
	err := newTestClient(t, endpoint).Do(t.Context(), http.MethodGet, "/v1/locks", nil, nil, new(json.RawMessage))
	if err != nil || later.Load() != 0 {
		t.Errorf("Do = %v, with %d further requests", err, later.Load())
	}
}

func TestChangeIsSentOnceEvenIfNoMemberIsReady(t *testing.T) {
	var changes atomic.Int64
	endpoint, requests := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			changes.Add(1)
		}
		fakemember.Problem(503, `{"code":"unavailable"}`)(w, r)
	})
	err := newTestClient(t, endpoint).Do(t.Context(), http.MethodPost, "/v1/members", nil, nil, new(json.RawMessage))
	if err == nil || changes.Load() != 1 || requests.Load() > 5 {
		t.Errorf("Do = %v after %d requests, with %d changes; want an error after a few, with one", err, requests.Load(), changes.Load())
	}
}
