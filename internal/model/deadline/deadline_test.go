package deadline_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/internal/model/deadline"
	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

func TestGrace(t *testing.T) {
	for _, c := range []struct{ ttl, want time.Duration }{
		{2 * time.Second, 2 * time.Second / 6},
		{6 * time.Second, time.Second},
		{time.Minute, time.Second},
		{time.Hour, time.Second},
	} {
		if got := deadline.Grace(c.ttl); got != c.want {
			t.Errorf("Grace(%v) = %v; want %v", c.ttl, got, c.want)
		}
	}
}

// A simpleModel behaves like a Set, but checks every session each time.
type simpleModel map[znode.SessionID]*modelSession

type modelSession struct {
	last    time.Duration
	closing bool
}

func end(l *modelSession, ttl time.Duration) time.Duration {
	return l.last + ttl + min(ttl/6, time.Second)
}

// TestSetMatchesASimpleModel makes random calls to a Set and to a simpleModel, with growing times,
// and compares all results.
func TestSetMatchesASimpleModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		set := deadline.New(rule.All)
		late := time.Duration(-1) // the greatest one that the last Due reported
		set.OnOverdue = func(d time.Duration) { late = max(late, d) }
		model := simpleModel{}
		ttls := map[znode.SessionID]time.Duration{} // the TTLs in the tree
		now := 100 * time.Second
		anyID := rapid.Int64Range(1, 8)
		anyTTL := rapid.SampledFrom([]time.Duration{2 * time.Second, 3 * time.Second, 7 * time.Second, time.Minute})
		id := func(t *rapid.T) znode.SessionID { return znode.SessionID(anyID.Draw(t, "session")) }
		ttlOf := func(id znode.SessionID) (time.Duration, bool) { d, ok := ttls[id]; return d, ok }

		t.Repeat(map[string]func(*rapid.T){
			"time": func(t *rapid.T) { now += time.Duration(rapid.Int64Range(0, int64(3*time.Second)).Draw(t, "passes")) },
			"open": func(t *rapid.T) {
				id, ttl := id(t), anyTTL.Draw(t, "ttl")
				if _, ok := ttls[id]; ok {
					return
				}
				ttls[id], model[id] = ttl, &modelSession{last: now}
				set.Opened(&znode.Session{ID: id, TTL: ttl}, now)
			},
			"keepalive": func(t *rapid.T) {
				id := id(t)
				l := model[id]
				want := l != nil && !l.closing
				if want {
					l.last = now
				}
				if got := set.KeepAlive(id, now); got != want {
					t.Fatalf("KeepAlive(%d) = %v; want %v", id, got, want)
				}
			},
			"move": func(t *rapid.T) {
				id, ttl := id(t), anyTTL.Draw(t, "ttl")
				if _, ok := ttls[id]; !ok {
					return
				}
				ttls[id] = ttl
				set.Moved(&znode.Session{ID: id, TTL: ttl})
			},
			"close": func(t *rapid.T) {
				id := id(t)
				delete(ttls, id)
				delete(model, id)
				set.Closed(id)
			},
			"shift": func(t *rapid.T) {
				gap := time.Duration(rapid.Int64Range(0, int64(5*time.Second)).Draw(t, "gap"))
				for _, l := range model {
					l.last = max(l.last, min(l.last+gap, now))
				}
				set.Shift(gap, now)
			},
			"takeover": func(*rapid.T) {
				clear(model)
				for id := range ttls {
					model[id] = &modelSession{last: now}
				}
				set.Takeover(now, func(yield func(*znode.Session) bool) {
					for id, ttl := range ttls {
						if !yield(&znode.Session{ID: id, TTL: ttl}) {
							return
						}
					}
				})
			},
			"due": func(t *rapid.T) {
				limit := rapid.IntRange(0, 4).Draw(t, "limit")
				var want []znode.SessionID
				for id, l := range model {
					if !l.closing && end(l, ttls[id]) <= now {
						want = append(want, id)
					}
				}
				overdue := set.Overdue(now)
				late = -1
				got := set.Due(now, limit, ttlOf)
				if len(want) > 0 && !overdue {
					t.Fatalf("sessions %v are due, but Overdue = false", want)
				}
				if len(got) != min(limit, len(want)) {
					t.Fatalf("Due = %v; want %v, up to the limit %d", got, want, limit)
				}
				for _, id := range got {
					if !slices.Contains(want, id) {
						t.Fatalf("Due returned session %d, which is not due", id)
					}
					model[id].closing = true
					if late < now-end(model[id], ttls[id]) {
						t.Fatalf("reported lateness %v is too small", late)
					}
				}
				if rapid.Bool().Draw(t, "not committed") {
					for _, id := range got {
						model[id].closing = false
					}
					set.Reopen(got)
				}
			},
			"": func(t *rapid.T) {
				if set.Len() != len(model) {
					t.Fatalf("Len = %d; want %d", set.Len(), len(model))
				}
			},
		})
		// In the end, each session that is not closing becomes due exactly once.
		open := 0
		for _, l := range maps.All(model) {
			if !l.closing {
				open++
			}
		}
		if got := set.Due(now+2*time.Hour, 100, ttlOf); len(got) != open {
			t.Fatalf("in the end, %d sessions are due; want %d", len(got), open)
		}
		if got := set.Due(now+4*time.Hour, 100, ttlOf); len(got) != 0 {
			t.Fatalf("sessions %v are due twice", got)
		}
	})
}

// TestLateKeepAliveDoesNotShortenADeadline records keepalives out of order.
func TestLateKeepAliveDoesNotShortenADeadline(t *testing.T) {
	set := deadline.New(rule.All)
	ttl := 6 * time.Second
	set.Opened(&znode.Session{ID: 1, TTL: ttl}, 10*time.Second)
	set.KeepAlive(1, 20*time.Second)
	set.KeepAlive(1, 15*time.Second)
	always := func(znode.SessionID) (time.Duration, bool) { return ttl, true }
	if got := set.Due(26*time.Second, 1, always); len(got) != 0 {
		t.Errorf("due before the end of TTL and grace: %v", got)
	}
	if got := set.Due(27*time.Second, 1, always); len(got) != 1 {
		t.Errorf("not due after the end of TTL and grace")
	}
	if set.KeepAlive(1, 28*time.Second) {
		t.Error("KeepAlive = true for a closing session")
	}
	set.Closed(1)
	if set.KeepAlive(1, 29*time.Second) || set.Len() != 0 {
		t.Error("KeepAlive = true after the close, or the session is still known")
	}
}

// TestClosingSessionIsDueUntilItIsClosed checks a session whose end is in the log. No keepalive may
// save it, and it stays due, so that each batch can continue its close.
func TestClosingSessionIsDueUntilItIsClosed(t *testing.T) {
	for _, expired := range []bool{false, true} {
		set := deadline.New(rule.All)
		ttl := 6 * time.Second
		ttlOf := func(znode.SessionID) (time.Duration, bool) { return ttl, true }
		set.Opened(&znode.Session{ID: 1, TTL: ttl}, 10*time.Second)
		now := 11 * time.Second
		if expired {
			now = 20 * time.Second
			if got := set.Due(now, 1, ttlOf); len(got) != 1 {
				t.Fatal("not due after its TTL")
			}
		}
		ttl = -1
		set.Moved(&znode.Session{ID: 1, TTL: ttl})
		for range 3 {
			if set.KeepAlive(1, now) {
				t.Error("KeepAlive = true for a session whose end is in the log")
			}
			if got := set.Due(now, 1, ttlOf); len(got) != 1 {
				t.Fatal("not due although its end is in the log")
			}
			set.Reopen([]znode.SessionID{1})
		}
		set.Closed(1)
		if set.Overdue(now) {
			t.Error("due after the close")
		}
	}
}
