package sdk

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// pausableClient returns a client, and a function that pauses its process so that a part of the TTL is left: as in a
// real pause, no timer fires and no answer is read.
func pausableClient(t *testing.T, f *fakeCluster, opts ...Option) (c *Client, pauseUntil func(s *Session, left time.Duration)) {
	t.Helper()
	var slept atomic.Int64
	now := f.option()
	c = f.client(t, append(opts, func(cfg *config) {
		now(cfg)
		clock := cfg.clock
		cfg.clock = func() time.Duration { return clock() + time.Duration(slept.Load()) }
	})...)
	return c, func(s *Session, left time.Duration) {
		t.Helper()
		time.Sleep(time.Minute) // answers everything that is pending
		synctest.Wait()
		slept.Add(s.deadline.Load() - int64(left) - int64(c.cfg.clock()))
		time.Sleep(clockInterval)
		synctest.Wait()
		if err := s.Err(); err != nil {
			t.Fatalf("the session ended in a pause that left %v: %v", left, err)
		}
	}
}

func TestTTLGrowsWithThePauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c, pauseUntil := pausableClient(t, f, WithTTL(fakeTTL), WithTTLMax(30*time.Second))
		s := c.Session()
		h := lock(t, c.Mutex("a"))
		for _, pause := range []struct{ left, ttl time.Duration }{
			{fakeTTL/3 + time.Second, fakeTTL},
			{time.Second, 2 * fakeTTL},
			{2*fakeTTL/3 + time.Second, 2 * fakeTTL},
			{time.Second, 30 * time.Second}, // the limit
			{time.Second, 30 * time.Second},
		} {
			pauseUntil(s, pause.left)
			if s.TTL() != pause.ttl {
				t.Fatalf("after a pause that left %v, the TTL is %v; want %v", pause.left, s.TTL(), pause.ttl)
			}
			if left := time.Until(s.Deadline()); left < pause.ttl*9/10 {
				t.Errorf("after a pause, the deadline is in %v; want nearly %v", left, pause.ttl)
			}
		}
		wantState(t, h, Held)
		f.cut() // the next stream must not shorten the TTL
		time.Sleep(time.Minute)
		if s.TTL() != 30*time.Second {
			t.Errorf("after a reconnect, the TTL is %v; want 30s", s.TTL())
		}
		wantState(t, h, Held)

		var asked []int64
		f.locked(func() {
			f.afterRequest = func(_ *fakeStream, request *wire.Frame) bool {
				if request.Kind == wire.Open {
					asked = append(asked, request.TTLMS)
				}
				return true
			}
		})
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		lock(t, c.Mutex("a"))
		if _, err := c.OpenSession(t.Context(), WithSessionTTL(5*time.Second)); err != nil {
			t.Fatal(err)
		}
		f.locked(func() {
			if len(asked) != 2 || asked[0] != 30000 || asked[1] != 5000 {
				t.Errorf("the next sessions ask for TTLs of %v ms; want 30000, and 5000 for one with its own TTL", asked)
			}
		})
	})
}

// A member answers with the same TTL if the leader has rejected the longer one, or has not answered.
// An answer that lists a lost session has renewed nothing.
func TestSessionKeepsItsTTLIfTheServiceCannotRaiseIt(t *testing.T) {
	for _, answer := range []wire.Frame{{TTLMS: fakeTTL.Milliseconds()}, {TTLMS: 2 * fakeTTL.Milliseconds(), Lost: []wire.Lost{{}}}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			asked := 0
			f.afterRequest = func(s *fakeStream, request *wire.Frame) bool {
				if request.Kind != wire.Touch || request.TTLMS == 0 {
					return true
				}
				asked++
				answer.Kind, answer.ID = wire.OK, request.ID
				s.sendLocked(&answer)
				return false
			}
			c, pauseUntil := pausableClient(t, f, WithTTL(fakeTTL), WithTTLMax(time.Minute))
			s := c.Session()
			h := lock(t, c.Mutex("a"))
			for range 3 {
				pauseUntil(s, time.Second)
			}
			wantState(t, h, Held)
			f.locked(func() {
				if s.TTL() != fakeTTL || asked != 3 {
					t.Errorf("the TTL is %v after %d requests for a longer one; want %v after 3", s.TTL(), asked, fakeTTL)
				}
			})
		})
	}
}

func TestRaisedTTLCountsFromTheSendingOfItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		c, pauseUntil := pausableClient(t, f, WithTTL(fakeTTL), WithTTLMax(time.Minute))
		s := open(t, c)
		var sent time.Time
		f.locked(func() {
			f.afterRequest = func(st *fakeStream, r *wire.Frame) bool {
				if r.TTLMS == 0 {
					return true
				}
				answer := &wire.Frame{Kind: wire.OK, ID: r.ID, TTLMS: r.TTLMS}
				sent = time.Now()
				time.AfterFunc(time.Second/2, func() { st.sendLocked(answer) })
				return false
			}
		})
		pauseUntil(s, 2*time.Second)
		time.Sleep(time.Second)
		synctest.Wait()
		wantDeadline(t, s, sent, 2*fakeTTL)
	})
}

func TestTTLMaxMustNotBeBelowTheTTL(t *testing.T) {
	_, err := Dial(t.Context(), []string{memberA}, WithTTLMax(DefaultTTL-1))
	if input, ok := errors.AsType[*InputError](err); !ok || input.Field != "TTLMax" {
		t.Errorf("Dial = %v; want an InputError for TTLMax", err)
	}
}
