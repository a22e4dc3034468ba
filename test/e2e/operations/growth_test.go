//go:build linux

package operations

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// TestFromOneMemberToThree follows docs/cluster/one-to-three.md, and then "Protect a running cluster" in
// docs/cluster/security.md. It takes the commands and settings from these pages. Each kind of client holds a lock throughout.
func TestFromOneMemberToThree(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "curl", "jq")
	g := &growth{site: newSite(t)}
	g.a.restart()
	g.others = []*pair{
		g.startPair("orders/command", startLockCommand),
		g.startPair("orders/sidecar", startSidecarApplication),
		g.startPair("orders/python", startPythonProgram),
	}
	g.kazoo = g.startPair("orders/kazoo", startKazooProgram, "ZOOKEEPER_HOSTS=127.0.0.1:2181")

	addresses := g.grow(readSection(t, "cluster/one-to-three.md", "From one member to three").steps(8))
	g.protect(readSection(t, "cluster/security.md", "Protect a running cluster").steps(6), addresses)

	for _, p := range g.pairs() {
		p.finish()
	}
	g.wantPeers("https", g.machines...)
	for _, m := range g.machines {
		out, _ := g.a.shell("lockkeeper locks --ca-file tls/http-ca.crt --endpoints https://" + m.network.Address + ":7070")
		if !strings.Contains(out, "unauthenticated") {
			t.Errorf("%s serves a client without an account:\n%s", m.Name, out)
		}
	}
}

// A growth is a site with clients of each kind.
type growth struct {
	*site
	kazoo  *pair
	others []*pair
}

func (g *growth) pairs() []*pair { return append(slices.Clone(g.others), g.kazoo) }

func (g *growth) check(after string) {
	g.t.Helper()
	for _, p := range g.pairs() {
		p.check(after)
	}
}

func (g *growth) restartOthers(env ...string) {
	g.t.Helper()
	for _, p := range g.others {
		p.restartWith(env...)
	}
}

// grow follows the steps from one member to three, and returns the addresses that the clients have at the end.
func (g *growth) grow(step []passage) string {
	g.installCertificates(step[1])

	updateClients := func(p passage) (addresses string) {
		addresses = p.find(`export LOCKKEEPER_ENDPOINTS=(\S+)`)
		g.restartOthers(endpoints(addresses))
		g.kazoo.restartWith(zooKeeperHosts(addresses, step[2].find("`(\\d+)`")))
		return addresses
	}
	updateClients(step[2])

	trial := g.a.DataDir
	g.a.DataDir = g.t.TempDir()
	settings, serve := step[3].block("name: a"), step[0].code("lockkeeper serve --")
	g.a.configure(settings, serve)
	onA := strings.Join(append(g.a.network.Exec(), clustertest.Binary(g.t)), " ")
	runOnA := strings.NewReplacer("lockkeeper serve", onA+" serve", "lockkeeper health", onA+" health")
	block := strings.Replace(step[4].block("trial="), trialInPages, trial, 1)
	move := paste(g.t, g.t.TempDir(), runOnA.Replace(g.a.localize(block)))
	g.a.Stop(g.t)
	move.wantStart()
	g.a.restart()
	g.wantPeers("https", g.a)
	g.check("the restart of a")

	for _, m := range []*machine{g.b, g.c} {
		m.configure(settings+step[6].code("join:"), serve)
		m.restart()
	}
	g.awaitOutput(step[6].code("lockkeeper member list"), step[6].code("3 voters"))
	g.check("the joins")

	return updateClients(step[7])
}

// protect follows the steps to TLS and accounts for clients.
func (g *growth) protect(step []passage, addresses string) {
	g.a.run(step[1].block("umask"))
	const secret = "LOCKKEEPER_SECRET_FILE=billing.secret"
	ca := "LOCKKEEPER_CA_FILE=tls/" + step[2].code("http-ca")

	var both, secure []string
	example := step[2].find("`(https://\\S+),…`")
	for address := range strings.SplitSeq(addresses, ",") {
		both = append(both, strings.ReplaceAll(example, g.a.network.Address+":7070", address))
		secure = append(secure, "https://"+address)
	}
	g.restartOthers(endpoints(strings.Join(both, ",")), ca, secret)

	for _, m := range g.machines {
		m.unset(step[3].code("insecure-"))
		m.set(step[3].block("http-cert-file"))
		m.restart()
		g.check("the restart of " + m.Name + " with TLS for clients")
	}

	metric := step[5].code("lockkeeper_")
	g.awaitGrowth(metric) // kazoo has no account yet
	g.kazoo.restartWith(ca, secret)

	before := g.sum(metric)
	for _, protocol := range []string{"stream", "zookeeper"} {
		g.awaitGrowth(`lockkeeper_account_requests_total{account="billing",protocol="` + protocol + `"}`)
	}
	if now := g.sum(metric); now != before {
		g.t.Fatalf("%s grows from %v to %v, although all clients should have an account", metric, before, now)
	}
	for _, m := range g.machines {
		m.unset(step[5].code("anonymous"))
		m.restart()
		g.check("the restart of " + m.Name + " that requires accounts")
	}

	g.restartOthers(endpoints(strings.Join(secure, ",")))

	g.c.unset("(tls|http)-.*-file")
	g.c.set(step[6].code("tls-dir") + ": /etc/lockkeeper/tls")
	g.c.restart()
	g.check("the restart of c with one line for all certificates")
}

func (s *site) awaitGrowth(selector string) {
	s.t.Helper()
	before := s.sum(selector)
	clustertest.EventuallyEvery(s.t, slowPoll, clustertest.WaitTimeout, selector+" grows", func() bool { return s.sum(selector) > before })
}

// sum adds up the members' series that match a selector of Prometheus, whose operators must be = or !=.
func (s *site) sum(selector string) (sum float64) {
	s.t.Helper()
	name, _, _ := strings.Cut(selector, "{")
	matchers := regexp.MustCompile(`(\w+)(!?)(="[^"]*")`).FindAllStringSubmatch(selector, -1)
	for _, m := range s.machines {
		transport := &http.Transport{DialContext: m.dialAdminSocket, DisableKeepAlives: true}
		metrics := httpcall.MustSend(s.t, httpcall.Request{URL: "http://localhost/metrics", Via: transport.RoundTrip})
		for _, series := range regexp.MustCompile(`(?m)^`+name+`\{(.*)\} (\S+)$`).FindAllStringSubmatch(string(metrics.Body), -1) {
			excludes := func(matcher []string) bool {
				return strings.Contains(series[1], matcher[1]+matcher[3]) == (matcher[2] == "!")
			}
			if value, err := strconv.ParseFloat(series[2], 64); err == nil && !slices.ContainsFunc(matchers, excludes) {
				sum += value
			}
		}
	}
	return sum
}
