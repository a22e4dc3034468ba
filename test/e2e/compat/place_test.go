//go:build linux

package compat

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A link dials the connections of one client, and can cut them.
type link struct {
	mu    sync.Mutex
	down  bool
	conns []net.Conn
}

func (l *link) dial(ctx context.Context, network, address string) (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		return nil, errors.New("the test has cut the link")
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		l.conns = append(l.conns, conn)
	}
	return conn, err
}

func (l *link) setDown(down bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = down
	for _, conn := range l.conns {
		_ = conn.Close()
	}
	l.conns = nil
}

type acquireFunc func(context.Context, *sdk.Client, ...sdk.LockOption) (*sdk.Hold, error)

// A queuedLock is a kind of lock with one holder at a time.
type queuedLock struct {
	first, rest acquireFunc // for the first waiter; for the others
}

func queuedLocks() []queuedLock {
	mutex := func(name string, own ...sdk.LockOption) acquireFunc {
		return func(ctx context.Context, c *sdk.Client, opts ...sdk.LockOption) (*sdk.Hold, error) {
			return c.Mutex(name, append(opts, own...)...).Lock(ctx)
		}
	}
	permit := func(ctx context.Context, c *sdk.Client, opts ...sdk.LockOption) (*sdk.Hold, error) {
		return c.Semaphore("permit", append(opts, sdk.WithLimit(1))...).Acquire(ctx, 1)
	}
	read := func(ctx context.Context, c *sdk.Client, opts ...sdk.LockOption) (*sdk.Hold, error) {
		return c.RWMutex("reader", opts...).RLock(ctx)
	}
	return []queuedLock{
		{mutex("mutex"), mutex("mutex")},
		{mutex("refusing", sdk.WithLockOwner("worker")), mutex("refusing")},
		{read, mutex("reader")},
		{permit, permit},
	}
}

// TestTimedWaiterKeepsItsPlace cuts the connection of the first of two waiters, and then kills the leader. That waiter still
// gets each lock first. Members give it only two seconds to come back.
func TestTimedWaiterKeepsItsPlace(t *testing.T) {
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	ctx, cancel := context.WithTimeout(t.Context(), 2*clustertest.WaitTimeout)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	dial := func(opts ...sdk.Option) *sdk.Client {
		c, err := sdk.Dial(ctx, cluster.Endpoints(), append(opts, sdk.WithTTL(time.Minute))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close(ctx) })
		return c
	}
	var cable link
	holder, first, second := dial(), dial(sdk.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: cable.dial}})), dial()
	granted := make(chan *sdk.Hold, 2*len(queuedLocks()))
	// queue returns when a client waits.
	queue := func(c *sdk.Client, acquire acquireFunc) {
		waits := make(chan struct{})
		notify := sync.OnceFunc(func() { close(waits) })
		wg.Go(func() {
			defer notify()
			if h, err := acquire(ctx, c, sdk.OnWait(func(sdk.Wait) { notify() })); err == nil {
				granted <- h
			} else {
				t.Error(err)
			}
		})
		<-waits
	}
	var holds []*sdk.Hold
	for _, l := range queuedLocks() {
		h, err := l.rest(ctx, holder)
		if err != nil {
			t.Fatal(err)
		}
		holds = append(holds, h)
		queue(first, l.first)
		queue(second, l.rest)
	}

	leader := cluster.WaitLeader(t)
	cable.setDown(true)
	clustertest.Sleep(t, 500*time.Millisecond) // time for the member to remove the waiters, which it must not do
	leader.Kill(t)
	cable.setDown(false)

	for _, h := range holds {
		for _, want := range []*sdk.Client{first, second} {
			if err := h.Unlock(ctx); err != nil {
				t.Fatal(err)
			}
			select {
			case h = <-granted:
			case <-ctx.Done():
				t.Fatalf("%s: no waiter gets the lock", h.Name())
			}
			if h.Session() != want.Session() {
				t.Fatalf("%s: the second waiter has overtaken the first", h.Name())
			}
		}
	}
}
