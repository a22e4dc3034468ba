package certs

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
)

// A Report is a certificate as 'cert show' prints it.
type Report struct {
	From     string    `json:"from"` // file or address
	Subject  string    `json:"subject"`
	Issuer   string    `json:"issuer"`
	Uses     []string  `json:"uses"`
	Names    []string  `json:"names"`
	Since    time.Time `json:"not_before"`
	Expires  time.Time `json:"not_after"`
	SHA256   string    `json:"sha256"`
	Problems []string  `json:"problems"`
}

// Inspect returns the certificates of a file, a directory or a server.
func Inspect(ctx context.Context, target string) ([]Report, error) {
	info, err := os.Stat(target)
	switch {
	case err == nil && info.IsDir():
		return inspectDir(target)
	case err == nil:
		return inspectFile(target)
	}
	address := strings.TrimSuffix(strings.TrimPrefix(target, "https://"), "/")
	if _, _, addressErr := net.SplitHostPort(address); addressErr != nil {
		return nil, fmt.Errorf("%w; for a server, give HOST:PORT", err)
	}
	return inspectServer(ctx, address)
}

// inspectDir returns the certificates in a directory and its direct subdirectories. It omits a copy of an earlier
// certificate unless the copy has problems.
func inspectDir(dir string) (all []Report, err error) {
	shown := map[string]bool{}
	for _, pattern := range []string{"*.crt", "*/*.crt"} {
		files, err := fs.Glob(os.DirFS(dir), pattern)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			if strings.HasPrefix(file, ".") { // a mounted Kubernetes Secret has each file again in a hidden directory
				continue
			}
			path := filepath.Join(dir, file)
			certs, err := inspectFile(path)
			if err != nil {
				certs = []Report{{From: path, Problems: []string{errors.Unwrap(err).Error()}}}
			}
			for _, cert := range certs {
				if !shown[cert.SHA256] || len(cert.Problems) > 0 {
					all = append(all, cert)
				}
				shown[cert.SHA256] = true
			}
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no .crt files", dir)
	}
	return all, nil
}

func inspectFile(path string) ([]Report, error) {
	certs, err := pemfile.ReadCertificates(path)
	if err != nil {
		return nil, err
	}
	shown := describeCerts(path, certs)
	shown[0].Problems = append(shown[0].Problems, fileProblems(path, certs)...)
	return shown, nil
}

// inspectServer returns the certificates that a server sends. It needs no certificate of its own: servers ask for one
// only after they have sent theirs.
func inspectServer(ctx context.Context, address string) ([]Report, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var certs []*x509.Certificate
	dialer := tls.Dialer{Config: &tls.Config{
		InsecureSkipVerify: true, // to show certificates that are not valid
		VerifyConnection: func(state tls.ConnectionState) error {
			certs = state.PeerCertificates
			return nil
		},
	}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	if _, plain := errors.AsType[tls.RecordHeaderError](err); plain {
		return nil, fmt.Errorf("%s does not use TLS", address)
	}
	if len(certs) == 0 {
		return nil, err
	}
	shown := describeCerts(address, certs)
	host, _, _ := net.SplitHostPort(address)
	if certs[0].VerifyHostname(host) != nil {
		shown[0].Problems = append(shown[0].Problems, "not valid for "+host)
	}
	return shown, nil
}

func describeCerts(from string, certs []*x509.Certificate) []Report {
	var shown []Report
	now := time.Now()
	for _, cert := range certs {
		s := Report{
			From: from, Subject: access.SubjectOf(cert), Issuer: access.SubjectOf(&x509.Certificate{RawSubject: cert.RawIssuer}),
			Uses: certUses(cert), Names: certNames(cert),
			Since: cert.NotBefore, Expires: cert.NotAfter, SHA256: fmt.Sprintf("%x", sha256.Sum256(cert.Raw)), Problems: []string{},
		}
		if now.After(s.Expires) {
			s.Problems = append(s.Problems, "expired")
		}
		if now.Before(s.Since) {
			s.Problems = append(s.Problems, "not valid before "+s.Since.Format(time.DateTime))
		}
		shown = append(shown, s)
	}
	return shown
}

// fileProblems returns what serve would refuse about the first certificate of a file. It compares the certificate
// with the files that 'cert create' writes beside it.
func fileProblems(path string, certs []*x509.Certificate) (problems []string) {
	bad := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	dir, file := filepath.Split(path)
	name := strings.TrimSuffix(file, filepath.Ext(file))
	cert := certs[0]
	others, err := pemfile.ReadCertificates(dir + httpCA + ".crt")
	if name == membersCA && err == nil && slices.ContainsFunc(others, cert.Equal) {
		bad("this CA is also in %s.crt, so every client could join the cluster as a member", httpCA)
	}
	own, key := pemfile.File{Text: string(pemfile.Encode(certs))}, pemfile.File{Name: dir + name + ".key"}
	if key.Read() == nil && slices.ContainsFunc(certs, func(c *x509.Certificate) bool { return !c.IsCA }) {
		_, chain, err := pemfile.Pair(&own, &key)
		switch unusable, _ := errors.AsType[*pemfile.Error](err); {
		case err == nil:
			certs, cert = chain, chain[0]
		case unusable.Err == nil: // the key cannot be compared
			bad("%s; %s", unusable.Problem, unusable.Fix)
		default:
			bad("the key in %s.key belongs to another certificate", name)
		}
	}
	for _, kind := range slices.Concat(memberKinds, clientKinds) {
		if kind.name != name {
			continue
		}
		for _, use := range kind.uses {
			if uses := certUses(cert); !slices.Contains(uses, useNames[use]) && !slices.Contains(uses, "any") {
				bad("it lacks the use %q", useNames[use])
			}
		}
		if cas, err := pemfile.ReadCertificates(dir + kind.ca + ".crt"); err == nil {
			if _, err := own.Verify(certs, cas, &pemfile.File{}); err != nil {
				bad("not signed by a CA in %s.crt", kind.ca)
			}
		}
	}
	return problems
}

// useNames are the uses of certificates that Lockkeeper needs.
var useNames = map[x509.ExtKeyUsage]string{x509.ExtKeyUsageServerAuth: "server", x509.ExtKeyUsageClientAuth: "client"}

func certUses(cert *x509.Certificate) []string {
	switch {
	case cert.IsCA:
		return []string{"CA"}
	case len(cert.ExtKeyUsage)+len(cert.UnknownExtKeyUsage) == 0 || slices.Contains(cert.ExtKeyUsage, x509.ExtKeyUsageAny):
		return []string{"any"}
	}
	uses := []string{}
	for _, use := range cert.ExtKeyUsage {
		if name := useNames[use]; name != "" {
			uses = append(uses, name)
		}
	}
	return uses
}

// certNames returns the DNS names and IP addresses of a certificate.
func certNames(cert *x509.Certificate) []string {
	names := append([]string{}, cert.DNSNames...)
	for _, ip := range cert.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}
