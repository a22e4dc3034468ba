//go:build linux

package sidecar

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

const lockDelay = 5 * time.Second

// startCommand runs lockkeeper until the test ends.
func startCommand(t *testing.T, line string) {
	t.Helper()
	cmd := startProcess(t, t.Output(), append([]string{clustertest.Binary(t)}, strings.Fields(line)...)...)
	t.Cleanup(func() { kill(t, cmd) })
}

func TestTimedCutOffLeaderHasItsLockDelayToStop(t *testing.T) {
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	client := cluster.Client(clustertest.ClientOptions{})
	defer client.Close()
	var cells sync.WaitGroup
	for name, c := range map[string]struct{ line, began string }{
		"elect":                 {"elect %s --events %s -- sleep 600", "acquired"},
		"recovery":              {"elect %s --events %s --again -- sleep 600", "acquired"},
		"gate":                  {"sidecar --elect %s --events %s -- sleep 600", "acquired"},
		"election":              {"sidecar --elect %s --notify-file %s --app-always --listen off", gained},
		"recovery-of-a-sidecar": {"sidecar --elect %s --notify-file %s --app-always --listen off", gained},
		"recovery-of-a-gate":    {"sidecar --lock %s --events %s --again -- sleep 600", "acquired"},
		"lock":                  {"sidecar --lock %s --notify-file %s --app-always --listen off", gained},
	} {
		cells.Go(func() {
			t.Run(name, func(t *testing.T) {
				relay, events := relaytest.Start(t, cluster.Members[0].HTTP), journal(filepath.Join(t.TempDir(), "events"))
				startCommand(t, fmt.Sprintf(c.line, fmt.Sprintf("%s --ttl 5s --lock-delay %v --endpoints %s", name, lockDelay, relay.Address), events))
				events.await(t, c.began, name)
				relay.SilenceAll()
				if strings.HasPrefix(name, "recovery") { // it reaches the member again before its session expires, and is its own successor
					events.await(t, lost, name)
					relay.Heal()
					clustertest.Eventually(t, clustertest.WaitTimeout, "the next term begins", func() bool {
						h := events.read(t)
						return h[h.index(lost, name):].has(c.began, name)
					})
				} else if _, err := client.Acquire(t.Context(), name, clustertest.Acquire{TTL: endless, Wait: clustertest.WaitTimeout}); err != nil {
					t.Fatal(err)
				}
				h := events.read(t)
				if !h.has(lost, name) {
					t.Fatalf("the successor starts before the notice: %+v", h)
				}
				took := time.Since(h[h.index(lost, name)].Time)
				t.Logf("the successor starts %v after the notice", took)
				if took < lockDelay {
					t.Errorf("want at least %v", lockDelay)
				}
			})
		})
	}
	cells.Wait()
}

func TestSidecarIsNotReadyUntilItsMemberAcceptsTheLockDelay(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{Flags: []string{"--max-lock-delay", "4s"}})
	m := cluster.Members[0]
	detectors := []detector{connection, always, always} // no application, the leader and a waiter
	ports := freeport.Ports(t, len(detectors))
	for i, d := range detectors {
		startCommand(t, fmt.Sprintf("sidecar --elect e --lock-delay 5s --log-level error --%s --endpoints %s --listen 127.0.0.1:%d", d, m.HTTP, ports[i]))
	}
	awaitStatus := func(want string) {
		for _, port := range ports {
			clustertest.Eventually(t, clustertest.WaitTimeout, "/readyz reports "+want, func() bool { return readiness(t, port) == want })
		}
	}
	awaitStatus("refused")
	m.Stop(t)
	m.AddFlags("--max-lock-delay", "5s")
	m.Restart(t)
	awaitStatus("ready")
}

// readiness returns the status in a sidecar's response to /readyz, or "" without a response.
func readiness(t *testing.T, port int) string {
	t.Helper()
	resp, _ := httpcall.Send(t.Context(), httpcall.Request{URL: fmt.Sprintf("http://127.0.0.1:%d/readyz", port)})
	if resp.StatusCode == 0 {
		return ""
	}
	var body struct{ Status string }
	if err := json.Unmarshal(resp.Body, &body); err != nil {
		t.Fatal(err)
	}
	return body.Status
}
