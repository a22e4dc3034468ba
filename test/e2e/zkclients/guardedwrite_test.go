//go:build linux

package zkclients

import (
	"context"
	"errors"
	"strconv"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// TestGuardedWrites guards writes with locks that ZooKeeper clients hold. The token is the czxid of the
// holder's znode. The ZooKeeper clients see the new data, also at another member.
func TestGuardedWrites(t *testing.T) {
	cluster := threeMembers.Use(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	native := newNativeClients(t, cluster, newRESTClient, newSDKClient)
	client, conn := dialSDK(ctx, t, cluster.Endpoints()...), dial(t, cluster.Members[1])
	put := func(t *testing.T, path, data, lock string, token int64) error {
		t.Helper()
		c := native.nextAPI()
		err := c.put(ctx, path, data, lock, token)
		if err != nil && !errors.Is(err, errNotHolder) {
			t.Fatalf("put through %v: %v", c, err)
		}
		return err
	}

	t.Run("go-zookeeper", func(t *testing.T) {
		if err := put(t, "app/state", "zero", "", 0); err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Sync("/app/state"); err != nil {
			t.Fatal(err)
		}
		got, stat, changed, err := conn.GetW("/app/state")
		if err != nil || string(got) != "zero" || stat.Version != 0 || stat.EphemeralOwner != 0 {
			t.Fatalf("get returns %q, %+v, %v", got, stat, err)
		}
		lock := zk.NewLock(conn, "/app/lock", zk.WorldACL(zk.PermAll))
		if err := lock.Lock(); err != nil {
			t.Fatal(err)
		}
		_, token := ownLockNode(t, conn, "/app/lock")
		if err := put(t, "app/state", "one", "app/lock", token); err != nil {
			t.Fatal(err)
		}
		select {
		case e := <-changed:
			if e.Type != zk.EventNodeDataChanged || e.Path != "/app/state" {
				t.Errorf("the watch reports %+v", e)
			}
		case <-ctx.Done():
			t.Fatal("the watch reports no event")
		}
		if got, stat, err = conn.Get("/app/state"); err != nil || string(got) != "one" || stat.Version != 1 {
			t.Errorf("after the guarded write, get returns %q, %+v, %v", got, stat, err)
		}
		if err := lock.Unlock(); err != nil {
			t.Fatal(err)
		}
		_, err = client.Data("app/state").Put(ctx, []byte("late"), sdk.IfToken("app/lock", sdk.Token(token)))
		if e, ok := errors.AsType[*sdk.NotHolderError](err); !ok || e.Holder.Token != 0 {
			t.Errorf("a write with the token of a released lock: %v; want a NotHolderError without a holder", err)
		}
	})

	for name, recipe := range map[string]zkRecipe{"Curator": curator("mutex"), "kazoo": kazoo("Lock")} {
		t.Run(name, func(t *testing.T) {
			lock, state := "guards/"+name, "guarded/"+name
			holder := startClient(t, cluster, recipe, "/"+lock)
			holder.expect(t, "held")
			token, err := strconv.ParseInt(holder.call(t, "czxid"), 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			for _, data := range []string{"one", "two"} { // one write through each client
				if err := put(t, state, data, lock, token); err != nil {
					t.Errorf("a write with the holder's token: %v", err)
				}
				if got := holder.call(t, "data /"+state); got != data {
					t.Errorf("the holder reads %q; want %q", got, data)
				}
			}
			holder.release(t)
			for range native.clients {
				if err := put(t, state, "late", lock, token); err == nil {
					t.Error("a write with the token of a released lock succeeds")
				}
			}
		})
	}

	// REST and the SDK have the permissions of world:anyone.
	if _, err := conn.Create("/app/read-only", []byte("x"), 0, zk.WorldACL(zk.PermRead)); err != nil {
		t.Fatal(err)
	}
	_, err := client.Data("app/read-only").Put(ctx, nil)
	if !errors.Is(err, sdk.ErrNotPermitted) {
		t.Errorf("a write to a read-only znode: %v; want ErrNotPermitted", err)
	}
	lock := zk.NewLock(conn, "/app/lock", zk.WorldACL(zk.PermAll))
	if err := lock.Lock(); err != nil {
		t.Fatal(err)
	}
	znode, _ := ownLockNode(t, conn, "/app/lock")
	if err := client.Data(znode[1:]).Delete(ctx); !errors.Is(err, sdk.ErrNotAValue) {
		t.Errorf("a delete of a lock's queue entry: %v; want ErrNotAValue", err)
	}
}
