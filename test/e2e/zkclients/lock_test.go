//go:build linux

package zkclients

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestMutexQueue lets REST, the SDK, the command line, Curator, kazoo and go-zookeeper wait in one queue.
func TestMutexQueue(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*waitTimeout)
	defer cancel()
	native := allNativeClients(t, cluster)
	conn := dial(t, cluster.Members[0])
	const name, dir = "orders/43", "/orders/43"

	first := native.acquire(ctx, t, name, request{})
	curatorClient := startClient(t, cluster, curator("mutex"), dir)
	native.waitQueue(ctx, t, name, 2)
	kazooClient := startClient(t, cluster, kazoo("PatternLock"), dir)
	native.waitQueue(ctx, t, name, 3)
	second := native.startAcquire(ctx, t, name, request{})
	native.waitQueue(ctx, t, name, 4)
	goClient := startGoLock(conn, dir)
	native.waitQueue(ctx, t, name, 5)
	third := native.startAcquire(ctx, t, name, request{})
	q := native.waitQueue(ctx, t, name, 6)
	last := int64(0)
	for i, c := range q.All() {
		_, s, err := conn.Get(c.Znode)
		if err != nil || s.Czxid != c.Token || c.Token <= last || c.Position != i {
			t.Errorf("entry %d of the queue is %+v, and its znode %+v, %v", i, c, s, err)
		}
		last = c.Token
		if want := []string{"rest", "zookeeper", "zookeeper", "stream", "zookeeper", "stream"}[i]; c.Protocol != want {
			t.Errorf("entry %d of the queue has the protocol %q; want %q", i, c.Protocol, want)
		}
	}
	if owner := q.Waiters[1].Owner; owner != "kazoo" || !strings.Contains(q.Waiters[1].Znode, "__lock__") {
		t.Errorf("kazoo's entry is %+v", q.Waiters[1])
	}

	curatorClient.checkWaiting(t)
	release(ctx, t, first)
	curatorClient.expect(t, "held")
	kazooClient.checkWaiting(t)
	curatorClient.release(t)
	kazooClient.expect(t, "held")
	second.checkWaiting(t)
	kazooClient.release(t)
	h := second.wait(t)
	goClient.checkWaiting(t)
	release(ctx, t, h)
	goClient.wait(t)
	third.checkWaiting(t)
	goClient.release(t)
	release(ctx, t, third.wait(t))
}

// TestMutexWithGoZooKeeper uses one lock through the SDK's stream, REST and go-zookeeper.
func TestMutexWithGoZooKeeper(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	conn := dial(t, cluster.Members[0])
	rest := cluster.Client(clustertest.ClientOptions{})
	client := dialSDK(ctx, t, cluster.Endpoints()...)
	const name, dir = "orders/42", "/orders/42"

	hold, err := client.Mutex(name).Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	lock := zk.NewLock(conn, dir, zk.WorldACL(zk.PermAll))
	result := make(chan error, 1)
	go func() { result <- lock.LockWithData([]byte("worker-7")) }()
	queue := func(waiters int) clustertest.Queue {
		t.Helper()
		return waitWaiters(ctx, t, rest, name, waiters)
	}
	queue(1)
	ticket, err := client.Mutex(name).Enqueue(ctx)
	if err != nil {
		t.Fatal(err)
	}
	q := queue(2)
	if _, czxid := ownLockNode(t, conn, dir); q.Waiters[0].Owner != "worker-7" || q.Waiters[0].Token != czxid {
		t.Errorf("go-zookeeper's client is the waiter %+v; want token %d", q.Waiters[0], czxid)
	}
	if q.Holder.Token != int64(hold.Token()) {
		t.Errorf("the holder is %+v; want the SDK client with token %d", q.Holder, hold.Token())
	}

	// The lock serves its waiters in order, whatever their protocol.
	if err := hold.Unlock(ctx); err != nil {
		t.Fatal(err)
	}
	if err := <-result; err != nil {
		t.Fatal(err)
	}
	q = queue(1)
	path, czxid := ownLockNode(t, conn, dir)
	if q.Holder.Token != czxid || czxid <= int64(hold.Token()) || q.Holder.Znode != path {
		t.Errorf("the holder is %+v; want token %d and znode %s", q.Holder, czxid, path)
	}

	// A forced release takes the lock from a ZooKeeper client.
	forceRelease(ctx, t, cluster.Endpoints()[0]+"/v1/locks/"+name+"/release")
	second, err := ticket.Wait(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if exists, _, err := conn.Exists(path); err != nil || exists {
		t.Errorf("after the forced release, the former holder's znode exists: %v, %v", exists, err)
	}

	// A ZooKeeper client takes the lock from the SDK by deleting the holder's znode.
	q = queue(0)
	if err := conn.Delete(q.Holder.Znode, -1); err != nil {
		t.Fatal(err)
	}
	select {
	case <-second.Lost():
	case <-ctx.Done():
		t.Error("the SDK client does not lose the lock with its znode")
	}
}

// TestForce takes locks from ZooKeeper clients by a forced release through REST, the SDK and the command
// line. The former holder finds its znode deleted, and its own release does not affect the next holder.
func TestForce(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*waitTimeout)
	defer cancel()
	native := allNativeClients(t, cluster)
	for name, recipe := range map[string]zkRecipe{"Curator": curator("mutex"), "kazoo": kazoo("PatternLock"), "kazoo's own names": kazoo("Lock")} {
		t.Run(name, func(t *testing.T) {
			name := "forced/" + recipe.name
			client := startClient(t, cluster, recipe, "/"+name)
			client.expect(t, "held")
			c := native.next()
			if err := c.forceRelease(ctx, name); err != nil {
				t.Fatalf("force the release through %v: %v", c, err)
			}
			hold := native.acquire(ctx, t, name, request{})
			if got := client.call(t, "look"); got != "gone" {
				t.Errorf("the former holder finds its znode %s; want gone", got)
			}
			client.release(t)
			if q := native.waitQueue(ctx, t, name, 1); q.Holder == nil || q.Holder.Token != hold.token {
				t.Errorf("after the former holder's release, the queue is %+v; want a holder with token %d", q, hold.token)
			}
			release(ctx, t, hold)
		})
	}
}

// TestLockDelay checks that ZooKeeper clients, too, wait for the lock-delay when a holder's session expires.
// The command-line holders are killed, REST holders stop their keepalives, and SDK holders lose their
// connections.
func TestLockDelay(t *testing.T) {
	cluster := oneMember.Use(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*waitTimeout)
	defer cancel()
	native := allNativeClients(t, cluster)
	const delay = 5 * time.Second
	type waiter struct {
		name                      string
		hold                      *nativeHold
		checkWaiting, waitGranted func(t *testing.T)
	}
	withDelay := func(req request) request {
		req.ttl, req.lockDelay = 9*time.Second, delay // the holders must survive the start of three JVMs
		return req
	}
	var waiters []*waiter
	for _, w := range []struct {
		name    string
		request request
		recipe  zkRecipe
	}{
		{"curator", request{}, curator("mutex")},
		{"curator-reader", request{mode: "write"}, curator("read")},
		{"kazoo", request{}, kazoo("Lock")},
		{"kazoo-pattern", request{}, kazoo("PatternLock")},
		{"kazoo-all", request{compat: "all"}, kazoo("Lock")},
		{"curator-election", request{value: "first"}, curator("selector")},
		{"kazoo-election", request{value: "first"}, kazoo("election")},
	} {
		name, granted := "delayed/"+w.name, "held"
		if w.request.value != "" {
			granted = "leads"
		}
		hold := native.acquire(ctx, t, name, withDelay(w.request))
		client := startClient(t, cluster, w.recipe, "/"+name)
		waiters = append(waiters, &waiter{name, hold, client.checkWaiting, func(t *testing.T) { client.expect(t, granted) }})
	}
	hold := native.acquire(ctx, t, "delayed/go", withDelay(request{}))
	goClient := startGoLock(dial(t, cluster.Members[0]), "/delayed/go")
	waiters = append(waiters, &waiter{"delayed/go", hold, goClient.checkWaiting, goClient.wait})
	for _, w := range waiters {
		native.waitQueue(ctx, t, w.name, 2)
	}
	// Kill the holders together. Otherwise the first lock-delay could end while a slow client is still starting.
	for _, w := range waiters {
		w.hold.kill()
	}
	var delayed time.Time
	for _, w := range waiters {
		clustertest.Eventually(t, waitTimeout, "the lock-delay of "+w.name+" has begun", func() bool {
			q, err := native.rest.Queue(ctx, w.name)
			delayed = time.Now()
			return err == nil && q.State == "resting" && q.Holder.Token == w.hold.token && q.Contenders == 2
		})
		w.checkWaiting(t)
	}
	for _, w := range waiters {
		w.waitGranted(t)
	}
	if remaining := time.Since(delayed); remaining < delay/2 {
		t.Errorf("the last lock was granted %v after the lock-delay was seen; want about %v", remaining, delay)
	}
}

// forceRelease posts a forced release to a lock's release route.
func forceRelease(ctx context.Context, t *testing.T, url string) {
	t.Helper()
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewBufferString(`{"force": true, "reason": "test"}`))
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/json")
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		t.Fatalf("forced release: %s", r.Status)
	}
}

// waitWaiters waits until a lock has a holder and the given number of waiters, and returns its queue.
func waitWaiters(ctx context.Context, t *testing.T, rest *clustertest.Client, name string, waiters int) (q clustertest.Queue) {
	t.Helper()
	clustertest.Eventually(t, waitTimeout, fmt.Sprintf("%s has a holder and %d waiters", name, waiters), func() bool {
		var err error
		q, err = rest.Queue(ctx, name)
		return err == nil && q.Holder != nil && len(q.Waiters) == waiters
	})
	return q
}
