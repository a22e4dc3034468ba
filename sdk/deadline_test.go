package sdk

import (
	"slices"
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
