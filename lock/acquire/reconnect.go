package acquire

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/lease"
)

// ReconnectGrace is the time that a waiter's client has to come back, after its stream has closed.
const ReconnectGrace = 2 * time.Second

// ErrDisconnected is the cause that ends a REST request whose stream has closed. Its sidecar may have died, or may repeat the
// request over another stream. So the waiter keeps its place for [ReconnectGrace].
var ErrDisconnected = fmt.Errorf("the stream of the request has closed: %w", context.Canceled)

const (
	slowTreeAge      = time.Second      // a member whose tree is older is slow
	longestSlowGrace = 10 * time.Second // see AwaitSessions
)

// AwaitSessions returns when clients have had the time d to attach their sessions. They need a leader for that, so the time
// begins again with each new one. It also does so while this member is slow: that is why its clients leave, and a balancer may
// send them back to it first. That ends after half of the shortest TTL, because a session that expires starts a lock-delay.
// AwaitSessions returns false if ctx ends or the store closes first.
func (c *Core) AwaitSessions(ctx context.Context, d time.Duration, sessions []lease.ID) bool {
	longest := longestSlowGrace
	c.store.View(func(t *znode.Tree, _ int64) {
		for _, id := range sessions {
			if s, ok := t.Session(id); ok {
				longest = min(longest, s.TTL/2)
			}
		}
	})
	isSlow := func() bool { return clock.Boot()-c.store.SyncedAt() > slowTreeAge }
	for waited := d; ; waited += d {
		epoch, wasSlow := c.store.Epoch(), isSlow()
		if !clock.Sleep(ctx, d) {
			return false
		}
		if (wasSlow || isSlow()) && waited+d <= longest {
			continue
		}
		switch err := c.store.Barrier(ctx); {
		case errors.Is(err, store.ErrClosed):
			return false
		case err == nil && c.store.Epoch() == epoch:
			return true
		}
	}
}
