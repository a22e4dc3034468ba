//go:build linux

package manual

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// startStatusSidecar starts a sidecar that serves only its status, and whose session does not expire during a test.
func startStatusSidecar(r *run, address string, flags ...string) {
	flags = append(flags, "--app-always", "--ttl", "1h", "--endpoints", r.endpoint, "--listen", "off", "--status-listen", address)
	childtest.Start(r.t, exec.Command(clustertest.Binary(r.t), append([]string{"sidecar"}, flags...)...))
}

// awaitWaiters waits until the run's lock has a holder, and that many waiters.
func awaitWaiters(r *run, waiters int) {
	r.t.Helper()
	clustertest.Eventually(r.t, poll.Timeout, "all contenders are in the queue", func() bool {
		q := r.queue()
		return q.Holder != nil && len(q.Waiters) == waiters
	})
}

func TestHAProxyFollowsASidecarThatStepsDown(t *testing.T) {
	t.Parallel()
	skiptest.RequirePrograms(t, "haproxy")
	r := newRun(t, clustertest.Start(t, 1, clustertest.Options{}), program{})
	r.lock = "orders/leader"
	front, statusPort := freeAddress(t), fmt.Sprint(freeport.Ports(t, 1)[0])
	config := apply(example{page: leaderGuide, marker: "option httpchk"}.block(t).text, edit{"7072", statusPort}, edit{`:80\n`, front + "\n"})
	hosts := []string{"127.0.0.7", "127.0.0.8"}
	for i, host := range hosts {
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", host+":0")
		r.must(err)
		handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, host) })
		application := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
		application.Start()
		t.Cleanup(application.Close)
		config = apply(config, edit{fmt.Sprintf(`192\.0\.2\.%d:8080`, 7+i), listener.Addr().String()})
		startStatusSidecar(r, host+":"+statusPort, "--elect", r.lock)
		awaitWaiters(r, i)
	}
	if strings.Contains(config, "192.0.2.") {
		t.Fatalf("the configuration has a server that the test has not started:\n%s", config)
	}
	childtest.Start(t, exec.Command("haproxy", "-db", "-f", writeProgram(t, "haproxy.cfg", "global\n  maxconn 100\n"+config)))
	wantTrafficOnlyTo := func(host string) {
		t.Helper()
		clustertest.Eventually(t, poll.Timeout, "all requests reach "+host, func() bool {
			for range 20 {
				resp, err := httpcall.Send(t.Context(), httpcall.Request{URL: "http://" + front, Close: true})
				if err != nil || string(resp.Body) != host {
					return false
				}
			}
			return true
		})
	}

	wantTrafficOnlyTo(hosts[0])
	stepDown := sidecarShell(t, "exec "+example{page: leaderGuide, marker: "--priority"}.block(t).text)
	stepDown.Env = append(stepDown.Env, "LOCKKEEPER_ENDPOINTS="+r.endpoint)
	if out, err := stepDown.CombinedOutput(); err != nil {
		t.Fatalf("elect: %v\n%s", err, out)
	}
	wantTrafficOnlyTo(hosts[1])
}

func TestTwoSidecarsCanSplitTheirLocks(t *testing.T) {
	t.Parallel()
	r := newRun(t, clustertest.Start(t, 1, clustertest.Options{}), program{})
	first, second := freeAddress(t), freeAddress(t)
	startStatusSidecar(r, first, "--lock", r.lock, "--lock", "other")
	awaitSidecar(t, first, "/held?lock="+r.lock)
	awaitSidecar(t, first, "/held?lock=other")
	startStatusSidecar(r, second, "--lock", r.lock, "--lock", "other")
	awaitWaiters(r, 1)
	r.remove(r.queue().Holder)
	awaitSidecar(t, second, "/held?lock="+r.lock)
	awaitSidecar(t, first, "/held?lock=other")
}
