//go:build linux || darwin

package runner

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestProbesAreNotRedirected(t *testing.T) {
	for path, want := range map[string]int{"//healthz": 200, "//readyz": 503, "/v1//locks": 404} {
		got := httptest.NewRecorder()
		new(status).routes(&Config{}).ServeHTTP(got, httptest.NewRequest(http.MethodGet, path, nil))
		if got.Code != want {
			t.Errorf("GET %s = %d; want %d", path, got.Code, want)
		}
	}
}
