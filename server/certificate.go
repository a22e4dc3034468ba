package server

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/pemfile"
)

const (
	fileCheckInterval  = time.Second     // the shortest time between two reads of the certificate files
	fileReadWait       = 2 * time.Second // how long a caller waits for the files
	expiryWarningEvery = 24 * time.Hour
)

// A certificate is a group of files: a certificate with its key, CAs, or all three. A member has one for clients, one
// for other members, and one for the issuer of JWTs. Each is checked in the same way at the start and whenever it is
// read again. Files that cannot be used, for example because they are half written, leave the old ones in effect. A
// file that is a pipe is read once, at the start. A certificate is safe for concurrent use.
type certificate struct {
	// accept has the checks for the purpose of the files, and may put them into effect. current is nil at the start.
	accept  func(next, current *loadedCertificate) error
	log     *slog.Logger
	inUse   atomic.Pointer[loadedCertificate]
	problem atomic.Pointer[error] // why the files could not be used at the last try; points to nil if they could

	reading chan struct{} // has an element while a goroutine reads the files; only that goroutine uses the fields below
	checked time.Time     // when the files were last read
	files   pemFiles      // as last read, even if they were unusable
	warned  time.Time     // when the log last warned of the expiry
}

type pemFiles struct{ cert, key, ca pemfile.File }

// A loadedCertificate is the parsed content of the files.
type loadedCertificate struct {
	files pemFiles
	pair  tls.Certificate
	chain []*x509.Certificate // of pair
	path  []*x509.Certificate // the certificates on which pair depends: itself and its issuers, as far as they are known
	cas   []*x509.Certificate
	pool  *x509.CertPool      // has cas; nil without a CA file
	inCAs []*x509.Certificate // those of cas whose expiry counts
}

// openFiles reads the files, whose flags begin with prefix, such as "http". Its errors name the flag to change.
func openFiles(prefix string, t TLS, log *slog.Logger, accept func(next, current *loadedCertificate) error) (*certificate, error) {
	c := &certificate{accept: accept, log: log, reading: make(chan struct{}, 1), checked: time.Now(), files: pemFiles{
		cert: pemfile.File{Flag: prefix + "-cert-file", Name: t.CertFile},
		key:  pemfile.File{Flag: prefix + "-key-file", Name: t.KeyFile},
		ca:   pemfile.File{Flag: prefix + "-ca-file", Name: t.CAFile},
	}}
	if err := c.load(); err != nil {
		return nil, err
	}
	c.problem.Store(new(error))
	c.warnOfExpiry()
	return c, nil
}

// load reads the files, and uses them if they have changed and pass the checks.
func (c *certificate) load() (err error) {
	for _, f := range []*pemfile.File{&c.files.cert, &c.files.key, &c.files.ca} {
		if err := f.Read(); err != nil {
			return err
		}
	}
	next, current := &loadedCertificate{files: c.files}, c.inUse.Load()
	if current != nil && next.files == current.files {
		return nil
	}
	if c.files.cert.Name != "" {
		if next.pair, next.chain, err = pemfile.Pair(&c.files.cert, &c.files.key); err != nil {
			return err
		}
		next.path = pemfile.Path(next.chain[0], next.chain)
	}
	if c.files.ca.Name != "" {
		if next.cas, err = c.files.ca.Certificates(); err != nil {
			return err
		}
		next.pool = pemfile.Pool(next.cas)
	}
	if err := c.accept(next, current); err != nil {
		return err
	}
	c.inUse.Store(next)
	return nil
}

// checkPath checks that l.path allows the uses. It must also be valid now, unless current is no better: a member that
// starts with an expired certificate reports that, and waits for the renewal.
func (l *loadedCertificate) checkPath(current *loadedCertificate, uses ...x509.ExtKeyUsage) error {
	if err := l.files.cert.CheckUses(l.path, uses...); err != nil {
		return err
	}
	if current == nil || current.files.cert.CheckTime(current.path) != nil {
		return nil
	}
	return l.files.cert.CheckTime(l.path)
}

// reload reads the files again now.
func (c *certificate) reload() { c.readAgain(0) }

// refresh reads the files again, unless that has happened within fileCheckInterval. It returns the files in effect.
func (c *certificate) refresh() *loadedCertificate {
	c.readAgain(fileCheckInterval)
	return c.inUse.Load()
}

// readAgain reads the files if the last read began at least interval ago, and no other goroutine reads them now. It
// returns after fileReadWait at the latest, because a file on a network disk may not answer for hours. The goroutine
// that reads the file then outlives the caller, and even the member: nothing can interrupt it.
func (c *certificate) readAgain(interval time.Duration) {
	select {
	case c.reading <- struct{}{}:
	default:
		return
	}
	if time.Since(c.checked) < interval {
		<-c.reading
		return
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.checkFiles()
		<-c.reading
	}()
	select {
	case <-done:
	case <-time.After(fileReadWait):
		err := fmt.Errorf("reading the files takes longer than %v", fileReadWait)
		c.problem.Store(&err)
		c.log.Warn("reading the certificate files takes too long; the old certificate stays in use", "file", c.inUse.Load().expiries()[0].file.Name)
	}
}

// checkFiles loads the files, and logs the result if it is new.
func (c *certificate) checkFiles() {
	c.checked = time.Now()
	before := c.inUse.Load()
	err := c.load()
	last := *c.problem.Swap(&err)
	if err != nil && (last == nil || last.Error() != err.Error()) {
		c.log.Error("certificate not reloaded; the old one stays in use", "err", err)
	}
	if now := c.inUse.Load(); now != before {
		c.warned = time.Time{}
		first := now.expiries()[0]
		c.log.Info("certificate reloaded", "file", first.file.Name, "expires", first.cert.NotAfter)
	}
	c.warnOfExpiry()
}

// An expiry is the certificate of a file that must be renewed next.
type expiry struct {
	file pemfile.File
	cert *x509.Certificate
}

// expiries returns the expiry of the certificate file, and that of the CA file. There is at least one.
func (l *loadedCertificate) expiries() (list []expiry) {
	own := slices.DeleteFunc(slices.Clone(l.path), func(c *x509.Certificate) bool { return !slices.ContainsFunc(l.chain, c.Equal) })
	if len(own) > 0 {
		list = append(list, expiry{l.files.cert, pemfile.MostUrgent(own)})
	}
	if len(l.inCAs) > 0 {
		list = append(list, expiry{l.files.ca, pemfile.MostUrgent(l.inCAs)})
	}
	return list
}

// warnOfExpiry logs once a day that a certificate expires soon or has expired.
func (c *certificate) warnOfExpiry() {
	if time.Since(c.warned) < expiryWarningEvery {
		return
	}
	for _, e := range c.inUse.Load().expiries() {
		switch end := e.cert.NotAfter; {
		case time.Until(end) > pemfile.Warning(e.cert):
			continue
		case time.Now().After(end):
			c.log.Error("certificate has expired, so new connections fail; replace the file", "file", e.file.Name, "subject", e.cert.Subject.String(), "expired", end)
		default:
			c.log.Warn("certificate expires soon; replace the file", "file", e.file.Name, "subject", e.cert.Subject.String(), "expires", end)
		}
		c.warned = time.Now()
	}
}
