package restclient

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/exit"
	"github.com/lockkeeper/lockkeeper/test/kit/fakemember"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

func TestChangeWithoutAnAnswerIsUncertain(t *testing.T) {
	start := func(handler http.HandlerFunc) string {
		endpoint, _ := fakemember.Start(t, handler)
		return endpoint
	}
	closed := fakemember.ClosedEndpoint(t)
	dying := start(func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_ = conn.Close()
		}
	})
	proxy := start(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGatewayTimeout) })
	otherProtocol := start(func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = conn.Write([]byte("imok\r\n"))
			_ = conn.Close()
		}
	})
	noQuorum := start(fakemember.Problem(503, `{"code":"unavailable"}`))
	unsure := start(fakemember.Problem(503, `{"code":"uncertain"}`))
	notHeld := start(fakemember.Problem(409, `{"code":"not_held"}`))
	good := start(fakemember.Answer(`{}`))
	for _, tc := range []struct {
		name, method string
		endpoints    []string
		want         int
	}{
		{"never sent", http.MethodPost, []string{closed}, exit.Unavailable},
		{"refused", http.MethodPost, []string{noQuorum, closed}, exit.Unavailable},
		{"a wrong port", http.MethodPost, []string{otherProtocol}, exit.Unavailable},
		{"the connection breaks", http.MethodDelete, []string{dying}, exit.Uncertain},
		{"a proxy gives up", http.MethodPost, []string{proxy}, exit.Uncertain},
		{"the next member is down", http.MethodPost, []string{dying, closed}, exit.Uncertain},
		{"the next member may see the change", http.MethodPost, []string{dying, notHeld}, exit.Uncertain},
		{"the member does not know", http.MethodPost, []string{unsure, notHeld}, exit.Uncertain},
		{"the first member was down", http.MethodPost, []string{closed, notHeld}, exit.NotFound},
		{"the next member confirms it", http.MethodPost, []string{dying, good}, exit.OK},
		{"a read", http.MethodGet, []string{dying}, exit.Unavailable},
	} {
		err := newTestClient(t, tc.endpoints...).Do(t.Context(), tc.method, "/v1/locks/x/release", nil, nil, new(json.RawMessage))
		if exit.Code(err) != tc.want {
			t.Errorf("%s: exit code %d, %v; want %d", tc.name, exit.Code(err), err, tc.want)
		}
	}
}

func TestOnlyReadsAreRepeatedAtABusyMember(t *testing.T) {
	var requests atomic.Int64
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" && requests.Add(1) <= 3 {
			fakemember.Problem(429, `{"code":"too_many_requests"}`)(w, r)
		} else {
			fakemember.Answer(`{}`)(w, r)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	defer cancel()
	c := newTestClient(t, endpoint)
	if err := c.Do(ctx, http.MethodPost, "/v1/defrag", nil, nil, new(json.RawMessage)); err == nil || requests.Load() != 1 {
		t.Errorf("a change = %v after %d requests; want the refusal of the first", err, requests.Load())
	}
	if err := c.Do(ctx, http.MethodGet, "/v1/locks", nil, nil, new(json.RawMessage)); err != nil {
		t.Errorf("a read = %v", err)
	}
}

func TestPasswordOfAnEndpointReachesTheProxy(t *testing.T) {
	endpoint, _ := fakemember.Start(t, func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		_ = json.NewEncoder(w).Encode(user + ":" + password)
	})
	c := newTestClient(t, strings.Replace(endpoint, "://", "://ops:a%2Fb@", 1))
	var got string
	err := c.Only(c.Endpoints[0]).Do(t.Context(), http.MethodGet, "/v1/status", nil, nil, &got)
	if err != nil || got != "ops:a/b" || c.Endpoints[0] != endpoint {
		t.Errorf("%s got %q, %v; want ops:a/b, at an endpoint without it", c.Endpoints[0], got, err)
	}
}
