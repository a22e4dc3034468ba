package httpapi

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/lockkeeper/lockkeeper/lease"
)

func TestEmptyJSONIsNoBody(t *testing.T) {
	a, _ := newMemberAPI(t)
	for _, body := range []string{"{}", "[]", "null", " { }\n", "[\n]", "null\r\n"} {
		send := func(method, path string, want map[string]any) map[string]any {
			t.Helper()
			return wantFields(t, do(t, a, method, path, body), http.StatusOK, want)
		}
		hold := send(http.MethodPost, "/v1/locks/a/acquire?ttl=10m", map[string]any{"ttl": "10m0s"})
		send(http.MethodPost, "/v1/locks/a/keepalive"+holdQuery(hold), map[string]any{"state": "held"})
		other := send(http.MethodPost, fmt.Sprintf("/v1/locks/b/acquire?session=%s", hold["session"]), map[string]any{"state": "held"})
		send(http.MethodPost, "/v1/locks/b/release"+holdQuery(other), map[string]any{"state": "released"})
		send(http.MethodPost, fmt.Sprintf("/v1/sessions/%s/keepalive", hold["session"]), nil)
		send(http.MethodPost, "/v1/locks/a/release"+holdQuery(hold), map[string]any{"state": "released"})
		hold = send(http.MethodPost, "/v1/locks/a/acquire?ttl=10m", nil)
		send(http.MethodDelete, fmt.Sprintf("/v1/tickets/%s", hold["ticket"]), map[string]any{"state": "released"})
	}
}

func TestEmptyJSONOpensASessionWithTheDefaultTTL(t *testing.T) {
	a, _ := newMemberAPI(t)
	for _, tt := range []struct{ path, body string }{
		{"locks/a/acquire?wait=1s", "{}"},
		{"locks/b/acquire", "null"},
		{"locks/c/enqueue", "[]"},
		{"elections/e/campaign", "null"},
		{"semaphores/s/acquire?limit=1", "[]"},
		{"double-barriers/d/enter?count=1", "{}"},
	} {
		want := map[string]any{"one_shot": true, "ttl": lease.DefaultTTL.String()}
		wantFields(t, do(t, a, http.MethodPost, "/v1/"+tt.path, tt.body), http.StatusOK, want)
	}
}

func TestNullMeansAbsentInFieldsThatOnlyDescribe(t *testing.T) {
	t.Parallel()
	a, _ := newMemberAPI(t)
	const acquire = `{"reason":null,"labels":null,"metadata":null}`
	hold := wantFields(t, do(t, a, http.MethodPost, "/v1/locks/a/acquire", acquire), http.StatusOK, map[string]any{"state": "held"})
	release := fmt.Sprintf(`{"session":%q,"reason":null}`, hold["session"])
	wantFields(t, do(t, a, http.MethodPost, "/v1/locks/a/release", release), http.StatusOK, map[string]any{"state": "released"})
}
