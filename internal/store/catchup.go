package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// A member loads its tree from its own etcd data, which may be far behind the quorum: at its start, or when
// it must load the tree again. The APIs for clients must not answer from such a tree. So the HTTP API calls
// AwaitCaughtUp. The ZooKeeper API need not call it: its client can read only after this member's tree shows that
// the session was opened or attached here.

// errBehind explains why AwaitCaughtUp returns [ErrUnavailable].
var errBehind = errors.New("this member has not caught up with the quorum yet")

// CaughtUp reports whether the tree has reached the revision that the quorum had when the tree was
// loaded, and has the cluster's id. It stays false while the cluster is too old for this member to begin serving.
func (s *Store) CaughtUp() bool { return isClosed(s.catchUp.reached()) }

// catchUpTimeout is how long a request waits for a member to catch up. After that, its client should
// try another member.
const catchUpTimeout = 2 * time.Second

// AwaitCaughtUp waits until CaughtUp is true, for at most two seconds. It returns ErrUnavailable after
// that or when ctx ends, and ErrClosed when the store closes.
func (s *Store) AwaitCaughtUp(ctx context.Context) error {
	reached := s.catchUp.reached()
	select {
	case <-reached:
		return nil
	default:
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	select {
	case <-reached:
		return nil
	case <-s.ctx.Done():
		return ErrClosed
	case <-ctx.Done():
		if obstacle := s.currentObstacle(); obstacle != "" {
			return fmt.Errorf("%w: %s", ErrUnavailable, obstacle)
		}
		return errors.Join(ErrUnavailable, errBehind, context.Cause(ctx))
	}
}

// awaitQuorumRevision waits until the tree has caught up and this member may serve, and then calls setCaughtUp.
func (s *Store) awaitQuorumRevision(setCaughtUp func()) {
	for s.ctx.Err() == nil {
		if s.Sync(s.ctx) == nil && s.admit() {
			setCaughtUp()
			return
		}
		clock.Sleep(s.ctx, pollInterval)
	}
}

// A catchUp records whether the loaded tree has caught up. The zero catchUp is not caught up.
type catchUp struct {
	mu    sync.Mutex
	done  chan struct{} // closed once the tree has caught up; created when it is first needed
	loads int           // how often the tree was loaded
}

// reached returns a channel that is closed once the tree has caught up.
func (c *catchUp) reached() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.done == nil {
		c.done = make(chan struct{})
	}
	return c.done
}

// begin records that the tree is being loaded. The caller must call setCaughtUp when the loaded tree has
// caught up. begin invalidates the functions that earlier calls returned.
func (c *catchUp) begin() (setCaughtUp func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loads++
	if c.done != nil {
		select {
		case <-c.done:
			c.done = nil
		default: // keep the channel: callers wait on it
		}
	}
	number := c.loads
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.loads != number {
			return
		}
		if c.done == nil {
			c.done = make(chan struct{})
		}
		close(c.done)
	}
}
