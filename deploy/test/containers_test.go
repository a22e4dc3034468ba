//go:build linux

package deploy

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// get sends a request from a namespace and returns the body. It fails unless the status is 2xx.
func get(from *clustertest.Namespace, url string, curlFlags ...string) (string, error) {
	return output(slices.Concat(from.Exec(), []string{"curl", "-sS", "--fail-with-body", "--noproxy", "*", "--max-time", "30", url}, curlFlags)...)
}

// startMember starts a member's container with a volume, and waits until the member is ready. It returns the
// address of the REST API.
func startMember(t *testing.T, p *podman, name string, ns *clustertest.Namespace) string {
	t.Helper()
	p.start(t, name, []string{inNetwork(ns), "--memory=256m", "--volume=" + name + ":/data"}, "serve", "--insecure-no-accounts")
	p.initCluster(t, name)
	address := ns.Address + ":7070"
	waitUntilReady(t, ns, address)
	return address
}

// initCluster runs the command that a new member without accounts prints in its container.
func (p *podman) initCluster(t *testing.T, name string) {
	t.Helper()
	var found []string
	waitFor(t, name+" waits for init", func() bool {
		found = regexp.MustCompile(`run '(lockkeeper init .*?)'`).FindStringSubmatch(p.logs(name))
		return found != nil
	})
	p.run(t, append([]string{"exec", name}, strings.Fields(found[1])...)...)
}

func waitUntilReady(t *testing.T, from *clustertest.Namespace, address string) {
	t.Helper()
	waitFor(t, address+" is ready", func() bool {
		_, err := get(from, "http://"+address+"/readyz")
		return err == nil
	})
}

// testMemberContainer checks that a member keeps a lock in its volume when its container is stopped, killed or paused.
func testMemberContainer(t *testing.T, p *podman) {
	network := clustertest.NewNetwork(t, 1)
	address := startMember(t, p, "member", network.Members[0])
	status, err := os.ReadFile("/proc/" + p.run(t, "inspect", "--format={{.State.Pid}}", "member") + "/status")
	if err != nil || !regexp.MustCompile(`(?s)Uid:\t65532\t.*NSpid:[\t\d]+\t1\n.*CapEff:\t0+\n`).Match(status) {
		t.Errorf("the member is not pid 1 of user 65532 without capabilities (%v):\n%s", err, status)
	}
	if _, err := p.try("exec", "member", "/lockkeeper", "man", "/man"); err == nil || !strings.Contains(err.Error(), "read-only file system") {
		t.Errorf("a write outside the volume: %v; want a read-only file system", err)
	}
	metrics, err := get(network.Hub, "http://"+address+"/metrics")
	found := regexp.MustCompile(`(?m)^go_gc_gomemlimit_bytes (.*)`).FindStringSubmatch(metrics)
	if found == nil {
		t.Fatalf("the metrics lack Go's memory limit: %v", err)
	}
	if limit, _ := strconv.ParseFloat(found[1], 64); limit > (256+64)<<20 { // the member reserves 64 MiB that take no memory
		t.Errorf("Go's memory limit is %s bytes; want it to follow the container's 256 MiB", found[1])
	}
	p.run(t, "exec", "member", "/lockkeeper", "health")

	lock := "http://" + address + "/v1/locks/orders"
	if _, err := get(network.Hub, lock+"/acquire?ttl=1h&owner=first", "-XPOST"); err != nil {
		t.Fatal(err)
	}
	for _, fault := range []struct{ begin, exit, end string }{{"stop", "0", "start"}, {"kill", "137", "start"}, {"pause", "", "unpause"}} {
		p.interrupt(t, fault.begin, "member")
		if fault.exit != "" {
			p.wantExit(t, "member", fault.exit)
		}
		p.run(t, fault.end, "member")
		waitUntilReady(t, network.Hub, address)
		if body, _ := get(network.Hub, lock+"/acquire?ttl=1h", "-XPOST"); !strings.Contains(body, "lock_held") {
			t.Fatalf("after %s, a second client gets %s; want lock_held", fault.begin, body)
		}
	}
}

// testImageDefaults checks that the image's member refuses to serve strangers or to lose its data, and runs the manual's trial.
func testImageDefaults(t *testing.T, p *podman) {
	network := clustertest.NewNetwork(t, 1)
	ns := network.Members[0]
	const writable = "--read-only=false"
	for name, tc := range map[string]struct {
		volume, problem string
		args            []string
	}{
		"no-accounts":    {"defaults:/data", "--insecure-no-accounts", []string{"serve"}},
		"no-volume":      {"defaults:/other", "mount its former volume", []string{"serve", "--require-account"}},
		"beside-volume":  {"defaults:/data", "mount its former volume", []string{"serve", "--require-account", "--data-dir=/data.other"}},
		"relative-to-it": {"defaults:/data", "mount its former volume", []string{"serve", "--require-account", "--data-dir=data/../tmp"}},
	} {
		p.start(t, name, []string{inNetwork(ns), writable, "--volume=" + tc.volume}, tc.args...)
		p.wantExit(t, name, "2")
		wantText(t, p.logs(name), tc.problem)
	}

	trial := findInPage(t, "cluster/install.md", "`docker run .* lockkeeper (serve .*?)`")
	p.start(t, "trial", []string{inNetwork(ns), writable, "--user=1234"}, strings.Fields(trial)...)
	api := "http://" + ns.Address + ":7070/v1/"
	waitUntilReady(t, network.Hub, ns.Address+":7070")
	if _, err := get(network.Hub, api+"locks/orders/acquire?ttl=1m", "-XPOST"); err != nil {
		t.Error(err)
	}
	if body, _ := get(network.Hub, api+"snapshot"); !strings.Contains(body, "admin.sock") {
		t.Errorf("a stranger's request for a snapshot gets %.100q; want a refusal", body)
	}
}

// interrupt stops, kills or pauses a container. It gives a container that stops all the time that it needs.
func (p *podman) interrupt(t *testing.T, how, name string) {
	t.Helper()
	if how == "stop" {
		p.run(t, how, "--time=60", name)
		return
	}
	p.run(t, how, name)
}

// testSidecarContainers runs two applications, each with a sidecar in its network. It interrupts the leader's
// application or sidecar. The other sidecar must then lead, with a higher token.
func testSidecarContainers(t *testing.T, p *podman) {
	network := clustertest.NewNetwork(t, 3)
	member := startMember(t, p, "sidecars-member", network.Members[2])
	for i, ns := range network.Members[:2] {
		app := fmt.Sprint("app-", i)
		p.start(t, app, append(withBusybox(t), inNetwork(ns), "--entrypoint=/busybox"), "httpd", "-f", "-p", "127.0.0.1:8080", "-h", "/etc")
		p.start(t, fmt.Sprint("sidecar-", i), []string{"--network=container:" + app, "--memory=64m"},
			"sidecar", "--endpoints="+member, "--app-health=http://127.0.0.1:8080/hostname", "--elect=orders/leader", "--ttl=5s")
	}
	token := func(i int) int64 {
		body, _ := get(network.Members[i], "http://127.0.0.1:7071/leader/token")
		token, _ := strconv.ParseInt(body, 10, 64) // 0: the sidecar does not lead
		return token
	}
	for _, fault := range []struct{ container, begin, exit, end string }{
		{"app-", "pause", "", "unpause"},
		{"app-", "kill", "137", "start"},
		{"sidecar-", "stop", "0", "start"},
		{"sidecar-", "kill", "137", "start"},
		{"sidecar-", "pause", "", "unpause"},
	} {
		leader, old := 0, int64(0)
		waitFor(t, "a sidecar leads", func() bool {
			leader = 1 - leader
			old = token(leader)
			return old > 0
		})
		name := fmt.Sprint(fault.container, leader)
		p.interrupt(t, fault.begin, name)
		if fault.exit != "" {
			p.wantExit(t, name, fault.exit)
		}
		waitFor(t, fmt.Sprintf("the other sidecar leads after %s %s", fault.begin, name), func() bool { return token(1-leader) > old })
		p.run(t, fault.end, name)
		if token(leader) == old {
			t.Fatalf("after %s %s, its sidecar still reports the old token", fault.end, name)
		}
	}
}

// testGateContainers runs two containers whose pid 1 starts a job while it holds a lock. It interrupts the holder. The
// other job must then start, with a higher token.
func testGateContainers(t *testing.T, p *podman) {
	network := clustertest.NewNetwork(t, 2)
	member := startMember(t, p, "gates-member", network.Members[1])
	const job = `trap 'echo "ended $LOCKKEEPER_TOKEN"; exit 0' TERM; echo "started $LOCKKEEPER_TOKEN"; /busybox sleep 1200 & wait`
	names := []string{"gate-0", "gate-1"}
	for _, name := range names {
		p.start(t, name, append(withBusybox(t), inNetwork(network.Members[0]), "--memory=64m"),
			"sidecar", "--endpoints="+member, "--lock=billing", "--ttl=10s", "--", "/busybox", "sh", "-c", job)
	}
	holder, token := 0, int64(0)
	waitForNextJob := func() {
		t.Helper()
		waitFor(t, "the next job starts", func() bool {
			for i, name := range names {
				for _, found := range regexp.MustCompile(`(?m)^started (\d+)`).FindAllStringSubmatch(p.logs(name), -1) {
					if next, _ := strconv.ParseInt(found[1], 10, 64); next > token {
						holder, token = i, next
						return true
					}
				}
			}
			return false
		})
	}
	waitForNextJob()
	for _, fault := range []struct{ how, exit string }{{"stop", "0"}, {"kill", "137"}, {"pause", "113"}} {
		name, old := names[holder], token
		p.interrupt(t, fault.how, name)
		waitForNextJob()
		if names[holder] == name {
			t.Fatalf("after %s, the job has started in the same container", fault.how)
		}
		if fault.how == "pause" {
			p.run(t, "unpause", name)
		}
		p.wantExit(t, name, fault.exit)
		if fault.how == "stop" && !strings.Contains(p.logs(name), fmt.Sprint("ended ", old)) {
			t.Error("the job of the stopped container did not get SIGTERM")
		}
		p.run(t, "start", name)
	}
}
