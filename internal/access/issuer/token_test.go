package issuer

import (
	"encoding/json"
	"net/http"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/test/kit/issuertest"
)

func TestTokenIsNotSentAlongRedirects(t *testing.T) {
	t.Parallel()
	s := issuertest.Start(t)
	var mu sync.Mutex
	got := map[string]string{}
	s.Instead(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		got[r.URL.Path] = r.Header.Get("Authorization")
		switch r.URL.Path {
		case "/.well-known/openid-configuration", "/keys":
			http.Redirect(w, r, "/moved"+r.URL.Path, http.StatusFound)
		default:
			_ = json.NewEncoder(w).Encode(map[string]string{"issuer": s.URL, "jwks_uri": s.URL + "/keys"})
		}
	})
	i := start(t, s, func(i *Issuer) { i.cfg.Token = func() (string, error) { return "abc", nil } })
	_, _ = i.Verify(t.Context(), s.Sign(t, nil)) // waits for a fetch, which finds no keys
	mu.Lock()
	defer mu.Unlock()
	want := map[string]string{
		"/.well-known/openid-configuration": "Bearer abc", "/moved/.well-known/openid-configuration": "",
		"/keys": "Bearer abc", "/moved/keys": "", kubernetesKeysPath: "Bearer abc",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the header Authorization by path (-want +got):\n%s", diff)
	}
}
