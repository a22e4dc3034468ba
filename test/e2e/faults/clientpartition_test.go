//go:build linux

package faults

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestCutOffClientKeepsItsLockOnlyWithinItsTTL isolates a client from all members. If that takes less than
// the TTL, the client must keep its lock, and its pending requests must succeed later. If it takes longer,
// the client must treat its lock as lost before the next client gets it. Back online, the client's old token
// must be rejected.
func TestCutOffClientKeepsItsLockOnlyWithinItsTTL(t *testing.T) {
	runParallel(t, lightLoad)
	network := clustertest.NewNetwork(t, 4)
	c := clustertest.Start(t, 3, clustertest.Options{Network: network})
	namespace := network.Members[3]
	for _, cut := range []struct {
		name string
		time time.Duration
	}{
		{"for two seconds", 2 * time.Second},
		{"until the client closes its stream", 6500 * time.Millisecond},
	} {
		t.Run(cut.name, func(t *testing.T) {
			newIsolatedClient(t, c, network, namespace, 12*time.Second).checkShortCut(t, cut.time)
		})
	}
	t.Run("for longer than its TTL", func(t *testing.T) {
		newIsolatedClient(t, c, network, namespace, 3*time.Second).checkLongCut(t)
	})
}

func TestTimedLockOfACutOffClientPassesOnAfterItsTTL(t *testing.T) {
	runParallel(t, lightLoad)
	const ttl = 3 * time.Second
	const limit = ttl + ttl/3 + expiryMargin // with the default grace
	network := clustertest.NewNetwork(t, 4)
	c := clustertest.Start(t, 3, clustertest.Options{Network: network})
	x := newIsolatedClient(t, c, network, network.Members[3], ttl)
	epoch := currentEpoch(t, c)
	took := x.checkLongCut(t)
	if took > limit && currentEpoch(t, c) == epoch { // a takeover restarts the TTL of all sessions
		t.Errorf("the lock passed on %v after the cut; want at most %v", took, limit)
	}
}

// checkShortCut isolates the client for less than its TTL.
func (x *isolatedClient) checkShortCut(t *testing.T, cut time.Duration) {
	renewed := x.hold.Deadline()
	pending := make(chan error, 1)
	x.network.Disconnect(t, x.namespace)
	go func() { // ends with the test's context
		pending <- x.client.Do(t.Context(), t.Name()+"/other", func(context.Context, sdk.Token) error { return nil })
	}()
	clustertest.Sleep(t, cut)
	select {
	case err := <-pending:
		t.Errorf("a request was answered while the client was cut off: %v", err)
		pending <- nil
	default:
	}
	x.network.Reconnect(t, x.namespace)
	clustertest.Eventually(t, clustertest.WaitTimeout, "the hold is renewed", func() bool {
		if err := x.hold.Err(); err != nil {
			t.Fatal(err)
		}
		return x.hold.Deadline().After(renewed.Add(cut)) && x.hold.State() == sdk.Held
	})
	if err := <-pending; err != nil {
		t.Errorf("a request that was sent while the client was cut off: %v", err)
	}
	select {
	case g := <-x.granted:
		t.Fatalf("the lock has passed on to another client: %+v", g)
	default:
	}
	if err := x.hold.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
	x.waitNextHolder(t)
	t.Logf("states of the hold: %v", x.recordedStates())
}

// checkLongCut isolates the client until another client has its lock, and returns how long that took.
func (x *isolatedClient) checkLongCut(t *testing.T) time.Duration {
	x.network.Disconnect(t, x.namespace)
	start := time.Now()
	g := x.waitNextHolder(t)
	took := g.at.Sub(start)
	t.Logf("the hold ended %v after the cut, and the next one began after %v (TTL %v). States of the first hold: %v",
		x.waitHoldEnd(t).Sub(start), took, x.ttl, x.recordedStates())
	if g.overlaps {
		t.Error("the next client got the lock before the first treated it as lost")
	}
	fence := t.Name() + "/fence"
	if err := x.outside.Fence(fence).Check(t.Context(), g.hold.Token()); err != nil {
		t.Fatal(err)
	}
	x.network.Reconnect(t, x.namespace)
	if err := x.client.Fence(fence).Check(t.Context(), x.hold.Token()); !errors.Is(err, sdk.ErrStaleToken) {
		t.Errorf("the fence answered %v to the token of a lost hold; want ErrStaleToken", err)
	}
	if err := x.hold.Unlock(t.Context()); !errors.Is(err, sdk.ErrLost) {
		t.Errorf("Unlock = %v; want ErrLost", err)
	}
	if err := g.hold.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
	again, err := x.client.Mutex(x.hold.Name()).Lock(t.Context())
	if err != nil || again.Token() <= g.hold.Token() {
		t.Errorf("the client's new lock is %+v, %v; want a token above %d", again, err, g.hold.Token())
	}
	return took
}

// currentEpoch returns the cluster's epoch. Each takeover increases it.
func currentEpoch(t *testing.T, c *clustertest.Cluster) int64 {
	t.Helper()
	s, err := c.Status(t.Context(), c.WaitLeader(t))
	if err != nil {
		t.Fatal(err)
	}
	return s.Epoch
}

// An isolatedClient is a client that holds a lock and can be isolated, while another client waits for the
// lock.
type isolatedClient struct {
	network   *clustertest.Network
	namespace *clustertest.Namespace // of the client that can be isolated
	ttl       time.Duration

	client, outside *sdk.Client
	hold            *sdk.Hold
	granted         chan grant     // gets the waiting client's hold
	ended           chan time.Time // gets the time when the hold's context ended

	mu     sync.Mutex
	states []sdk.State // of the hold
}

// A grant is the waiting client's hold.
type grant struct {
	hold     *sdk.Hold
	at       time.Time
	overlaps bool // the first client still treated the lock as held
	err      error
}

// newIsolatedClient starts a client in the namespace that holds a lock with the given TTL, and another that
// waits for it.
func newIsolatedClient(t *testing.T, c *clustertest.Cluster, network *clustertest.Network, namespace *clustertest.Namespace, ttl time.Duration) *isolatedClient {
	t.Helper()
	x := &isolatedClient{
		network: network, namespace: namespace, ttl: ttl,
		granted: make(chan grant, 1), ended: make(chan time.Time, 1),
	}
	from := func(ns *clustertest.Namespace) sdk.Option {
		transport := &http.Transport{DialContext: ns.Dial, MaxIdleConns: 1}
		t.Cleanup(transport.CloseIdleConnections)
		return sdk.WithHTTPClient(&http.Client{Transport: transport})
	}
	x.client = dial(t, c.Endpoints(), from(namespace), sdk.WithTTL(ttl))
	x.outside = dial(t, c.Endpoints(), from(network.Hub))
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	var err error
	if x.hold, err = x.client.Mutex(t.Name(), sdk.OnState(x.recordState)).Lock(ctx); err != nil {
		t.Fatal(err)
	}
	go func() { // ends with the hold, at the latest when the client is closed
		<-x.hold.Context().Done()
		x.ended <- time.Now()
	}()
	go func() { // ends with the test's context
		h, err := x.outside.Mutex(t.Name()).Lock(t.Context())
		x.granted <- grant{hold: h, at: time.Now(), overlaps: x.hold.Err() == nil, err: err}
	}()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the other client is in the queue", func() bool {
		q, err := x.outside.Queue(ctx, t.Name())
		return err == nil && q.Total == 2
	})
	return x
}

func (x *isolatedClient) recordState(_ *sdk.Hold, s sdk.State) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.states = append(x.states, s)
}

// recordedStates returns the states of the hold that the client has reported so far.
func (x *isolatedClient) recordedStates() []sdk.State {
	x.mu.Lock()
	defer x.mu.Unlock()
	return append([]sdk.State(nil), x.states...)
}

// waitNextHolder waits until the other client has the lock.
func (x *isolatedClient) waitNextHolder(t *testing.T) grant {
	t.Helper()
	select {
	case g := <-x.granted:
		if g.err != nil {
			t.Fatal(g.err)
		}
		if g.hold.Token() <= x.hold.Token() {
			t.Errorf("token %d was given after %d", g.hold.Token(), x.hold.Token())
		}
		return g
	case <-time.After(clustertest.WaitTimeout):
		t.Fatal("the lock does not pass on to the other client")
		return grant{}
	}
}

// waitHoldEnd waits until the context of the first hold has ended, and returns the time of its end.
func (x *isolatedClient) waitHoldEnd(t *testing.T) time.Time {
	t.Helper()
	select {
	case at := <-x.ended:
		return at
	case <-time.After(clustertest.WaitTimeout):
		t.Fatal("the hold does not end")
		return time.Time{}
	}
}
