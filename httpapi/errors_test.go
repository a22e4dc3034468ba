package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/lock/stored"
)

// Every error of the table gets its status and code, even if it is wrapped.
func TestEveryErrorHasItsStatusAndCode(t *testing.T) {
	for _, p := range problems {
		t.Run(fmt.Sprintf("%s %v", p.code, p.err), func(t *testing.T) {
			b := newFixture()
			b.locks.fail = fmt.Errorf("lock %q: %w", "a", fmt.Errorf("again: %w", p.err))
			method, path, body := http.MethodPost, "/v1/locks/a/acquire", ""
			switch p.err { // errors that only some routes return
			case errInput:
				b.locks.fail = fmt.Errorf("wrapped: %w", badInput("owner", "is bad", "fix it"))
			case lock.ErrStaleToken:
				path, body = "/v1/fences/a/check", `{"token":1}`
			case barrier.ErrClosed:
				path = "/v1/barriers/a/wait"
			case barrier.ErrCountMismatch, barrier.ErrNotABarrier, barrier.ErrTooManyParticipants:
				path, body = "/v1/double-barriers/a/enter", `{"count":2}`
			case data.ErrNotHolder, data.ErrVersionMismatch, data.ErrNotFound, data.ErrNotAValue, data.ErrTooLong:
				method, path = http.MethodDelete, "/v1/data/a"
			case lock.ErrNoTicket:
				method, path = http.MethodDelete, "/v1/tickets/t"
			case stream.ErrNotWebSocket:
				method, path = http.MethodGet, wire.Path // without an upgrade header, the route returns this error itself
			case quorum.ErrNoMember, quorum.ErrLosesQuorum, quorum.ErrMemberExists, quorum.ErrLearnerExists,
				quorum.ErrLearnerBehind, quorum.ErrNotLearner, quorum.ErrCannotLead, quorum.ErrUnknown, quorum.ErrDropped:
				method, path = http.MethodDelete, "/v1/members/m2"
			case quorum.ErrDefragRunning, quorum.ErrSnapshotRunning:
				path = "/v1/defrag"
			case election.ErrNoCandidate:
				return // see TestElections
			case errUnknownRoute, errWrongMethod:
				return // see TestUnknownRoutes
			case access.ErrUnauthenticated, access.ErrNoAccount:
				return // see TestEachRouteRefusesClientsWithoutTheRight
			case access.ErrAccountChanged:
				return // see the tests of conditional changes
			case access.ErrIssuerUnavailable:
				return // see TestJWTs
			case stored.ErrInUse:
				return // see TestOperatorListsDeletesAndPrunesItsStoredNames
			case errStatusOnly:
				return // see TestStatusListenerServesOnlyProbesAndMetrics
			}
			b.barriers.fail, b.values.fail, b.members.fail, b.maintenance.fail = b.locks.fail, b.locks.fail, b.locks.fail, b.locks.fail
			rec := do(t, b.start(t), method, path, body)
			m := wantProblem(t, rec, p.status, p.code)
			if m["title"] != p.title || m["detail"] == "" {
				t.Errorf("problem = %v; want title %q and a detail", m, p.title)
			}
			if got, want := rec.Header().Get("Retry-After") != "", p.retry; got != want {
				t.Errorf("has Retry-After: %v; want %v", got, want)
			}
			if rec.Header().Get("Lockkeeper-Revision") != "99" || m["revision"] != 99.0 {
				t.Errorf("revision = %v; want 99, that of the member", m["revision"])
			}
		})
	}
}

func TestWrappedErrorsFindTheirProblem(t *testing.T) {
	for _, p := range problems {
		got := problemOf(fmt.Errorf("wrapped: %w", p.err))
		if got.code != p.code || got.status != p.status {
			t.Errorf("problemOf(%v) = %d %s; want %d %s", p.err, got.status, got.code, p.status, p.code)
		}
	}
	for err, want := range map[error]string{
		&lease.InputError{Field: "ttl"}:                           "bad_request",
		&lease.LostError{ID: 7, Cause: lease.Expired}:             "session_lost",
		&lock.HeldError{Name: "a"}:                                "lock_held",
		&lock.HoldLostError{Name: "a", Cause: "forced"}:           "hold_lost",
		&lock.StaleTokenError{Fence: "a"}:                         "stale_token",
		errors.Join(store.ErrUncertain, context.DeadlineExceeded): "uncertain",
		znode.ErrNoNode: "internal",
	} {
		if got := problemOf(fmt.Errorf("wrapped: %w", err)).code; got != want {
			t.Errorf("problemOf(%T) = %s; want %s", err, got, want)
		}
	}
}

func TestEveryRouteIsDocumented(t *testing.T) {
	text, err := os.ReadFile("../docs/reference/http-api-reference.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range routes() {
		if !strings.Contains(string(text), "`"+r.method+" "+r.pattern+"`") {
			t.Errorf("docs/reference/http-api-reference.md does not describe %s %s", r.method, r.pattern)
		}
	}
}

func TestErrorsHaveDetails(t *testing.T) {
	holder := lock.Contender{Token: 9, Session: 7, State: lock.Held, Owner: "ann", Since: noon, Protocol: "zookeeper"}
	tests := []struct {
		name string
		err  error
		path string // after the method, unless that is POST
		want map[string]any
	}{
		{"lock held", &lock.HeldError{Name: "a", Holder: holder, Position: 3, Revision: 55}, "/v1/locks/a/acquire", map[string]any{
			"name": "a", "position": 3.0, "ahead": 3.0, "revision": 55.0,
			"holder": map[string]any{
				"token": 9.0, "session": "0000000000000007", "state": "held", "position": 0.0, "owner": "ann", "protocol": "zookeeper",
				"since": "2026-03-04T12:00:00.0000005Z",
			},
		}},
		{"lock just released", &lock.HeldError{Name: "a", Revision: 55}, "/v1/locks/a/acquire", map[string]any{"name": "a", "position": 0.0, "revision": 55.0}},
		{"session lost", &lease.LostError{ID: 7, Cause: lease.Expired}, "/v1/locks/a/acquire", map[string]any{"session": "0000000000000007", "cause": "expired", "revision": 99.0}},
		{"hold lost", &lock.HoldLostError{Name: "a", Token: 9, Cause: "forced", Reason: "stuck"}, "/v1/locks/a/acquire", map[string]any{"name": "a", "token": 9.0, "cause": "forced", "reason": "stuck", "revision": 99.0}},
		{"stale token", &lock.StaleTokenError{Fence: "f", Token: 3, Highest: 8}, "/v1/fences/f/check?token=3", map[string]any{"name": "f", "token": 3.0, "highest": 8.0, "revision": 99.0}},
		{"quorum would be lost", &quorum.QuorumError{Change: "removing m2", Voters: 2, Need: 2, Answering: []string{"m1"}, Silent: []string{"m3"}}, "DELETE /v1/members/m2", map[string]any{
			"voters": 2.0, "need": 2.0, "answering": []any{"m1"}, "silent": []any{"m3"}, "revision": 99.0,
			"fix": "restart the members that do not answer, or add a member before you remove one; to continue anyway, set force",
		}},
		{"invalid input", badInput("owner", "is bad", "fix it"), "/v1/locks/a/acquire", map[string]any{"field": "owner", "fix": "fix it", "revision": 99.0}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := newFixture()
			b.locks.fail = fmt.Errorf("acquire: %w", tt.err)
			if tt.name == "stale token" {
				b.Locks = staleFence{b.locks}
			}
			b.members.fail = b.locks.fail
			method, path, ok := strings.Cut(tt.path, " ")
			if !ok {
				method, path = http.MethodPost, tt.path
			}
			m := decodeJSON(t, do(t, b.start(t), method, path, ""))
			for _, key := range []string{"type", "title", "status", "code", "detail"} {
				delete(m, key)
			}
			if diff := cmp.Diff(tt.want, m); diff != "" {
				t.Errorf("fields (-want +got):\n%s", diff)
			}
		})
	}
}

// A staleFence fails checks with the error of its fakeLocks.
type staleFence struct{ *fakeLocks }

func (f staleFence) CheckFence(context.Context, string, lock.Token) (lock.Fence, error) {
	return lock.Fence{}, f.fail
}

// The text of an internal error is logged, but not sent to the client.
func TestInternalErrorsAreHidden(t *testing.T) {
	b := newFixture()
	b.locks.fail = errors.New("secret in /var/lib")
	rec := do(t, b.start(t), http.MethodPost, "/v1/locks/a/acquire", "")
	wantProblem(t, rec, http.StatusInternalServerError, "internal")
	if strings.Contains(rec.Body.String(), "secret") {
		t.Errorf("response %s contains the internal error", rec.Body)
	}
}

func TestPanicFailsOnlyItsRequest(t *testing.T) {
	b := newFixture()
	b.locks.acquire = func(context.Context, lock.Request, time.Duration) (lock.Hold, error) { panic("oops") }
	a := b.start(t)
	rec := do(t, a, http.MethodPost, "/v1/locks/a/acquire", "")
	wantProblem(t, rec, http.StatusInternalServerError, "internal")
	if n := a.inFlight.Load(); n != 0 {
		t.Errorf("%d requests in flight after a panic; want 0", n)
	}
	if rec := do(t, a, http.MethodGet, "/v1/locks/a", ""); rec.Code != http.StatusOK {
		t.Errorf("next request = %d; want 200", rec.Code)
	}
}

func TestNewReportsMissingConfig(t *testing.T) {
	_, err := New(Config{Limits: Limits{MaxInFlight: -1, ReadTimeout: time.Second}})
	for _, want := range []string{
		"Sessions", "Locks", "Barriers", "Values", "Elections", "Fences", "Names", "Subscribe", "Health", "MaxInFlight", "ReadTimeout",
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("New: %v; want it to mention %s", err, want)
		}
	}
}

func TestEveryFieldHasItsOwnBit(t *testing.T) {
	for _, f := range fieldTable {
		if got := fields(f.name).names(false); len(got) != 1 {
			t.Errorf("the set of %s has the fields %q; want only that field", f.name, got)
		}
	}
}
