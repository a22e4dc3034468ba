package zkapi

import (
	"net"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// newIdleConn returns a connection that has not begun its handshake, and that no goroutine serves.
func newIdleConn(t *testing.T, m *membertest.Member) *conn {
	t.Helper()
	srv := New(Config{Store: m.Store, Sessions: m.Sessions})
	t.Cleanup(srv.Close)
	nc, _ := net.Pipe()
	return newConn(srv, nc, "127.0.0.1")
}

func TestAgeOfANewSessionCountsFromTheRequest(t *testing.T) {
	t.Parallel()
	c := newIdleConn(t, membertest.StartOne(t))
	var waited time.Duration
	ctx := membertest.OnWait(membertest.StepContext(t), sync.OnceFunc(func() { waited = clock.Boot() }))
	if err := c.openSession(ctx, &jute.ConnectRequest{}, lease.MaxTTL); err != nil {
		t.Fatal(err)
	}
	if sent := time.Duration(c.confirmedSentAt.Load()); sent == 0 || sent > waited {
		t.Errorf("the session's timeout counts from %v; want a time before the wait for the leader at %v", sent, waited)
	}
}

func TestHandshakeNoticesAMoveBeforeItsConnectionIsRegistered(t *testing.T) {
	t.Parallel()
	m, ctx := membertest.StartOne(t), membertest.StepContext(t)
	c := newIdleConn(t, m)
	if err := c.openSession(ctx, &jute.ConnectRequest{}, lease.MaxTTL); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Sessions.Attach(ctx, c.session, m.Store.Member(), 0, znode.Origin{}); err != nil {
		t.Fatal(err)
	}
	membertest.CheckError(t, "registerSession", c.registerSession(), errSessionMoved)
}
