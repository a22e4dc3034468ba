package httpapi

import (
	"context"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
	"github.com/lockkeeper/lockkeeper/streamapi"
)

// newStreamServer returns the server for WebSocket streams. It shares services, error codes and the limit
// on waits with the REST API.
func (a *API) newStreamServer() (*streamapi.Server, error) {
	c := &a.cfg
	return streamapi.New(streamapi.Config{
		Service: a.service, Member: c.Member, Hello: a.hello, Revision: c.Revision, AcquireReadSlot: a.acquireReadSlot, OnPause: c.OnPause,
		ErrorCode: func(err error) (string, bool) {
			p := problemOf(err)
			return p.code, p.retry
		},
		InFlight: streamapi.Slots{Count: &a.streamInFlight, Limit: int64(a.limits.MaxInFlight)},
		Waiting:  streamapi.Slots{Count: &a.waiting, Limit: int64(a.limits.MaxWaiting)},
		Metrics:  c.Metrics, Logger: a.log, Limits: a.limits.stream(),
	})
}

// hello returns the member's description of itself for a new stream client.
func (a *API) hello() streamapi.Hello {
	return streamapi.Hello{Member: a.cfg.Health().Member, Version: a.cfg.Version, Cluster: a.cfg.Cluster(), Endpoints: a.cfg.Endpoints()}
}

// serveStream upgrades the connection to a WebSocket and serves it until it closes. An error means that there was no
// upgrade; the caller sends it as an HTTP response.
func (c *call) serveStream() error {
	c.yieldToBetterMembers()
	if err := c.api.streamServer.Serve(c.w, c.r); err != nil {
		return err
	}
	c.sentStatus = c.w.Status()
	return nil
}

const (
	// streamDelay is how long a member without a quorum, or with a slow disk, delays a new stream. The client's parallel attempt
	// then picks another member. A refusal would fail clients that connect during an outage, and wait for its end.
	streamDelay = time.Second
	healthPoll  = 25 * time.Millisecond
)

// yieldToBetterMembers waits for at most streamDelay while this member knows that another would serve the client better.
func (c *call) yieldToBetterMembers() {
	ctx, cancel := context.WithTimeout(c.r.Context(), streamDelay)
	defer cancel()
	for c.api.shutdown.Err() == nil {
		if h := c.api.cfg.Health(); h.Quorum && !h.SlowDisk || !clock.Sleep(ctx, healthPoll) {
			return
		}
	}
}
