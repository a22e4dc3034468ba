package server

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
)

const day = 24 * time.Hour

// A fileSet is the content of a member's three files for one purpose.
type fileSet struct{ cert, key, ca []byte }

// issued returns the files of a new certificate of ca.
func issued(t *testing.T, ca *certtest.CA, name string, tweaks ...func(*x509.Certificate)) fileSet {
	t.Helper()
	cert, key := ca.Issue(t, name, tweaks...)
	return fileSet{cert, key, ca.PEM()}
}

// write writes the files to the names in to, which it chooses if they are empty.
func (s fileSet) write(t *testing.T, to *TLS) {
	t.Helper()
	if s.cert == nil {
		return
	}
	if !to.Enabled() {
		dir := t.TempDir()
		*to = TLS{CertFile: filepath.Join(dir, "own.crt"), KeyFile: filepath.Join(dir, "own.key"), CAFile: filepath.Join(dir, "ca.crt")}
	}
	certtest.Write(t, to.CertFile, s.cert)
	certtest.Write(t, to.KeyFile, s.key)
	certtest.Write(t, to.CAFile, s.ca)
}

func open(t *testing.T, members, clients fileSet) (*certificates, *Config, error) {
	t.Helper()
	cfg := DefaultConfig()
	members.write(t, &cfg.TLS)
	clients.write(t, &cfg.HTTPTLS)
	c, err := openCertificates(&cfg, slog.New(slog.DiscardHandler))
	if err == nil {
		t.Cleanup(func() { _ = c.close() })
	}
	return c, &cfg, err
}

// valid returns a tweak for a certificate that is valid between two times, counted from now.
func valid(from, until time.Duration) func(*x509.Certificate) {
	return func(c *x509.Certificate) { c.NotBefore, c.NotAfter = time.Now().Add(from), time.Now().Add(until) }
}

func TestMembersFilesAreCheckedAtTheStartAndAtEachReload(t *testing.T) {
	root := certtest.NewCA(t, "root", valid(-900*day, 900*day))
	middle, other := root.NewCA(t, "middle"), certtest.NewCA(t, "other")
	old, next, below, foreign := issued(t, root, "old"), issued(t, root, "new"), issued(t, middle, "new"), issued(t, other, "new")
	serverOnly := func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }
	serverCA := root.NewCA(t, "for servers", serverOnly)
	belowServerCA := issued(t, serverCA, "new")
	bom := []byte("\ufeff")
	all := slices.Concat(below.key, root.PEM(), middle.PEM(), below.cert)
	for _, tc := range []struct {
		name    string
		files   fileSet
		problem string // empty: the files work
		starts  bool   // despite the problem
	}{
		{"a renewal", next, "", true},
		{"byte-order marks", fileSet{slices.Concat(bom, below.cert, bom, middle.PEM()), slices.Concat(bom, below.key), slices.Concat(bom, root.PEM())}, "", true},
		{"joined without a line break", fileSet{slices.Concat(bytes.TrimSpace(below.cert), middle.PEM()), below.key, slices.Concat(bytes.TrimSpace(other.PEM()), root.PEM())}, "", true},
		{"all in one file, the root first", fileSet{all, all, root.PEM()}, "", true},
		{"the old key", fileSet{next.cert, old.key, next.ca}, "own.crt does not fit --tls-key-file", false},
		{"a passphrase", fileSet{next.cert, bytes.ReplaceAll(next.key, []byte("PRIVATE"), []byte("ENCRYPTED PRIVATE")), next.ca}, "own.key needs a passphrase", false},
		{"no clientAuth", issued(t, root, "new", serverOnly), "own.crt cannot be used for clientAuth", false},
		{"no clientAuth in the chain", fileSet{slices.Concat(belowServerCA.cert, serverCA.PEM()), belowServerCA.key, root.PEM()}, `"CN=for servers" does not allow`, false},
		{"another CA", fileSet{foreign.cert, foreign.key, root.PEM()}, "own.crt is not signed by a CA in --tls-ca-file", false},
		{"no intermediate", fileSet{below.cert, below.key, root.PEM()}, "append its intermediate CAs", false},
		{"half a chain", fileSet{slices.Concat(below.cert, middle.PEM()[:100]), below.key, root.PEM()}, "own.crt has an incomplete certificate", false},
		{"an empty CA file", fileSet{next.cert, next.key, nil}, "ca.crt has no certificate", false},
		{"a CA that needs a restart", foreign, "restart the members", true},
		{"expired", issued(t, root, "new", valid(-2*day, -day)), "own.crt has expired", true},
		{"not valid yet", issued(t, root, "new", valid(day, 2*day)), "own.crt is not valid yet", true},
		{"another address", issued(t, root, "new", func(c *x509.Certificate) { c.IPAddresses = nil }), "is not valid for 127.0.0.1", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if _, _, err := open(t, tc.files, fileSet{}); tc.starts != (err == nil) || err != nil && (!strings.HasPrefix(err.Error(), "--tls-") || !strings.Contains(err.Error(), tc.problem)) {
				t.Errorf("the start returns %v; want success: %t, or the flag and %q", err, tc.starts, tc.problem)
			}
			c, cfg, err := open(t, old, fileSet{})
			if err != nil {
				t.Fatal(err)
			}
			tc.files.write(t, &cfg.TLS)
			c.members.reload()
			if got := c.report()[0].Problem; !strings.Contains(got, tc.problem) || (got == "") != (tc.problem == "") {
				t.Errorf("the reload reports %q; want %q", got, tc.problem)
			}
			want := map[bool]string{true: "new", false: "old"}[tc.problem == ""]
			pair, err := tls.LoadX509KeyPair(c.forQuorum().CertFile, c.forQuorum().KeyFile) // as etcd does
			if err != nil || pair.Leaf.Subject.CommonName != want {
				t.Errorf("etcd does not get the %s certificate: %v", want, err)
			}
		})
	}
}

func TestClientsCABelowTheMembersCAIsRefused(t *testing.T) {
	root := certtest.NewCA(t, "root")
	upper := root.NewCA(t, "upper")
	lower := upper.NewCA(t, "lower")
	clientsCA := lower.NewCA(t, "clients")
	members, clients := issued(t, root, "member"), issued(t, clientsCA, "http")
	for name, files := range map[string]fileSet{
		"--http-cert-file": {slices.Concat(clients.cert, clients.ca, lower.PEM(), upper.PEM()), clients.key, clients.ca},
		"both files":       {slices.Concat(clients.cert, clients.ca, lower.PEM()), clients.key, slices.Concat(clients.ca, upper.PEM())},
	} {
		if _, _, err := open(t, members, files); err == nil || !strings.Contains(err.Error(), errSharedCA.Error()) {
			t.Errorf("with the links in %s, the start returns %v", name, err)
		}
	}
	// Without the links, a start limits the chains of members. A running member cannot do that.
	c, cfg, err := open(t, members, issued(t, certtest.NewCA(t, "separate"), "http"))
	if err != nil {
		t.Fatal(err)
	}
	clients.write(t, &cfg.HTTPTLS)
	c.clients.reload()
	if got := c.report()[0].Problem; !strings.Contains(got, "restart the member") {
		t.Errorf("the reload reports %q", got)
	}
}

func TestEarliestEndOfEachChainCounts(t *testing.T) {
	root := certtest.NewCA(t, "root", valid(-900*day, 900*day))
	ending, endingRoot := root.NewCA(t, "ending", valid(-900*day, 10*day)), certtest.NewCA(t, "ending", valid(-900*day, 10*day))
	chain, good := issued(t, ending, "own", valid(-time.Minute, 6*day)), issued(t, root, "own")
	chain.cert, chain.ca = slices.Concat(chain.cert, ending.PEM()), root.PEM()
	expired := certtest.NewCA(t, "expired", valid(-900*day, -day))
	for _, tc := range []struct {
		name             string
		members, clients fileSet
		want             string // the flag that is overdue
	}{
		{"an intermediate for clients", fileSet{}, chain, "http-cert-file"},
		{"an intermediate for members", chain, fileSet{}, "tls-cert-file"},
		{"the members' CA", issued(t, endingRoot, "own"), fileSet{}, "tls-ca-file"},
		{"one of the clients' CAs", fileSet{}, fileSet{good.cert, good.key, slices.Concat(root.PEM(), endingRoot.PEM())}, "http-ca-file"},
		{"a CA that this member does not use", fileSet{good.cert, good.key, slices.Concat(endingRoot.PEM(), root.PEM())}, fileSet{}, ""},
		{"a CA that expired in a bundle", fileSet{}, fileSet{good.cert, good.key, slices.Concat(expired.PEM(), root.PEM())}, ""},
		{"new, for six days", fileSet{}, issued(t, root, "own", valid(-time.Minute, 6*day)), ""},
		{"the last of six days", fileSet{}, issued(t, root, "own", valid(-5*day, day)), "http-cert-file"},
	} {
		c, _, err := open(t, tc.members, tc.clients)
		if err != nil {
			t.Fatalf("%s: %v", tc.name, err)
		}
		registry := prometheus.NewRegistry()
		c.registerMetrics(registry)
		families, err := registry.Gather() // sorted: the metric for clients, the times left, the times of warnings
		if err != nil {
			t.Fatal(err)
		}
		overdue := ""
		for i, left := range families[1].GetMetric() {
			if left.GetGauge().GetValue() < families[2].GetMetric()[i].GetGauge().GetValue() {
				overdue += left.GetLabel()[0].GetValue()
			}
		}
		noticed := false
		for _, f := range c.report() {
			noticed = noticed || f.Left <= f.Warning
		}
		if overdue != tc.want || noticed != (tc.want != "") {
			t.Errorf("%s: the metrics report %q, a notice: %t; want %q", tc.name, overdue, noticed, tc.want)
		}
	}
}
