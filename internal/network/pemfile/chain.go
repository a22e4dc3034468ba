package pemfile

import (
	"bytes"
	"crypto/x509"
	"errors"
	"slices"
	"time"
)

// Signed reports whether issuer has signed cert.
func Signed(issuer, cert *x509.Certificate) bool {
	return bytes.Equal(cert.RawIssuer, issuer.RawSubject) && cert.CheckSignatureFrom(issuer) == nil
}

// SelfSigned reports whether cert is the top of its chain.
func SelfSigned(cert *x509.Certificate) bool { return bytes.Equal(cert.RawIssuer, cert.RawSubject) }

// Path returns cert, its issuer, that one's issuer and so on, as far as known has them. Of two certificates of one issuer, it
// takes the one that expires later.
func Path(cert *x509.Certificate, known []*x509.Certificate) []*x509.Certificate {
	path := []*x509.Certificate{cert}
	for !SelfSigned(cert) {
		issuers := slices.DeleteFunc(slices.Clone(known), func(c *x509.Certificate) bool {
			return !Signed(c, cert) || slices.ContainsFunc(path, c.Equal)
		})
		if len(issuers) == 0 {
			break
		}
		cert = slices.MaxFunc(issuers, ByEnd)
		path = append(path, cert)
	}
	return path
}

// ByEnd orders certificates by the time at which they expire.
func ByEnd(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// useNames are the names of extended key usages in OpenSSL.
var useNames = map[x509.ExtKeyUsage]string{x509.ExtKeyUsageServerAuth: "serverAuth", x509.ExtKeyUsageClientAuth: "clientAuth"}

// CheckUses checks that each certificate of a path, which begins in f, allows all the uses.
func (f *File) CheckUses(path []*x509.Certificate, uses ...x509.ExtKeyUsage) error {
	for _, cert := range path {
		if len(cert.ExtKeyUsage)+len(cert.UnknownExtKeyUsage) == 0 || slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageAny) {
			continue
		}
		for _, use := range uses {
			if !slices.Contains(cert.ExtKeyUsage, use) {
				return f.Errorf("get a certificate with that extended key usage", "cannot be used for %s, which %q does not allow", useNames[use], cert.Subject)
			}
		}
	}
	return nil
}

// CheckTime checks that each certificate of a path, which begins in f, is valid now.
func (f *File) CheckTime(path []*x509.Certificate) error {
	for _, cert := range path {
		switch now := time.Now(); {
		case now.After(cert.NotAfter):
			return f.Errorf("renew that certificate", "has expired: %q ended on %s", cert.Subject, cert.NotAfter.Format(time.RFC3339))
		case now.Before(cert.NotBefore):
			return f.Errorf("wait, or correct this machine's clock", "is not valid yet: %q begins on %s", cert.Subject, cert.NotBefore.Format(time.RFC3339))
		}
	}
	return nil
}

// Verify checks the chain of f as a peer that trusts cas, the certificates of caFile, would. It returns the path from
// the first certificate to a CA that lasts longest. An expired path passes, and so does one that is not valid yet: see
// [File.CheckTime].
func (f *File) Verify(chain, cas []*x509.Certificate, caFile *File) ([]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: Pool(cas), Intermediates: Pool(chain[1:]), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	paths, err := chain[0].Verify(options)
	if err != nil {
		for _, cert := range Path(chain[0], slices.Concat(chain, cas)) { // the first moment at which all are valid
			if cert.NotBefore.After(options.CurrentTime) {
				options.CurrentTime = cert.NotBefore
			}
		}
		paths, _ = chain[0].Verify(options) // the first error describes the present
	}
	if len(paths) > 0 {
		return slices.MaxFunc(paths, func(a, b []*x509.Certificate) int {
			return ByEnd(slices.MinFunc(a, ByEnd), slices.MinFunc(b, ByEnd))
		}), nil
	}
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return nil, f.Errorf("append its intermediate CAs to it, or add its CA to that file at all members and restart them",
			"is not signed by a CA in --%s %s", caFile.Flag, caFile.Name)
	}
	return nil, f.Errorf("get a new certificate", "is not valid (%w)", err)
}

// maxWarning is the longest time before the end of a certificate at which warnings begin.
const maxWarning = 14 * 24 * time.Hour

// Warning returns how long before the end of cert warnings begin: 14 days, or a quarter of its lifetime if that is less.
func Warning(cert *x509.Certificate) time.Duration {
	return min(maxWarning, cert.NotAfter.Sub(cert.NotBefore)/4)
}

// MostUrgent returns the certificate that expires first. It prefers those whose [Warning] has begun, so that a
// short-lived certificate does not hide the end of its CA.
func MostUrgent(list []*x509.Certificate) *x509.Certificate {
	due := slices.DeleteFunc(slices.Clone(list), func(c *x509.Certificate) bool { return time.Until(c.NotAfter) > Warning(c) })
	if len(due) > 0 {
		list = due
	}
	return slices.MinFunc(list, ByEnd)
}
