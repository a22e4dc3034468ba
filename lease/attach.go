package lease

import (
	"context"
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
)

// anyGeneration, passed as a generation, accepts a session that is attached to any connection or to none. All
// other generations number the connections of a session: see [znode.Owner].
const anyGeneration = 0

// Owner returns the connection to which a session is attached, for the Owner of a [znode.Request].
// The leader rejects the request if the session has been attached to another connection by then. If
// generation is not the session's current one, the error is [znode.ErrSessionMoved]. With generation
// 0, Owner checks nothing and returns the zero Owner. Other errors are a [*LostError] and those of
// [store.Store.Sync].
func (s *Sessions) Owner(ctx context.Context, id ID, generation int64) (znode.Owner, error) {
	if generation == anyGeneration {
		return znode.Owner{}, nil
	}
	session, _, err := s.current(ctx, id, generation)
	return session.Owner, err
}

// current returns a session and the tree's revision. If generation is neither 0 nor the session's
// current one, the error is [znode.ErrSessionMoved]. This member's tree may be behind the quorum:
// another member may just have opened or attached the session. So current waits for the tree to catch
// up before it returns this error or a [*LostError]. Other errors are those of [store.Store.Sync].
func (s *Sessions) current(ctx context.Context, id ID, generation int64) (Session, int64, error) {
	session, revision, ok := s.GetLocal(id)
	if !ok || generation != anyGeneration && session.Owner.Generation != generation {
		if err := s.store.Sync(ctx); err != nil {
			return Session{}, revision, err
		}
		session, revision, ok = s.GetLocal(id)
	}
	switch {
	case !ok:
		return Session{}, revision, s.Lost(id)
	case generation != anyGeneration && session.Owner.Generation != generation:
		return Session{}, revision, znode.ErrSessionMoved
	}
	return session, revision, nil
}

// Attach attaches a session to a new connection, which the given member serves, and waits until a
// keepalive is confirmed. The Owner in the result has the new connection's generation. A ttl other
// than 0 replaces the session's TTL, within the limits of [Config]. An origin other than zero replaces its origin.
//
// Attach returns the error of [Sessions.AllowedTTL] for the TTL, a [*LostError], [znode.ErrSessionMoved] if
// the session was attached to another connection at the same time, and errors of [store.Store.Do]. A shorter TTL
// can end the session, so Attach also returns [znode.ErrNoAuth] if [Sessions.Close] would.
func (s *Sessions) Attach(ctx context.Context, id ID, member uint64, ttl time.Duration, origin znode.Origin) (KeepAliveResult, error) {
	if err := s.checkACLs(ctx, id); err != nil {
		return KeepAliveResult{}, err
	}
	return s.Reconnect(ctx, id, member, ttl, origin)
}

// Reconnect is [Sessions.Attach] for a ZooKeeper client that has sent the session's password. It checks no ACL.
func (s *Sessions) Reconnect(ctx context.Context, id ID, member uint64, ttl time.Duration, origin znode.Origin) (KeepAliveResult, error) {
	// Another member may just have assigned the latest generation.
	if err := s.store.Sync(ctx); err != nil {
		return KeepAliveResult{}, err
	}
	before, _, ok := s.GetLocal(id)
	if !ok {
		return KeepAliveResult{}, s.Lost(id)
	}
	keepAlive := s.ExpectKeepAlive(id) // the request of Move also counts as a keepalive
	session, err := s.move(ctx, id, znode.Owner{Member: member, Generation: before.Owner.Generation + 1}, ttl, origin)
	if err != nil {
		keepAlive.Drop()
		return KeepAliveResult{}, err
	}
	sent, err := keepAlive.Wait(ctx)
	switch {
	case errors.Is(err, store.ErrUnavailable): // the keepalive was not confirmed, but the session has moved
		return KeepAliveResult{}, errors.Join(store.ErrUncertain, context.Cause(ctx))
	case err != nil:
		return KeepAliveResult{}, err
	}
	return s.newKeepAliveResult(session, sent, s.store.Revision()), nil
}

// Move attaches a session to the connection that owner describes, and returns the session. If owner.Generation
// is not greater than the session's, the error is [znode.ErrSessionMoved]. Unlike Attach, Move waits for no
// keepalive. From then on, the leader rejects requests that name an older generation. A ttl other than 0
// replaces the session's TTL, within the limits of [Config].
func (s *Sessions) Move(ctx context.Context, id ID, owner znode.Owner, ttl time.Duration) (Session, error) {
	return s.move(ctx, id, owner, ttl, znode.Origin{})
}

func (s *Sessions) move(ctx context.Context, id ID, owner znode.Owner, ttl time.Duration, origin znode.Origin) (Session, error) {
	if ttl != 0 {
		var err error
		if ttl, err = s.AllowedTTL(ttl); err != nil {
			return Session{}, err
		}
	}
	out, err := s.store.Do(ctx, &znode.Request{Session: id, Ops: []znode.Op{{
		Kind: znode.OpAttachSession, Session: znode.Session{ID: id, Owner: owner, TTL: ttl, Origin: storedOrigin(origin)},
	}}})
	switch {
	case err != nil:
		return Session{}, err
	case out.Code == znode.ErrSessionExpired:
		return Session{}, s.Lost(id)
	case out.Code != znode.OK:
		return Session{}, out.Code
	}
	return fromRecord(&out.Results[0].Session), nil
}

// RaiseTTL asks the leader to raise a session's TTL to ttl, within the limits of [Config]. It never shortens a TTL,
// and does not change the TTL of a ZooKeeper client, because that client has negotiated it with its member.
//
// The session keeps its TTL if the leader rejects the request or does not answer. So the only error is that of
// [Sessions.AllowedTTL]. Call KeepAlive or KeepAliveAll afterwards: they report whether the session has ended or moved. The
// new TTL counts from the moment at which that keepalive is sent.
func (s *Sessions) RaiseTTL(ctx context.Context, a Attachment, ttl time.Duration) error {
	ttl, err := s.AllowedTTL(ttl)
	if err != nil {
		return err
	}
	session, _, err := s.current(ctx, a.ID, a.Generation)
	if err == nil && ttl > session.TTL && !session.FromZooKeeper {
		_, _ = s.store.Do(ctx, &znode.Request{Session: a.ID, Owner: session.Owner, Ops: []znode.Op{{ // on an error, the session keeps its TTL
			Kind: znode.OpAttachSession, Session: znode.Session{ID: a.ID, Owner: session.Owner, TTL: ttl},
		}}})
	}
	return nil
}
