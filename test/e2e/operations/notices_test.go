//go:build linux

package operations

import (
	"context"
	"os"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clienttest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// steadyLoadVariable has the time for which TestTimedSteadyLoadGivesNoNotices runs, such as "10m". scripts/soak.sh sets it.
const steadyLoadVariable = "LK_TEST_STEADY_LOAD"

// slowMachineNotices can be right about this machine while it does other work, too.
var slowMachineNotices = []string{"member_paused", "disk_slow", "election_timeout", "keepalive_late"}

// TestTimedSteadyLoadGivesNoNotices restarts the members one after the other while clients of every protocol work, and an
// election has standby candidates. The members must report nothing but changes of the leader. Notices
// report delays, so the test runs alone.
func TestTimedSteadyLoadGivesNoNotices(t *testing.T) {
	duration := 20 * time.Second
	if text := os.Getenv(steadyLoadVariable); text != "" {
		var err error
		if duration, err = time.ParseDuration(text); err != nil {
			t.Fatal(err)
		}
	}
	isSlow := watchMachine(t)
	c := clustertest.Start(t, 3, clustertest.Options{})
	load := clienttest.Start(t, c)
	finishElection := startElection(t, c)
	begun := time.Now()
	clustertest.Sleep(t, duration/3)
	for _, m := range c.Members {
		m.Stop(t)
		load.WaitProgress(t)
		m.Restart(t)
		c.WaitReady(t, m)
		load.WaitProgress(t)
	}
	clustertest.Sleep(t, duration-time.Since(begun))
	var logs string
	for _, m := range c.Members {
		for _, n := range c.Notices(t, m) {
			t.Logf("%s reports %+v", m.Name, n)
		}
		logs += m.Log(t)
	}
	for _, m := range regexp.MustCompile(`(?m)^.* msg=notice .*kind=(\w+) .*$`).FindAllStringSubmatch(logs, -1) {
		switch {
		case m[1] == "leader_changes":
		case slices.Contains(slowMachineNotices, m[1]) && isSlow():
			t.Logf("the machine was too slow for this notice to be wrong: %s", m[0])
		default:
			t.Errorf("a member reported: %s", m[0])
		}
	}
	finishElection()
	load.Finish(t)
}

// watchMachine returns a function that reports whether a timer of this process has been late by more than 100 ms. The
// members then get too little CPU time, too.
func watchMachine(t *testing.T) (isSlow func() bool) {
	var slow atomic.Bool
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		const interval = 50 * time.Millisecond
		for ctx.Err() == nil {
			start := time.Now()
			clustertest.Sleep(t, interval)
			if time.Since(start) > interval+100*time.Millisecond {
				slow.Store(true)
			}
		}
	})
	t.Cleanup(func() { cancel(); wg.Wait() })
	return slow.Load
}

// startElection starts an election with a leader and two standby candidates. The result ends it.
func startElection(t *testing.T, c *clustertest.Cluster) (finish func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	leads := make(chan struct{}, 1)
	for _, value := range []string{"a", "b", "c"} {
		client, err := sdk.Dial(t.Context(), c.Endpoints(), sdk.WithTTL(clienttest.TTL))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close(context.Background()) })
		wg.Go(func() {
			err := client.Election("steady").Run(ctx, value, func(ctx context.Context, _ *sdk.Term) error {
				select {
				case leads <- struct{}{}:
				default: // there was a leader before
				}
				<-ctx.Done()
				return ctx.Err()
			})
			if err != nil && ctx.Err() == nil {
				t.Errorf("candidate %s: %v", value, err)
			}
		})
	}
	<-leads
	return func() { cancel(); wg.Wait() }
}
