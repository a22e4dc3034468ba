//go:build linux

package operations

import (
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// startRelease starts three members of the last release with the settings of "A new cluster" in docs/cluster/security.md, after
// adjust has changed them. It returns their addresses for clients.
func startRelease(t *testing.T, adjust func(*machine)) (g *growth, list []string) {
	t.Helper()
	skiptest.RequirePrograms(t, "curl", "jq")
	g = &growth{site: newSite(t)}
	setUp := readSection(t, "cluster/security.md", "A new cluster")
	g.installCertificates(readSection(t, "cluster/one-to-three.md", "From one member to three"))
	for _, m := range g.machines {
		m.configure(strings.ReplaceAll(setUp.block("name: a"), "/var/log/lockkeeper", t.TempDir()), setUp.block("lockkeeper serve"))
		adjust(m)
		m.SetBinary(buildtest.Release(t).Binary)
		m.Restart(t)
		list = append(list, m.network.Address+":7070")
	}
	for _, m := range g.machines {
		m.awaitReady()
	}
	return g, list
}

// startHolders starts a holder and a waiter of each kind. env has further settings for all of them.
func (g *growth) startHolders(scheme string, list []string, env ...string) {
	g.t.Helper()
	released := buildtest.Release(g.t).Binary
	besideReleasedSidecar := func(m *machine, env []string) contender { return startApplicationBeside(released, m, env) }
	env = append(env, endpoints(scheme+strings.Join(list, ","+scheme)), zooKeeperHosts(strings.Join(list, ","), "2181"))
	g.others = []*pair{
		g.startPair("orders/command", startLockCommand, env...),
		g.startPair("orders/sidecar", besideReleasedSidecar, env...), // sidecars are upgraded after the members
		g.startPair("orders/python", startPythonProgram, env...),
	}
	g.kazoo = g.startPair("orders/kazoo", startKazooProgram, env...)
}

// restartAllWith restarts one member after the other with a binary.
func (g *growth) restartAllWith(binary, change string) {
	g.t.Helper()
	for _, m := range []*machine{g.c, g.b, g.a} {
		m.SetBinary(binary)
		m.restart()
		g.check("the " + change + " of " + m.Name)
	}
}

// replaceDiskAndGoBack gives an upgraded member a new disk, and then takes all members back to the last release. No member
// may ever have asked for init.
func (g *growth) replaceDiskAndGoBack() {
	g.t.Helper()
	clustertest.EventuallyEvery(g.t, slowPoll, clustertest.WaitTimeout, "c is removed", func() bool {
		_, err := g.a.shell("lockkeeper member remove c --endpoints unix:/var/lib/lockkeeper/admin.sock")
		return err == nil || g.c.Ended() // it fails if a member responds too late
	})
	g.c.awaitRemoval()
	g.c.restart()
	g.check("the return of c with a new disk")

	g.restartAllWith(buildtest.Release(g.t).Binary, "downgrade")
	for _, p := range g.pairs() {
		p.finish()
	}
	for _, m := range g.machines {
		if strings.Contains(m.Log(g.t), "lockkeeper init") {
			g.t.Errorf("%s has waited for init", m.Name)
		}
	}
}

// TestUpgradeOfMembersWithAccounts upgrades three members of the last release that serve other machines with TLS and accounts,
// and takes them back. Each kind of client holds a lock throughout.
func TestUpgradeOfMembersWithAccounts(t *testing.T) {
	t.Parallel()
	g, list := startRelease(t, func(*machine) {})
	g.a.run(readSection(t, "cluster/security.md", "Protect a running cluster").block("umask"))
	g.startHolders("https://", list, "LOCKKEEPER_CA_FILE=tls/http-ca.crt", "LOCKKEEPER_SECRET_FILE=billing.secret")
	g.restartAllWith(clustertest.Binary(t), "upgrade")
	g.replaceDiskAndGoBack()
}

// TestUpgradeOfMembersWithoutAccounts upgrades three members of the last release that serve other machines without accounts,
// and takes them back. At first the operator forgets the setting for that. Each kind of client holds a lock throughout.
func TestUpgradeOfMembersWithoutAccounts(t *testing.T) {
	t.Parallel()
	const withoutAccounts = "insecure-no-accounts: true"
	g, list := startRelease(t, func(m *machine) {
		m.unset("tls-dir")
		m.set(readSection(t, "cluster/security.md", "Without TLS for clients").block("tls-cert-file"))
	})
	addresses := strings.Join(list, ",")
	g.startHolders("http://", list)

	g.c.Stop(t)
	g.c.unset("insecure-no-accounts")
	g.c.SetBinary(clustertest.Binary(t))
	g.c.Restart(t)
	if err := g.c.WaitExit(t); err == nil || !strings.Contains(g.c.Log(t), "add --insecure-no-accounts") {
		t.Fatalf("without the setting, c ends with %v; want an error that names the flag", err)
	}
	g.a.run(endpoints(addresses) + " lockkeeper lock free -- true")
	g.check("the refusal of c")

	g.c.set(withoutAccounts)
	g.restartAllWith(clustertest.Binary(t), "upgrade")

	for _, command := range []string{"snapshot save stolen", "defrag", "member remove c", "member add 192.0.2.9:2380"} {
		if out, err := g.b.shell(endpoints(list[0]) + " lockkeeper " + command); err == nil || !strings.Contains(out, "admin.sock") {
			t.Errorf("from another machine, %s ends with %v, and prints:\n%s\nwant an error that names the socket", command, err, out)
		}
	}
	for _, command := range []string{"snapshot save backup", "defrag", "member move-leader b"} {
		g.a.run("lockkeeper " + command + " --endpoints unix:/var/lib/lockkeeper/admin.sock")
	}
	if out, _ := g.a.shell(endpoints(addresses) + " lockkeeper doctor"); strings.Count(out, "can take and release every lock") != 3 {
		t.Errorf("doctor must report each member's listeners:\n%s", out)
	}

	g.replaceDiskAndGoBack()
}
