package lease_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestSessionsDoNotExpireEarly(t *testing.T) {
	t.Parallel()
	expireAtAllMembers(t)
}

func TestTimedExpiryIsPunctual(t *testing.T) {
	if late := expireAtAllMembers(t); late > slack {
		t.Errorf("a session ended %v after its TTL; want at most %v", late, slack)
	}
}

// expireAtAllMembers keeps sessions alive at every member for a while, and then stops. It checks that none ends
// early, and returns how long after its TTL the slowest one ended.
func expireAtAllMembers(t *testing.T) time.Duration {
	t.Helper()
	members := membertest.Start(t, 3)
	const ttl = 2 * time.Second
	late := make([]time.Duration, 30)
	var wg sync.WaitGroup
	for i := range late {
		m := members[i%3]
		wg.Go(func() {
			id := open(t, m, lease.Options{TTL: ttl}).Session.ID
			for range i % 5 {
				if _, err := m.Sessions.KeepAlive(patient(t), id, 0); err != nil {
					t.Error(err)
				}
			}
			result, err := m.Sessions.KeepAlive(patient(t), id, 0)
			lastReply := time.Now()
			if err != nil {
				t.Error(err)
				return
			}
			quorumtest.Eventually(t, "the session ends", func() bool { return !alive(m, id) })
			end := time.Now()
			if end.Before(result.Deadline) {
				t.Errorf("the session ended %v before its deadline", result.Deadline.Sub(end))
			}
			late[i] = end.Sub(lastReply) - ttl
			_, err = m.Sessions.KeepAlive(patient(t), id, 0)
			wantLost(t, err, id, lease.Expired)
		})
	}
	wg.Wait()
	return slices.Max(late)
}

// TestMassExpiry stops the keepalives of 5,000 sessions together. None may end early, and few
// commits must end them all.
func TestMassExpiry(t *testing.T) {
	const many = 5_000
	if _, commits := expireTogether(t, many); commits > many/100 {
		t.Errorf("%d sessions ended in %d commits; want at most one for 100 sessions", many, commits)
	}
}

// TestTimedMassExpiryIsPunctual does the same with 20,000 sessions, and measures when the last one ends.
func TestTimedMassExpiryIsPunctual(t *testing.T) {
	const many = 20_000
	if late, _ := expireTogether(t, many); late > slack {
		t.Errorf("the last of %d sessions ended %v after its TTL; want at most %v", many, late, slack)
	}
}

// expireTogether opens sessions, keeps them alive until all are open, and then stops all
// keepalives. It returns how long after its TTL the last session ended, and how many commits ended
// them.
func expireTogether(t *testing.T, many int) (late time.Duration, commits int64) {
	t.Helper()
	const ttl = 3 * time.Second
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.CheckpointEvery = time.Hour }) // checkpoints are commits, too
	var mu sync.Mutex
	var ids []lease.ID
	keepAlive := func() {
		mu.Lock()
		defer mu.Unlock()
		for _, id := range ids {
			m.Store.KeepAlive(id, false)
		}
	}
	stop := every(300*time.Millisecond, keepAlive) // opening all sessions may take longer than the TTL
	var wg sync.WaitGroup
	for range 64 {
		wg.Go(func() {
			for range many / 64 {
				s, err := m.Sessions.Open(t.Context(), lease.Options{TTL: ttl})
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				ids = append(ids, s.Session.ID)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	stop()
	keepAlive()
	last := ids[len(ids)-1]
	result, err := m.Sessions.KeepAlive(patient(t), last, 0) // this round also sends the other sessions' keepalives
	if err != nil {
		t.Fatal(err)
	}
	silent, first := time.Now(), m.Store.Revision()
	if n := count(m); n != len(ids) {
		t.Fatalf("%d of %d sessions are open when the keepalives stop", n, len(ids))
	}
	quorumtest.Eventually(t, "all sessions end", func() bool {
		n := count(m)
		if n < len(ids) && time.Now().Before(result.Deadline.Add(-100*time.Millisecond)) {
			t.Errorf("%d sessions ended early", len(ids)-n)
			return true
		}
		return n == 0
	})
	late, commits = time.Since(silent)-ttl, m.Store.Revision()-first
	t.Logf("%d sessions ended in %d commits; the last one %v after its TTL", len(ids), commits, late)
	return late, commits
}

// TestIsolatedLeaderEndsNoSessions isolates the leader for 10 s, while the sessions' keepalives
// reach the other members. Sessions that the old leader considers overdue must not end.
func TestIsolatedLeaderEndsNoSessions(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader := membertest.WaitLeader(t, members...)
	const many, ttl = 299, 8 * time.Second // a TTL that survives a change of leader
	rest := slices.DeleteFunc(slices.Clone(members), func(m *membertest.Member) bool { return m == leader })
	var mu sync.Mutex
	var ids []lease.ID
	stop := every(300*time.Millisecond, func() {
		mu.Lock()
		defer mu.Unlock()
		for i, id := range ids {
			rest[i%2].Store.KeepAlive(id, false)
		}
	})
	defer stop()
	for range many {
		id := open(t, leader, lease.Options{TTL: ttl}).Session.ID
		mu.Lock()
		ids = append(ids, id)
		mu.Unlock()
	}
	membertest.Isolate(leader)
	cut := time.Now()
	// The isolated leader must neither confirm a keepalive nor report a lost session.
	deposed, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	quorumtest.Eventually(t, "another leader", func() bool { return rest[0].Quorum.IsLeader() || rest[1].Quorum.IsLeader() })
	if _, err := leader.Sessions.KeepAlive(deposed, ids[0], 0); err == nil {
		t.Error("the isolated leader confirmed a keepalive")
	}
	quorumtest.Eventually(t, "10 s pass", func() bool { return time.Since(cut) > 10*time.Second })
	membertest.Heal(leader)
	quorumtest.Eventually(t, "4 more seconds pass", func() bool { return time.Since(cut) > 14*time.Second })
	for _, m := range members {
		if err := m.Store.Sync(patient(t)); err != nil {
			t.Fatal(err)
		}
		if n := count(m); n != many {
			t.Errorf("%s has %d of %d sessions", m.Name(), n, many)
		}
	}
	if _, err := leader.Sessions.KeepAlive(patient(t), ids[0], 0); err != nil {
		t.Errorf("KeepAlive after the partition = %v", err)
	}
}

// every calls do at once and then every d, until stop is called. stop waits for the last call.
func every(d time.Duration, do func()) (stop func()) {
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(d)
		defer tick.Stop()
		for {
			do()
			select {
			case <-tick.C:
			case <-done:
				return
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		wg.Wait()
	})
}
