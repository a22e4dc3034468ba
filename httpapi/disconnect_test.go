package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A client may disconnect while it waits to enter a double barrier. Then the barrier no longer counts it,
// and its session is closed if it was opened for this request.
func TestDisconnectRemovesTheParticipant(t *testing.T) {
	a, m := newMemberAPI(t)
	s := httptest.NewServer(a.Handler())
	defer s.Close()
	opened, err := m.Sessions.Open(t.Context(), lease.Options{TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	id := opened.Session.ID
	participants := func() int {
		g, err := m.Barriers.DoubleBarrier(t.Context(), "meet", 10, lock.Read{Linearizable: true})
		if err != nil {
			t.Fatal(err)
		}
		return g.Total
	}
	sessions := func() int {
		list, _, _, err := m.Sessions.List(t.Context(), 0, 10, lock.Read{Linearizable: true})
		if err != nil {
			t.Fatal(err)
		}
		return len(list)
	}
	for _, body := range []string{
		`{"count":2,"wait":"1h","ttl":"1h"}`, // opens a new session
		`{"count":2,"wait":"1h","session":"` + lease.FormatID(id) + `"}`,
		`{"count":2,"wait":"1h","session":"` + lease.FormatID(id) + `","id":"mine"}`,
	} {
		ctx, disconnect := context.WithCancel(t.Context())
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL+"/v1/double-barriers/meet/enter", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan error, 1)
		go func() {
			resp, err := http.DefaultClient.Do(req)
			if err == nil {
				_, _ = io.Copy(io.Discard, resp.Body)
				err = resp.Body.Close()
			}
			done <- err
		}()
		eventually(t, "the participant waits", func() bool { return participants() == 1 })
		disconnect()
		membertest.CheckError(t, "the request", <-done, context.Canceled)
		eventually(t, "the participant is removed", func() bool { return participants() == 0 })
		eventually(t, "its session is closed", func() bool { return sessions() == 1 })
	}
	// The barrier is empty, so a new participant must wait.
	wantProblem(t, do(t, a, http.MethodPost, "/v1/double-barriers/meet/enter", `{"count":2}`), http.StatusLocked, "barrier_closed")
	if _, err := m.Sessions.KeepAlive(t.Context(), id, 0); err != nil {
		t.Errorf("keepalive of the participant's session: %v", err)
	}
}
