package server

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/access/issuer"
	"github.com/lockkeeper/lockkeeper/internal/model/notice"
	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
)

// An OIDC describes the JWTs with which clients can authenticate. Without an Issuer, no JWT is accepted.
type OIDC struct {
	Issuer   string // https:// URL that the JWTs name as their issuer, and at which it publishes its keys
	Audience string // value that the JWTs must have in their claim aud
	CAFile   string // the CAs of the issuer's certificate in PEM format; empty: those of the system

	TokenFile string // has a bearer token for fetching the issuer's keys; empty: the issuer needs none
}

func (c *Config) validateOIDC(bad addProblem) {
	o := &c.OIDC
	if o.Issuer == "" {
		if o.CAFile != "" {
			bad("oidc-ca-file", "has no effect without an issuer; add --oidc-issuer")
		}
		if o.TokenFile != "" {
			bad("oidc-token-file", "has no effect without an issuer; add --oidc-issuer")
		}
		return
	}
	if u, err := url.Parse(o.Issuer); err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		bad("oidc-issuer", "%q is not the URL of an issuer; give the claim iss of its JWTs, such as https://kubernetes.default.svc.cluster.local", o.Issuer)
	}
	if !c.clientPolicy().RequireAccount {
		bad("oidc-issuer", "has no effect, because clients need no account; add --http-cert-file and --http-key-file, or --require-account")
	}
	if o.Audience == "" {
		bad("oidc-audience", "is empty; give the claim aud of the JWTs that are meant for this cluster, such as lockkeeper")
	}
}

// newIssuer returns the issuer whose JWTs the member accepts, or nil.
func (m *member) newIssuer() (*issuer.Issuer, error) {
	o := &m.cfg.OIDC
	if o.Issuer == "" {
		return nil, nil
	}
	cfg := issuer.Config{URL: o.Issuer, Audience: o.Audience, Logger: m.log}
	if files := m.certificates.issuer; files != nil {
		cfg.CAs = func() (*x509.CertPool, error) { return files.refresh().pool, nil }
	}
	if o.TokenFile != "" {
		file := &pemfile.File{Flag: "oidc-token-file", Name: o.TokenFile}
		cfg.Token = func() (string, error) { return readToken(file) }
		if _, err := cfg.Token(); err != nil {
			return nil, err
		}
	}
	return issuer.New(cfg), nil
}

// issuerReport returns the state of the issuer for the notices. Every viewer can read those, and an error may quote the issuer's response.
func (m *member) issuerReport() notice.Issuer {
	if m.issuer == nil {
		return notice.Issuer{}
	}
	s := m.issuer.Status()
	r := notice.Issuer{URL: m.cfg.OIDC.Issuer, Failures: s.Failures, HasKeys: s.HasKeys}
	if s.Problem != nil {
		r.Problem = strings.Join(strings.Fields(redact.Text(s.Problem.Error())), " ")
	}
	return r
}

// readToken returns the token in a file. Each fetch of the issuer's keys reads it again, because Kubernetes replaces it.
func readToken(file *pemfile.File) (string, error) {
	err := file.Read()
	if e, ok := errors.AsType[*fs.PathError](err); ok { // omit the path, which may be the token itself
		return "", fmt.Errorf("--%s: %w; give the name of a readable file that contains the token", file.Flag, e.Err)
	}
	if err != nil {
		return "", err
	}
	words := strings.Fields(pemfile.Plain(file.Text))
	if len(words) != 1 {
		return "", file.Errorf("it must contain the token and nothing else", "has %d words", len(words))
	}
	return words[0], nil
}

// accounts returns the accounts of clients of the HTTP API.
func (m *member) accounts() *access.Accounts {
	a := access.NewAccounts(m.store.View).WithLoginKey(func() [32]byte { return m.store.Identity().Secret })
	if m.issuer == nil {
		return a
	}
	return a.WithVerifier(m.issuer)
}
