//go:build linux

package clustertest

import (
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

// CreateCertificates creates the members' certificates, and makes their listeners require TLS and an account. It
// returns the directory with the certificates.
func (c *Cluster) CreateCertificates(tb testing.TB) string {
	tb.Helper()
	dir := tb.TempDir()
	args := []string{"cert", "create", dir}
	for _, m := range c.Members {
		host, _, _ := net.SplitHostPort(m.HTTP)
		if m.Host != "" {
			host += "," + m.Host
		}
		args = append(args, "--member", m.Name+"="+host)
		m.https = true
	}
	c.MustRun(tb, args...)
	c.Admin.CA = filepath.Join(dir, "http-ca.crt")
	c.useFiles(tb)
	return dir
}

// CreateAdmin creates the account that the cluster's own requests, commands and clients use.
func (c *Cluster) CreateAdmin(tb testing.TB) {
	tb.Helper()
	var result Result
	EventuallyEvery(tb, statusInterval, WaitTimeout, "the account is created", func() bool { // all members must have registered
		result = c.Run(tb, "account", "create", "admin", "--role", "admin", "--endpoints", memberhttp.SocketPrefix+filepath.Join(c.Members[0].DataDir, "admin.sock"))
		return result.Code == 0
	})
	c.Admin.Secret = filepath.Join(tb.TempDir(), "secret")
	if err := os.WriteFile(c.Admin.Secret, []byte(result.Out), 0o600); err != nil {
		tb.Fatal(err)
	}
	c.useFiles(tb)
}

// useFiles makes the cluster's requests use the files in c.Admin.
func (c *Cluster) useFiles(tb testing.TB) {
	tb.Helper()
	var err error
	if c.http, err = memberhttp.NewClient(&http.Transport{DialContext: c.dial, DisableKeepAlives: true}, c.Endpoints(), c.Admin); err != nil {
		tb.Fatal(err)
	}
	shared := *c.http
	c.adminHTTP, c.http.Timeout = &shared, statusTimeout
}

// Roots returns the authority of a protected cluster's client-facing certificates.
func (c *Cluster) Roots(tb testing.TB) *x509.CertPool {
	tb.Helper()
	text, err := os.ReadFile(c.Admin.CA)
	if err != nil {
		tb.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	return roots
}
