package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/access/share"
	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lock"
)

// A call is the state of one request while it is handled. Calls are pooled: no code may keep a call or its
// buffers after the handler has returned.
type call struct {
	api     *API
	route   *route
	w       gin.ResponseWriter
	r       *http.Request
	carrier *stream.RESTWriter // below w, if a WebSocket stream carries the request; else nil
	started time.Time
	param   string // the variable part of the path, decoded: an id, a name or a ticket

	in           input         // the request's fields and parameters
	body         []byte        // the complete request body
	out          bytes.Buffer  // the response body
	ttlWarning   string        // follows each granted TTL; empty: the request's ttl is within the limits, or there is none
	slot         share.Slot    // in the limit of waits, for example, or only in its account's share of the turns
	turn         chan struct{} // the channel of api.turns in which this call has a token; nil: none
	sentStatus   int           // the response status; 0: nothing has been sent
	sentRevision int64         // the revision in the response
	sentToken    lock.Token    // the token of the hold or release in the response
	errorCode    string        // the code of the error in the response; empty: none
	truncated    bool          // the response is incomplete
	ownDeadlines bool          // the deadlines of http.Server do not apply; sendBytes sets a new write deadline

	ctx          context.Context // passed by the handler to its service; nil: not created yet
	cancel       func()          // cancels ctx
	readSlotDone func()          // releases the read slot, see acquireReadSlot; nil: the call has none

	waitingConn      share.Slot // see takeWaitingConn
	releaseLongLived func()     // see takeLongLived; nil: the connection is not long-lived
}

var callPool = sync.Pool{New: func() any { return new(call) }}

// maxPooledBuffer is the largest buffer that a call keeps when it returns to the pool.
const maxPooledBuffer = 8 << 10

// statusClientGone is the status in the metrics if the client disconnected before the response.
const statusClientGone = 499

// serve handles a request for the route r. param is the variable part of its path.
func (a *API) serve(g *gin.Context, r *route, param string) {
	if r.upgrades {
		a.streamCalls.Add(1)
		defer a.streamCalls.Done() // after finish, which writes the audit log and the metrics
	}
	c := callPool.Get().(*call)
	c.api, c.route, c.w, c.r, c.param = a, r, g.Writer, g.Request, param
	c.sentStatus, c.truncated, c.ownDeadlines, c.started = 0, false, false, time.Now()
	c.sentRevision, c.sentToken, c.errorCode, c.ttlWarning = 0, 0, "", ""
	if c.carrier, _ = unwrap(c.w).(*stream.RESTWriter); c.carrier != nil {
		c.carrier.Urgent = r.class == priority || r.class == renewal
	}
	defer c.finish()
	if a.shutdownAnnounced.Load() {
		c.w.Header()["Connection"] = closeConnection
	}
	if err := c.run(); err != nil {
		c.writeError(err)
	}
}

// run reads the request and calls its handler. The request counts as in flight only after it has arrived
// completely, so that slow senders cannot use up the limit.
func (c *call) run() error {
	if wait := c.api.cfg.WaitCaughtUp; wait != nil && !c.route.skipsCatchUp { // first, because the tree has the accounts
		if err := wait(c.r.Context()); err != nil {
			return err
		}
	}
	if c.carrier != nil && !c.route.mayBeCarried() {
		return errNotCarried
	}
	if c.route.skipsCatchUp && c.route.class != exempt && c.api.cfg.Health().Stalled { // it would block, or show an old leader
		return health.ErrStalled
	}
	if err := c.identifyClient(); err != nil {
		return err
	}
	if err := c.readBody(); err != nil {
		return err
	}
	if err := c.checkWebPage(); err != nil {
		return err
	}
	if err := c.checkConditionHeaders(); err != nil {
		return err
	}
	if err := c.admit(); err != nil {
		return err
	}
	return c.route.handle(c)
}

// finish ends the call and returns it to the pool. If the handler panicked, finish sends an internal error or, if
// the response has begun, closes the connection.
func (c *call) finish() {
	v := recover()
	c.endContext()
	answered := c.sentStatus != 0
	if v != nil && v != http.ErrAbortHandler {
		c.api.log.Error("handler panicked", "route", c.route.pattern, "panic", fmt.Sprint(v), "stack", string(debug.Stack()))
		if !answered {
			c.w.Header().Set("Connection", "close")
			c.writeError(errInternal)
		}
	}
	c.freeSlot()
	c.freeLongLived()
	c.audit()
	c.route.metrics.observe(c.sentStatus, time.Since(c.started))
	c.api.cfg.Usage.CountRequest(access.AccountOf(c.r.Context()), znode.REST)
	if v != nil || c.truncated {
		if answered || v == http.ErrAbortHandler {
			panic(http.ErrAbortHandler) // closes the connection, so that the client notices the incomplete response
		}
		return // do not reuse the call: the handler may have left it in any state
	}
	if cap(c.body) > maxPooledBuffer {
		c.body = nil
	}
	if c.out.Cap() > maxPooledBuffer {
		c.out = bytes.Buffer{}
	}
	c.body, c.w, c.r, c.carrier, c.param, c.in = c.body[:0], nil, nil, nil, "", input{}
	callPool.Put(c)
}

// requestContext returns the context that a handler passes to its service, if the request does not wait for
// other clients. The context ends after RequestTimeout, and at the end of the call.
func (c *call) requestContext() context.Context {
	c.ctx, c.cancel = context.WithTimeout(c.r.Context(), c.api.limits.RequestTimeout)
	return c.ctx
}

func (c *call) endContext() {
	c.releaseReadSlot()
	if c.cancel != nil {
		c.cancel()
	}
	c.ctx, c.cancel = nil, nil
}

// waitContext is requestContext for a request that waits for up to wait, for example for a lock. Waits have their
// own limit and do not count as in flight. The context ends RequestTimeout after the wait. It also ends when the
// server closes; its cause is then [store.ErrClosed]. If wait is 0, waitContext is the same as requestContext.
//
// If the limit of waits is reached, the request still runs, because a free lock needs no wait. Its context ends when it
// begins to wait, and the cause is the limit's error.
func (c *call) waitContext(wait time.Duration) (context.Context, error) {
	if wait == 0 {
		return c.requestContext(), nil
	}
	switch err := c.takeWaitSlot(); {
	case errors.Is(err, errTooManyWaits):
		return c.contextUntilWait(err), nil
	case err != nil:
		return nil, err
	}
	if c.carrier != nil {
		c.in.OnWait = c.carrier.BeginWait
	}
	c.clearDeadlines()
	ctx, cancel := context.WithTimeout(c.r.Context(), wait+c.api.limits.RequestTimeout)
	return c.contextUntilShutdown(ctx, cancel), nil
}

// contextUntilWait is requestContext for a request that must not wait. If it begins to, the context ends with cause.
func (c *call) contextUntilWait(cause error) context.Context {
	ctx, fail := context.WithCancelCause(c.requestContext())
	cancel := c.cancel
	c.ctx, c.cancel, c.in.OnWait = ctx, func() { fail(nil); cancel() }, func(string) { fail(cause) }
	return ctx
}

func (c *call) takeWaitSlot() error {
	return c.takeWaitOrStreamSlot(&c.api.waiting, c.api.limits.MaxWaiting, c.api.service.Shares.Waiting, errTooManyWaits)
}

// takeWaitOrStreamSlot is takeSlot for waits and streams. Its error matches errFull if a limit is reached. It also
// fails if the server is closing.
func (c *call) takeWaitOrStreamSlot(counter *atomic.Int64, limit int, shares *share.Limit, errFull error) error {
	if c.api.shutdown.Err() != nil {
		return store.ErrClosed
	}
	err := c.takeWaitingConn(errFull)
	if err == nil {
		err = c.takeSlot(share.Pool{Count: counter, Max: int64(limit), Shares: shares, ErrFull: errFull})
	}
	if err != nil {
		c.freeLongLived()
	}
	return err
}

// contextUntilShutdown returns a copy of ctx that also ends when the server closes, or with [API.Disconnect]. endContext
// ends the copy, and then calls cancel.
func (c *call) contextUntilShutdown(ctx context.Context, cancel func()) context.Context {
	ctx, fail := context.WithCancelCause(ctx)
	stop := context.AfterFunc(c.api.waits.Load().ctx, func() { fail(store.ErrClosed) })
	c.ctx, c.cancel = ctx, func() { stop(); fail(nil); cancel() }
	return ctx
}

// clearDeadlines removes the server's read deadline, because its expiry would look like a disconnect. It
// also makes sendBytes set a new write deadline.
func (c *call) clearDeadlines() {
	if c.carrier == nil {
		c.ownDeadlines = true
		_ = c.controller().SetReadDeadline(time.Time{})
	}
}

func (c *call) controller() *http.ResponseController { return http.NewResponseController(c.w) }

// query returns the URL's query parameters. It rejects duplicates and parameters that are not in allowed.
func (c *call) query(allowed ...string) (url.Values, error) {
	if c.r.URL.RawQuery == "" {
		return nil, nil
	}
	q, err := url.ParseQuery(c.r.URL.RawQuery)
	if err != nil {
		return nil, badInput("query", "is not well formed", "percent-encode special characters")
	}
	for key, values := range q {
		switch {
		case !slices.Contains(allowed, key):
			return nil, unknownKey(key, "parameter", allowed)
		case len(values) != 1:
			return nil, badInput(key, "is given more than once", "give it once")
		}
	}
	return q, nil
}
