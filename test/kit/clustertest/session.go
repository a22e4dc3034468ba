//go:build linux

package clustertest

import (
	"context"
	"sync"
	"time"
)

// A Session is a session that a goroutine keeps alive. Like a careful client, it computes its own deadline:
// 99.9 % of the TTL, counted from when it sent the last keepalive that was answered. The remaining 0.1 %
// allows for clocks that run at different speeds. A Session is safe for concurrent use.
type Session struct {
	ID  string
	TTL time.Duration

	client *Client
	cancel context.CancelFunc
	wg     sync.WaitGroup // for the goroutine that runs keepAlive

	mu       sync.Mutex
	deadline time.Time
	err      error // the error that ended the keepalives; nil: none
}

// StartSession opens a session and sends a keepalive every third of the TTL, until Close or StopKeepAlive is
// called or ctx ends.
func StartSession(ctx context.Context, c *Client, ttl time.Duration) (*Session, error) {
	info, err := c.OpenSession(ctx, ttl)
	if err != nil {
		return nil, err
	}
	return ContinueSession(ctx, c, info.Session, time.Duration(info.TTL), info.Sent), nil
}

// ContinueSession is like StartSession for a session that is already open. sent is when the client sent the last
// request that opened the session or kept it alive.
func ContinueSession(ctx context.Context, c *Client, id string, ttl time.Duration, sent time.Time) *Session {
	s := &Session{ID: id, TTL: ttl, client: c}
	s.renewed(sent)
	ctx, s.cancel = context.WithCancel(ctx)
	s.wg.Go(func() { s.keepAlive(ctx) })
	return s
}

// keepAlive sends keepalives until ctx ends or one fails. Unless NoRetry is set, the client retries them at
// other members, so usually one fails only because the session is lost.
func (s *Session) keepAlive(ctx context.Context) {
	tick := time.NewTicker(s.TTL / 3)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		info, err := s.client.KeepSessionAlive(ctx, s.ID)
		if err == nil {
			s.renewed(info.Sent)
			continue
		}
		if ctx.Err() != nil {
			return
		}
		s.mu.Lock()
		s.err = err
		s.mu.Unlock()
		return
	}
}

// renewed extends the deadline after an answered keepalive. sent is when the client sent that keepalive.
func (s *Session) renewed(sent time.Time) { s.Extend(sent.Add(s.TTL - s.TTL/1000)) }

// Extend moves the deadline to a later time, such as the [Hold.SafeTime] of a grant.
func (s *Session) Extend(deadline time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if deadline.After(s.deadline) {
		s.deadline = deadline
	}
}

// Deadline returns the deadline after which the client must treat the session as lost.
func (s *Session) Deadline() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.deadline
}

// Err returns the error of the failed keepalive that has ended the keepalives, or nil if none has failed.
func (s *Session) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// StopKeepAlive stops the keepalives without closing the session, and waits for the goroutine.
func (s *Session) StopKeepAlive() {
	s.cancel()
	s.wg.Wait()
}

// Close stops the keepalives and closes the session. It returns nil if the session has already ended.
func (s *Session) Close(ctx context.Context) error {
	s.StopKeepAlive()
	err := s.client.CloseSession(ctx, s.ID)
	if ErrorCode(err) == "session_lost" {
		return nil
	}
	return err
}
