//go:build linux

package zkclients

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A request describes the lock, semaphore permits or candidacy that a native client acquires. The zero
// request is for a mutex.
type request struct {
	mode      string        // of a read-write lock: read or write
	also      []string      // names of further locks to acquire together with this one
	permits   int           // of a semaphore
	limit     int           // of that semaphore
	value     string        // of a candidate in an election
	compat    string        // all or latch; see docs/reference/zookeeper-recipes.md
	lockDelay time.Duration // after the expiry of the holder's session
	ttl       time.Duration // of the session; 0: longer than the test
	owner     string
	try       bool // fail instead of waiting
}

// A nativeHold is a lock, permits or a leadership that a native client has. Each has its own session.
type nativeHold struct {
	name    string
	token   int64
	release func(ctx context.Context) error

	// These are nil if the client or the request does not support them.
	downgrade func(ctx context.Context) error                  // a writer becomes a reader
	handOver  func(ctx context.Context, candidate int64) error // the leader names its successor
	kill      func()                                           // lets the session expire; needs request.ttl
}

// A nativeClient uses Lockkeeper through REST, the SDK or the command line, and not through the ZooKeeper
// protocol. Its methods block until they are done or ctx ends.
type nativeClient interface {
	fmt.Stringer // for messages

	// acquire returns errHeld if the request must not wait but would have to.
	acquire(ctx context.Context, name string, req request) (*nativeHold, error)
	// forceRelease takes a lock from its holder.
	forceRelease(ctx context.Context, name string) error
	// leader returns the value of an election's leader.
	leader(ctx context.Context, name string) (string, error)

	closeBarrier(ctx context.Context, name string) error
	openBarrier(ctx context.Context, name string) error
	// waitBarrier waits until the barrier is open.
	waitBarrier(ctx context.Context, name string) error
}

// An apiClient is a nativeClient for programs. It has features that the command line lacks.
type apiClient interface {
	nativeClient

	// enterDoubleBarrier waits until count participants have entered. The participant leaves with the
	// returned function.
	enterDoubleBarrier(ctx context.Context, name string, count int) (leave func(ctx context.Context) error, err error)
	// put writes data if token holds lock, and returns errNotHolder otherwise. Without a lock, it always
	// writes.
	put(ctx context.Context, path, data, lock string, token int64) error
	// remove deletes data.
	remove(ctx context.Context, path string) error
}

var (
	errHeld      = errors.New("another session holds it")
	errNotHolder = errors.New("the token does not hold the lock")
)

// nativeClients are clients of one cluster that the steps of a test use in turn.
type nativeClients struct {
	rest *clustertest.Client // to read queues and states

	mu      sync.Mutex
	clients []nativeClient
	turn    int
	used    map[string]bool // by name
}

// newNativeClients returns native clients for a test with Curator and kazoo, and skips the test if one of
// those is missing. The test fails unless its steps have used every client.
func newNativeClients(t *testing.T, cluster *clustertest.Cluster, constructors ...func(*testing.T, *clustertest.Cluster) nativeClient) *nativeClients {
	t.Helper()
	needCurator(t)
	needKazoo(t)
	n := &nativeClients{rest: cluster.Client(clustertest.ClientOptions{}), used: map[string]bool{}}
	for _, construct := range constructors {
		n.clients = append(n.clients, construct(t, cluster))
	}
	t.Cleanup(func() {
		if len(n.used) < len(n.clients) && !t.Failed() {
			t.Errorf("the steps have used %v; want all of %v", n.used, n.clients)
		}
	})
	return n
}

// allNativeClients returns one client each for REST, the SDK and the command line.
func allNativeClients(t *testing.T, cluster *clustertest.Cluster) *nativeClients {
	t.Helper()
	return newNativeClients(t, cluster, newRESTClient, newSDKClient, newCLIClient)
}

// next returns the client whose turn it is.
func (n *nativeClients) next() nativeClient {
	return n.nextMatching(func(nativeClient) bool { return true })
}

// nextAPI returns the apiClient whose turn it is.
func (n *nativeClients) nextAPI() apiClient {
	c, _ := n.nextMatching(func(c nativeClient) bool { _, ok := c.(apiClient); return ok }).(apiClient)
	return c
}

func (n *nativeClients) nextMatching(match func(nativeClient) bool) nativeClient {
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		c := n.clients[n.turn%len(n.clients)]
		n.turn++
		if match(c) {
			n.used[c.String()] = true
			return c
		}
	}
}

// acquire starts a request of the next client and waits until it is granted.
func (n *nativeClients) acquire(ctx context.Context, t *testing.T, name string, req request) *nativeHold {
	t.Helper()
	return n.startAcquire(ctx, t, name, req).wait(t)
}

// A pendingRequest is a native client's request that runs in the background.
type pendingRequest struct {
	client nativeClient
	done   chan struct{} // closed once hold and err are set
	hold   *nativeHold
	err    error
}

// startAcquire starts a request of the next client.
func (n *nativeClients) startAcquire(ctx context.Context, t *testing.T, name string, req request) *pendingRequest {
	t.Helper()
	return startRequest(ctx, t, n.next(), name, req)
}

// startRequest starts a request of the given client. It is canceled when the test ends.
func startRequest(ctx context.Context, t *testing.T, client nativeClient, name string, req request) *pendingRequest {
	t.Helper()
	p := &pendingRequest{client: client, done: make(chan struct{})}
	ctx, cancel := context.WithCancel(ctx)
	go func() { // the cleanup waits for it
		p.hold, p.err = client.acquire(ctx, name, req)
		close(p.done)
	}()
	t.Cleanup(func() {
		cancel()
		<-p.done
	})
	return p
}

// wait waits until the request is granted.
func (p *pendingRequest) wait(t *testing.T) *nativeHold {
	t.Helper()
	select {
	case <-p.done:
	case <-time.After(2 * waitTimeout):
		t.Fatalf("the request through %v has no response", p.client)
	}
	if p.err != nil {
		t.Fatalf("the request through %v: %v", p.client, p.err)
	}
	return p.hold
}

// checkWaiting fails the test if the request has ended.
func (p *pendingRequest) checkWaiting(t *testing.T) {
	t.Helper()
	select {
	case <-p.done:
		t.Fatalf("the request through %v has ended with %+v, %v; want it to wait", p.client, p.hold, p.err)
	default:
	}
}

// checkTry tries a request that must not wait, and checks whether it is granted.
func (n *nativeClients) checkTry(ctx context.Context, t *testing.T, action, name string, req request, wantGranted bool) {
	t.Helper()
	req.try = true
	c := n.next()
	h, err := c.acquire(ctx, name, req)
	switch {
	case wantGranted && err != nil:
		t.Errorf("try to %s through %v: %v; want it granted", action, c, err)
	case !wantGranted && !errors.Is(err, errHeld):
		t.Errorf("try to %s through %v: %v; want it rejected", action, c, err)
	}
	if err == nil {
		release(ctx, t, h)
	}
}

// release releases native holds.
func release(ctx context.Context, t *testing.T, holds ...*nativeHold) {
	t.Helper()
	for _, h := range holds {
		if err := h.release(ctx); err != nil {
			t.Fatalf("release %q: %v", h.name, err)
		}
	}
}

// waitQueue waits until a lock's queue has the given length, holders included, and returns it.
func (n *nativeClients) waitQueue(ctx context.Context, t *testing.T, name string, length int) (q clustertest.Queue) {
	t.Helper()
	clustertest.Eventually(t, waitTimeout, fmt.Sprintf("the queue of %s has %d entries", name, length), func() bool {
		var err error
		q, err = n.rest.Queue(ctx, name)
		return err == nil && q.Contenders == length
	})
	return q
}

// allNames returns the names of all locks that a request for name acquires, sorted.
func (r *request) allNames(name string) []string {
	return slices.Sorted(slices.Values(append([]string{name}, r.also...)))
}
