//go:build linux

package faults

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestTimedSilentSessionsExpireInTime opens 5,000 sessions, each with a lock, and then stops all keepalives at
// once. Every session must expire after its TTL, and at most 3 s later.
func TestTimedSilentSessionsExpireInTime(t *testing.T) {
	const (
		sessions = 5000
		ttl      = 10 * time.Second
		within   = ttl + 3*time.Second
	)
	runMeasured(t)
	c := clustertest.Start(t, 3, clustertest.Options{})
	enterPhase(t, preparing)
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	ids := make([]string, sessions)
	forEach(t, sessions, 64, func(ctx context.Context, i int) error {
		h, err := client.Acquire(ctx, fmt.Sprintf("silent/%d", i), clustertest.Acquire{TTL: ttl})
		ids[i] = h.Session
		return err
	})
	// Send one last keepalive for each session, all within a short time.
	firstSent := time.Now()
	forEach(t, sessions, 64, func(ctx context.Context, i int) error {
		_, err := client.KeepSessionAlive(ctx, ids[i])
		return err
	})
	silent := time.Now()
	enterPhase(t, waiting)
	m := c.Members[0]
	var first time.Time
	left := sessions
	clustertest.Eventually(t, within+clustertest.WaitTimeout, "all sessions have expired", func() bool {
		s, err := c.Status(t.Context(), m)
		if err != nil {
			return false
		}
		if s.Sessions < sessions && first.IsZero() {
			first = time.Now()
		}
		left = s.Sessions
		return left == 0
	})
	took := time.Since(silent)
	t.Logf("%d sessions got their last keepalive within %v. The first expired %v after the first keepalive, the last %v after the last (TTL %v)",
		sessions, silent.Sub(firstSent), first.Sub(firstSent), took, ttl)
	if early := first.Sub(firstSent); early < ttl {
		t.Errorf("a session expired at most %v after its keepalive; its TTL is %v", early, ttl)
	}
	if took > within {
		t.Errorf("the last session expired after %v; want at most %v", took, within)
	}
	for _, m := range c.Members {
		clustertest.Eventually(t, clustertest.WaitTimeout, m.Name+" shows no session and no lock", func() bool {
			s, err := c.Status(t.Context(), m)
			return err == nil && s.Sessions == 0 && s.Locks == 0
		})
	}
}
