package server

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
	"github.com/lockkeeper/lockkeeper/internal/network/pemfile/pemcopy"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
)

// certificates has all certificate files of a member. A field is nil if its flags are not set.
type certificates struct {
	clients *certificate // --http-…
	members *certificate // --tls-…
	issuer  *certificate // --oidc-ca-file

	// etcd reads the certificate from a file at each handshake, and the CAs only at its start. It gets copies of the
	// checked files, so that it too keeps the last good ones.
	trusted      []*x509.Certificate // the CAs that etcd has
	depthLimited bool                // see limitDepth
	mu           sync.Mutex          // guards the copies
	pair, cas    pemcopy.Copy        // nil: closed, or not used
}

// openCertificates reads and checks the files. The caller must close the result.
func openCertificates(cfg *Config, log *slog.Logger) (*certificates, error) {
	c := &certificates{}
	var err error
	if cfg.TLS.Enabled() {
		c.members, err = openFiles("tls", cfg.TLS, log, func(next, current *loadedCertificate) error { return c.acceptForMembers(cfg, next, current) })
	}
	if err == nil && cfg.HTTPTLS.Enabled() {
		c.clients, err = openFiles("http", cfg.HTTPTLS, log, c.acceptForClients)
	}
	if err == nil && cfg.OIDC.CAFile != "" {
		c.issuer, err = openFiles("oidc", TLS{CAFile: cfg.OIDC.CAFile}, log, func(next, _ *loadedCertificate) error {
			next.inCAs = []*x509.Certificate{slices.MaxFunc(next.cas, pemfile.ByEnd)} // the file may be a bundle, of which the issuer uses one
			return nil
		})
	}
	if err == nil && c.members != nil {
		err = c.openCopies()
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// acceptForMembers checks that the other members will accept the certificate, now and after their next restart.
func (c *certificates) acceptForMembers(cfg *Config, next, current *loadedCertificate) (err error) {
	cert, ca := &next.files.cert, &next.files.ca
	if next.path, err = cert.Verify(next.chain, next.cas, ca); err != nil {
		return err
	}
	next.inCAs = next.path[len(next.path)-1:] // the other members report their own CAs
	if err := next.checkPath(current, x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth); err != nil {
		return err
	}
	if current == nil {
		c.trusted = next.cas
		return nil
	}
	if _, err := cert.Verify(next.chain, c.trusted, ca); err != nil {
		return cert.Errorf("restart the members one by one", "has a CA that was not in --%s when this member started", ca.Flag)
	}
	for _, address := range []string{cfg.AdvertisePeerURL(), cfg.AdvertiseClientURL(), cfg.PeerURL(), cfg.ClientURL()} {
		u, err := url.Parse(address)
		if err == nil && current.chain[0].VerifyHostname(u.Hostname()) == nil && next.chain[0].VerifyHostname(u.Hostname()) != nil {
			return cert.Errorf("add that name to the certificate", "is not valid for %s, this member's address", u.Hostname())
		}
	}
	if c.clients != nil {
		if err := c.clients.inUse.Load().checkSeparate(next); err != nil {
			return err
		}
	}
	return c.copyPair(next)
}

// acceptForClients checks the certificate that clients see, and the CAs of their certificates.
func (c *certificates) acceptForClients(next, current *loadedCertificate) error {
	if err := next.checkPath(current, x509.ExtKeyUsageServerAuth); err != nil {
		return err
	}
	// Each CA may have clients, so each counts, unless it has been renewed, or has expired and left others.
	next.inCAs = slices.DeleteFunc(slices.Clone(next.cas), func(ca *x509.Certificate) bool {
		return slices.ContainsFunc(next.cas, func(other *x509.Certificate) bool {
			return other.NotAfter.After(ca.NotAfter) && (sameKey(ca, other) || time.Now().After(ca.NotAfter))
		})
	})
	if c.members == nil {
		return nil
	}
	members := c.members.inUse.Load()
	if err := next.checkSeparate(members, c.trusted...); err != nil {
		return err
	}
	for _, ca := range next.cas {
		path := pemfile.Path(ca, slices.Concat(next.cas, next.chain, members.chain))
		switch {
		case c.depthLimited || pemfile.SelfSigned(path[len(path)-1]):
		case current != nil:
			return next.files.ca.Errorf("restart the member", "has the intermediate CA %q, which members must not trust", ca.Subject)
		default:
			return c.limitDepth(members)
		}
	}
	return nil
}

// checkSeparate checks that members trust no CA of l, the files for clients. They would if a CA of members, or one of
// alsoTrusted, is that CA or one above it.
func (l *loadedCertificate) checkSeparate(members *loadedCertificate, alsoTrusted ...*x509.Certificate) error {
	if signsMembers(l.cas, slices.Concat(members.cas, alsoTrusted), slices.Concat(l.cas, l.chain, members.chain)) {
		return fmt.Errorf("--http-ca-file: %s %w", l.files.ca.Name, errSharedCA)
	}
	return nil
}

// errSharedCA is the end of a sentence that begins with the name of the file of --http-ca-file.
var errSharedCA = errors.New("has a CA that members trust through --tls-ca-file, so every client could join the cluster as a member; use another CA for clients")

// signsMembers reports whether a CA of clients is one of the trusted CAs or below one, directly or through known CAs.
func signsMembers(clients, trusted, known []*x509.Certificate) bool {
	for above := slices.Clone(clients); len(above) > 0; {
		ca := above[0]
		if slices.ContainsFunc(trusted, func(t *x509.Certificate) bool { return sameKey(t, ca) || pemfile.Signed(t, ca) }) {
			return true
		}
		above = above[1:]
		known = slices.DeleteFunc(slices.Clone(known), func(k *x509.Certificate) bool {
			if pemfile.Signed(k, ca) {
				above = append(above, k)
				return true
			}
			return false
		})
	}
	return false
}

func sameKey(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
}

// limitDepth keeps clients out when no file shows the root above their CA. It could be a CA of the members, and a client
// could send the missing links itself. But checkSeparate has found that neither a trusted CA nor one in this member's
// chain has signed the clients' CA. So a client needs at least two intermediate CAs below these, and etcd will accept one.
func (c *certificates) limitDepth(members *loadedCertificate) error {
	c.depthLimited, c.trusted = true, nil
	for _, ca := range slices.Concat(members.cas, members.path[1:]) {
		limited, err := pemfile.LimitDepth(ca)
		if err != nil {
			return members.files.ca.Errorf("use a self-signed CA for clients", "has the CA %q, which cannot be limited to members (%w)", ca.Subject, err)
		}
		c.trusted = append(c.trusted, limited)
	}
	return nil
}

func (c *certificates) openCopies() error {
	for _, to := range []*pemcopy.Copy{&c.pair, &c.cas} {
		file, err := pemcopy.New()
		if err != nil {
			return fmt.Errorf("copy the files of --tls-cert-file: %w", err)
		}
		*to = file
	}
	return errors.Join(c.cas.Replace(pemfile.Encode(c.trusted)), c.copyPair(c.members.inUse.Load()))
}

// copyPair passes the certificate and the key of l to etcd.
func (c *certificates) copyPair(l *loadedCertificate) error {
	key, err := x509.MarshalPKCS8PrivateKey(l.pair.PrivateKey)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil || c.pair == nil {
		return err
	}
	return c.pair.Replace(append(pemfile.Encode(l.chain), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...))
}

// forQuorum returns the files for package quorum.
func (c *certificates) forQuorum() quorum.TLS {
	if c.members == nil {
		return quorum.TLS{}
	}
	return quorum.TLS{CertFile: c.pair.Path(), KeyFile: c.pair.Path(), CAFile: c.cas.Path()}
}

func (c *certificates) close() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, file := range []pemcopy.Copy{c.pair, c.cas} {
		if file != nil {
			err = errors.Join(err, file.Close())
		}
	}
	c.pair, c.cas = nil, nil
	return err
}

// all returns the groups of files that the member has.
func (c *certificates) all() []*certificate {
	return slices.DeleteFunc([]*certificate{c.clients, c.members, c.issuer}, func(c *certificate) bool { return c == nil })
}

// watch reads all files once per fileCheckInterval, in the background, until stop is called.
func (c *certificates) watch() (stop func()) {
	stopped := make(chan struct{})
	var tasks sync.WaitGroup
	for _, files := range c.all() {
		tasks.Go(func() {
			for {
				select {
				case <-time.After(fileCheckInterval):
					files.refresh()
				case <-stopped:
					return
				}
			}
		})
	}
	return func() {
		close(stopped)
		tasks.Wait()
	}
}

// config returns the TLS settings of a listener for clients. protocols are those that clients can choose by ALPN.
// Without any, the listener ignores ALPN.
func (c *certificate) config(protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			loaded := c.refresh()
			cfg := &tls.Config{
				MinVersion: tls.VersionTLS12, NextProtos: protocols, Certificates: []tls.Certificate{loaded.pair},
				SessionTicketsDisabled: true, // a resumed session would admit a client even after its CA was removed
			}
			if loaded.pool != nil {
				cfg.ClientAuth, cfg.ClientCAs = tls.VerifyClientCertIfGiven, loaded.pool
			}
			return cfg, nil
		},
	}
}
