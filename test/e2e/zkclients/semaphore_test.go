//go:build linux

package zkclients

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A semaphoreView is the REST resource of a semaphore.
type semaphoreView struct {
	Limit   int                      `json:"limit"`
	InUse   int                      `json:"in_use"`
	Waiting int                      `json:"waiting"`
	Holders []clustertest.QueueEntry `json:"holders"`
}

// waitSemaphore waits until match returns true for a semaphore, and returns the semaphore. state describes
// the condition for messages.
func (n *nativeClients) waitSemaphore(ctx context.Context, t *testing.T, name, state string, match func(v *semaphoreView) bool) (v semaphoreView) {
	t.Helper()
	clustertest.Eventually(t, waitTimeout, state, func() bool {
		v = semaphoreView{}
		err := n.rest.Do(ctx, http.MethodGet, "/v1/semaphores/"+name+"?consistency=linearizable", nil, 0, &v)
		return err == nil && match(&v)
	})
	return v
}

func (n *nativeClients) setLimit(ctx context.Context, t *testing.T, name string, limit int) {
	t.Helper()
	if err := n.rest.Do(ctx, http.MethodPut, "/v1/semaphores/"+name, map[string]any{"limit": limit}, 0, &struct{}{}); err != nil {
		t.Fatal(err)
	}
}

// TestSemaphores shares a semaphore's permits with Curator's InterProcessSemaphoreV2, whose limit is a
// SharedCount. Each side is first once. It shows statement 121.
func TestSemaphores(t *testing.T) {
	cluster := threeMembers.Use(t)
	t.Parallel()
	native := allNativeClients(t, cluster)
	ctx, cancel := context.WithTimeout(t.Context(), 6*waitTimeout)
	defer cancel()
	onePermit := request{permits: 1, owner: "native"}

	t.Run("a native client first", func(t *testing.T) {
		const name = "mixed/native-first"
		first := native.acquire(ctx, t, name, request{permits: 2, limit: 2})
		client := startClient(t, cluster, curator("semaphore"), "/"+name)
		native.waitSemaphore(ctx, t, name, "Curator waits with its lease", func(v *semaphoreView) bool { return v.Waiting == 1 && v.InUse == 3 })
		pending := native.startAcquire(ctx, t, name, onePermit)
		native.waitSemaphore(ctx, t, name, "a native client waits behind Curator", func(v *semaphoreView) bool { return v.Waiting == 2 })
		client.checkWaiting(t)
		pending.checkWaiting(t)
		release(ctx, t, first)
		client.expect(t, "held")
		h := pending.wait(t)
		native.checkTry(ctx, t, "acquire a third permit of two", name, onePermit, false)
		native.waitSemaphore(ctx, t, name, "there are two holders", func(v *semaphoreView) bool { return v.InUse == 2 && v.Limit == 2 && v.Waiting == 0 })
		next := native.startAcquire(ctx, t, name, onePermit)
		native.waitSemaphore(ctx, t, name, "there is a waiter", func(v *semaphoreView) bool { return v.Waiting == 1 })
		next.checkWaiting(t)
		client.send(t, "return")
		client.expect(t, "returned")
		release(ctx, t, h, next.wait(t))
	})

	t.Run("Curator first", func(t *testing.T) {
		const name = "mixed/curator-first"
		client := startClient(t, cluster, curator("semaphore"), "/"+name)
		client.expect(t, "held")
		native.acquire(ctx, t, name, onePermit) // the limit in Curator's SharedCount is 2
		pending := native.startAcquire(ctx, t, name, onePermit)
		native.waitSemaphore(ctx, t, name, "a client waits for a third permit of two", func(v *semaphoreView) bool { return v.Waiting == 1 })
		pending.checkWaiting(t)
		client.send(t, "3")
		client.expect(t, "set")
		pending.wait(t) // Curator has raised the limit
		second := startClient(t, cluster, curator("semaphore"), "/"+name)
		native.waitSemaphore(ctx, t, name, "a second Curator client waits", func(v *semaphoreView) bool { return v.Waiting == 1 && v.InUse == 4 && v.Limit == 3 })
		second.checkWaiting(t)
		native.setLimit(ctx, t, name, 4)
		second.expect(t, "held")
		v := native.waitSemaphore(ctx, t, name, "there are four holders", func(v *semaphoreView) bool { return v.Waiting == 0 && v.InUse == 4 })
		nativeHolders := 0
		for _, h := range v.Holders {
			if h.Owner == "native" {
				nativeHolders++
			}
		}
		if len(v.Holders) != 4 || nativeHolders != 2 || v.Limit != 4 {
			t.Errorf("the semaphore is %+v; want four holders, two of them native", v)
		}
		client.send(t, "return")
		client.expect(t, "returned")
	})

	t.Run("under contention", func(t *testing.T) {
		const name, limit = "mixed/contended", 3
		var inUse, maxInUse, rounds atomic.Int64
		holdPermits := func(n int) {
			now := inUse.Add(int64(n))
			for {
				if before := maxInUse.Load(); now <= before || maxInUse.CompareAndSwap(before, now) {
					break
				}
			}
			rounds.Add(1)
			clustertest.Sleep(t, 20*time.Millisecond)
			inUse.Add(int64(-n))
		}
		native.setLimit(ctx, t, name, limit)
		var wg sync.WaitGroup
		for range 2 {
			c := startClient(t, cluster, curator("semaphore"), "/"+name)
			wg.Go(func() {
				for i := range 8 {
					if message, err := c.receive(3 * waitTimeout); message != "held" {
						t.Errorf("Curator gets no lease: %q, %v", message, err)
						return
					}
					holdPermits(1)
					message := "again"
					if i == 7 {
						message = "return"
					}
					if err := c.process.send("line", c.id, message); err != nil {
						t.Error(err)
						return
					}
					if message, err := c.receive(3 * waitTimeout); message != "returned" {
						t.Errorf("Curator's lease is not returned: %q, %v", message, err)
						return
					}
				}
			})
		}
		cli := newCLIClient(t, cluster)
		for worker, times := range []int{25, 25, 25, 6} {
			wg.Go(func() {
				for i := range times {
					n, client := 1+(worker+i)%2, nativeClient(native.nextAPI())
					if worker == 3 {
						client = cli // slower, so it has fewer rounds
					}
					h, err := client.acquire(ctx, name, request{permits: n})
					if err != nil {
						t.Errorf("acquire %d permits through %v: %v", n, client, err)
						return
					}
					holdPermits(n)
					if err := h.release(ctx); err != nil {
						t.Errorf("release %d permits through %v: %v", n, client, err)
						return
					}
				}
			})
		}
		wg.Wait()
		if maxInUse.Load() > limit {
			t.Errorf("%d permits were in use at once; the limit is %d", maxInUse.Load(), limit)
		}
		v := native.waitSemaphore(ctx, t, name, "all permits are released", func(v *semaphoreView) bool { return v.InUse == 0 && v.Waiting == 0 })
		t.Logf("%d holds, at most %d permits in use at once; limit %d", rounds.Load(), maxInUse.Load(), v.Limit)
	})
}
