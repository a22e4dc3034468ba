//go:build linux

package clienttest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// queueName is the name of the waitQueue's lock.
const queueName = "held/queue"

// A waitQueue is a lock that is held from start to end, while a REST client and an SDK client wait for it.
type waitQueue struct {
	client  *clustertest.Client
	holder  clustertest.Hold
	granted chan string // the waiters' protocols, in the order of their grants
	waiters sync.WaitGroup
	tokens  []int64 // of the holder and the waiters
}

func startWaitQueue(t *testing.T, c *clustertest.Cluster) *waitQueue {
	t.Helper()
	w := &waitQueue{client: c.Client(clustertest.ClientOptions{}), granted: make(chan string, 2)}
	t.Cleanup(w.client.Close)
	session, err := clustertest.StartSession(t.Context(), w.client, TTL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(session.StopKeepAlive)
	if w.holder, err = w.client.Acquire(t.Context(), queueName, clustertest.Acquire{Session: session.ID}); err != nil {
		t.Fatal(err)
	}
	w.waiters.Go(func() {
		h, err := w.client.Acquire(t.Context(), queueName, clustertest.Acquire{TTL: TTL, Wait: time.Hour})
		if err != nil {
			t.Errorf("wait for the lock over REST: %v", err)
			return
		}
		w.granted <- "rest"
		if _, err := w.client.Release(t.Context(), queueName, h.Session, h.Token); err != nil {
			t.Errorf("release: %v", err)
		}
	})
	w.waitTokens(t, 2)
	streamClient, err := sdk.Dial(t.Context(), c.Endpoints(), sdk.WithTTL(TTL))
	if err != nil {
		t.Fatal(err)
	}
	w.waiters.Go(func() {
		lockByStream(t, streamClient, queueName, func(sdk.Token) { w.granted <- "stream" })
		if err := streamClient.Close(context.Background()); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	w.tokens = w.waitTokens(t, 3)
	return w
}

// waitTokens waits until n clients are in the queue, the holder included, and returns their tokens.
func (w *waitQueue) waitTokens(t *testing.T, n int) (tokens []int64) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, fmt.Sprint(n, " clients are in the queue"), func() bool {
		q, err := w.client.Queue(t.Context(), queueName)
		tokens = nil
		for _, x := range q.All() {
			tokens = append(tokens, x.Token)
		}
		return err == nil && len(tokens) == n
	})
	return tokens
}

// check fails the test if the queue has changed, or if the waiters do not get the lock in their order.
func (w *waitQueue) check(t *testing.T) {
	t.Helper()
	if after := w.waitTokens(t, 3); !slices.Equal(after, w.tokens) {
		t.Errorf("the tokens in the queue changed from %v to %v", w.tokens, after)
	}
	if _, err := w.client.Release(t.Context(), queueName, w.holder.Session, w.holder.Token); err != nil {
		t.Errorf("release: %v", err)
	}
	w.waiters.Wait()
	close(w.granted) // a waiter that has failed sends nothing
	if first, second := <-w.granted, <-w.granted; first != "rest" || second != "stream" {
		t.Errorf("the lock went to %s, then to %s; want rest, then stream", first, second)
	}
}
