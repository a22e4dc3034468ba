package quorum_test

import (
	"crypto/x509"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// certificateFor returns the files of a certificate of ca that is valid only for hosts.
func certificateFor(t *testing.T, ca *certtest.CA, hosts ...string) quorum.TLS {
	t.Helper()
	cert, key := ca.Issue(t, "member", func(c *x509.Certificate) {
		c.DNSNames, c.IPAddresses = nil, nil
		for _, host := range hosts {
			if ip := net.ParseIP(host); ip != nil {
				c.IPAddresses = append(c.IPAddresses, ip)
			} else {
				c.DNSNames = append(c.DNSNames, host)
			}
		}
	})
	dir := t.TempDir()
	files := quorum.TLS{CertFile: filepath.Join(dir, "pair"), KeyFile: filepath.Join(dir, "pair"), CAFile: filepath.Join(dir, "ca")}
	certtest.Write(t, files.CertFile, append(cert, key...))
	certtest.Write(t, files.CAFile, ca.PEM())
	return files
}

// secureConfig returns the configuration of a single member that has these files for both listeners.
func secureConfig(t *testing.T, name string, files quorum.TLS) quorum.Config {
	t.Helper()
	cfg := quorumtest.Config(t, name)
	cfg.PeerTLS, cfg.ClientTLS = files, files
	cfg.PeerURL, cfg.ClientURL = strings.Replace(cfg.PeerURL, "http:", "https:", 1), strings.Replace(cfg.ClientURL, "http:", "https:", 1)
	return cfg
}

// The member of Join is down. So a member that accepts its certificate waits for that one, and no address of the table is dialed.
func TestJoiningMemberNeedsACertificateForBothAdvertisedAddresses(t *testing.T) {
	t.Parallel()
	ca := certtest.NewCA(t, "members")
	const pod = "lockkeeper-3.lockkeeper-members.locks.svc"
	for _, tt := range []struct {
		name, hosts, peer, client string
		lacks, flag               string // empty: the certificate is accepted
	}{
		{name: "an IP address", hosts: "192.0.2.2", peer: "192.0.2.2", client: "192.0.2.2"},
		{name: "IPv6 in another spelling", hosts: "2001:db8::2", peer: "[2001:db8::2]", client: "[2001:DB8:0::2]"},
		{name: "only DNS names", hosts: "b.example.com c.example.com", peer: "b.example.com", client: "C.example.com."},
		{name: "a wildcard", hosts: "*.example.com", peer: "b.example.com", client: "b.example.com"},
		{name: "the names of all pods", hosts: strings.Replace(pod, "3", "0", 1) + " " + pod, peer: pod, client: pod},
		{"another member's address", "192.0.2.3 127.0.0.1", "192.0.2.2", "192.0.2.2", "192.0.2.2:2380", "--advertise-peer"},
		{"only the peer address", "192.0.2.2", "192.0.2.2", "b.example.com", "b.example.com:2379", "--advertise-client"},
		{"a wildcard for another level", "*.example.com", "b.x.example.com", "b.example.com", "b.x.example.com:2380", "--advertise-peer"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			cfg := secureConfig(t, "b", certificateFor(t, ca, strings.Fields(tt.hosts)...))
			cfg.AdvertisePeerURL, cfg.AdvertiseClientURL = tt.peer+":2380", tt.client+":2379"
			cfg.Join = secureConfig(t, "down", cfg.ClientTLS).ClientURL
			w, list := startWaiting(t, cfg)
			w.stop(t)
			got := list[0]
			if tt.lacks == "" && (got.Address != cfg.Join || got.Fix != "") {
				t.Errorf("the member waits for %+v; want the member of Join", got)
			}
			if tt.lacks != "" && (got.Address != "https://"+tt.lacks || !strings.Contains(got.Fix, tt.flag)) {
				t.Errorf("the member waits for %+v; want itself at %s, and the flag %s", got, tt.lacks, tt.flag)
			}
		})
	}
}

// The certificate of m2 lacks the advertised name of its client listener. m2 starts as a founder and with data, but does not
// join again through its list of founders.
func TestOnlyAJoiningMemberWaitsForItsCertificate(t *testing.T) {
	t.Parallel()
	ca := certtest.NewCA(t, "members")
	wrong, right := certificateFor(t, ca, "127.0.0.1"), certificateFor(t, ca, "127.0.0.1", "localhost")
	configs := []quorum.Config{secureConfig(t, "m1", right), secureConfig(t, "m2", wrong)}
	list := map[string]string{"m1": configs[0].PeerURL, "m2": configs[1].PeerURL}
	configs[0].InitialCluster, configs[1].InitialCluster = list, list
	second := &configs[1]
	second.AdvertiseClientURL = strings.Replace(second.ClientURL, "127.0.0.1", "localhost", 1)
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	quorumtest.Close(t, members[1])
	withData := quorumtest.Start(t, *second)
	quorumtest.WaitReady(t, withData)

	if err := removeWhenAllAnswer(t, members[0], withData.ID()); err != nil {
		t.Fatal(err)
	}
	quorumtest.Close(t, withData)
	wipe(t, *second)
	w, awaited := startWaiting(t, *second)
	w.stop(t)
	if got := awaited[0]; got.Name != "m2" || !strings.Contains(got.Fix, "valid for localhost") || len(members[0].Members()) != 1 {
		t.Fatalf("m2 waits for %+v, and the cluster has %+v; want it to wait for its certificate outside the cluster", got, members[0].Members())
	}
	second.PeerTLS, second.ClientTLS = right, right
	quorumtest.WaitReady(t, quorumtest.Start(t, *second))
}
