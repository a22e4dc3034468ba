package sdk

import (
	"context"
	"errors"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
)

const (
	dialTimeout = 3 * time.Second        // of one attempt to connect
	hedgeDelay  = 250 * time.Millisecond // after which the next attempt starts as well
)

type dialResult struct {
	stream   *stream
	endpoint int // index in Client.endpoints
	err      error
	extra    bool // see dialRound.startExtra
}

// A dialRound tries each endpoint until a member answers. The next attempt starts when one fails, or after hedgeDelay.
// An endpoint is tried again only while an earlier attempt is open.
//
// A round that prefers a near member starts the first attempt at each endpoint after only [memberhttp.NearDelay].
type dialRound struct {
	client  *Client
	first   int  // index of the first endpoint
	near    bool // the round prefers a near member, and has not tried all endpoints yet
	results chan dialResult
	errs    []error // by endpoint, the most informative error so far

	started     int
	open        int // attempts without a result, except extra ones
	extras      int // extra attempts without a result
	extraBegan  time.Time
	cancelExtra context.CancelFunc
}

// dialRound runs a round that begins with the endpoint whose index is at. It returns the stream and the index of its
// endpoint. If no member answers, the stream is nil.
func (c *Client) dialRound(ctx context.Context, at int, near bool) (*stream, int) {
	n := len(c.endpoints)
	r := &dialRound{client: c, first: at, near: near, results: make(chan dialResult), errs: make([]error, n), cancelExtra: func() {}}
	if near && c.cfg.dialer != nil {
		c.cfg.dialer.PreferNear(true)
		defer c.cfg.dialer.PreferNear(false)
	}
	ctx, cancel := context.WithCancel(ctx)
	won := r.run(ctx)
	cancel()
	for range r.open + r.extras {
		if late := <-r.results; late.err == nil {
			_ = late.stream.transport.Close()
		}
	}
	return won.stream, won.endpoint
}

// run returns the first successful attempt, or the zero value when all regular attempts have failed.
func (r *dialRound) run(ctx context.Context) dialResult {
	n := len(r.client.endpoints)
	limit := n * memberhttp.Chances(n)
	hedge := time.NewTicker(hedgeDelay)
	defer hedge.Stop()
	if r.near {
		hedge.Reset(memberhttp.NearDelay)
	}
	r.start(ctx, false)
	for r.open > 0 {
		if r.near && r.started == n {
			r.near = false
			hedge.Reset(hedgeDelay)
		}
		select {
		case result := <-r.results:
			if result.extra {
				r.extras--
			} else {
				r.open--
			}
			if result.err == nil {
				return result
			}
			r.recordFailure(result)
			if r.started < n && ctx.Err() == nil {
				r.start(ctx, false)
			}
		case <-hedge.C:
			if r.started < limit {
				r.start(ctx, false)
			} else if pause := r.client.urgentPause(); pause > 0 && time.Since(r.extraBegan) > pause-hedgeDelay/2 {
				r.startExtra(ctx)
			}
		}
	}
	return dialResult{}
}

// start begins an attempt at the next endpoint. Its result must be received.
func (r *dialRound) start(ctx context.Context, extra bool) {
	i := (r.first + r.started) % len(r.client.endpoints)
	r.started++
	if extra {
		r.extras++
	} else {
		r.open++
	}
	go func() {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		st, err := r.client.dial(ctx, r.client.endpoints[i])
		r.results <- dialResult{st, i, err, extra}
	}()
}

// startExtra begins an attempt that replaces the previous extra one. It finds a network that is back long before TCP
// repeats the packets of the regular attempts. These stay open, because a slow member needs their time.
func (r *dialRound) startExtra(ctx context.Context) {
	r.cancelExtra()
	ctx, r.cancelExtra = context.WithCancel(ctx)
	r.extraBegan = time.Now()
	r.start(ctx, true)
}

// recordFailure keeps the reason of a failed attempt, unless another member behind the endpoint has given a better one.
func (r *dialRound) recordFailure(result dialResult) {
	before := r.errs[result.endpoint]
	if errors.Is(result.err, context.Canceled) || isRejection(before) || before != nil && errors.Is(result.err, context.DeadlineExceeded) {
		return
	}
	r.errs[result.endpoint] = result.err
	r.client.recordDialFailure(result.endpoint, result.err)
}

// urgentPausesPerTTL keeps a client with a long TTL from dialling as often as one with the default.
const urgentPausesPerTTL = 60

// urgentPause returns the longest time between two attempts to connect while the time of a session runs out, or 0 if
// there is no such limit. See [WithEagerRenewal].
func (c *Client) urgentPause() (pause time.Duration) {
	if !c.cfg.eager {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sessions {
		if own := max(hedgeDelay, s.TTL()/urgentPausesPerTTL); s.id.Load() != 0 && (pause == 0 || own < pause) {
			pause = own
		}
	}
	return pause
}
