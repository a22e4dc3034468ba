package httpapi

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// Clients give up after a 401, but try another member after a 503.
func TestMemberWithoutQuorumDoesNotRejectCredentialsThatMayBeNew(t *testing.T) {
	members := membertest.Start(t, 3)
	a := newAPIOf(t, members[0], nil)
	membertest.Isolate(members[0])
	cert := certtest.NewCA(t, "billing").Cert
	for _, tt := range []struct {
		name, method, path, body, secret string
		certificate                      bool
		status                           int
		detail                           string
	}{
		{"secret", "GET", "/v1/locks/a", "", "lk_new_secret", false, 503, "the secret is not valid"},
		{"stream", "GET", wire.Path, "", "lk_new_secret", false, 503, "the secret is not valid"},
		{"status", "GET", "/v1/status", "", "lk_new_secret", false, 503, "the secret is not valid"},
		{"login", "POST", "/v1/login", `{"secret":"lk_new_secret"}`, "", false, 503, "the secret is not valid"},
		{"certificate", "GET", "/v1/locks/a", "", "", true, 503, "CN=billing"},
		{"nothing", "GET", "/v1/locks/a", "", "", false, 401, "requires an account"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			ctx := access.WithPolicy(t.Context(), access.Policy{RequireAccount: true})
			r := httptest.NewRequestWithContext(ctx, tt.method, "http://localhost"+tt.path, strings.NewReader(tt.body))
			if tt.secret != "" {
				r.Header.Set("Authorization", "Bearer "+tt.secret)
			}
			if tt.certificate {
				r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}, VerifiedChains: [][]*x509.Certificate{{cert}}}
			}
			rec := httptest.NewRecorder()
			a.Handler().ServeHTTP(rec, r)
			if rec.Code != tt.status || !strings.Contains(rec.Body.String(), tt.detail) {
				t.Errorf("the response is %d %s; want %d and %q", rec.Code, rec.Body, tt.status, tt.detail)
			}
			if rec.Code == http.StatusServiceUnavailable {
				wantProblem(t, rec, tt.status, wire.CodeUnavailable)
			}
		})
	}
}

// The tree of a member that has just started may have a secret that was replaced long ago.
func TestClientIsIdentifiedAfterTheMemberHasCaughtUp(t *testing.T) {
	missed := make(chan func(), 1) // a change that the member sees while the next request waits
	s, _ := newAccountServer(t, func(cfg *Config) {
		cfg.WaitCaughtUp = func(context.Context) error {
			select {
			case change := <-missed:
				change()
			default:
			}
			return nil
		}
	})
	secret := s.newAccount("ops", `{"role":"admin"}`)
	missed <- func() { s.send("admin", "POST", "/v1/accounts/ops/secrets", `{"grace":"0s"}`) }
	status, r := s.send(secret, "GET", "/v1/locks/a", "")
	if status != http.StatusUnauthorized || !strings.Contains(fmt.Sprint(r["detail"]), "the secret") {
		t.Errorf("a request with the replaced secret: %d %v; want 401", status, r)
	}
}
