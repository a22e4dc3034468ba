//go:build linux

package zkclients

import (
	"context"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestReadWriteLocks uses read-write locks together with Curator's InterProcessReadWriteLock: readers share,
// writers exclude, and all wait in one queue. Each side is first once.
func TestReadWriteLocks(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	reader, writer := curator("read"), curator("write")
	read, write := request{mode: "read"}, request{mode: "write"}
	ctx, cancel := context.WithTimeout(t.Context(), 6*waitTimeout)
	defer cancel()
	native := allNativeClients(t, cluster)

	t.Run("a native client first", func(t *testing.T) {
		const name = "rw/native-first"
		hold := native.acquire(ctx, t, name, read)
		second := native.acquire(ctx, t, name, read)
		zkReader := startClient(t, cluster, reader, "/"+name)
		zkReader.expect(t, "held") // together with the native readers
		zkWriter := startClient(t, cluster, writer, "/"+name)
		q := native.waitQueue(ctx, t, name, 4)
		if len(q.Waiters) != 1 || q.Waiters[0].Position != 3 {
			t.Errorf("the queue is %+v", q)
		}
		native.checkTry(ctx, t, "read behind a waiting writer", name, read, false)
		release(ctx, t, hold, second)
		zkWriter.checkWaiting(t)
		zkReader.release(t)
		zkWriter.expect(t, "held")
		native.checkTry(ctx, t, "read beside a writer", name, read, false)
		zkWriter.release(t)
		native.waitQueue(ctx, t, name, 0)
	})

	t.Run("Curator first", func(t *testing.T) {
		const name = "rw/curator-first"
		zkReader := startClient(t, cluster, reader, "/"+name)
		zkReader.expect(t, "held")
		native.checkTry(ctx, t, "read beside a reader", name, read, true)
		native.checkTry(ctx, t, "write beside a reader", name, write, false)
		native.checkTry(ctx, t, "take the mutex beside a reader", name, request{}, false)
		pending := startRequest(ctx, t, native.nextAPI(), name, write)
		native.waitQueue(ctx, t, name, 2)
		secondReader := startClient(t, cluster, reader, "/"+name)
		native.waitQueue(ctx, t, name, 3)
		secondReader.checkWaiting(t)
		zkReader.release(t)
		hold := pending.wait(t)
		secondReader.checkWaiting(t)

		// Curator's reader gets the lock when the native writer becomes a reader.
		if err := hold.downgrade(ctx); err != nil {
			t.Fatal(err)
		}
		secondReader.expect(t, "held")
		native.checkTry(ctx, t, "write beside two readers", name, write, false)
		release(ctx, t, hold)
		secondReader.release(t)
		native.waitQueue(ctx, t, name, 0)

		zkWriter := startClient(t, cluster, writer, "/"+name)
		zkWriter.expect(t, "held")
		native.checkTry(ctx, t, "read beside a writer", name, read, false)
		pending = native.startAcquire(ctx, t, name, write)
		native.waitQueue(ctx, t, name, 2)
		zkWriter.release(t)
		release(ctx, t, pending.wait(t))
	})
}

// TestReadWriteAliases uses read-write locks together with clients that have other read-write locks or none.
func TestReadWriteAliases(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	withAndWithoutCompat(t, func(t *testing.T, compat string) { testReadWriteAliases(t, cluster, compat) })
}

func testReadWriteAliases(t *testing.T, cluster *clustertest.Cluster, compat string) {
	ctx, cancel := context.WithTimeout(t.Context(), 6*waitTimeout)
	defer cancel()
	native := allNativeClients(t, cluster)
	conn := dial(t, cluster.Members[0])
	read, write := request{mode: "read", compat: compat}, request{mode: "write", compat: compat}
	for _, test := range []struct {
		name        string
		request     request
		recipe      zkRecipe
		clientReads bool
	}{
		{"a reader and kazoo's reader", read, kazoo("ReadLock"), true},
		{"a reader and kazoo's writer", read, kazoo("WriteLock"), false},
		{"a reader and Curator's reader", read, curator("read"), true},
		{"a reader and Curator's writer", read, curator("write"), false},
		{"a reader and Curator's mutex", read, curator("mutex"), false},
		{"a writer and kazoo's reader", write, kazoo("ReadLock"), true},
		{"a writer and kazoo's writer", write, kazoo("WriteLock"), false},
		{"a writer and kazoo's lock", write, kazoo("Lock"), false},
		{"a writer and Curator's reader", write, curator("read"), true},
		{"a writer and Curator's writer", write, curator("write"), false},
		{"a writer and Curator's mutex", write, curator("mutex"), false},
	} {
		t.Run(test.name, func(t *testing.T) {
			const name = "rw/compat"
			hold := native.acquire(ctx, t, name, test.request)
			names, _, err := conn.Children("/" + name)
			if want := map[string]int{"": 1, "all": 3}[compat]; err != nil || len(names) != want {
				t.Errorf("the lock has the znodes %q, %v; want %d", names, err, want)
			}
			client := startClient(t, cluster, test.recipe, "/"+name)
			native.waitQueue(ctx, t, name, 2)
			shared := test.clientReads && test.request.mode == "read"
			if !shared {
				client.checkWaiting(t)
				release(ctx, t, hold)
			}
			client.expect(t, "held")
			native.checkTry(ctx, t, "write beside the client", name, write, false)
			native.checkTry(ctx, t, "read beside the client", name, read, test.clientReads)
			if shared {
				release(ctx, t, hold)
			}

			// A native writer waits for the ZooKeeper client.
			pending := native.startAcquire(ctx, t, name, write)
			native.waitQueue(ctx, t, name, 2)
			pending.checkWaiting(t)
			client.release(t)
			release(ctx, t, pending.wait(t))
			checkNoChildren(t, conn, "/"+name)
		})
	}

	t.Run("go-zookeeper", func(t *testing.T) {
		const name = "rw/go"
		for _, r := range []request{read, write} {
			hold := native.acquire(ctx, t, name, r)
			goClient := startGoLock(conn, "/"+name)
			native.waitQueue(ctx, t, name, 2)
			goClient.checkWaiting(t)
			release(ctx, t, hold)
			goClient.wait(t)
			native.checkTry(ctx, t, "acquire beside go-zookeeper", name, r, false)
			pending := native.startAcquire(ctx, t, name, r)
			native.waitQueue(ctx, t, name, 2)
			pending.checkWaiting(t)
			goClient.release(t)
			release(ctx, t, pending.wait(t))
		}
	})
}
