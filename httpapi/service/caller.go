package service

import (
	"cmp"
	"context"
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/acquire"
)

// withRoute returns the context for a request. It says how the request has arrived, which decides whether a hold that
// it ends is released or lost; see [acquire.Caller.IsForeign].
func withRoute(ctx context.Context, r *Request) context.Context {
	switch agent := r.Origin.Client; {
	case r.Session == 0 && r.Ticket == "":
		return ctx
	case r.Generation != 0 && znode.ParseProtocol(r.Protocol) == znode.Stream: // over REST, any client can send the generation
		return ctx
	case strings.HasPrefix(agent, "Mozilla/"):
		return acquire.WithRoute(ctx, acquire.Browser)
	case strings.HasPrefix(agent, memberhttp.SidecarAgent) && agent[len(memberhttp.SidecarAgent):] == lease.FormatID(sessionOf(r)):
		return acquire.WithRoute(ctx, acquire.Sidecar)
	}
	return acquire.WithRoute(ctx, acquire.Elsewhere)
}

// sessionOf returns the session that a request or its ticket names, or 0.
func sessionOf(r *Request) lease.ID { return cmp.Or(r.Session, lock.TicketSession(r.Ticket)) }
