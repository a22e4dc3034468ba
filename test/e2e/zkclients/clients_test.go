//go:build linux

// Package zkclients tests real ZooKeeper clients with member processes: Apache Curator, kazoo, the C client,
// go-zookeeper and Apache Kafka. Some tests run one client alone. In others, ZooKeeper clients share locks
// and other recipes with native clients: REST, the SDK and the command line.
//
// Numbers at the start of a subtest's name, and after "shows" in a test's comment, are those of the
// statements in zkapi/STATEMENTS.md.
package zkclients

import (
	"context"
	"flag"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

func TestMain(m *testing.M) {
	// These tests mostly wait, so more of them than cores can run at once. The flag -parallel is parsed later
	// and overrides this.
	_ = flag.Set("test.parallel", strconv.Itoa(max(minParallel, runtime.GOMAXPROCS(0)))) // cannot fail
	defer javaProcess.close()
	defer pythonProcess.close()
	clustertest.Main(m)
}

// The clusters shared by all tests that do not stop members. Each test uses its own names.
var (
	oneMember    = &zktest.Shared[*clustertest.Cluster]{Start: sharedCluster(1)} // every read sees every earlier write
	threeMembers = &zktest.Shared[*clustertest.Cluster]{Start: sharedCluster(3)}
)

func sharedCluster(members int) func(testing.TB) *clustertest.Cluster {
	return func(tb testing.TB) *clustertest.Cluster {
		return clustertest.Start(tb, members, clustertest.Options{Flags: []string{"--zookeeper-max-client-cnxns", "0"}})
	}
}

// minParallel is the least number of parallel tests that run at once.
const minParallel = 8

// connectString returns the connection string for ZooKeeper clients.
func connectString(c *clustertest.Cluster) string {
	var list []string
	for _, m := range c.Members {
		list = append(list, m.ZooKeeper)
	}
	return strings.Join(list, ",")
}

// waitTimeout bounds each wait for an event.
const waitTimeout = poll.Timeout

// dialSDK opens an SDK client, which is closed when the test ends.
func dialSDK(ctx context.Context, t *testing.T, endpoints ...string) *sdk.Client {
	t.Helper()
	client, err := sdk.Dial(ctx, endpoints)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), waitTimeout)
		defer cancel()
		if err := client.Close(ctx); err != nil {
			t.Error(err)
		}
	})
	return client
}
