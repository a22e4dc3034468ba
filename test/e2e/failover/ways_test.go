//go:build linux

package failover

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// A way is how a client reaches the cluster.
type way struct {
	name, text string // for locks and logs, and for the table
	proxy      bool   // it carries HTTPS, and not ZooKeeper's protocol
	hosts      func(*row) []string
}

const (
	sharedHost  = "locks." + clustertest.Domain
	nginxHost   = "nginx." + clustertest.Domain
	haproxyHost = "haproxy." + clustertest.Domain
)

func ways() []way {
	only := func(host string) func(*row) []string { return func(*row) []string { return []string{host} } }
	return []way{
		{name: "list", text: "list of names", hosts: func(r *row) []string {
			return []string{r.victim.Host, r.others[0].Host, r.others[1].Host}
		}},
		{name: "name", text: "one name", hosts: only(sharedHost)},
		{name: "balancer", text: "TCP balancer", hosts: func(r *row) []string { return []string{r.newService()} }},
		{name: "nginx", text: "nginx", proxy: true, hosts: only(nginxHost)},
		{name: "haproxy", text: "HAProxy", proxy: true, hosts: only(haproxyHost)},
	}
}

// endpoints returns the endpoints for one client.
func (w way) endpoints(r *row, zooKeeper bool) string {
	format := "http://%s:7070"
	if zooKeeper {
		format = "%s:2181"
	} else if w.proxy {
		format = "https://%s"
	}
	var endpoints []string
	for _, host := range w.hosts(r) {
		endpoints = append(endpoints, fmt.Sprintf(format, host))
	}
	return strings.Join(endpoints, ",")
}

// The clients and the proxies run in the hub, like the test. Packet filters tell them apart by their group ids.
const (
	clientGroup = 4001
	proxyGroup  = 4002
)

const (
	natChain    = "type nat hook output priority -100"
	filterChain = "type filter hook output priority 0"
)

// The balancer translates addresses, as kube-proxy does. Each client has an address of its own, so that the test decides
// which member each of its connections gets.
const firstService, lastService = 100, 199

func serviceAddress(n int) string { return fmt.Sprintf("10.77.0.%d", n) }

// newService returns a new host name of the balancer.
func (r *row) newService() string {
	n := firstService + r.services
	r.services++
	host := fmt.Sprintf("service-%d.%s", n, clustertest.Domain)
	r.names.Set(r.t, host, serviceAddress(n))
	return host
}

// addresses returns the members' current addresses, the victim's first.
func (r *row) addresses() []string {
	return []string{r.address(r.victim), r.address(r.others[0]), r.address(r.others[1])}
}

func (r *row) setSharedName() { r.names.Set(r.t, sharedHost, r.addresses()...) }

// pinToVictim lets clients and proxies reach only the member that will fail, until route is called.
func (r *row) pinToVictim() {
	hub, victim := r.network.Hub, r.address(r.victim)
	others := fmt.Sprintf("{ %s, %s }", r.address(r.others[0]), r.address(r.others[1]))
	r.setSharedName()
	stopRejecting := hub.Filter(r.t, filterChain,
		fmt.Sprintf("meta skgid %d ip daddr %s meta l4proto tcp reject with tcp reset", clientGroup, others))
	stopRedirecting := hub.Filter(r.t, natChain, // a proxy would remember a refusal
		fmt.Sprintf("meta skgid %d ip daddr %s dnat to %s", proxyGroup, others, victim),
		fmt.Sprintf("ip daddr %s-%s dnat to %s", serviceAddress(firstService), serviceAddress(lastService), victim))
	r.removeRoutes = func() {
		stopRedirecting()
		stopRejecting()
	}
}

// route lets clients and proxies reach all members. The balancer picks the victim for the next two connections of each client,
// and then for every third. The proxies and the test reach a member that has moved at its first address.
func (r *row) route() {
	const cycle = 61 // after so many connections, the picks begin again
	addresses := r.addresses()
	picks := []string{"0: " + addresses[0]}
	for i := range cycle - 1 {
		picks = append(picks, fmt.Sprintf("%d: %s", i+1, addresses[i%3]))
	}
	var rules []string
	for i := range r.services {
		rules = append(rules, fmt.Sprintf("ip daddr %s dnat to numgen inc mod %d map { %s }",
			serviceAddress(firstService+i), cycle, strings.Join(picks, ", ")))
	}
	for _, m := range r.cluster.Members {
		if first, _, _ := strings.Cut(m.HTTP, ":"); first != r.address(m) {
			rules = append(rules, fmt.Sprintf("meta skgid != %d ip daddr %s meta l4proto tcp dnat to %s", clientGroup, first, r.address(m)))
		}
	}
	remove := r.network.Hub.Filter(r.t, natChain, rules...) // first: without any such chain, the kernel stops translating open connections
	r.removeRoutes()
	r.removeRoutes = remove
}

// startProxies runs the configurations of docs/cluster/proxy.md, and returns the file with the authority of their certificate.
func (r *row) startProxies() (caFile string) {
	const nginxAddress, haproxyAddress = "127.0.0.2", "127.0.0.3"
	r.names.Set(r.t, nginxHost, nginxAddress)
	r.names.Set(r.t, haproxyHost, haproxyAddress)
	dir, ca := r.t.TempDir(), certtest.NewCA(r.t, "proxies")
	cert, key := ca.Issue(r.t, "proxy", func(c *x509.Certificate) { c.DNSNames = []string{nginxHost, haproxyHost} })
	local := strings.NewReplacer("192.0.2.", "10.77.0.", "/etc/nginx", dir, "/etc/haproxy", dir,
		"listen 443", "listen "+nginxAddress+":443", "bind :443", "bind "+haproxyAddress+":443")
	nginx := regexp.MustCompile(`(?m)^ *auth_basic.*$`).ReplaceAllString(r.configuration("nginx"), "") // optional, and for browsers
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		nginx += fmt.Sprintf("%s_temp_path %s;\n", kind, dir)
	}
	for name, content := range map[string]string{
		"ca.crt": string(ca.PEM()), "lock.crt": string(cert), "lock.key": string(key), "lock.pem": string(cert) + string(key),
		"nginx.conf":  fmt.Sprintf("daemon off; master_process off; pid %s/pid; events {}\nhttp { access_log off;\n%s}\n", dir, nginx),
		"haproxy.cfg": "global\n  maxconn 500\n" + r.configuration("haproxy"),
	} {
		certtest.Write(r.t, filepath.Join(dir, name), []byte(local.Replace(content)))
	}
	r.startProxy(nginxAddress, "nginx", "-e", "stderr", "-c", filepath.Join(dir, "nginx.conf"))
	r.startProxy(haproxyAddress, "haproxy", "-db", "-f", filepath.Join(dir, "haproxy.cfg"))
	return filepath.Join(dir, "ca.crt")
}

// configuration returns the block of docs/cluster/proxy.md that has this language.
func (r *row) configuration(language string) string {
	page, err := os.ReadFile(drivertest.Repository + "/docs/cluster/proxy.md")
	r.require(err)
	_, text, _ := strings.Cut(string(page), "```"+language+"\n")
	text, _, _ = strings.Cut(text, "```")
	return text
}

func (r *row) startProxy(address string, command ...string) {
	p, err := r.startProgram(command[0], proxyGroup, command, nil, func(string) {})
	r.require(err)
	clustertest.Eventually(r.t, clustertest.WaitTimeout, command[0]+" listens", func() bool {
		if p.hasExited() {
			r.t.Fatalf("%s has exited:\n%s", command[0], r.log.tail(command[0]))
		}
		conn, err := r.cluster.Dial(r.t.Context(), "tcp", address+":443")
		return err == nil && conn.Close() == nil
	})
}
