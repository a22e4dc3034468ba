package stream_test

import (
	"context"
	"testing"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// hookedSessions runs a function after each open, look-up and keepalive. Its closes fail.
type hookedSessions struct {
	*lease.Sessions
	opened, found, renewed func(lease.ID)
}

func (s hookedSessions) Open(ctx context.Context, o lease.Options) (lease.KeepAliveResult, error) {
	result, err := s.Sessions.Open(ctx, o)
	if s.opened != nil {
		s.opened(result.Session.ID)
	}
	return result, err
}

func (s hookedSessions) GetLocal(id lease.ID) (lease.Session, int64, bool) {
	session, revision, ok := s.Sessions.GetLocal(id)
	if s.found != nil {
		s.found(id)
	}
	return session, revision, ok
}

func (s hookedSessions) KeepAliveAll(ctx context.Context, list []lease.Attachment) ([]lease.LostError, error) {
	lost, err := s.Sessions.KeepAliveAll(ctx, list)
	if s.renewed != nil {
		s.renewed(list[0].ID)
	}
	return lost, err
}

func (hookedSessions) Close(context.Context, lease.ID, znode.Owner) (int64, error) {
	return 0, store.ErrUnavailable
}

func TestStreamMissesNoEndOrMoveOfASession(t *testing.T) {
	t.Parallel()
	m, ctx := membertest.StartOne(t), membertest.StepContext(t)
	start := func(hooks hookedSessions) string {
		hooks.Sessions = m.Sessions
		_, url := serveConfig(t, m, func(cfg *stream.Config) { cfg.Service.Sessions = hooks })
		return url
	}
	greet := func(t *testing.T, url string) *testClient {
		p := dial(t, url)
		p.mustOK(wire.Frame{Kind: wire.Hello})
		return p
	}
	// If one of these fails, the request succeeds, which fails the test.
	end := func(id lease.ID) { _, _ = m.Sessions.Close(ctx, id, anyConnection) }
	move := func(id lease.ID) { _, _ = m.Sessions.Attach(ctx, id, 1, 0, znode.Origin{}) }
	open := wire.Frame{Kind: wire.Open, TTLMS: lease.MaxTTL.Milliseconds()}

	t.Run("an end before the stream has the session", func(t *testing.T) {
		greet(t, start(hookedSessions{opened: end})).mustFail(open, wire.CodeSessionLost)
	})
	t.Run("a move before the stream has the session", func(t *testing.T) {
		greet(t, start(hookedSessions{opened: move})).mustFail(open, wire.CodeSessionMoved)
	})
	t.Run("an end before the answer", func(t *testing.T) {
		greet(t, start(hookedSessions{found: end})).mustFail(open, wire.CodeSessionMoved)
	})
	t.Run("an end after a close that has failed", func(t *testing.T) {
		p := greet(t, start(hookedSessions{}))
		session := p.mustOK(open).Session
		p.mustFail(wire.Frame{Kind: wire.Close, Session: session}, wire.CodeUnavailable)
		end(lease.ID(session))
		p.waitPush(wire.SessionLost)
	})
	t.Run("a late open leaves the session with its newer stream", func(t *testing.T) {
		opened, attached := make(chan lease.ID, 1), make(chan struct{})
		url := start(hookedSessions{opened: func(id lease.ID) { opened <- id; <-attached }})
		late, newer := greet(t, url), greet(t, url)
		_, answer := late.send(open)
		session := uint64(membertest.Receive(t, "the open", opened))
		newer.call(wire.Frame{Kind: wire.Attach, Session: session})
		close(attached)
		late.await(answer)
		newer.mustOK(wire.Frame{Kind: wire.Touch, Sessions: []uint64{session}})
	})
	t.Run("a keepalive does not report the TTL of another connection", func(t *testing.T) {
		p := greet(t, start(hookedSessions{renewed: move}))
		if got := p.mustOK(wire.Frame{Kind: wire.Touch, Sessions: []uint64{p.mustOK(open).Session}, TTLMS: open.TTLMS}); got.TTLMS != 0 {
			t.Errorf("the answer has a TTL of %d ms", got.TTLMS)
		}
	})
	t.Run("a request behind a move", func(t *testing.T) {
		p := greet(t, start(hookedSessions{}))
		session := p.mustOK(open).Session
		membertest.MoveUnseen(t, m, lease.ID(session), 2)
		p.mustFail(wire.Frame{Kind: wire.Acquire, Session: session, Name: "late"}, wire.CodeSessionMoved)
	})
}
