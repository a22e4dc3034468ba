package restclient

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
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
		{"an older member, which names no cluster, gets the request", "", 1},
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
