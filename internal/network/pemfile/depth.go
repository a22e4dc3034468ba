package pemfile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/asn1"
	"math/big"
	"slices"
)

// Extensions that LimitDepth does not copy.
var (
	basicConstraints = asn1.ObjectIdentifier{2, 5, 29, 19}
	alternativeNames = asn1.ObjectIdentifier{2, 5, 29, 17} // without them, a self-signed CA can still be a peer's own certificate
)

// LimitDepth returns a stand-in for ca in a list of trusted CAs. It has the name, key and constraints of ca, but allows
// at most one intermediate CA below it. This works for a TLS server that accepts only such a list, and no function
// that checks a peer: crypto/x509 enforces the path length of a trusted CA, and does not check its signature.
func LimitDepth(ca *x509.Certificate) (*x509.Certificate, error) {
	signs := ca.IsCA || ca.Version < 3 // older versions have no extensions
	if !signs || ca.BasicConstraintsValid && (ca.MaxPathLen == 0 || ca.MaxPathLen == 1) {
		return ca, nil
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), RawSubject: ca.RawSubject, NotBefore: ca.NotBefore, NotAfter: ca.NotAfter,
		BasicConstraintsValid: true, IsCA: true, MaxPathLen: 1,
	}
	for _, e := range ca.Extensions {
		if !slices.ContainsFunc([]asn1.ObjectIdentifier{basicConstraints, alternativeNames}, e.Id.Equal) {
			template.ExtraExtensions = append(template.ExtraExtensions, e)
		}
	}
	_, anyKey, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, ca.PublicKey, anyKey)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}
