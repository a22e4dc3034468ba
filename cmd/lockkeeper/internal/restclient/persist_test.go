package restclient

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
)

// An inMemory transport calls a handler without a network, so that it works with the clock of synctest.
type inMemory http.HandlerFunc

func (handle inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	handle(w, r)
	response := w.Result()
	response.Request = r
	return response, nil
}

// The first member has no quorum. Another cluster would grant a lock that has a holder in the first one.
func TestPersistMovesOnlyWithinOneCluster(t *testing.T) {
	for _, tc := range []struct {
		name, cluster string // of the second member
		want          int    // acquires
	}{
		{"a member of another cluster gets no request", "2b", 0},
		{"a member of the same cluster gets the request", "1a", 1},
		{"a member that names no cluster gets the request", "", 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // the comparison has a time limit, which a busy machine could miss
				acquires := 0
				c := newTestClient(t, "http://127.0.0.1:1", "http://127.0.0.1:2")
				c.http.Transport = inMemory(func(w http.ResponseWriter, r *http.Request) {
					switch {
					case r.URL.Port() == "1":
						w.WriteHeader(http.StatusServiceUnavailable)
						fmt.Fprint(w, `{"status":"unavailable","cluster":"1a"}`)
					case r.URL.Path == "/readyz":
						fmt.Fprintf(w, `{"status":"ready","cluster":%q}`, tc.cluster)
					default:
						acquires++
						fmt.Fprint(w, `{}`)
					}
				})
				err := c.Persist(t.Context(), http.MethodPost, "/v1/locks/x/acquire", nil, &struct{}{})
				if acquires != tc.want || (err == nil) != (tc.want == 1) {
					t.Errorf("Persist = %v after %d acquires; want %d", err, acquires, tc.want)
				}
				if err != nil && !strings.Contains(err.Error(), OneClusterHint) {
					t.Errorf("Persist = %v; want %q in it", err, OneClusterHint)
				}
			})
		})
	}
}

func TestPersistReportsOnlyKnownOutcomes(t *testing.T) {
	type answer struct {
		status int
		code   string // of a member's problem; empty: none
	}
	for _, tc := range []struct {
		name    string
		answers []answer // the last one repeats
		want    int
	}{
		{"a proxy's 404 and 429 are retried", []answer{{404, ""}, {429, ""}, {200, ""}}, exit.OK},
		{"a lasting 404 means a wrong endpoint, not that the hold is gone", []answer{{404, ""}}, exit.Failure},
		{"a lasting 404 settles no earlier attempt", []answer{{504, ""}, {404, ""}}, exit.Uncertain},
		{"a member's 404 is final", []answer{{504, ""}, {404, "no_ticket"}, {200, ""}}, exit.NotFound},
		{"a first 401 is final", []answer{{401, "unauthenticated"}, {200, ""}}, exit.Failure},
		{"a member's 401 settles no earlier attempt", []answer{{504, ""}, {401, "unauthenticated"}}, exit.Uncertain},
		{"a member's 403 settles no earlier attempt", []answer{{503, "uncertain"}, {403, "not_permitted"}}, exit.Uncertain},
		{"a proxy's 403 settles no earlier attempt", []answer{{502, ""}, {403, ""}}, exit.Uncertain},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				attempts := 0
				c := newTestClient(t, "http://127.0.0.1:1")
				c.http.Transport = inMemory(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/readyz" {
						return
					}
					httptrace.ContextClientTrace(r.Context()).GotConn(httptrace.GotConnInfo{})
					a := tc.answers[min(attempts, len(tc.answers)-1)]
					attempts++
					w.Header().Set("Content-Type", "application/problem+json")
					w.WriteHeader(a.status)
					fmt.Fprintf(w, `{"code":%q}`, a.code)
				})
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				if err := c.Persist(ctx, http.MethodDelete, "/v1/tickets/x", nil, &struct{}{}); exit.Code(err) != tc.want {
					t.Errorf("Persist = %v, exit code %d; want %d", err, exit.Code(err), tc.want)
				}
			})
		})
	}
}

func TestWaitsAreSentOnceToTheMemberThatAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const wait = 3500 * time.Millisecond
		var waits atomic.Int64
		c := newTestClient(t, "http://127.0.0.1:1", "http://127.0.0.1:2")
		c.http.Transport = inMemory(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Port() == "1":
				<-r.Context().Done()
				w.WriteHeader(http.StatusGatewayTimeout)
			case r.URL.Path != "/readyz":
				waits.Add(1)
				time.Sleep(wait)
			}
			fmt.Fprint(w, `{}`)
		})
		var start time.Time
		for range 2 {
			start = time.Now()
			if err := c.Waiting().Persist(t.Context(), http.MethodGet, "/v1/tickets/x", nil, &struct{}{}); err != nil {
				t.Fatal(err)
			}
		}
		if waits.Load() != 2 || time.Since(start) != wait {
			t.Errorf("two calls sent %d waits, and the second took %v; want 2 and %v", waits.Load(), time.Since(start), wait)
		}
	})
}
