//go:build linux

package zkclients

import (
	"context"
	"testing"
)

// TestMultiLocks acquires several locks at once, in turn with Curator's InterProcessMultiLock, and
// with single locks of Curator, kazoo and go-zookeeper.
func TestMultiLocks(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 4*waitTimeout)
	defer cancel()
	native := allNativeClients(t, cluster)

	t.Run("Curator's InterProcessMultiLock", func(t *testing.T) {
		const a, b = "multi/a", "multi/b"
		both := request{also: []string{a}}
		hold := native.acquire(ctx, t, b, both)
		client := startClient(t, cluster, curator("multi"), "/"+a, "/"+b)
		native.waitQueue(ctx, t, a, 2)
		client.checkWaiting(t)
		release(ctx, t, hold)
		client.expect(t, "held")
		native.checkTry(ctx, t, "acquire both locks beside Curator", b, both, false)
		pending := native.startAcquire(ctx, t, b, both)
		native.waitQueue(ctx, t, a, 2)
		native.waitQueue(ctx, t, b, 2)
		pending.checkWaiting(t)
		client.release(t)
		release(ctx, t, pending.wait(t))
	})

	withAndWithoutCompat(t, func(t *testing.T, compat string) {
		conn := dial(t, cluster.Members[0])
		const a, b, c = "several/a", "several/b", "several/c"
		all := request{also: []string{b, c}, compat: compat}
		for range native.clients {
			hold := native.acquire(ctx, t, a, all)
			kazooClient, curatorClient, goClient := startClient(t, cluster, kazoo("Lock"), "/"+a), startClient(t, cluster, curator("mutex"), "/"+b), startGoLock(conn, "/"+c)
			for _, name := range []string{a, b, c} {
				native.waitQueue(ctx, t, name, 2)
			}
			kazooClient.checkWaiting(t)
			curatorClient.checkWaiting(t)
			goClient.checkWaiting(t)
			release(ctx, t, hold)
			kazooClient.expect(t, "held")
			curatorClient.expect(t, "held")
			goClient.wait(t)
			native.checkTry(ctx, t, "acquire three locks beside their holders", a, all, false)
			native.checkTry(ctx, t, "acquire one lock beside its holder", b, request{compat: compat}, false)
			pending := native.startAcquire(ctx, t, a, all)
			for _, name := range []string{a, b, c} {
				native.waitQueue(ctx, t, name, 2)
			}
			for _, release := range []func(*testing.T){kazooClient.release, goClient.release, curatorClient.release} {
				pending.checkWaiting(t)
				release(t)
			}
			release(ctx, t, pending.wait(t))
			for _, name := range []string{a, b, c} {
				checkNoChildren(t, conn, "/"+name)
			}
		}
	})
}
