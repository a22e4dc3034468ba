package memberhttp_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
)

// startTLS starts a server with a certificate for 127.0.0.1. It returns the name of the client's certificate, or "none".
func startTLS(t *testing.T, ca, clientCA *certtest.CA, tweaks ...func(*x509.Certificate)) string {
	t.Helper()
	cert, key := ca.Issue(t, "server", tweaks...)
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := "none"
		if certs := r.TLS.PeerCertificates; len(certs) > 0 {
			name = certs[0].Subject.CommonName
		}
		_, _ = w.Write([]byte(name))
	}))
	srv.Config.ErrorLog = discardLog
	srv.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: x509.NewCertPool(), ClientAuth: tls.VerifyClientCertIfGiven}
	srv.TLS.ClientCAs.AddCert(clientCA.Cert)
	srv.StartTLS()
	t.Cleanup(srv.Close)
	return srv.URL
}

// writeFiles writes the certificate of ca as CA file, and a client's certificate that clientCA has signed.
func writeFiles(t *testing.T, files memberhttp.Files, ca, clientCA *certtest.CA, client string, tweaks ...func(*x509.Certificate)) {
	t.Helper()
	cert, key := clientCA.Issue(t, client, tweaks...)
	certtest.Write(t, files.CA, ca.PEM())
	certtest.Write(t, files.Cert, cert)
	certtest.Write(t, files.Key, key)
}

func tlsFiles(t *testing.T) memberhttp.Files {
	dir := t.TempDir()
	return memberhttp.Files{CA: filepath.Join(dir, "ca.crt"), Cert: filepath.Join(dir, "client.crt"), Key: filepath.Join(dir, "client.key")}
}

func TestChangedCertificatesApplyToNewConnections(t *testing.T) {
	ca, other := certtest.NewCA(t, "ca"), certtest.NewCA(t, "other")
	files := tlsFiles(t)
	writeFiles(t, files, ca, ca, "first")
	client := newClient(t, files)
	defer client.CloseIdleConnections()
	url := startTLS(t, ca, ca)
	if got, err := get(t, client, url); got != "first" {
		t.Fatalf("the client's certificate is %q, %v; want first", got, err)
	}
	writeFiles(t, files, ca, ca, "second")
	if got, err := get(t, client, url); got != "second" {
		t.Errorf("after a change, the client's certificate is %q, %v; want second", got, err)
	}
	certtest.Write(t, files.Key, []byte("half writ")) // the previous files must remain in use
	if got, err := get(t, client, url); got != "second" {
		t.Errorf("with a damaged key, the client's certificate is %q, %v; want second", got, err)
	}
	writeFiles(t, files, other, other, "third")
	if got, err := get(t, client, startTLS(t, other, other)); got != "third" {
		t.Errorf("after a change of the CA, the client's certificate is %q, %v; want third", got, err)
	}
	if _, err := get(t, client, url); err == nil {
		t.Error("the client accepts a certificate of the CA that was removed")
	}
}

// PowerShell saves files in UTF-16.
func TestCertificateFilesInUTF16(t *testing.T) {
	ca, clientCA := certtest.NewCA(t, "members"), certtest.NewCA(t, "clients")
	files := tlsFiles(t)
	writeFiles(t, files, ca, clientCA, "billing")
	for _, file := range []string{files.CA, files.Cert, files.Key} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var wide []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + string(text))) {
			wide = append(wide, byte(unit), byte(unit>>8))
		}
		certtest.Write(t, file, wide)
	}
	url := startTLS(t, ca, clientCA)
	client := newClient(t, files, url)
	defer client.CloseIdleConnections()
	if _, err := get(t, client, url); err != nil {
		t.Error(err)
	}
}

func TestCertificateErrorsSayWhatToDo(t *testing.T) {
	ca, other := certtest.NewCA(t, "ca"), certtest.NewCA(t, "other")
	expired := func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }
	future := func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Hour) }
	renamed := func(c *x509.Certificate) {
		c.DNSNames, c.IPAddresses = []string{"m1.example.com"}, []net.IP{net.IPv4(192, 0, 2, 1)}
	}
	for name, tt := range map[string]struct {
		server, client *certtest.CA
		tweakServer    func(*x509.Certificate)
		tweakClient    func(*x509.Certificate)
		noCA           bool
		want           string
	}{
		"unknown CA":                 {server: other, client: ca, want: "is not signed by an authority in"},
		"no CA file":                 {server: ca, client: ca, noCA: true, want: "(--ca-file, or WithCA in the SDK)"},
		"expired":                    {server: ca, client: ca, tweakServer: expired, want: "renew it, or correct this machine's clock"},
		"not valid yet":              {server: ca, client: ca, tweakServer: future, want: "is not valid before"},
		"another name":               {server: ca, client: ca, tweakServer: renamed, want: "is for m1.example.com, 192.0.2.1, not for 127.0.0.1; use a name of the certificate"},
		"unknown CA of the client":   {server: ca, client: other, want: "--http-ca-file"},
		"expired client certificate": {server: ca, client: ca, tweakClient: expired, want: "renew the certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			files := tlsFiles(t)
			keep := func(*x509.Certificate) {}
			if tt.tweakServer == nil {
				tt.tweakServer = keep
			}
			if tt.tweakClient == nil {
				tt.tweakClient = keep
			}
			writeFiles(t, files, ca, tt.client, "client", tt.tweakClient)
			if tt.noCA {
				files.CA = ""
			}
			client := newClient(t, files)
			defer client.CloseIdleConnections()
			_, err := get(t, client, startTLS(t, tt.server, ca, tt.tweakServer))
			if problem, ok := errors.AsType[*memberhttp.Error](err); !ok || !strings.Contains(problem.Error(), tt.want) {
				t.Errorf("the error is %v; want %q", err, tt.want)
			}
		})
	}
}
