//go:build linux

package sidecar

import (
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/httpcall"
)

// Both the TTL and the wait outlast the test, so only the end of the stream can remove the waiter.
func TestWaiterOfAKilledSidecarLeavesTheQueue(t *testing.T) {
	t.Parallel()
	const name = "orders/42"
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	client := cluster.Client(clustertest.ClientOptions{})
	defer client.Close()
	awaitContenders := func(want int) {
		t.Helper()
		clustertest.Eventually(t, clustertest.WaitTimeout, fmt.Sprintf("the lock has %d contenders", want), func() bool {
			q, err := client.Queue(t.Context(), name)
			return err == nil && q.Contenders == want
		})
	}
	holder, err := client.Acquire(t.Context(), name, clustertest.Acquire{TTL: endless})
	if err != nil {
		t.Fatal(err)
	}
	var app sync.WaitGroup
	t.Cleanup(app.Wait)
	port := freeport.Ports(t, 1)[0]
	address := fmt.Sprint("127.0.0.1:", port)
	process := startProcess(t, t.Output(), clustertest.Binary(t), "sidecar", "--app-always", "--ttl", endless.String(),
		"--listen", address, "--endpoints", cluster.Members[0].HTTP)
	defer kill(t, process)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the sidecar is ready", func() bool { return readiness(t, port) == "ready" })
	app.Go(func() {
		acquire := httpcall.Request{Method: http.MethodPost, URL: fmt.Sprintf("http://%s/v1/locks/%s/acquire?wait=%v", address, name, endless)}
		if resp, err := httpcall.Send(t.Context(), acquire); err == nil {
			t.Errorf("the acquire gets %d %s; want that it waits until its sidecar dies", resp.StatusCode, resp.Body)
		}
	})
	awaitContenders(2)
	next, err := client.Enqueue(t.Context(), name, clustertest.Acquire{TTL: endless})
	if err != nil {
		t.Fatal(err)
	}

	kill(t, process)
	awaitContenders(2)
	if _, err := client.Release(t.Context(), name, holder.Session, holder.Token); err != nil {
		t.Fatal(err)
	}
	if q, err := client.Queue(t.Context(), name); err != nil || q.Holder == nil || q.Holder.Token != next.Token {
		t.Errorf("the holder is %+v, %v; want the next waiter, with the token %d", q.Holder, err, next.Token)
	}
}
