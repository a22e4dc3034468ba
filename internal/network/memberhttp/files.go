package memberhttp

import (
	"cmp"
	"crypto/tls"
	"errors"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
	"github.com/lockkeeper/lockkeeper/internal/system/smallfile"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
)

// Files are the names of the files with which a client and the members identify each other. Empty names are not
// used.
type Files struct {
	CA     string // PEM file with the authorities that sign the members' certificates; empty: those of the system
	Cert   string // PEM file with the client's certificate
	Key    string // PEM file with the key of Cert
	Secret string // file with a secret (lk_NAME_…) or a JWT
}

// contents are the [Files] with their texts.
type contents struct{ ca, cert, key, secret pemfile.File }

// An Error reports a problem with a setting or a certificate, and its remedy.
type Error struct {
	Field        string // flag without its dashes, such as "secret-file"; empty: the problem is at the member
	Problem, Fix string
	Err          error // may be nil
}

func (e *Error) Error() string {
	return redact.Text(strings.TrimSpace(e.Field+" "+e.Problem) + "; " + e.Fix)
}

func (e *Error) Unwrap() error { return e.Err }

// read reads the files. last has their previous texts.
func (f Files) read(last contents) (now contents, err error) {
	if (f.Cert == "") != (f.Key == "") {
		return now, &Error{Field: "cert-file", Problem: "and key-file belong together", Fix: "name both files or none"}
	}
	now = last
	now.ca.Flag, now.cert.Flag, now.key.Flag, now.secret.Flag = "ca-file", "cert-file", "key-file", "secret-file"
	now.ca.Name, now.cert.Name, now.key.Name, now.secret.Name = f.CA, f.Cert, f.Key, f.Secret
	return now, fileError(cmp.Or(now.ca.Read(), now.cert.Read(), now.key.Read(), now.secret.Read()))
}

// fileError converts an error of package pemfile to an [*Error].
func fileError(err error) error {
	if e, ok := errors.AsType[*pemfile.Error](err); ok {
		return &Error{e.Flag, e.Problem, e.Fix, e.Err}
	}
	return err
}

// parseSecret returns the secret in the text of the secret file. Editors may have added a byte-order mark and line
// breaks, and PowerShell saves UTF-16. The errors of parseSecret never contain the text.
func (f Files) parseSecret(text string) (string, error) {
	secret := strings.TrimSpace(smallfile.Decode(text))
	switch {
	case f.Secret == "":
		return "", nil
	case secret == "":
		return "", &Error{Field: "secret-file", Problem: f.Secret + " is empty", Fix: "write the secret of an account to it"}
	case strings.ContainsAny(secret, "\r\n"):
		return "", &Error{Field: "secret-file", Problem: f.Secret + " has several lines", Fix: "leave only the secret in it"}
	case strings.ContainsFunc(secret, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' || r == '\'' }):
		return "", &Error{Field: "secret-file", Problem: f.Secret + " has a character that no secret contains", Fix: "leave only the secret in it, without spaces and quotation marks"}
	}
	return secret, nil
}

// TLSConfig reads the files once, and returns the configuration for a connection that is not HTTP.
func (f Files) TLSConfig() (*tls.Config, error) {
	now, err := f.read(contents{})
	if err != nil {
		return nil, err
	}
	return f.tlsConfig(now)
}

func (f Files) tlsConfig(now contents) (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		cas, err := now.ca.Certificates()
		if len(cas) == 0 { // a system's bundle may have single certificates that crypto/x509 rejects
			return nil, fileError(err)
		}
		config.RootCAs = pemfile.Pool(cas)
	}
	if f.Cert != "" {
		certificate, _, err := pemfile.Pair(&now.cert, &now.key)
		if err != nil {
			return nil, fileError(err)
		}
		// With Certificates, crypto/tls would silently omit a certificate whose authority the member does not know.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if time.Now().After(certificate.Leaf.NotAfter) {
				return nil, &Error{Field: "cert-file", Problem: f.Cert + " " + expiryText(certificate.Leaf), Fix: "renew the certificate"}
			}
			return &certificate, nil
		}
	}
	return config, nil
}
