package service

import (
	"context"

	"github.com/lockkeeper/lockkeeper/lease"
)

// OpenSession opens a session.
func (s *Service) OpenSession(ctx context.Context, r *Request) (lease.KeepAliveResult, error) {
	return s.Sessions.Open(ctx, lease.Options{TTL: r.TTL, Labels: r.Labels, RequestID: r.RequestID, Owner: r.Connection, Protocol: r.Protocol, Origin: r.Origin})
}
