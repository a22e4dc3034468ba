//go:build linux

package zkclients

import (
	"context"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// withAndWithoutCompat runs a test with compat=all, and with the aliases that the leader adds.
func withAndWithoutCompat(t *testing.T, test func(t *testing.T, compat string)) {
	t.Helper()
	for _, compat := range []string{"", "all"} {
		t.Run("compat="+compat, func(t *testing.T) { test(t, compat) })
	}
}

// TestAliases lets native clients take turns with ZooKeeper clients that look for different names of znodes. A lock
// therefore has several znodes. It shows statement 120.
func TestAliases(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	native := allNativeClients(t, cluster)
	conn := dial(t, cluster.Members[0])

	withAndWithoutCompat(t, func(t *testing.T, compat string) {
		// Each ZooKeeper client waits for one Lockkeeper client and is followed by another.
		for _, test := range []struct {
			name   string
			recipe zkRecipe
			reads  bool
		}{
			{"kazoo Lock", kazoo("Lock"), false},
			{"kazoo WriteLock", kazoo("WriteLock"), false},
			{"kazoo ReadLock", kazoo("ReadLock"), true},
			{"Curator", curator("mutex"), false},
		} {
			t.Run(test.name, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
				defer cancel()
				const name, dir = "compat/taking-turns", "/compat/taking-turns"
				first := native.acquire(ctx, t, name, request{compat: compat, owner: "first"})
				client := startClient(t, cluster, test.recipe, dir)
				native.waitQueue(ctx, t, name, 2)
				var second *pendingRequest
				if !test.reads { // kazoo's ReadLock also waits for later writers if they are there when it lists the queue
					second = native.startAcquire(ctx, t, name, request{compat: compat, owner: "second"})
					if q := native.waitQueue(ctx, t, name, 3); q.Holder.Owner != "first" || q.Waiters[1].Owner != "second" || q.Waiters[1].Position != 2 {
						t.Errorf("the queue is %+v", q)
					}
				}
				client.checkWaiting(t)
				release(ctx, t, first)
				client.expect(t, "held")
				if test.reads {
					second = native.startAcquire(ctx, t, name, request{compat: compat})
					native.waitQueue(ctx, t, name, 2)
				}
				native.checkTry(ctx, t, "acquire beside "+test.name, name, request{compat: compat}, false)
				second.checkWaiting(t)
				client.release(t)
				release(ctx, t, second.wait(t))
				checkNoChildren(t, conn, dir)
			})
		}
	})

	t.Run("go-zookeeper", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
		defer cancel()
		const name, dir = "compat/go", "/compat/go"
		first := native.acquire(ctx, t, name, request{compat: "all"})
		goClient := startGoLock(conn, dir)
		native.waitQueue(ctx, t, name, 2)
		second := native.startAcquire(ctx, t, name, request{compat: "all"})
		native.waitQueue(ctx, t, name, 3)
		goClient.checkWaiting(t)
		release(ctx, t, first)
		goClient.wait(t)
		native.checkTry(ctx, t, "acquire beside go-zookeeper", name, request{compat: "all"}, false)
		second.checkWaiting(t)
		goClient.release(t)
		release(ctx, t, second.wait(t))
		checkNoChildren(t, conn, dir)
	})

	t.Run("a hold ends when one of its two znodes is deleted", func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
		defer cancel()
		c := dialSDK(ctx, t, cluster.Endpoints()...)
		const name, dir = "compat/deleted", "/compat/deleted"
		hold, err := c.Mutex(name, sdk.WithCompatAll()).Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		q := waitWaiters(ctx, t, native.rest, name, 0)
		names, _, err := conn.Children(dir)
		if err != nil || len(names) != 2 {
			t.Fatalf("the lock has the znodes %v, %v; want two", names, err)
		}
		for _, child := range names {
			if path := dir + "/" + child; path != q.Holder.Znode {
				if err := conn.Delete(path, -1); err != nil {
					t.Fatal(err)
				}
			}
		}
		select {
		case <-hold.Lost():
		case <-ctx.Done():
			t.Error("the hold remains with one of its two znodes")
		}
		if names, _, err := conn.Children(dir); err != nil || len(names) != 0 {
			t.Errorf("after the end of the hold, the lock has the znodes %v, %v; want none", names, err)
		}

		hold, err = c.Mutex(name, sdk.WithCompatAll()).Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		forceRelease(ctx, t, cluster.Endpoints()[0]+"/v1/locks/"+name+"/release")
		<-hold.Lost()
		if names, _, err := conn.Children(dir); err != nil || len(names) != 0 {
			t.Errorf("after a forced release, the lock has the znodes %v, %v; want none", names, err)
		}
	})
}
