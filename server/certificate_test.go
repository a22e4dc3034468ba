package server

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// certificateFiles has the files of a member's certificate, in a temporary directory.
type certificateFiles struct {
	TLS
	ca *certtest.CA
}

func newCertificateFiles(t *testing.T) certificateFiles {
	t.Helper()
	dir := t.TempDir()
	f := certificateFiles{TLS{CertFile: filepath.Join(dir, "http.crt"), KeyFile: filepath.Join(dir, "http.key"), CAFile: filepath.Join(dir, "ca.crt")}, certtest.NewCA(t, "clients")}
	f.renew(t, "first")
	certtest.Write(t, f.CAFile, f.ca.PEM())
	return f
}

func (f certificateFiles) renew(t *testing.T, name string, tweaks ...func(*x509.Certificate)) {
	t.Helper()
	cert, key := f.ca.Issue(t, name, tweaks...)
	certtest.Write(t, f.CertFile, cert)
	certtest.Write(t, f.KeyFile, key)
}

// openForClients returns the certificate for clients of a member without TLS between members, which needs no close.
func openForClients(cfg *Config, log *slog.Logger) (*certificate, error) {
	c, err := openCertificates(cfg, log)
	if err != nil {
		return nil, err
	}
	return c.clients, nil
}

// shownName returns the name in the certificate that a new client sees.
func shownName(t *testing.T, c *certificate) string {
	t.Helper()
	client, server := net.Pipe()
	defer client.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer server.Close()
		_ = tls.Server(server, c.config()).HandshakeContext(t.Context()) // the client reports errors
	}()
	conn := tls.Client(client, &tls.Config{InsecureSkipVerify: true})
	if err := conn.HandshakeContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	_ = client.Close()
	<-done
	return conn.ConnectionState().PeerCertificates[0].Subject.CommonName
}

func TestCertificateIsReadAgainWhenItChanges(t *testing.T) {
	f := newCertificateFiles(t)
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		c, err := openForClients(&Config{HTTPTLS: f.TLS}, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		cert, key := f.ca.Issue(t, "second")
		for _, step := range []struct {
			name   string
			change func()
			want   string // the name in the certificate that clients see
			errors int    // in the log, all steps together
		}{
			{"unchanged", func() {}, "first", 0},
			{"half written", func() { certtest.Write(t, f.CertFile, cert[:len(cert)/2]) }, "first", 1},
			{"still half written", func() {}, "first", 1},
			{"the key is still the old one", func() { certtest.Write(t, f.CertFile, cert) }, "first", 2},
			{"complete", func() { certtest.Write(t, f.KeyFile, key) }, "second", 2},
			{"expired", func() {
				f.renew(t, "third", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
			}, "second", 3},
			{"another CA for clients", func() {
				f.renew(t, "fourth")
				certtest.Write(t, f.CAFile, certtest.NewCA(t, "new").PEM())
			}, "fourth", 3},
			{"an empty CA file", func() { certtest.Write(t, f.CAFile, nil) }, "fourth", 4},
		} {
			step.change()
			time.Sleep(fileCheckInterval)
			if got := shownName(t, c); got != step.want {
				t.Errorf("%s: clients see the certificate %q; want %q", step.name, got, step.want)
			}
			if got := strings.Count(log.String(), "level=ERROR"); got != step.errors {
				t.Errorf("%s: the log has %d errors; want %d:\n%s", step.name, got, step.errors, log.String())
			}
			if c.inUse.Load().pool == nil {
				t.Errorf("%s: clients can no longer present certificates", step.name)
			}
		}
	})
}

func TestCertificateFilesWorkAsEditorsSaveThem(t *testing.T) {
	for _, tc := range []struct {
		name string
		save func(text string) []byte
	}{
		{"a byte-order mark and CRLF", func(text string) []byte {
			return []byte("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))
		}},
		{"UTF-16", func(text string) (b []byte) {
			for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
				b = append(b, byte(unit), byte(unit>>8))
			}
			return b
		}},
		{"indented, with other text", func(text string) []byte {
			return []byte("Issuer: Ä\n  " + strings.ReplaceAll(text, "\n", "\n  "))
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newCertificateFiles(t)
			cert, key := f.ca.Issue(t, "saved")
			certtest.Write(t, f.CertFile, tc.save(string(cert)))
			certtest.Write(t, f.KeyFile, tc.save(string(key)))
			certtest.Write(t, f.CAFile, tc.save(string(f.ca.PEM())))
			c, err := openForClients(&Config{HTTPTLS: f.TLS}, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			if got := shownName(t, c); got != "saved" {
				t.Errorf("clients see the certificate %q; want %q", got, "saved")
			}
		})
	}
}

// A pipe, as in --http-ca-file <(cat ca.crt), can be read only once.
func TestClientCAFromPipe(t *testing.T) {
	f := newCertificateFiles(t)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	_, _ = w.Write(f.ca.PEM())
	_ = w.Close()
	f.CAFile = fmt.Sprintf("/dev/fd/%d", r.Fd())
	if _, err := os.Stat(f.CAFile); err != nil {
		skiptest.Skip(t, "this system has no /dev/fd")
	}
	cfg := validConfig()
	cfg.HTTPTLS = f.TLS
	if err := cfg.Validate(); err != nil {
		t.Fatal(err)
	}
	c, err := openForClients(&cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	f.renew(t, "second")
	c.reload()
	if got := shownName(t, c); got != "second" || c.inUse.Load().pool == nil {
		t.Errorf("clients see the certificate %q; want the new one, and the CA from the pipe", got)
	}
}

func TestHandshakeDoesNotWaitForAnotherThatReadsTheFiles(t *testing.T) {
	f := newCertificateFiles(t)
	c, err := openForClients(&Config{HTTPTLS: f.TLS}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	c.reading <- struct{}{} // as if a file did not answer
	f.renew(t, "second")
	c.reload()
	if got := shownName(t, c); got != "first" {
		t.Errorf("clients see the certificate %q; want the old one", got)
	}
}

func TestLogWarnsOfTheExpiry(t *testing.T) {
	f := newCertificateFiles(t)
	f.renew(t, "short", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(10 * time.Minute) })
	var log bytes.Buffer
	if _, err := openForClients(&Config{HTTPTLS: f.TLS}, slog.New(slog.NewTextHandler(&log, nil))); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(log.String(), "certificate expires soon") {
		t.Errorf("the log has no warning: %s", log.String())
	}
}
