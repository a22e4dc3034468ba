//go:build linux

// Package failover tests that the failure of one machine of three costs no lock, for each client and each way to reach the
// cluster, and that ordinary days change nothing. See README.md.
package failover

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func TestMain(m *testing.M) {
	if !drivertest.RunGo() {
		clustertest.Main(m)
	}
}

// allRowsVariable makes the test run all rows. "make failover" sets it.
const allRowsVariable = "FAILOVER_ALL"

// shortRun has the rows that "make test-all" runs.
var shortRun = []string{
	"vanished/leader", "frozen/follower", "cut-off/follower", "slow-disk/leader", "large-entries/follower", "restart/leader",
	"killed-silent-dns/leader",
}

// rowsAtOnce is how many rows run side by side. They take turns for their busy parts.
const rowsAtOnce = 2

// TestTimedFailover runs each fault at the leader and at a follower, each time with a new cluster and all clients.
func TestTimedFailover(t *testing.T) {
	skiptest.RequirePrograms(t, "nft", "nginx", "haproxy", "strace")
	clustertest.Binary(t)
	clients, slots := installClients(t), make(chan struct{}, rowsAtOnce)
	raisePriority(t)
	var busy sync.Mutex
	var rows []*row
	var running sync.WaitGroup
	for _, f := range faults() {
		for _, member := range []string{"leader", "follower"} {
			name := f.name + "/" + member
			if f.onlyLeader && member != "leader" || os.Getenv(allRowsVariable) == "" && !slices.Contains(shortRun, name) {
				continue
			}
			r := &row{fault: f, atLeader: member == "leader"}
			rows = append(rows, r)
			slots <- struct{}{}
			running.Go(func() {
				defer func() { <-slots }()
				t.Run(name, func(t *testing.T) { r.run(t, clients, &busy) })
			})
		}
	}
	running.Wait()
	fmt.Fprint(os.Stdout, table(rows)) // t.Output would indent it
}
