//go:build linux

package operations

import (
	"strings"
	"testing"
)

// TestTLSBetweenMembersOnAndOff follows "Turn TLS between members on or off" in docs/cluster/members.md, in both directions. The
// cluster starts from the configuration file of docs/cluster/security.md, without TLS. One hold lasts throughout.
func TestTLSBetweenMembersOnAndOff(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	setUp := readSection(t, "cluster/security.md", "A new cluster")
	step := readSection(t, "cluster/members.md", "Turn TLS between members on or off").steps(3)
	withTLS := readSection(t, "cluster/security.md", "Without TLS for clients").block("tls-cert-file")
	withoutTLS := step[2].code("insecure-") + "\ninsecure-no-accounts: true"

	var addresses []string
	for _, m := range s.machines {
		m.configure(strings.ReplaceAll(setUp.block("name: a"), "/var/log/lockkeeper", t.TempDir()), setUp.block("lockkeeper serve"))
		m.unset("tls-dir")
		m.set(withoutTLS)
		m.Restart(t)
		addresses = append(addresses, m.network.Address+":7070")
	}
	s.a.run(readSection(t, "cluster/security.md", "Without TLS for clients").block("lockkeeper init"))
	for _, m := range s.machines {
		m.awaitReady()
	}
	s.wantPeers("http", s.machines...)
	cluster := endpoints(strings.Join(addresses, ","))
	held := s.startPair("orders", startLockCommand, cluster)
	s.installCertificates(readSection(t, "cluster/one-to-three.md", "From one member to three"))

	for _, change := range []struct{ scheme, settings string }{{"https", withTLS}, {"http", withoutTLS}} {
		for _, m := range []*machine{s.c, s.b} {
			s.a.run(strings.TrimSuffix(step[1].code("lockkeeper member remove"), "c") + m.Name + " " + step[1].code("--endpoints"))
			m.awaitRemoval()
		}
		for _, m := range s.machines {
			join := step[3].code("join:")
			if m == s.a {
				join = step[2].code("join:")
			}
			m.unset(step[2].code("initial-cluster") + "|join|insecure-.*|tls-.*-file")
			m.set(join + "\n" + change.settings)
			m.restart()
			s.wantPeers(change.scheme, m)
			held.check("the start of " + m.Name + " with " + change.scheme)
		}
		s.awaitOutput(cluster+" lockkeeper member list", "3 voters, quorum 2")
	}

	s.a.Stop(t) // the members that have joined last must work without it
	held.finish()
}
