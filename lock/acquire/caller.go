package acquire

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
)

// A Route says how a request that names a session has reached the member.
type Route uint8

// The routes.
const (
	OwnStream Route = iota // the stream to which the session is attached, or a call within this process
	Sidecar                // REST, from the sidecar that keeps the session alive
	Browser                // from a web page, such as the console
	Elsewhere              // any other REST request, or another stream
)

type routeKey struct{}

// WithRoute returns a context for a request that has taken the route.
func WithRoute(ctx context.Context, r Route) context.Context {
	return context.WithValue(ctx, routeKey{}, r)
}

// A Caller is the sender of a request that names a session or a ticket.
type Caller struct {
	Route  Route
	client *access.Client // nil: the listener requires no account
}

// CallerOf returns the caller of the request with this context.
func CallerOf(ctx context.Context) Caller {
	route, _ := ctx.Value(routeKey{}).(Route)
	return Caller{route, access.ClientOf(ctx)}
}

// IsForeign reports whether the caller counts as another client than the one of n, a session's holder or waiter. That
// client must then be notified if the request ends n. If n is nil, only the session decides.
//
// A client with a stream learns of an end only from its own request or from a notification. So a request on another
// route is foreign, unless n shows that it was acquired on that route.
func (c *Caller) IsForeign(t *znode.Tree, session znode.SessionID, n *znode.Node) bool {
	if c.Route == OwnStream && c.client == nil {
		return false
	}
	switch s, ok := t.Session(session); {
	case !ok:
		return false
	case s.FromZooKeeper(), c.client != nil && !c.client.MayUse(s.Account):
		return true
	case c.Route == OwnStream, s.Owner.Generation == 0, n == nil:
		return false
	}
	rest, sidecar := acquiredOver(n)
	return !rest || c.Route == Browser || sidecar && c.Route != Sidecar
}

// acquiredOver reports whether a holder or waiter is known to come from a REST request, and from a sidecar.
func acquiredOver(n *znode.Node) (rest, sidecar bool) {
	var data struct { // package lock writes these fields
		Protocol string `json:"door"`
		Sidecar  bool   `json:"sidecar"`
	}
	if attempt.IsObject(n.Data()) && json.Unmarshal(n.Data(), &data) == nil && data.Protocol != "" {
		return znode.ParseProtocol(data.Protocol) == znode.REST, data.Sidecar
	}
	// The data of a candidate with only a value has no protocol; see [attempt.Acquire].Keyed.
	return slices.ContainsFunc(n.Attempts(), func(a znode.Attempt) bool { return a.Key != 0 && !a.Reentrant }), false
}
