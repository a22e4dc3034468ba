package deadline

import (
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/lifetime"
	"github.com/lockkeeper/lockkeeper/internal/model/rule"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A leaderClock advances the time of a Set as a leader does, and sends keepalives in between.
type leaderClock struct {
	d    *Set
	now  time.Duration
	ttls map[znode.SessionID]time.Duration
}

func newLeaderClock(sessions ...znode.Session) *leaderClock {
	c := &leaderClock{d: New(rule.All), now: time.Hour, ttls: map[znode.SessionID]time.Duration{}}
	c.d.Takeover(c.now, func(yield func(*znode.Session) bool) {
		for i := range sessions {
			c.ttls[sessions[i].ID] = sessions[i].TTL
			yield(&sessions[i])
		}
	})
	return c
}

// run lets the time d pass. The sessions in alive get a keepalive every third of their TTL.
func (c *leaderClock) run(d time.Duration, alive ...znode.SessionID) (closed []znode.SessionID) {
	for end := c.now + d; c.now < end; c.now += lateSlot {
		for _, id := range alive {
			if c.now%(c.ttls[id]/3) < lateSlot {
				c.d.KeepAlive(id, c.now)
			}
		}
		c.d.CheckLate(c.now)
		closed = append(closed, c.d.Due(c.now, 1000, func(id znode.SessionID) (time.Duration, bool) { return c.ttls[id], true })...)
	}
	return closed
}

// late returns the ids of the late sessions, and checks that the members' counts fit.
func (c *leaderClock) late(t *testing.T) (ids []znode.SessionID) {
	t.Helper()
	l := c.d.Late(c.now, 100)
	open, late := 0, 0
	for _, m := range l.Members {
		open, late = open+m.Open, late+m.Late
	}
	if open != c.d.Len() || late != len(l.Sessions) {
		t.Errorf("the members have %d sessions, %d of them late; want %d and %d", open, late, c.d.Len(), len(l.Sessions))
	}
	for _, s := range l.Sessions {
		if s.Silent < LateAfter(s.TTL) {
			t.Errorf("session %d is late after %v; its TTL is %v", s.ID, s.Silent, s.TTL)
		}
		ids = append(ids, s.ID)
	}
	return ids
}

func TestLateSessions(t *testing.T) {
	const ttl = 15 * time.Second
	c := newLeaderClock(znode.Session{ID: 1, TTL: ttl, Owner: znode.Owner{Member: 5}}, znode.Session{ID: 2, TTL: ttl}, znode.Session{ID: 3, TTL: ttl})
	expect := func(when string, want ...znode.SessionID) {
		t.Helper()
		if got := c.late(t); !slices.Equal(got, want) {
			t.Errorf("%s: late are %v; want %v", when, got, want)
		}
	}
	if closed := c.run(ttl+ttl/2, 1, 2); !slices.Equal(closed, []znode.SessionID{3}) {
		t.Errorf("%v are overdue; want the session whose client never sent a keepalive", closed)
	}
	expect("session 3 was never renewed")
	c.d.KeepAlive(1, c.now)
	c.run(LateAfter(ttl), 2)
	expect("after two thirds of the TTL without a keepalive")
	c.run(2*lateSlot, 2)
	expect("a moment later", 1)
	c.d.Moved(&znode.Session{ID: 1, TTL: ttl, Owner: znode.Owner{Member: 6}})
	expect("its client has connected to another member")
	c.d.KeepAlive(2, c.now)
	c.run(ttl, 1)
	expect("only session 2 is silent", 2)
	c.d.KeepAlive(2, c.now)
	expect("it has sent a keepalive")
	c.run(ttl, 1)
	expect("it is silent again", 2)
	c.d.Closed(2)
	expect("it has ended")
	if closed := c.run(2*ttl, 1); len(closed) > 0 {
		t.Errorf("%v are overdue; want none", closed)
	}
}

// After a pause of the leader or a takeover, silence proves nothing until the client has sent keepalives again.
func TestPausesOfTheLeaderDoNotMakeSessionsLate(t *testing.T) {
	const ttl = 6 * time.Second
	for name, interrupt := range map[string]func(c *leaderClock, s *znode.Session){
		"shift": func(c *leaderClock, _ *znode.Session) { c.now += time.Minute; c.d.Shift(time.Minute, c.now) },
		"takeover": func(c *leaderClock, s *znode.Session) {
			c.d.Takeover(c.now, func(yield func(*znode.Session) bool) { yield(s) })
		},
	} {
		s := znode.Session{ID: 1, TTL: ttl}
		c := newLeaderClock(s)
		becomesLate := func(when string) {
			t.Helper()
			c.run(3*ttl, 1)
			c.d.KeepAlive(1, c.now)
			c.run(LateAfter(ttl) + 2*lateSlot)
			if len(c.late(t)) != 1 {
				t.Errorf("%s: the silent session is not late %s", name, when)
			}
		}
		becomesLate("at first")
		interrupt(c, &s)
		c.run(ttl / 3)
		if late := c.late(t); len(late) > 0 {
			t.Errorf("%s: %v are late afterwards", name, late)
		}
		c.d.KeepAlive(1, c.now)
		becomesLate("when its client has sent keepalives again")
	}
}

// A busy leader often has short pauses. They must not hide silent clients.
func TestShortPausesOfTheLeaderDoNotHideSilentClients(t *testing.T) {
	const ttl = 15 * time.Second
	c := newLeaderClock(znode.Session{ID: 1, TTL: ttl})
	pause := func() { c.now += time.Second; c.d.Shift(time.Second, c.now) }
	c.run(ttl+ttl/2, 1)
	c.d.KeepAlive(1, c.now)
	pause()
	c.run(LateAfter(ttl) + 2*lateSlot)
	if len(c.late(t)) != 1 {
		t.Error("the silent session is not late")
	}
	pause()
	c.run(2 * lateSlot)
	if len(c.late(t)) != 1 {
		t.Error("the silent session is not late after another pause")
	}
	for range 3 { // the session is in several slots now, of which only the last one counts
		c.d.KeepAlive(1, c.now)
		c.run(LateAfter(ttl) + 2*lateSlot)
	}
	if n := len(c.d.late.slots); n != 0 || len(c.late(t)) != 1 {
		t.Errorf("%d slots are left for a late session", n)
	}
}

// BenchmarkMillionSessions measures the leader's work for one second with a million sessions, each with a TTL of 15 s
// and a keepalive every 5 s.
func BenchmarkMillionSessions(b *testing.B) {
	const sessions, ttl, tick = 1_000_000, 15 * time.Second, 100 * time.Millisecond
	d, now := New(rule.All), time.Hour
	d.Takeover(now, func(yield func(*znode.Session) bool) {
		for i := range sessions {
			yield(&znode.Session{ID: znode.SessionID(i + 1), TTL: ttl})
		}
	})
	second := func() {
		for range time.Second / tick {
			now += tick
			share := sessions / int(ttl/3/tick) // of the keepalives, in one tick
			first := int(now/tick) * share % sessions
			for i := range share {
				if !d.KeepAlive(znode.SessionID((first+i)%sessions+1), now) {
					b.Fatal("a session has ended")
				}
			}
			d.CheckLate(now)
			if d.Overdue(now) {
				if due := d.Due(now, 5000, func(znode.SessionID) (time.Duration, bool) { return ttl, true }); len(due) > 0 {
					b.Fatal("sessions are overdue")
				}
			}
		}
	}
	for range 40 { // until the sessions are evenly distributed
		second()
	}
	for b.Loop() {
		second()
	}
	b.ReportMetric(float64(d.Late(now, 1).Members[0].Late), "late")
}

func TestReservationIsNeverLateButExpires(t *testing.T) {
	const ttl = 15 * time.Second
	labels := lifetime.Reservation("ci-1")
	c := newLeaderClock(znode.Session{ID: 1, TTL: ttl, OneShot: true}, znode.Session{ID: 2, TTL: ttl, OneShot: true, Labels: labels})
	c.ttls[3] = ttl
	c.d.Opened(&znode.Session{ID: 3, TTL: ttl, OneShot: true, Labels: labels}, c.now)
	c.run(2*ttl+lateSlot, 1, 2, 3)
	c.run(ttl - time.Second)
	if got := c.late(t); !slices.Equal(got, []znode.SessionID{1}) {
		t.Errorf("late are %v; want only session 1, which is no reservation", got)
	}
	if closed := c.run(ttl); len(closed) != 3 {
		t.Errorf("%v are overdue; want all sessions", closed)
	}
}

func TestEmptySessionsAreNeitherCountedNorReportedButExpire(t *testing.T) {
	const ttl, sessions = 15 * time.Second, 3
	owner := znode.Owner{Member: 5}
	c := newLeaderClock(znode.Session{ID: 1, TTL: ttl},
		znode.Session{ID: 2, TTL: ttl, Owner: owner}, znode.Session{ID: 3, TTL: ttl, Owner: owner})
	expect := func(when string, want MemberSessions, first ...znode.SessionID) {
		t.Helper()
		late := c.d.Late(c.now, 1) // an empty session must not use up the limit
		var ids []znode.SessionID
		for _, s := range late.Sessions {
			ids = append(ids, s.ID)
		}
		if want.Member = owner.Member; !slices.Equal(late.Members, []MemberSessions{{}, want}) || !slices.Equal(ids, first) {
			t.Errorf("%s: got %+v; want %+v and the sessions %v", when, late, want, first)
		}
	}
	c.d.SetEmpty(1, true)
	c.d.SetEmpty(2, true)
	c.d.SetEmpty(2, true)
	c.d.Moved(&znode.Session{ID: 1, TTL: ttl, Owner: owner})
	c.run(2*ttl+lateSlot, 1, 2, 3)
	expect("all send keepalives", MemberSessions{Open: 1})
	c.run(LateAfter(ttl) + 2*lateSlot)
	expect("all are silent", MemberSessions{Open: 1, Late: 1}, 3)
	c.d.SetEmpty(3, true)
	expect("the late holder's lock is released", MemberSessions{})
	c.d.SetEmpty(2, false)
	expect("a late session has got an ephemeral", MemberSessions{Open: 1, Late: 1}, 2)
	closed := c.run(ttl)
	if len(closed) != sessions {
		t.Errorf("%v are overdue; want all sessions", closed)
	}
	for _, id := range closed {
		c.d.Closed(id)
	}
	expect("all have ended", MemberSessions{})
}
