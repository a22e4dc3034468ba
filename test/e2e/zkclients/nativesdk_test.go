//go:build linux

package zkclients

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// An sdkClient is the nativeClient that uses the SDK, and so the stream.
type sdkClient struct {
	t       *testing.T // the clients are closed when this test ends
	cluster *clustertest.Cluster
	client  *sdk.Client // nil: each call dials its own
}

func newSDKClient(t *testing.T, c *clustertest.Cluster) nativeClient { return &sdkClient{t, c, nil} }

func (s *sdkClient) String() string { return "stream" }

func (s *sdkClient) dial(ctx context.Context, opts ...sdk.Option) (*sdk.Client, error) {
	return s.dialThrough(ctx, &connections{}, opts...)
}

// dialThrough dials with connections that the test can cut.
func (s *sdkClient) dialThrough(ctx context.Context, conns *connections, opts ...sdk.Option) (*sdk.Client, error) {
	if s.client != nil {
		return s.client, nil
	}
	opts = append(opts, sdk.WithHTTPClient(&http.Client{Transport: &http.Transport{DialContext: conns.dial}}))
	c, err := sdk.Dial(ctx, s.cluster.Endpoints(), opts...)
	if err != nil {
		return nil, err
	}
	s.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), waitTimeout)
		defer cancel()
		if err := c.Close(ctx); err != nil && !conns.isCut() {
			s.t.Error(err)
		}
	})
	return c, nil
}

// connections are the network connections of one client. After cut it can open no more, so that it looks dead
// to the members.
type connections struct {
	mu     sync.Mutex
	conns  []net.Conn
	cutOff bool
}

func (cs *connections) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.cutOff {
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	cs.conns = append(cs.conns, c)
	return c, nil
}

func (cs *connections) cut() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.cutOff = true
	for _, c := range cs.conns {
		_ = c.Close() // it may be closed already
	}
}

func (cs *connections) isCut() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.cutOff
}

func (s *sdkClient) acquire(ctx context.Context, name string, req request) (*nativeHold, error) {
	ttl := sdk.DefaultTTL
	if req.ttl != 0 {
		ttl = req.ttl
	}
	conns := &connections{}
	c, err := s.dialThrough(ctx, conns, sdk.WithTTL(ttl))
	if err != nil {
		return nil, err
	}
	var opts []sdk.LockOption
	switch req.compat {
	case "all":
		opts = append(opts, sdk.WithCompatAll())
	case "latch":
		opts = append(opts, sdk.WithCompatLatch())
	}
	if req.owner != "" {
		opts = append(opts, sdk.WithLockOwner(req.owner))
	}
	if req.lockDelay != 0 {
		opts = append(opts, sdk.WithLockDelay(req.lockDelay))
	}
	if req.limit != 0 {
		opts = append(opts, sdk.WithLimit(req.limit))
	}
	h := &nativeHold{name: name, kill: conns.cut}
	switch {
	case req.also != nil:
		var got *sdk.MultiHold
		locks := c.MultiLock(req.allNames(name), opts...)
		if got, err = choose(req.try, locks.TryLock, locks.Lock)(ctx); err == nil {
			h.token, h.release = int64(got.Token(name)), got.Unlock
		}
	case req.value != "":
		var got *sdk.Term
		e := c.Election(name, opts...)
		if got, err = choose(req.try, e.TryCampaign, e.Campaign)(ctx, req.value); err == nil {
			h.token, h.release = int64(got.Token()), got.Resign
			h.handOver = func(ctx context.Context, candidate int64) error { return got.HandOver(ctx, sdk.Token(candidate)) }
		}
	default:
		var got *sdk.Hold
		rwMutex, semaphore := c.RWMutex(name, opts...), c.Semaphore(name, opts...)
		switch {
		case req.permits != 0:
			got, err = choose(req.try, semaphore.TryAcquire, semaphore.Acquire)(ctx, req.permits)
		case req.mode == "read":
			got, err = choose(req.try, rwMutex.TryRLock, rwMutex.RLock)(ctx)
		case req.mode == "write":
			got, err = choose(req.try, rwMutex.TryLock, rwMutex.Lock)(ctx)
			h.downgrade = func(ctx context.Context) error { return rwMutex.Downgrade(ctx, got) }
		default:
			mutex := c.Mutex(name, opts...)
			got, err = choose(req.try, mutex.TryLock, mutex.Lock)(ctx)
		}
		if err == nil {
			h.token, h.release = int64(got.Token()), got.Unlock
		}
	}
	if errors.Is(err, sdk.ErrHeld) || errors.Is(err, sdk.ErrNoPermits) {
		return nil, errHeld
	}
	return h, err
}

// choose returns the variant of a method that fails instead of waiting, or the one that waits.
func choose[F any](try bool, ifTry, ifWait F) F {
	if try {
		return ifTry
	}
	return ifWait
}

func (s *sdkClient) forceRelease(ctx context.Context, name string) error {
	c, err := s.dial(ctx)
	if err != nil {
		return err
	}
	return c.ForceRelease(ctx, name, 0, "test")
}

func (s *sdkClient) leader(ctx context.Context, name string) (string, error) {
	c, err := s.dial(ctx)
	if err != nil {
		return "", err
	}
	leader, err := c.Election(name).Leader(ctx)
	return leader.Value, err
}

func (s *sdkClient) withBarrier(ctx context.Context, name string, f func(b *sdk.Barrier) error) error {
	c, err := s.dial(ctx)
	if err != nil {
		return err
	}
	return f(c.Barrier(name))
}

func (s *sdkClient) closeBarrier(ctx context.Context, name string) error {
	return s.withBarrier(ctx, name, func(b *sdk.Barrier) error { return b.Set(ctx) })
}

func (s *sdkClient) openBarrier(ctx context.Context, name string) error {
	return s.withBarrier(ctx, name, func(b *sdk.Barrier) error { return b.Remove(ctx) })
}

func (s *sdkClient) waitBarrier(ctx context.Context, name string) error {
	return s.withBarrier(ctx, name, func(b *sdk.Barrier) error { return b.Wait(ctx) })
}

func (s *sdkClient) enterDoubleBarrier(ctx context.Context, name string, count int) (func(context.Context) error, error) {
	c, err := s.dial(ctx)
	if err != nil {
		return nil, err
	}
	b := c.DoubleBarrier(name, count)
	return b.Leave, b.Enter(ctx)
}

func (s *sdkClient) put(ctx context.Context, path, data, lock string, token int64) error {
	c, err := s.dial(ctx)
	if err != nil {
		return err
	}
	var opts []sdk.WriteOption
	if lock != "" {
		opts = append(opts, sdk.IfToken(lock, sdk.Token(token)))
	}
	_, err = c.Data(path).Put(ctx, []byte(data), opts...)
	if errors.Is(err, sdk.ErrNotHolder) {
		return errNotHolder
	}
	return err
}

func (s *sdkClient) remove(ctx context.Context, path string) error {
	c, err := s.dial(ctx)
	if err != nil {
		return err
	}
	return c.Data(path).Delete(ctx)
}
