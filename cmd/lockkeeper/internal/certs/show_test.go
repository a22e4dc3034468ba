package certs

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
)

func TestShownSubjectIdentifiesAnAccount(t *testing.T) {
	text, _ := certtest.NewCA(t, "ca").Issue(t, "", func(c *x509.Certificate) {
		c.Subject.ExtraNames = []pkix.AttributeTypeAndValue{
			{Type: asn1.ObjectIdentifier{2, 5, 4, 3}, Value: "job"},
			{Type: asn1.ObjectIdentifier{0, 9, 2342, 19200300, 100, 1, 25}, Value: "example"},
			{Type: asn1.ObjectIdentifier{2, 5, 4, 10}, Value: "shop"},
		}
	})
	file := filepath.Join(t.TempDir(), "job.crt")
	certtest.Write(t, file, text)
	shown, err := Inspect(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	certs, err := pemfile.ReadCertificates(file)
	if err != nil || !slices.Contains(access.Identities(certs[0]), shown[0].Subject) {
		t.Errorf("the subject is shown as %q, which no account can list (%v)", shown[0].Subject, err)
	}
}
