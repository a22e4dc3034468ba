//go:build unix

package server_test

import (
	"context"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/issuertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The member starts without its issuer, and accepts the JWTs when the issuer answers.
func TestMemberAcceptsJWTsOfItsIssuer(t *testing.T) {
	t.Parallel()
	issuer := issuertest.Start(t)
	var token atomic.Value
	issuer.Instead(func(w http.ResponseWriter, r *http.Request) {
		token.Store(r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusUnauthorized)
	})
	cfg := memberConfig(t, "m1")
	cfg.DataDir, cfg.RequireAccount = shortDir(t), true
	cfg.OIDC = server.OIDC{Issuer: issuer.URL, Audience: "lockkeeper", CAFile: filepath.Join(t.TempDir(), "ca.crt")}
	if err := server.Run(t.Context(), cfg, nil); err == nil || !strings.HasPrefix(err.Error(), "--oidc-ca-file: ") {
		t.Fatalf("Run without the CA file = %v", err)
	}
	certtest.Write(t, cfg.OIDC.CAFile, issuer.CA())
	cfg.OIDC.TokenFile = filepath.Join(t.TempDir(), "eyJ-a-token")
	if err := server.Run(t.Context(), cfg, nil); err == nil || !strings.HasPrefix(err.Error(), "--oidc-token-file: ") || strings.Contains(err.Error(), "eyJ") {
		t.Fatalf("Run without the token file = %v; want the flag, but not its value", err)
	}
	certtest.Write(t, cfg.OIDC.TokenFile, []byte("first\n"))
	runMember(t, cfg)
	quorumtest.Eventually(t, "the member sends its token", func() bool { return token.Load() == "Bearer first" })
	certtest.Write(t, cfg.OIDC.TokenFile, []byte("second\n"))
	quorumtest.Eventually(t, "the member sends the new token", func() bool { return token.Load() == "Bearer second" })
	quorumtest.Eventually(t, "the member is ready", func() bool { return readiness(cfg) == "ready" })

	admin := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", filepath.Join(cfg.DataDir, "admin.sock"))
	}}}
	send := func(client *http.Client, method, path, jwt, body string) (int, string) {
		t.Helper()
		r := httpcall.Request{Method: method, URL: "http://" + cfg.HTTPListen + path, Body: body, Header: httpcall.Bearer(jwt), Via: client.Do}
		resp := httpcall.MustSend(t, r)
		return resp.StatusCode, string(resp.Body)
	}
	if status, text := send(admin, "PUT", "/v1/accounts/billing", "", `{"role":"user","names":["orders"],"claims":["sub=system:serviceaccount:billing:worker"]}`); status != http.StatusOK {
		t.Fatalf("create the account: %d %s", status, text)
	}
	jwt := issuer.Sign(t, map[string]any{"sub": "system:serviceaccount:billing:worker"})
	if status, text := send(http.DefaultClient, "GET", "/v1/whoami", jwt, ""); status != http.StatusServiceUnavailable || !strings.Contains(text, issuer.URL) {
		t.Errorf("before the issuer answers: %d %s; want 503 with its URL", status, text)
	}
	hasNotice := func(want string) bool {
		_, text := send(admin, "GET", "/v1/notices", "", "")
		return regexp.MustCompile(`"kind":"issuer_failed"[^{]*` + want).MatchString(text)
	}
	quorumtest.Eventually(t, "a notice reports the issuer", func() bool { return hasNotice("401 Unauthorized.* It accepts no JWT") })
	issuer.Instead(nil)
	var status int
	var text string
	quorumtest.Eventually(t, "the member has the keys of the issuer", func() bool {
		status, text = send(http.DefaultClient, "GET", "/v1/whoami", jwt, "")
		return status != http.StatusServiceUnavailable
	})
	if status != http.StatusOK || !strings.Contains(text, `"proof":"jwt"`) {
		t.Errorf("when the issuer answers: %d %s", status, text)
	}
	quorumtest.Eventually(t, "the notice ends", func() bool { return hasNotice(`"ended"`) })
}
