package memberhttp

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"
	"time"
)

// explain returns an [*Error] for the problems of certificates and unix sockets that it recognizes. It returns other
// errors unchanged.
func (f Files) explain(err error) error {
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" && dial.Net == "unix" {
		problem := Error{Problem: "no member has this socket open", Fix: "start the member, or correct the path", Err: err}
		if errors.Is(err, fs.ErrPermission) {
			problem.Problem, problem.Fix = "permission denied", "run this program as the user of the member, or as root"
		}
		return &problem
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return &Error{Problem: "the member's certificate " + expiryText(invalid.Cert), Fix: "renew it, or correct this machine's clock", Err: err}
	}
	if wrong, ok := errors.AsType[x509.HostnameError](err); ok {
		return &Error{
			Problem: fmt.Sprintf("the member's certificate is for %s, not for %s", namesText(wrong.Certificate), wrong.Host),
			Fix:     "use a name of the certificate in the endpoint, or add this one to the certificate", Err: err,
		}
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		if f.CA == "" {
			return &Error{Problem: "the member's certificate is signed by an authority that this machine does not know", Fix: "name the file with the authority's certificate (--ca-file, or WithCA in the SDK)", Err: err}
		}
		return &Error{Problem: "the member's certificate is not signed by an authority in " + f.CA, Fix: "add the certificate of its authority to that file", Err: err}
	}
	if remote, ok := errors.AsType[*net.OpError](err); ok && remote.Op == "remote error" && strings.Contains(remote.Err.Error(), "certificate") {
		if f.Cert == "" {
			return &Error{"cert-file", "is missing, but the server asks for a client certificate", "name a certificate and its key", err}
		}
		return &Error{"cert-file", fmt.Sprintf("%s is rejected by the member (%v)", f.Cert, remote.Err), "use a certificate that an authority in the member's --http-ca-file has signed", err}
	}
	return err
}

// expiryText says why a certificate is not valid now: it has expired, or is not valid yet.
func expiryText(c *x509.Certificate) string {
	if time.Now().Before(c.NotBefore) {
		return "is not valid before " + c.NotBefore.Format(time.RFC3339)
	}
	return "expired on " + c.NotAfter.Format(time.RFC3339)
}

// namesText lists the names and addresses in a certificate.
func namesText(c *x509.Certificate) string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	const most = 10
	switch {
	case len(names) == 0:
		return "no name"
	case len(names) > most:
		return fmt.Sprintf("%s and %d others", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
