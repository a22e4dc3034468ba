package quorum_test

import (
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/certtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/relaytest"
	"github.com/lockkeeper/lockkeeper/quorum"
)

// Each of two members sees the joining member at another translated address.
func TestJoiningMemberReportsAllAddressesThatItsCertificateLacks(t *testing.T) {
	t.Parallel()
	ca, sources := certtest.NewCA(t, "members"), []string{"127.0.0.3", "127.0.0.4"}
	var members []*quorum.Member
	var join string
	for i, source := range sources {
		cfg := withCertificate(t, ca, quorumtest.Config(t, fmt.Sprint("m", i+1)), sources...)
		cfg.AdvertisePeerURL, cfg.AdvertiseClientURL = translate(t, cfg.PeerURL, source), translate(t, cfg.ClientURL, source)
		cfg.Join, join = join, cfg.AdvertiseClientURL
		members = append(members, quorumtest.Start(t, cfg))
		quorumtest.WaitReady(t, members...)
	}

	cfg := withCertificate(t, ca, quorumtest.Config(t, "new"))
	cfg.Join = join
	joining, awaited := startWaiting(t, cfg)
	const command = "'lockkeeper cert create DIR --member new=127.0.0.1,127.0.0.3,127.0.0.4'"
	for !strings.Contains(awaited[0].Problem, command) {
		last := awaited
		if awaited = <-joining.awaited; awaited == nil {
			t.Fatalf("the member reported %+v; want the command %s", last, command)
		}
	}
	joining.stop(t)
	if list := members[1].Members(); len(list) != 2 {
		t.Errorf("the cluster has the members %+v; want no learner", list)
	}

	quorumtest.WaitReady(t, quorumtest.Start(t, withCertificate(t, ca, cfg, sources...)))
}

// The proxy of a service mesh passes each connection on from 127.0.0.6.
func TestMemberLogsTheSourceAddressThatItRejects(t *testing.T) {
	t.Parallel()
	for name, hasData := range map[string]bool{"a founder": false, "a member with data": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const proxy = "127.0.0.6"
			var log quorumtest.LogBuffer
			ca := certtest.NewCA(t, "members")
			a, b := withCertificate(t, ca, quorumtest.Config(t, "a")), withCertificate(t, ca, quorumtest.Config(t, "b"))
			a.AdvertisePeerURL, a.Logger = translate(t, a.PeerURL, proxy), slog.New(slog.NewTextHandler(&log, nil))
			b.AdvertisePeerURL = translate(t, b.PeerURL, proxy)
			b.InitialCluster = map[string]string{"a": a.AdvertisePeerURL, "b": b.AdvertisePeerURL}
			if hasData {
				quorumtest.WaitReady(t, quorumtest.Start(t, a))
			} else {
				a.InitialCluster = b.InitialCluster
				founder, _ := startWaiting(t, a)
				defer founder.stop(t)
			}
			rejected, _ := startWaiting(t, b)
			defer rejected.stop(t)
			quorumtest.Eventually(t, "the log names the proxy's address", func() bool { return strings.Contains(log.String(), proxy) })
		})
	}
}

// withCertificate returns cfg with TLS, and a certificate for 127.0.0.1 and the given addresses.
func withCertificate(t *testing.T, ca *certtest.CA, cfg quorum.Config, addresses ...string) quorum.Config {
	t.Helper()
	dir := t.TempDir()
	files := quorum.TLS{CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"), CAFile: filepath.Join(dir, "ca")}
	cert, key := ca.Issue(t, cfg.Name, func(c *x509.Certificate) {
		c.DNSNames, c.IPAddresses = nil, []net.IP{net.IPv4(127, 0, 0, 1)}
		for _, address := range addresses {
			c.IPAddresses = append(c.IPAddresses, net.ParseIP(address))
		}
	})
	certtest.Write(t, files.CertFile, cert)
	certtest.Write(t, files.KeyFile, key)
	certtest.Write(t, files.CAFile, ca.PEM())
	cfg.PeerTLS, cfg.ClientTLS = files, files
	cfg.PeerURL, cfg.ClientURL = strings.Replace(cfg.PeerURL, "http:", "https:", 1), strings.Replace(cfg.ClientURL, "http:", "https:", 1)
	return cfg
}

// translate returns a URL whose connections arrive at the URL target from the address source, as through NAT.
func translate(t *testing.T, target, source string) string {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	return "https://" + relaytest.StartFunc(t, func(ctx context.Context) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", strings.TrimPrefix(target, "https://"))
	}).Address
}
