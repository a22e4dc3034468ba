package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/store"
)

// Until a member has caught up with the quorum, it serves only the routes that do not need the tree.
func TestReadsFailUntilTheMemberHasCaughtUp(t *testing.T) {
	b := newFixture()
	b.WaitCaughtUp = func(context.Context) error { return errors.Join(store.ErrUnavailable, errors.New("not caught up")) }
	a := b.start(t)
	for _, path := range []string{"/v1/locks/a", "/v1/locks", "/v1/sessions", "/v1/fences/a", "/v1/elections/a", "/v1/data/a", "/v1/events", "/v1/stream"} {
		wantProblem(t, do(t, a, http.MethodGet, path, ""), http.StatusServiceUnavailable, "unavailable")
	}
	wantProblem(t, do(t, a, http.MethodPost, "/v1/locks/a/release", `{"session":"0000000000000007"}`), http.StatusServiceUnavailable, "unavailable")
	for _, path := range []string{"/healthz", "/readyz", "/metrics", "/v1/status", "/v1/members"} {
		if rec := do(t, a, http.MethodGet, path, ""); rec.Code != http.StatusOK || strings.Contains(rec.Body.String(), "not caught up") {
			t.Errorf("%s = %d %s; want 200", path, rec.Code, rec.Body)
		}
	}
}

func TestReadiness(t *testing.T) {
	tests := []struct {
		name   string
		health Health
		status int
		want   string
	}{
		{"just started", Health{}, 503, `"status":"unavailable","reason":"no_quorum"`},
		{"stalled", Health{Stalled: true, Member: "m1"}, 503, `"status":"unavailable","reason":"stalled"`},
		{"no quorum", Health{CaughtUp: true, Revision: 5}, 503, `"reason":"no_quorum"`},
		{"silent leader", Health{Quorum: true, CaughtUp: true, LeaderUnreachable: true}, 503, `"status":"unavailable","reason":"leader_unreachable"`},
		{"not caught up", Health{Quorum: true, Lag: 900, Revision: 5}, 503, `"reason":"not_caught_up"`},
		{"old cluster", Health{Quorum: true, Obstacle: "upgrade m2"}, 503, `"fix":"upgrade m2"`},
		{"its reason", Health{Quorum: true, Obstacle: "upgrade m2"}, 503, `"reason":"old_cluster"`},
		{"disk full", Health{Quorum: true, CaughtUp: true, StorageFull: true}, 200, `"status":"degraded","reason":"storage_full"`},
		{"slow disk", Health{Quorum: true, CaughtUp: true, SlowDisk: true}, 200, `"status":"degraded","reason":"slow_disk"`},
		{"healthy", Health{Quorum: true, CaughtUp: true}, 200, `"status":"ready","quorum":true`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := newFixture()
			b.Health = func() Health { return tt.health }
			a := b.start(t)
			rec := do(t, a, http.MethodGet, "/readyz", "")
			if rec.Code != tt.status || !strings.Contains(rec.Body.String(), tt.want) {
				t.Errorf("readyz = %d %s; want %d with %s", rec.Code, rec.Body, tt.status, tt.want)
			}
			if rec := do(t, a, http.MethodGet, "/healthz", ""); rec.Code != http.StatusOK {
				t.Errorf("healthz = %d; want 200, because the process is alive", rec.Code)
			}
		})
	}
}
