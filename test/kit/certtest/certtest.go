// Package certtest creates CAs and certificates for tests.
package certtest

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"testing"
	"time"
)

// A CA signs certificates.
type CA struct {
	Cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewCA returns a CA that has signed its own certificate. Each tweak may change its template.
func NewCA(tb testing.TB, name string, tweaks ...func(*x509.Certificate)) *CA {
	tb.Helper()
	return (*CA)(nil).NewCA(tb, name, tweaks...)
}

// NewCA returns an intermediate CA that ca has signed. Each tweak may change its template.
func (ca *CA) NewCA(tb testing.TB, name string, tweaks ...func(*x509.Certificate)) *CA {
	tb.Helper()
	template := newTemplate(tb, name)
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	for _, tweak := range tweaks {
		tweak(template)
	}
	next := &CA{Cert: template, key: newKey(tb)}
	signer := cmp.Or(ca, next)
	next.Cert = sign(tb, template, signer.Cert, &next.key.PublicKey, signer.key)
	return next
}

// PEM returns the CA's certificate.
func (ca *CA) PEM() []byte { return encode("CERTIFICATE", ca.Cert.Raw) }

// Issue returns a certificate and its key in PEM format. The certificate is valid for a year, for servers on loopback
// addresses and for clients. Each tweak may change its template.
func (ca *CA) Issue(tb testing.TB, name string, tweaks ...func(*x509.Certificate)) (cert, key []byte) {
	tb.Helper()
	template := newTemplate(tb, name)
	template.DNSNames, template.IPAddresses = []string{"localhost"}, []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback}
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	for _, tweak := range tweaks {
		tweak(template)
	}
	private := newKey(tb)
	der, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		tb.Fatal(err)
	}
	return encode("CERTIFICATE", sign(tb, template, ca.Cert, &private.PublicKey, ca.key).Raw), encode("PRIVATE KEY", der)
}

// Write writes a file that only its owner can read.
func Write(tb testing.TB, file string, content []byte) {
	tb.Helper()
	if err := os.WriteFile(file, content, 0o600); err != nil {
		tb.Fatal(err)
	}
}

func newTemplate(tb testing.TB, name string) *x509.Certificate {
	tb.Helper()
	serial, err := rand.Int(rand.Reader, big.NewInt(1<<62))
	if err != nil {
		tb.Fatal(err)
	}
	return &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
	}
}

func newKey(tb testing.TB) *ecdsa.PrivateKey {
	tb.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		tb.Fatal(err)
	}
	return key
}

func sign(tb testing.TB, template, parent *x509.Certificate, public *ecdsa.PublicKey, key *ecdsa.PrivateKey) *x509.Certificate {
	tb.Helper()
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
	if err != nil {
		tb.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		tb.Fatal(err)
	}
	return cert
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
