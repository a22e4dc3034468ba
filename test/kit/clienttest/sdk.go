//go:build linux

package clienttest

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// sdkClients are clients that use package sdk.
type sdkClients struct {
	hold    *sdk.Hold // a lock that is held from start to end
	cycles  atomic.Int64
	longest atomic.Int64 // the longest time for an uncontended lock and its unlock; logged as "longest pause"
}

// startSDK starts three clients, each at a random member. Any error fails the test.
func startSDK(ctx context.Context, t *testing.T, l *Load, c *clustertest.Cluster) *sdkClients {
	t.Helper()
	s := &sdkClients{}
	for i := range 3 {
		client, err := sdk.Dial(t.Context(), c.Endpoints(), sdk.WithTTL(TTL), sdk.WithOnState(func(h *sdk.Hold, now sdk.State) {
			if now == sdk.Jeopardy || now == sdk.Lost {
				t.Errorf("the hold of %s changed to state %v", h.Name(), now)
			}
		}))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := client.Close(context.Background()); err != nil {
				t.Errorf("close: %v", err)
			}
		})
		if i == 0 {
			if s.hold, err = client.Mutex("held/stream").Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		l.wg.Go(func() {
			for ctx.Err() == nil {
				start := time.Now()
				lockByStream(t, client, fmt.Sprint("clients/stream", i), func(sdk.Token) {})
				updateMax(&s.longest, time.Since(start))
				s.cycles.Add(1)
				l.pacer.pause(roundPause)
			}
		})
		l.wg.Go(func() {
			for ctx.Err() == nil {
				lockByStream(t, client, sharedLock, func(token sdk.Token) { l.useSharedLock("stream", int64(token)) })
			}
		})
	}
	return s
}

// lockByStream acquires a lock, calls do with its token, and releases it.
func lockByStream(t *testing.T, client *sdk.Client, name string, do func(sdk.Token)) {
	hold, err := client.Mutex(name).Lock(t.Context())
	if err != nil {
		t.Errorf("lock %s: %v", name, err)
		return
	}
	do(hold.Token())
	if err := hold.Unlock(t.Context()); err != nil {
		t.Errorf("unlock %s: %v", name, err)
	}
}

// updateMax sets the maximum to d if d is greater.
func updateMax(maximum *atomic.Int64, d time.Duration) {
	for old := maximum.Load(); int64(d) > old && !maximum.CompareAndSwap(old, int64(d)); old = maximum.Load() {
	}
}

func (s *sdkClients) check(t *testing.T) {
	t.Helper()
	if err := s.hold.Err(); err != nil {
		t.Errorf("the SDK client lost its lock: %v", err)
	}
	t.Logf("Go SDK: %d acquires and releases, longest pause %v", s.cycles.Load(), time.Duration(s.longest.Load()).Round(time.Millisecond))
}
