//go:build linux

package operations

import (
	"crypto/tls"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func TestMembersPortsRespondOnlyToAMembersCertificate(t *testing.T) {
	t.Parallel()
	own, foreign := t.TempDir(), t.TempDir()
	for _, dir := range []string{own, foreign} {
		clustertest.NewCluster().MustRun(t, "cert", "create", dir, "--member", "m1=127.0.0.1", "--client", "billing")
	}
	m := clustertest.Start(t, 1, clustertest.Options{Certs: own}).Members[0]
	for _, row := range []struct {
		name, files string
		accepted    bool
	}{
		{"a member's certificate", filepath.Join(own, "m1", "member"), true},
		{"an account's certificate", filepath.Join(own, "billing", "client"), false},
		{"the certificate of the HTTP API", filepath.Join(own, "m1", "http"), false},
		{"a member's certificate of another CA", filepath.Join(foreign, "m1", "member"), false},
	} {
		files := quorum.TLS{CertFile: row.files + ".crt", KeyFile: row.files + ".key", CAFile: filepath.Join(own, "m1", "members-ca.crt")}
		conf, err := files.ClientConfig()
		if err != nil {
			t.Fatal(err)
		}
		// By default, Go sends no certificate whose CA the server does not name.
		conf.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &conf.Certificates[0], nil }
		for address, http2 := range map[string]bool{m.Peer: false, m.Client: true} {
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+address+"/version", nil)
			resp, err := (&http.Transport{TLSClientConfig: conf.Clone(), ForceAttemptHTTP2: http2, DisableKeepAlives: true}).RoundTrip(req)
			if err == nil {
				resp.Body.Close()
			}
			if (err == nil) != row.accepted {
				t.Errorf("%s at %s: error %v; want a response: %t", row.name, address, err, row.accepted)
			}
		}
	}
}
