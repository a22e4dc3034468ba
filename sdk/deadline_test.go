package sdk

import (
	"cmp"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
)

// A slowMember executes requests at once, but answers the first one of each kind in late only when the test says so.
type slowMember struct {
	*fakeCluster
	received chan time.Time // when such a request has arrived
	answers  map[wire.Kind]func()
}

func newSlowMember(late ...wire.Kind) *slowMember {
	m := &slowMember{newFakeCluster(fakeTTL), make(chan time.Time, len(late)), map[wire.Kind]func(){}}
	m.afterRequest = func(s *fakeStream, r *wire.Frame) bool {
		if !slices.Contains(late, r.Kind) || m.answers[r.Kind] != nil {
			return true
		}
		answer := &wire.Frame{Kind: wire.OK, ID: r.ID, Session: m.lastID, TTLMS: m.ttl.Milliseconds()}
		m.answers[r.Kind] = func() { s.sendLocked(answer) }
		m.received <- time.Now()
		return false
	}
	return m
}

// answer answers the request of that kind half a second from now.
func (m *slowMember) answer(kind wire.Kind) {
	time.Sleep(time.Second / 2)
	m.locked(func() { m.answers[kind]() })
	synctest.Wait()
}

// wantDeadline checks that the session's TTL counts from sent, less a thousandth for the drift of clocks.
func wantDeadline(t *testing.T, s *Session, sent time.Time, ttl time.Duration) {
	t.Helper()
	if got, want := s.Deadline().Sub(sent), ttl-ttl/1000; got != want {
		t.Errorf("the deadline is %v after the request was sent; want %v", got, want)
	}
}

// open begins to open the default session.
func open(t *testing.T, c *Client) *Session {
	s := c.Session()
	go func() { _, _ = s.Mutex("x").Lock(t.Context()) }()
	synctest.Wait()
	return s
}

func TestDeadlineCountsFromTheSendingOfARenewal(t *testing.T) {
	for name, kind := range map[string]wire.Kind{"OPEN": wire.Open, "ATTACH": wire.Attach, "keepalive": wire.Touch} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newSlowMember(kind)
				s := open(t, m.client(t))
				if kind == wire.Attach {
					time.Sleep(time.Second)
					m.cut()
				}
				sent := <-m.received
				m.answer(kind)
				wantDeadline(t, s, sent, fakeTTL)
			})
		})
	}
}

// The member may have handled the keepalive before it had the session.
func TestKeepAliveDoesNotRenewASessionThatWasAttachedAfterItsSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSlowMember(wire.Open, wire.Touch)
		c := m.client(t)
		time.Sleep(maxKeepAliveInterval - time.Second/4)
		s := open(t, c)
		opened := <-m.received
		<-m.received
		m.answer(wire.Open)
		m.answer(wire.Touch)
		wantDeadline(t, s, opened, fakeTTL)
	})
}

// withPauses returns an option whose clock is ahead by paused. Timers do not see that time.
func withPauses(paused *atomic.Int64) Option {
	return func(cfg *config) {
		clock := cfg.clock
		cfg.clock = func() time.Duration { return clock() + time.Duration(paused.Load()) }
	}
}

func TestKeepAliveDoesNotRenewASessionThatIsStillBeingAttached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newSlowMember(wire.Attach, wire.Touch)
		m.ttl = 3 * time.Second
		c := m.client(t, WithEagerRenewal())
		s, opened := open(t, c), time.Now()
		c.mu.Lock()
		c.patience.timedOut() // the keepalive is now answered before the attach times out
		c.mu.Unlock()
		time.Sleep(time.Second / 10)
		m.cut()
		<-m.received
		if _, err := c.OpenSession(t.Context()); err != nil { // keepalives begin when the stream has a session
			t.Fatal(err)
		}
		<-m.received
		m.answer(wire.Touch)
		wantDeadline(t, s, opened, m.ttl)
	})
}

func TestFailedKeepAliveRenewsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		s, opened := open(t, f.client(t)), time.Now()
		f.locked(func() {
			f.down[memberA], f.down[memberB] = true, true
			f.reject = func(*wire.Frame) *wire.Frame { return &wire.Frame{Code: wire.CodeInternal} }
		})
		time.Sleep(fakeTTL / 2)
		wantDeadline(t, s, opened, fakeTTL)
	})
}

// A member answers a repeated OPEN with the session of the first one, and does not renew it.
func TestDeadlineCountsFromTheFirstOpenWithItsRequestID(t *testing.T) {
	for _, breaks := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(fakeTTL)
			first, last := map[string]time.Time{}, ""
			f.reject = func(r *wire.Frame) *wire.Frame {
				if r.Kind != wire.Open {
					return nil
				}
				isFirst := last == ""
				first[r.RequestID], last = cmp.Or(first[r.RequestID], time.Now()), r.RequestID
				if isFirst {
					return &wire.Frame{Code: wire.CodeUncertain, RetryMS: 1000}
				}
				return nil
			}
			s := open(t, f.client(t))
			if time.Sleep(time.Second / 4); breaks {
				f.cut()
			}
			<-s.opened
			synctest.Wait()
			wantDeadline(t, s, first[last], fakeTTL)
		})
	}
}

// After a restore, the session can have a shorter TTL again. The ATTACH itself must ask for none: it could take effect
// after the TTL has grown.
func TestDeadlineFollowsTheTTLInTheAnswerToAnAttach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		s := open(t, f.client(t))
		var attached time.Time
		f.locked(func() {
			f.ttl = fakeTTL / 3
			f.afterRequest = func(_ *fakeStream, r *wire.Frame) bool {
				if r.Kind == wire.Attach {
					attached = time.Now()
				}
				if r.TTLMS != 0 {
					t.Errorf("a request asks for a TTL of %d ms", r.TTLMS)
				}
				return true
			}
		})
		f.cut()
		time.Sleep(time.Second / 2)
		synctest.Wait()
		wantDeadline(t, s, attached, fakeTTL/3)
	})
}

func TestContextEndsAtTheDeadlineWithoutACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(fakeTTL)
		h := lock(t, f.client(t).Mutex("x"))
		f.locked(func() { f.down[memberA], f.down[memberB] = true, true })
		f.cut()
		deadline := h.Deadline()
		<-h.Context().Done()
		if late := time.Since(deadline); late > time.Millisecond {
			t.Errorf("the context has ended %v after the deadline", late)
		}
	})
}

// The program may have passed the deadline on, for example to the guard of a command.
func TestAnswerAfterTheDeadlineRenewsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, paused := newSlowMember(wire.Touch), new(atomic.Int64)
		s := open(t, m.client(t, withPauses(paused)))
		<-m.received
		synctest.Wait()
		paused.Store(int64(time.Until(s.Deadline())))
		m.locked(m.answers[wire.Touch])
		synctest.Wait()
		wantError(t, "Err", s.Err(), ErrSessionLost)
	})
}

func TestGrantAfterTheDeadlineIsNoHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, paused := newFakeCluster(fakeTTL), new(atomic.Int64)
		s := open(t, f.client(t, withPauses(paused)))
		deliver := holdAnswers(f, wire.Enqueue)
		result := make(chan error)
		go func() { result <- errorOf(s.Mutex("y").Lock(t.Context())) }()
		synctest.Wait()
		paused.Store(int64(fakeTTL))
		deliver()
		wantError(t, "Lock", <-result, ErrSessionLost)
	})
}
