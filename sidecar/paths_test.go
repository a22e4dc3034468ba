package sidecar

import (
	"crypto/rand"
	"net/http"
	"testing"
)

func TestPathsAreNotRedirected(t *testing.T) {
	t.Parallel()
	r, lock := startSidecar(t), "/v1/locks/"+rand.Text()
	for _, tt := range []struct {
		name, method, url string
		want              int
	}{
		{"a free lock is granted", post, r.appURL + "/" + lock + "/acquire", http.StatusOK},
		{"a taken lock is refused", post, r.appURL + "//" + lock + "/acquire", http.StatusLocked},
		{"a name keeps its slashes", post, r.appURL + "/" + lock + "//a/acquire", http.StatusBadRequest},
		{"a name keeps its dots", post, r.appURL + "/" + lock + "/../a/acquire", http.StatusBadRequest},
		{"cleaning does not lead to the API", post, r.appURL + "/." + lock + "//a/acquire", http.StatusNotFound},
		{"a probe is served", get, r.appURL + "/a/..//healthz", http.StatusOK},
		{"the status listener serves it too", get, r.statusURL + "//healthz", http.StatusOK},
		{"the status listener has no API", post, r.statusURL + lock + "//a/acquire", http.StatusNotFound},
	} {
		if got := request(t, tt.method, tt.url, ""); got.status != tt.want {
			t.Errorf("%s: %d %s; want %d", tt.name, got.status, got.text, tt.want)
		}
	}
	if got := request(t, get, r.appURL+"//app", "", "Sec-Fetch-Site", "cross-site"); got.status != http.StatusForbidden {
		t.Errorf("a web page gets %d for //app; want 403", got.status)
	}
}
