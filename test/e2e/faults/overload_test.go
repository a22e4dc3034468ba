//go:build linux

package faults

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	overloadTTL = 2 * time.Second

	// floodVariable is the environment variable with the members' ZooKeeper addresses, for the flood's process.
	floodVariable = "FAULTS_FLOOD_ZOOKEEPER"

	// A flood has floodClients clients of each protocol at each member. A REST client has a connection for each worker.
	floodClients     = 3
	floodWorkers     = 200
	floodRESTWorkers = 40
)

// TestTimedFloodCostsOtherClientsNoLock floods three members over all protocols, far above --max-in-flight. At each
// member, a client of each protocol holds a lock with the shortest TTL. The flood has its own process, so that its
// goroutines do not delay these clients. The scenario "overload" in test/bench is a larger form of this test.
func TestTimedFloodCostsOtherClientsNoLock(t *testing.T) {
	c := clustertest.Start(t, 3, clustertest.Options{Flags: []string{"--max-in-flight", "64", "--zookeeper-min-session-timeout", overloadTTL.String()}})
	losses := map[string]func() error{} // by lock name; each returns why the client has lost the lock, or nil
	var zooKeeper []string
	for _, m := range c.Members {
		for protocol, hold := range map[string]func(*testing.T, *clustertest.Member, string) func() error{
			"stream": holdOverStream, "rest": holdOverREST, "zookeeper": holdOverZooKeeper,
		} {
			name := fmt.Sprintf("held/%s-%s", protocol, m.Name)
			losses[name] = hold(t, m, name)
		}
		zooKeeper = append(zooKeeper, m.ZooKeeper)
	}

	flood := startChild(t, c.Endpoints(), "TestFloodChild", floodVariable+"="+strings.Join(zooKeeper, ","))
	flood.Next(t, "the start of the flood")
	clustertest.Sleep(t, 3*overloadTTL)
	flood.Release(t)
	var stream, rest, znodes int
	flood.Scan(t, "cycles %d %d %d", &stream, &rest, &znodes)
	flood.Kill()
	t.Logf("cycles of the flood: stream %d, REST %d, ZooKeeper %d", stream, rest, znodes)

	observer := dial(t, c.Endpoints())
	for name, loss := range losses {
		if err := loss(); err != nil {
			t.Errorf("the client has lost %s: %v", name, err)
		}
		if q, err := observer.Queue(t.Context(), name); err != nil || q.Total != 1 {
			t.Errorf("%s has %d contenders, error %v; want its holder", name, q.Total, err)
		}
	}
}

func holdOverStream(t *testing.T, m *clustertest.Member, name string) (loss func() error) {
	t.Helper()
	hold, err := dial(t, []string{m.URL()}, sdk.WithTTL(overloadTTL)).Mutex(name).Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return hold.Err
}

// holdOverREST does not repeat requests, so each rejected keepalive counts as a loss.
func holdOverREST(t *testing.T, m *clustertest.Member, name string) (loss func() error) {
	t.Helper()
	client := clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{m.URL()}, AttemptTimeout: overloadTTL, NoRetry: true})
	t.Cleanup(client.Close)
	session, err := clustertest.StartSession(t.Context(), client, overloadTTL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(session.StopKeepAlive)
	if _, err := client.Acquire(t.Context(), name, clustertest.Acquire{Session: session.ID}); err != nil {
		t.Fatal(err)
	}
	return session.Err
}

// holdOverZooKeeper counts a broken connection as a loss, because the client must then stop using the lock.
func holdOverZooKeeper(t *testing.T, m *clustertest.Member, name string) (loss func() error) {
	t.Helper()
	var disconnected atomic.Bool
	conn := connectGoZooKeeper(t, m.ZooKeeper, overloadTTL, func(e zk.Event) {
		if e.State == zk.StateDisconnected {
			disconnected.Store(true)
		}
	})
	if err := zk.NewLock(conn, "/"+name, zk.WorldACL(zk.PermAll)).Lock(); err != nil {
		t.Fatal(err)
	}
	return func() error {
		if disconnected.Load() {
			return zk.ErrConnectionClosed
		}
		return nil
	}
}

func connectGoZooKeeper(t *testing.T, address string, timeout time.Duration, onEvent zk.EventCallback) *zk.Conn {
	t.Helper()
	conn, _, err := zk.Connect([]string{address}, timeout, zk.WithLogger(log.New(io.Discard, "", 0)), zk.WithEventCallback(onEvent))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

// TestFloodChild is the flood of TestTimedFloodCostsOtherClientsNoLock. Its workers continue after errors, and run
// until the parent kills the process.
func TestFloodChild(t *testing.T) {
	if os.Getenv(floodVariable) == "" {
		t.Skip("runs only as a child process of another test")
	}
	ctx, begin := t.Context(), make(chan struct{})
	var stream, rest, znodes atomic.Int64
	var names int
	start := func(workers int, cycles *atomic.Int64, cycle func(name string) error) {
		for range workers {
			names++
			go func(name string) {
				for <-begin; ; {
					if cycle(name) == nil {
						cycles.Add(1)
					} else {
						time.Sleep(10 * time.Millisecond)
					}
				}
			}(fmt.Sprint("flood-", names))
		}
	}
	zooKeeper := strings.Split(os.Getenv(floodVariable), ",")
	for i, endpoint := range strings.Split(os.Getenv(childVariable), ",") {
		for range floodClients {
			client, err := sdk.Dial(ctx, []string{endpoint})
			if err != nil {
				t.Fatal(err)
			}
			start(floodWorkers, &stream, func(name string) error {
				return client.Do(ctx, name, func(context.Context, sdk.Token) error { return nil })
			})

			api := clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{endpoint}})
			start(floodRESTWorkers, &rest, func(name string) error {
				hold, err := api.Acquire(ctx, name, clustertest.Acquire{})
				if err == nil {
					_, err = api.Release(ctx, name, hold.Session, hold.Token)
				}
				return err
			})

			conn := connectGoZooKeeper(t, zooKeeper[i], 30*time.Second, nil)
			start(floodWorkers, &znodes, func(name string) error {
				path, err := conn.Create("/"+name+"-", nil, zk.FlagEphemeral|zk.FlagSequence, zk.WorldACL(zk.PermAll))
				if err == nil {
					err = conn.Delete(path, -1)
				}
				return err
			})
		}
	}
	close(begin)
	childtest.SendToParent("flooding")
	childtest.WaitForParent()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the flood has made progress over each protocol", func() bool {
		return min(stream.Load(), rest.Load(), znodes.Load()) > 0
	})
	childtest.SendToParent("cycles %d %d %d", stream.Load(), rest.Load(), znodes.Load())
	<-ctx.Done()
}
