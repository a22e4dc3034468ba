package quorum_test

import (
	"context"
	"crypto/x509"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/transport"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// The proxy of a service mesh passes each connection on from this address.
const proxyAddress = "127.0.0.6"

func TestMembersConnectFromAnAddressThatNoCertificateLists(t *testing.T) {
	t.Parallel()
	ca, founders := certtest.NewCA(t, "members"), map[string]string{}
	behindProxy := func(name string) quorum.Config {
		cfg := withCertificate(t, ca, quorumtest.Config(t, name))
		cfg.AdvertisePeerURL, cfg.AdvertiseClientURL = translate(t, cfg.PeerURL, proxyAddress), translate(t, cfg.ClientURL, proxyAddress)
		return cfg
	}
	a, b, joining := behindProxy("a"), behindProxy("b"), behindProxy("c")
	founders["a"], founders["b"] = a.AdvertisePeerURL, b.AdvertisePeerURL
	a.InitialCluster, b.InitialCluster, joining.Join = founders, founders, a.AdvertiseClientURL
	quorumtest.WaitReady(t, quorumtest.StartAll(t, a, b)...)
	quorumtest.WaitReady(t, quorumtest.Start(t, joining))
}

// The member advertises a listener with etcd's default settings, which closes the connection after the handshake.
func TestMemberDoesNotJoinAPeerThatChecksItsAddress(t *testing.T) {
	t.Parallel()
	ca := certtest.NewCA(t, "members")
	old := withCertificate(t, ca, quorumtest.Config(t, "old"))
	strict, err := transport.NewListener("127.0.0.1:0", "https", &transport.TLSInfo{
		CertFile: old.PeerTLS.CertFile, KeyFile: old.PeerTLS.KeyFile, TrustedCAFile: old.PeerTLS.CAFile, ClientCertAuth: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer strict.Close()
	old.AdvertisePeerURL = translate(t, strict.Addr().String(), proxyAddress)
	m := quorumtest.Start(t, old)
	quorumtest.WaitReady(t, m)

	joining := withCertificate(t, ca, quorumtest.Config(t, "new"))
	joining.Join = old.ClientURL
	quorumtest.Eventually(t, "the joining member names the cause", func() bool {
		_, err := quorum.AskToJoin(t.Context(), joining, "directory")
		if err == nil || len(m.Members()) != 1 {
			t.Fatalf("join = %v, with the members %+v; want an error and no learner", err, m.Members())
		}
		return strings.Contains(err.Error(), "after the TLS handshake") && !strings.Contains(err.Error(), "can be reached")
	})
}

// withCertificate returns cfg with TLS, and a certificate for 127.0.0.1.
func withCertificate(t *testing.T, ca *certtest.CA, cfg quorum.Config) quorum.Config {
	t.Helper()
	dir := t.TempDir()
	files := quorum.TLS{CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"), CAFile: filepath.Join(dir, "ca")}
	cert, key := ca.Issue(t, cfg.Name, func(c *x509.Certificate) {
		c.DNSNames, c.IPAddresses = nil, []net.IP{net.IPv4(127, 0, 0, 1)}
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
