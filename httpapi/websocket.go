package httpapi

import (
	"net/http"
	"strings"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
)

// newStreamServer returns the server for WebSocket streams. It shares services, error codes and the limit
// on waits with the REST API.
func (a *API) newStreamServer() (*stream.Server, error) {
	c := &a.cfg
	return stream.New(stream.Config{
		Service: a.service, Member: c.Member, Hello: a.hello, Revision: c.Revision, AcquireReadSlot: a.acquireReadSlot, OnPause: c.OnPause,
		REST:         func(w http.ResponseWriter, r *http.Request) { a.engine.ServeHTTP(w, r) },
		MaxBodyBytes: max(a.limits.MaxBodyBytes, a.limits.MaxValueBytes),
		ErrorCode: func(err error) (string, bool) {
			p := problemOf(err)
			return p.code, p.retry
		},
		InFlight: stream.Slots{Count: &a.streamInFlight, Limit: int64(a.limits.MaxInFlight)},
		Waiting:  stream.Slots{Count: &a.waiting, Limit: int64(a.limits.MaxWaiting)},
		Metrics:  c.Metrics, Logger: a.log, Limits: a.limits.stream(),
	})
}

var errNotCarried = &fixError{kind: errUnknownRoute, text: "streams do not carry requests for this route", fix: "send it over HTTP"}

// mayBeCarried reports whether a stream may carry the route's requests. Those for admins and for monitoring are left out:
// sidecars do not forward them, and a proxy that blocks their paths must not be passed by.
func (r *route) mayBeCarried() bool {
	if r.method == "" || r.pattern == "/openapi.yaml" { // a route without a method only explains a wrong path
		return true
	}
	return strings.HasPrefix(r.pattern, "/v1/") && (r.needs != 0 || r.public) && !r.upgrades
}

// hello returns the member's description of itself for a new stream client.
func (a *API) hello() stream.Hello {
	return stream.Hello{
		Member: a.cfg.Health().Member, Version: a.cfg.Version, Cluster: a.cfg.Cluster(), Endpoints: a.cfg.Endpoints(),
		MaxLockDelay: a.cfg.MaxLockDelay,
	}
}

// serveStream upgrades the connection to a WebSocket and serves it until it closes. An error means that there was no
// upgrade; the caller sends it as an HTTP response.
func (c *call) serveStream() error {
	if err := c.takeLongLived(stream.ErrTooManyStreams); err != nil {
		return err
	}
	if err := c.api.yieldToBetterMembers(c.r.Context()); err != nil {
		return err
	}
	if err := c.api.streamServer.Serve(c.w, c.r); err != nil {
		return err
	}
	c.sentStatus = c.w.Status()
	return nil
}
