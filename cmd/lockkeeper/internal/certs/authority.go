// Package certs creates, renews and inspects the certificates of members and clients in a directory.
package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/cmd/lockkeeper/internal/atomicfile"
	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
)

// The CAs of a cluster. The names of their files begin with these words, as in members-ca.crt. There are two: if one
// CA signed all certificates, every client could join the cluster as a member.
const (
	membersCA = "members-ca"
	httpCA    = "http-ca"
)

// A certAuthority signs certificates. Its file NAME.key has the key and then its certificate, so that no crash
// separates them. While a new CA replaces the old one, the file has more parts:
//
//	old key, old certificate, new key, new certificate    after --new-ca add
//	new key, new certificate, old certificate             after --new-ca use
type certAuthority struct {
	tls.Certificate                     // the first key and certificate, which sign
	parts           [][]byte            // of NAME.key, each in PEM
	own             []*x509.Certificate // in NAME.key
	trusted         []*x509.Certificate // in NAME.crt: own, and those that the user has added
}

// openAuthority reads a CA of dir.
func openAuthority(dir, name string) (*certAuthority, error) {
	ca := &certAuthority{}
	var err error
	if ca.trusted, err = pemfile.ReadCertificates(filepath.Join(dir, name+".crt")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	keyFile := filepath.Join(dir, name+".key")
	text, err := os.ReadFile(keyFile)
	if err != nil {
		return nil, fmt.Errorf("read the key that signs certificates: %w", err)
	}
	text = []byte(pemfile.Plain(string(text)))
	if ca.Certificate, err = tls.X509KeyPair(text, text); err != nil {
		return nil, fmt.Errorf("%s: %w", keyFile, err)
	}
	if ca.own, err = pemfile.ReadCertificates(keyFile); err != nil {
		return nil, err
	}
	for _, cert := range ca.own {
		if !slices.ContainsFunc(ca.trusted, cert.Equal) {
			ca.trusted = append(ca.trusted, cert)
		}
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		ca.parts = append(ca.parts, pem.EncodeToMemory(block))
	}
	return ca, nil
}

// trustedText returns the text of NAME.crt.
func (ca *certAuthority) trustedText() []byte { return pemfile.Encode(ca.trusted) }

// openAuthorities reads the CAs of dir, by name. It adds the certificates of each NAME.key to NAME.crt if they are
// missing there, and returns the files that have changed.
func openAuthorities(dir string) (cas map[string]*certAuthority, changed []string, err error) {
	cas = map[string]*certAuthority{}
	for _, name := range []string{membersCA, httpCA} {
		ca, err := openAuthority(dir, name)
		if err != nil {
			return nil, changed, err
		}
		written, err := atomicfile.Replace(dir, map[string][]byte{name + ".crt": ca.trustedText()})
		if err != nil {
			return nil, changed, err
		}
		cas[name], changed = ca, append(changed, written...)
	}
	return cas, changed, nil
}

// includes reports whether cert is the certificate of the CA. During a replacement, the old and the new CA both count.
func (ca *certAuthority) includes(cert *x509.Certificate) bool {
	return slices.ContainsFunc(ca.own, cert.Equal)
}

// issued reports whether the CA signed cert. During a replacement, the old and the new CA both count.
func (ca *certAuthority) issued(cert *x509.Certificate) bool {
	return slices.ContainsFunc(ca.own, func(own *x509.Certificate) bool { return cert.CheckSignatureFrom(own) == nil })
}

// createAuthority creates a CA in dir, unless there is one. Of two processes that do this at the same time, one
// creates the CA.
func createAuthority(dir, name string, days int) error {
	if _, err := os.Stat(filepath.Join(dir, name+".crt")); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	key, cert, err := newAuthority(name, days)
	if err != nil {
		return err
	}
	err = atomicfile.Create(filepath.Join(dir, name+".key"), append(key, cert...))
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// newAuthority returns the key and the certificate of a new CA. Its name has a random part, because the old and
// the new CA need different names during a replacement.
func newAuthority(name string, days int) (key, cert []byte, err error) {
	return issue(&x509.Certificate{
		Subject: pkix.Name{CommonName: "Lockkeeper " + name + " " + rand.Text()[:6]},
		IsCA:    true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}, nil, days)
}

// changeAuthority does a step of the replacement of a CA: "add", "use" or "only". A step that is done already changes
// nothing. It returns the files that have changed.
func changeAuthority(dir, name, step string, days int) (changed []string, err error) {
	ca, err := openAuthority(dir, name)
	if err != nil {
		return nil, err
	}
	switch n := len(ca.parts); {
	case step == "add" && n == 2:
		key, cert, err := newAuthority(name, days)
		if err != nil {
			return nil, err
		}
		ca.parts = append(ca.parts, key, cert) // openAuthorities adds the certificate to NAME.crt
	case step == "use" && n == 4:
		ca.parts = [][]byte{ca.parts[2], ca.parts[3], ca.parts[1]}
	case step == "only" && n == 3:
		ca.parts, ca.trusted = ca.parts[:2], slices.DeleteFunc(ca.trusted, ca.own[1].Equal)
	case step == "add" && n == 3:
		return nil, errors.New("--new-ca add: the last change is not finished; finish it with --new-ca only")
	case step == "use" && n == 2:
		return nil, errors.New("--new-ca use: there is no new CA; begin with --new-ca add")
	case step == "only" && n == 4:
		return nil, errors.New("--new-ca only: the certificates come from the old CA; first renew them with --new-ca use")
	}
	return atomicfile.Replace(dir, map[string][]byte{name + ".crt": ca.trustedText(), name + ".key": slices.Concat(ca.parts...)})
}

// issue creates a key, and a certificate for it with the names and uses of template, both in PEM. The
// certificate expires after the given days, but not later than its CA. If ca is nil, it is self-signed.
func issue(template *x509.Certificate, ca *tls.Certificate, days int) (key, cert []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	public, err := private.PublicKey.Bytes()
	if err != nil {
		return nil, nil, err
	}
	id := sha256.Sum256(public)
	now := time.Now()
	t := *template
	t.SubjectKeyId = id[:20]
	t.SerialNumber, t.SignatureAlgorithm = nil, 0 // CreateCertificate chooses them
	t.NotBefore = now.AddDate(0, 0, -1)           // for machines whose clock is slow
	t.NotAfter = now.AddDate(0, 0, days)
	parent, signer := &t, crypto.PrivateKey(private)
	if ca != nil {
		parent, signer = ca.Leaf, ca.PrivateKey
		if parent.NotAfter.Before(now) {
			return nil, nil, fmt.Errorf("the CA %q has expired; replace it, beginning with 'lockkeeper cert renew DIR --new-ca add'", parent.Subject.CommonName)
		}
		if parent.NotAfter.Before(t.NotAfter) {
			t.NotAfter = parent.NotAfter
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, &t, parent, &private.PublicKey, signer)
	if err != nil {
		return nil, nil, err
	}
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return nil, nil, err
	}
	return encodePEM("PRIVATE KEY", encoded), encodePEM("CERTIFICATE", der), nil
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
