package httpapi

import (
	"fmt"
	"net/http"
	"testing"
)

// holdQuery returns the query that names the hold or waiter of a response.
func holdQuery(hold map[string]any) string {
	return fmt.Sprintf("?session=%s&token=%.0f", hold["session"], hold["token"])
}

// Two threads share a session. A keepalive of one must not report the hold of the other.
func TestKeepAliveReportsTheHoldOfItsToken(t *testing.T) {
	a, _ := newMemberAPI(t)
	for _, tt := range []struct{ kind, option, release string }{
		{"locks", "deadlock=report", "release"},
		{"elections", "deadlock=report", "resign"},
		{"semaphores", "limit=1", "release"},
	} {
		t.Run(tt.kind, func(t *testing.T) {
			post := func(action string, status int) map[string]any {
				t.Helper()
				return wantFields(t, do(t, a, http.MethodPost, "/v1/"+tt.kind+"/of-"+tt.kind+"/"+action, ""), status, nil)
			}
			session := wantFields(t, do(t, a, http.MethodPost, "/v1/sessions?ttl=10m", ""), http.StatusOK, nil)["session"]
			enqueue := fmt.Sprintf("enqueue?session=%s&%s", session, tt.option)
			first, second := post(enqueue, http.StatusOK), post(enqueue, http.StatusAccepted)
			post("keepalive"+holdQuery(first), http.StatusOK)
			post("keepalive"+holdQuery(second), http.StatusAccepted)

			post(fmt.Sprintf("%s?force=true&reason=stuck&token=%.0f", tt.release, first["token"]), http.StatusOK)
			wantFields(t, do(t, a, http.MethodGet, fmt.Sprintf("/v1/tickets/%s?wait=2m", second["ticket"]), ""), http.StatusOK, nil)
			if lost := post("keepalive"+holdQuery(first), http.StatusGone); lost["code"] != "hold_lost" || lost["reason"] != "stuck" {
				t.Errorf("the keepalive of the lost hold returns %v; want hold_lost with the reason", lost)
			}
			post("keepalive"+holdQuery(second), http.StatusOK)

			post(tt.release+holdQuery(second), http.StatusOK)
			post(enqueue, http.StatusOK)
			post("keepalive"+holdQuery(second), http.StatusConflict)
			post(fmt.Sprintf("keepalive?session=%s", session), http.StatusOK)
		})
	}
}

// A hand-over gives the waiters new tokens, which they do not know yet.
func TestKeepAliveFollowsAHandOver(t *testing.T) {
	a, _ := newMemberAPI(t)
	post := func(action string, status int) map[string]any {
		t.Helper()
		return wantFields(t, do(t, a, http.MethodPost, "/v1/elections/e/"+action, ""), status, nil)
	}
	session := wantFields(t, do(t, a, http.MethodPost, "/v1/sessions?ttl=10m", ""), http.StatusOK, nil)["session"]
	enqueue := fmt.Sprintf("enqueue?session=%s&deadlock=report", session)
	leader, waiter, successor := post(enqueue, http.StatusOK), post(enqueue, http.StatusAccepted), post(enqueue, http.StatusAccepted)
	term := post(fmt.Sprintf("handover%s&candidate=%.0f", holdQuery(leader), successor["token"]), http.StatusOK)

	post("keepalive"+holdQuery(leader), http.StatusConflict)
	post("keepalive"+holdQuery(waiter), http.StatusAccepted)
	if got := post("keepalive"+holdQuery(successor), http.StatusOK); got["token"] != term["token"] {
		t.Errorf("the successor's keepalive returns %v; want the token of %v", got, term)
	}
}
