//go:build linux

package holds

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
)

// startOwnSidecar starts a sidecar that runs until the test ends.
func startOwnSidecar(t *testing.T, cluster *clustertest.Cluster, flags ...string) sidecar {
	t.Helper()
	at := sidecar(fmt.Sprint("127.0.0.1:", freeport.Ports(t, 1)[0]))
	process, err := at.start(clustertest.Binary(t), t.Output(), cluster.Endpoints(), flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { kill(process) })
	return at
}

// An outage gives each hold an event at the same moment, and so do its end and the loss of the session. The application reads
// them all, so it must not count as gone. A slow machine may lose the session earlier.
func TestApplicationWithAllItsHoldsGetsEachEvent(t *testing.T) {
	t.Parallel()
	const maxHolds, perRequest = 1024, 32 // the default of --max-holds
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	at := startOwnSidecar(t, cluster, "--app-connection", "--ttl", "10s")
	var latest sync.Map // the last event of each name
	follow, err := at.followEvents(func(event string, e entry) { latest.Store(e.Name, event) })
	if err != nil {
		t.Fatal(err)
	}
	var ended atomic.Bool
	go func() { // ends with the sidecar
		defer ended.Store(true)
		follow()
	}()
	var names []string
	for len(names) < maxHolds {
		for range perRequest {
			names = append(names, fmt.Sprint("shards/", len(names)))
		}
		q := question{method: http.MethodPost, path: "/v1/multilocks/acquire", body: fields{"names": names[len(names)-perRequest:]}}
		if _, err := at.ask(t.Context(), q, &struct{}{}); err != nil {
			t.Fatal(err)
		}
	}
	awaitAll := func(want string) {
		clustertest.Eventually(t, clustertest.WaitTimeout, "each hold has the event "+want, func() bool {
			got := len(where(names, func(name string) bool {
				event, _ := latest.Load(name)
				return event == want || event == "lost"
			}))
			if ended.Load() {
				t.Fatalf("the sidecar has closed GET /app after %d of %d events %q", got, maxHolds, want)
			}
			return got == maxHolds
		})
	}
	session := at.state().Session
	func() {
		cluster.Members[0].Pause(t)
		defer cluster.Members[0].Resume(t)
		awaitAll("jeopardy")
	}()
	awaitAll("held")
	client := cluster.Client(clustertest.ClientOptions{})
	defer client.Close()
	if err := client.CloseSession(t.Context(), session); !isEnded(err) {
		t.Fatal(err)
	}
	awaitAll("lost")
}
