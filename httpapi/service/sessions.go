package service

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
)

// OpenSession opens a session.
func (s *Service) OpenSession(ctx context.Context, r *Request) (lease.KeepAliveResult, error) {
	return s.Sessions.Open(ctx, lease.Options{TTL: r.TTL, Labels: r.Labels, RequestID: r.RequestID, Owner: r.Connection, Protocol: r.Protocol, Origin: r.Origin})
}

// observedSessions has the methods of [lease.Sessions] that describe clients. They are not in [Sessions], because other
// programs may implement that interface.
type observedSessions interface {
	AttachFrom(ctx context.Context, id lease.ID, member uint64, ttl time.Duration, origin znode.Origin) (lease.KeepAliveResult, error)
	Liveness(ctx context.Context, ids []lease.ID) (map[lease.ID]lease.Liveness, error)
}

var _ observedSessions = (*lease.Sessions)(nil)

// AttachSession attaches a session to a connection from origin; see [lease.Sessions.AttachFrom]. It checks no rights.
func AttachSession(ctx context.Context, s *Service, id lease.ID, member uint64, ttl time.Duration, origin znode.Origin) (lease.KeepAliveResult, error) {
	if sessions, ok := s.Sessions.(observedSessions); ok {
		return sessions.AttachFrom(ctx, id, member, ttl, origin)
	}
	return s.Sessions.Attach(ctx, id, member, ttl)
}

// Liveness asks the leader about the keepalives of sessions; see [lease.Sessions.Liveness]. It checks no rights. The
// error is [ErrNotServed] if s.Sessions cannot ask.
func Liveness(ctx context.Context, s *Service, ids []lease.ID) (map[lease.ID]lease.Liveness, error) {
	if sessions, ok := s.Sessions.(observedSessions); ok {
		return sessions.Liveness(ctx, ids)
	}
	return nil, ErrNotServed
}
