//go:build linux

package zkclients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestDeadlocks closes cycles of waits across three members. REST and the SDK reject the request that would
// close the cycle, and report the whole cycle. A cycle of ZooKeeper clients only is listed.
func TestDeadlocks(t *testing.T) {
	cluster := threeMembers.Use(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*waitTimeout)
	defer cancel()
	rest := cluster.Client(clustertest.ClientOptions{})
	native := dialSDK(ctx, t, cluster.Members[1].URL())
	open := func(t *testing.T) string {
		t.Helper()
		l, err := rest.OpenSession(ctx, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		return l.Session
	}
	// cycles waits until the list has n cycles.
	cycles := func(t *testing.T, n int) (list sdk.DeadlockList) {
		t.Helper()
		clustertest.Eventually(t, waitTimeout, fmt.Sprint("the list has ", n, " deadlocks"), func() bool {
			var err error
			list, err = native.Deadlocks(ctx)
			return err == nil && list.Total == n && len(list.Cycles) == n && list.Complete
		})
		return list
	}

	t.Run("REST, SDK and go-zookeeper", func(t *testing.T) {
		conn := dial(t, cluster.Members[2])
		session := open(t)
		if _, err := rest.Acquire(ctx, "dead/x", clustertest.Acquire{Session: session, Owner: "rest"}); err != nil {
			t.Fatal(err)
		}
		y, err := native.Mutex("dead/y", sdk.WithLockOwner("sdk")).Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		z, x := zk.NewLock(conn, "/dead/z", zk.WorldACL(zk.PermAll)), zk.NewLock(conn, "/dead/x", zk.WorldACL(zk.PermAll))
		if err := z.Lock(); err != nil {
			t.Fatal(err)
		}
		result := make(chan error, 1)
		go func() { result <- x.Lock() }()
		waitWaiters(ctx, t, rest, "dead/x", 1)
		if _, err := rest.Enqueue(ctx, "dead/y", clustertest.Acquire{Session: session, Owner: "rest"}); err != nil {
			t.Fatal(err)
		}
		cycles(t, 0)
		chain, err := native.Blockers(ctx, "dead/y")
		if err != nil || len(chain.Links) != 1 || chain.Links[0].Owner != "sdk" || chain.Cycle {
			t.Errorf("Blockers returns %+v, %v; want one link, owned by sdk", chain, err)
		}
		_, err = native.Mutex("dead/z", sdk.WithLockOwner("sdk")).Lock(ctx)
		e, ok := errors.AsType[*sdk.DeadlockError](err)
		if !ok || !errors.Is(err, sdk.ErrDeadlock) || len(e.Cycle) != 3 {
			t.Fatalf("the request that closes the cycle: %v; want a DeadlockError with three links", err)
		}
		for i, want := range []struct{ protocol, holds, waits string }{{"stream", "dead/y", "dead/z"}, {"zookeeper", "dead/z", "dead/x"}, {"rest", "dead/x", "dead/y"}} {
			link := e.Cycle[i]
			if link.Protocol != want.protocol || link.Holds.Name != want.holds || !link.Holds.Holds || link.Waits.Name != want.waits || link.Waits.Since.IsZero() {
				t.Errorf("link %d is %+v; want %+v", i, link, want)
			}
		}
		waitWaiters(ctx, t, rest, "dead/y", 1)
		cycles(t, 0)

		// With DeadlockReport the request waits, and the cycle is listed until one of its requests ends.
		waitCtx, stop := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() {
			_, err := native.Mutex("dead/z", sdk.WithLockOwner("sdk"), sdk.WithDeadlock(sdk.DeadlockReport)).Lock(waitCtx)
			ended <- err
		}()
		list := cycles(t, 1)
		if list.Cycles[0].Actors != 3 || len(list.Cycles[0].Links) != 3 {
			t.Errorf("the cycle is %+v", list.Cycles[0])
		}
		stop()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("the canceled request returns %v", err)
		}
		cycles(t, 0)
		if err := y.Unlock(ctx); err != nil {
			t.Error(err)
		}
		if err := rest.CloseSession(ctx, session); err != nil {
			t.Error(err)
		}
		if err := <-result; err != nil {
			t.Errorf("go-zookeeper's Lock after the release through REST: %v", err)
		}
	})

	for name, recipe := range map[string]zkRecipe{"kazoo": kazoo("Lock"), "Curator": curator("mutex")} {
		t.Run("REST and "+name, func(t *testing.T) {
			name, other := "dead/"+name, "dead/native-"+name
			client := startClient(t, cluster, recipe, "/"+name)
			client.expect(t, "held")
			session := open(t) // only now: it gets no keepalives, and the client may take long to start
			if _, err := rest.Acquire(ctx, other, clustertest.Acquire{Session: session, Owner: "rest"}); err != nil {
				t.Fatal(err)
			}
			client.send(t, "lock /"+other)
			waitWaiters(ctx, t, rest, other, 1)
			_, err := rest.Acquire(ctx, name, clustertest.Acquire{Session: session, Owner: "rest", Wait: waitTimeout})
			if clustertest.ErrorCode(err) != "deadlock" {
				t.Errorf("the REST request that closes the cycle: %v; want the code deadlock", err)
			}
			client.checkWaiting(t)
			if err := rest.CloseSession(ctx, session); err != nil {
				t.Error(err)
			}
			client.expect(t, "held")
			client.release(t)
		})

		t.Run("the SDK and "+name, func(t *testing.T) {
			name, other := "dead/sdk-"+name, "dead/native-sdk-"+name
			mutex := func(name string) *sdk.Mutex { return native.Mutex(name, sdk.WithLockOwner("sdk")) }
			hold, err := mutex(other).Lock(ctx)
			if err != nil {
				t.Fatal(err)
			}
			client := startClient(t, cluster, recipe, "/"+name)
			client.expect(t, "held")
			client.send(t, "lock /"+other)
			waitWaiters(ctx, t, rest, other, 1)
			if _, err := mutex(name).Lock(ctx); !errors.Is(err, sdk.ErrDeadlock) {
				t.Errorf("the SDK request that closes the cycle: %v; want ErrDeadlock", err)
			}
			client.checkWaiting(t)
			if err := hold.Unlock(ctx); err != nil {
				t.Error(err)
			}
			client.expect(t, "held")
			client.release(t)
		})
	}

	t.Run("Curator, go-zookeeper and kazoo", func(t *testing.T) {
		conn := dial(t, cluster.Members[2])
		curatorClient, kazooClient := startClient(t, cluster, curator("mutex"), "/dead/j"), startClient(t, cluster, kazoo("PatternLock"), "/dead/p")
		curatorClient.expect(t, "held")
		kazooClient.expect(t, "held")
		goClient := startGoLock(conn, "/dead/g")
		goClient.wait(t)
		curatorClient.send(t, "lock /dead/g")
		waitWaiters(ctx, t, rest, "dead/g", 1)
		kazooClient.send(t, "lock /dead/j")
		waitWaiters(ctx, t, rest, "dead/j", 1)
		cycles(t, 0)
		next := startGoLock(conn, "/dead/p")
		list := cycles(t, 1)
		names := map[string]bool{}
		for _, link := range list.Cycles[0].Links {
			if names[link.Holds.Name] = true; link.Protocol != "zookeeper" {
				t.Errorf("a link of the cycle has the protocol %q; want zookeeper", link.Protocol)
			}
		}
		if !names["dead/j"] || !names["dead/g"] || !names["dead/p"] || len(names) != 3 {
			t.Errorf("the cycle is %+v; want the locks j, g and p", list.Cycles[0])
		}
		goClient.release(t)
		curatorClient.expect(t, "held")
		cycles(t, 0)
		curatorClient.release(t)
		kazooClient.expect(t, "held")
		kazooClient.release(t)
		next.wait(t)
	})

	t.Run("go-zookeeper", func(t *testing.T) {
		a, b := dial(t, cluster.Members[0]), dial(t, cluster.Members[1])
		lock := func(c *zk.Conn, path string) *zk.Lock { return zk.NewLock(c, path, zk.WorldACL(zk.PermAll)) }
		for _, l := range []*zk.Lock{lock(a, "/dead/a"), lock(b, "/dead/b")} {
			if err := l.Lock(); err != nil {
				t.Fatal(err)
			}
		}
		result := make(chan error, 2)
		go func() { result <- lock(a, "/dead/b").Lock() }()
		go func() { result <- lock(b, "/dead/a").Lock() }()
		list := cycles(t, 1)
		var sessions []sdk.SessionID
		for _, link := range list.Cycles[0].Links {
			if sessions = append(sessions, link.Session); link.Protocol != "zookeeper" {
				t.Errorf("a link of the cycle has the protocol %q; want zookeeper", link.Protocol)
			}
		}
		for _, c := range []*zk.Conn{a, b} {
			if !slices.Contains(sessions, sdk.SessionID(c.SessionID())) {
				t.Errorf("session %x is not in the cycle %v", c.SessionID(), sessions)
			}
		}
		a.Close()
		<-result // of a's request, which fails, or of b's, which now gets the lock
		cycles(t, 0)
		<-result
	})
}
