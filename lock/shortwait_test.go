package lock_test

import (
	"crypto/rand"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/deadline"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestGraceCoversAShortWaitAndItsResponse(t *testing.T) {
	for ttl := lease.MinTTL; ttl <= lease.MaxTTL; ttl += time.Millisecond {
		if wait, grace := lock.ShortWait(ttl), deadline.Grace(ttl); wait > ttl/10 || grace-wait < grace/4 {
			t.Fatalf("with a TTL of %v and a grace of %v, a wait of %v counts as short", ttl, grace, wait)
		}
	}
}

// clockMargin is far more than the error of a deadline's conversion from one clock to another.
const clockMargin = 20 * time.Millisecond

// A timedGrant is a hold with the times of its request, of the previous holder's release, and of its response.
type timedGrant struct {
	lock.Hold
	sent, released, answered time.Time
}

// countsFromRequest reports whether the deadline is that of a keepalive from before the wait.
func (g *timedGrant) countsFromRequest() bool {
	return g.Deadline.Add(-g.TTL).Before(g.released.Add(-clockMargin))
}

// grantAfter lets a request wait for a new lock for at least wait, and twice the clockMargin.
func grantAfter(t *testing.T, m *membertest.Member, r lock.Request, wait time.Duration) (g timedGrant) {
	t.Helper()
	waits := make(chan struct{})
	r.Name, r.OnWait = rand.Text(), func(string) { close(waits) }
	holder := acquire(t, m, lock.Request{Name: r.Name})
	var wg sync.WaitGroup
	var err error
	ctx := patient(t)
	wg.Go(func() {
		g.sent = time.Now()
		g.Hold, err = m.Locks.Acquire(ctx, r, forever)
		g.answered = time.Now()
	})
	membertest.Receive(t, "the wait", waits)
	time.Sleep(wait + 2*clockMargin)
	g.released = time.Now()
	release(t, m, lock.Release{Name: r.Name, Session: holder.Session})
	wg.Wait()
	if err != nil || g.Deadline.IsZero() {
		t.Fatalf("Acquire = %+v, %v; want a hold with a deadline", g.Hold, err)
	}
	return g
}

func TestDeadlineOfAGrantAfterAWait(t *testing.T) {
	t.Parallel()
	m := membertest.WaitFollower(t, membertest.Start(t, 3)...)
	for name, request := range map[string]func(*testing.T) lock.Request{
		"one-shot session": func(*testing.T) lock.Request { return lock.Request{TTL: longTTL} },
		"own session":      func(t *testing.T) lock.Request { return lock.Request{Session: session(t, m)} },
	} {
		t.Run("a short wait keeps the confirmed deadline, and renews the "+name, func(t *testing.T) {
			t.Parallel()
			var g timedGrant
			quorumtest.Eventually(t, "a wait is short", func() bool {
				g = grantAfter(t, m, request(t), 0)
				return g.answered.Sub(g.sent) < lock.ShortWait(g.TTL)
			})
			if !g.countsFromRequest() {
				t.Errorf("the deadline counts from %v after the release; want from the request", g.Deadline.Sub(g.released)-g.TTL)
			}
			quorumtest.Eventually(t, "the leader has a keepalive from after the release", func() bool {
				age := time.Since(g.released)
				sessions, err := m.Sessions.Liveness(t.Context(), []lease.ID{g.Session})
				liveness, known := sessions[g.Session]
				return err == nil && known && liveness.Silent < age+clockMargin
			})
		})
		t.Run("a long wait gets a new deadline for the "+name, func(t *testing.T) {
			t.Parallel()
			if g := grantAfter(t, m, request(t), lock.ShortWait(lease.MaxTTL)); g.countsFromRequest() {
				t.Errorf("the deadline counts from %v before the release; want from the grant", g.TTL-g.Deadline.Sub(g.released))
			}
		})
	}
}
