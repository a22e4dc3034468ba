package sdk

import (
	"context"
	"errors"
	"fmt"
)

// errSessionOrphaned ends the stream, whose keepalives renew every session that is attached to it.
var errSessionOrphaned = errors.New("the program lets a session expire")

// Orphan stops renewing the session without closing it, so its locks stay held until it expires. Use it in place of Close
// if work under these locks may still run. The contexts of the session and its holds end with [ErrReleased], and
// [Client.Close] no longer closes it. The client connects again, and its other sessions continue.
//
// Orphan first waits until the session's cancelled acquires have left their queues, or ctx ends.
func (s *Session) Orphan(ctx context.Context) {
	c := s.client
	c.mu.Lock()
	defer c.mu.Unlock()
	s.cleanup.orphaned = true
	for left := s.anyDeparture(); left != nil && ctx.Err() == nil; left = s.anyDeparture() {
		c.mu.Unlock()
		select {
		case <-left:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
	if s.phase == sessionEnded {
		return
	}
	s.checkClock()
	s.end(fmt.Errorf("session %s: %w", s.ID(), errOrphaned))
	c.endClosedSessionLocked(s, nil)
	if c.stream != nil {
		c.stream.fail(errSessionOrphaned)
	}
}

// anyDeparture returns the channel ended of one of the session's departures, or nil. The caller holds Client.mu.
func (s *Session) anyDeparture() <-chan struct{} {
	for _, calls := range s.departures {
		return calls[0].departure.ended
	}
	return nil
}
