package lock_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestFences(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)

	t.Run("a fence only grows", func(t *testing.T) {
		for i, c := range []struct {
			token, highest lock.Token // highest: the fence's token that makes the check fail, or 0
		}{{5, 0}, {5, 0}, {9, 0}, {5, 9}, {8, 9}, {9, 0}, {10, 0}, {1, 10}, {1<<53 - 1, 0}, {10, 1<<53 - 1}} {
			m := members[i%3]
			f, err := m.Locks.CheckFence(patient(t), "up", c.token)
			if c.highest == 0 {
				if err != nil || f.Token != c.token || f.Name != "up" || f.Revision == 0 {
					t.Errorf("check %d = %+v, %v", c.token, f, err)
				}
				continue
			}
			e, ok := errors.AsType[*lock.StaleTokenError](err)
			if !ok || !errors.Is(err, lock.ErrStaleToken) || e.Highest != c.highest || e.Token != c.token {
				t.Errorf("check %d: %v; want a StaleTokenError with highest %d", c.token, err, c.highest)
			}
		}
	})
	t.Run("invalid input is rejected", func(t *testing.T) {
		for _, token := range []lock.Token{0, -1, 1 << 53} {
			_, err := members[0].Locks.CheckFence(patient(t), "bad", token)
			if e, ok := errors.AsType[*lease.InputError](err); !ok || e.Field != "token" {
				t.Errorf("token %d: %v", token, err)
			}
		}
		if _, err := members[0].Locks.CheckFence(patient(t), "", 1); err == nil {
			t.Error("a fence without a name was accepted")
		}
	})
	t.Run("concurrent checks are linearizable", func(t *testing.T) {
		// A token that passes is never below one that had passed before its check began.
		var mu sync.Mutex
		passed := lock.Token(0)
		var wg sync.WaitGroup
		for i := range 12 {
			m := members[i%3]
			wg.Go(func() {
				for n := range 40 {
					token := lock.Token(n*12 + (i*7)%12 + 1)
					mu.Lock()
					floor := passed
					mu.Unlock()
					_, err := m.Locks.CheckFence(patient(t), "con", token)
					switch {
					case err == nil && token < floor:
						t.Errorf("token %d passed after %d", token, floor)
					case err == nil:
						mu.Lock()
						passed = max(passed, token)
						mu.Unlock()
					case !errors.Is(err, lock.ErrStaleToken):
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		for _, m := range members {
			f, err := m.Locks.Fence(patient(t), "con", lock.Read{Linearizable: true})
			if err != nil || f.Token != passed {
				t.Errorf("%s: fence %+v, %v; want %d", m.Name(), f, err, passed)
			}
		}
	})
	t.Run("a fence survives a restart", func(t *testing.T) {
		membertest.RestartAll(t, members)
		f, err := members[1].Locks.Fence(patient(t), "up", lock.Read{Linearizable: true})
		if err != nil || f.Token != 1<<53-1 {
			t.Errorf("fence %+v, %v", f, err)
		}
		_, err = members[2].Locks.CheckFence(patient(t), "con", 1)
		is(t, "after the restart", err, lock.ErrStaleToken)
		h := acquire(t, members[0], lock.Request{Name: "tokens"})
		release(t, members[0], lock.Release{Name: "tokens", Session: h.Session})
		membertest.RestartAll(t, members)
		if next := acquire(t, members[1], lock.Request{Name: "tokens"}); next.Token <= h.Token {
			t.Errorf("token %d after %d and a restart", next.Token, h.Token)
		}
	})
	t.Run("a new fence has no token", func(t *testing.T) {
		f, err := members[0].Locks.Fence(patient(t), "new", lock.Read{})
		if err != nil || f.Token != 0 {
			t.Errorf("fence %+v, %v", f, err)
		}
	})
}

// TestFenceCheckIsOneCommit checks that each check is one transaction of the quorum, whether it raises
// the fence, changes nothing, or is rejected. So no later check can be evaluated before a rejection is
// final.
func TestFenceCheckIsOneCommit(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.CheckpointEvery = time.Hour }) // a checkpoint has revisions, too
	if _, err := m.Locks.CheckFence(patient(t), "one", 1); err != nil {                             // wait until the leader serves
		t.Fatal(err)
	}
	at := m.Store.Revision()
	for _, c := range []struct {
		token lock.Token
		want  error
	}{{5, nil}, {5, nil}, {7, nil}, {6, lock.ErrStaleToken}} {
		f, err := m.Locks.CheckFence(patient(t), "one", c.token)
		is(t, "the check", err, c.want)
		now := m.Store.Revision()
		if now != at+1 || err == nil && f.Revision != now {
			t.Errorf("check %d went from revision %d to %d, and returned %d", c.token, at, now, f.Revision)
		}
		at = now
	}
}
