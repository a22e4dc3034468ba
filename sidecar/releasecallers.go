package sidecar

import (
	"context"
	"sync"
)

// releaseCallers counts the application's releases whose callers wait for a response. It lacks the releases in the
// background: a wait for them would delay each stop during an outage.
type releaseCallers struct {
	mu       sync.Mutex
	count    int
	answered chan struct{} // closed when count returns to 0
}

// add records a caller. Call done after it has its response.
func (c *releaseCallers) add() (done func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.count++; c.count == 1 {
		c.answered = make(chan struct{})
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.count--; c.count == 0 {
			close(c.answered)
		}
	}
}

// awaitReleaseResponses waits until no caller of a release waits for its response, for up to --retry-timeout.
func (run *appRun) awaitReleaseResponses(ctx context.Context) {
	c := &run.releaseCallers
	c.mu.Lock()
	count, answered := c.count, c.answered
	c.mu.Unlock()
	if count > 0 {
		_ = run.sidecar.await(ctx, answered) // the remaining releases fail when the run ends
	}
}
