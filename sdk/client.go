package sdk

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
)

// A Client is a program's connection to the service. It uses one stream, which is a WebSocket connection, to
// one member at a time. Its sessions survive when the client changes to another member. Its methods are safe
// for concurrent use.
//
// Thousands of goroutines can share a Client. If they make requests faster than the member can handle them, the client
// queues the requests, and sends keepalives and releases first. [WithMaxPending] limits that queue.
type Client struct {
	// Settings.
	cfg           *config
	endpoints     []string
	requestPrefix string // of request ids; random, so that other clients cannot guess them

	// The progress of Dial.
	dialBegan, dialEnded time.Duration // by the client's clock
	connected            chan struct{} // closed when the first stream is up
	rejected             chan error    // receives the reason if the members reject the client's credentials

	// Background goroutines.
	ctx           context.Context // of all goroutines; its cause is why the client ended
	cancel        context.CancelCauseFunc
	wg            sync.WaitGroup
	wakeKeepAlive chan struct{} // makes keepAliveLoop run now

	// Jobs.
	leaderClock leaderClock

	mu     sync.Mutex // guards all fields below
	closed bool

	// The connection.
	stream                   *stream          // nil: not connected
	dialFailures             map[string]error // the last error of each endpoint
	clusterID, clusterIDFrom string           // the cluster of the first member that reported one, and the endpoint of that member

	// Calls.
	lastID         uint64                   // id of the last registered call
	calls          map[uint64]*call         // calls without a result, by id
	awaitingStream []*call                  // calls that wait for the next stream, except those in Session.awaitingAttach
	delayed        []*call                  // calls that wait for their next retry
	limitWarnAt    map[string]time.Duration // by error code, when the client may warn of that limit again, by its clock

	// Sessions.
	sessions       map[uint64]*Session    // sessions that have not ended, by number
	byID           map[SessionID]*Session // open sessions
	lastSession    uint64                 // counter for Session.number and for the request ids of OPENs
	defaultSession *Session               // nil until it is first needed

	// Keepalives.
	nextCheck time.Duration // when keepAliveLoop must run again, by the client's clock; 0: no session is open
	patience  patience
	paused    time.Duration // how long the process was paused, not yet reported to the service
	raisedTTL time.Duration // the longest TTL that a session has reached with WithTTLMax; new sessions start with it

	// Holds and their releases.
	epoch        restframe.Epoch    // changes with each reported loss and each attach; see WithNewGrant
	unconfirmed  []*Hold            // wait for room in a keepalive; see holdsToConfirmLocked
	releasing    map[string][]*call // background releases without a result, by the name of the lock
	releaseCount int                // calls that release a hold; WithMaxPending does not count them

	// Events and observations.
	subscriptions map[uint64]*subscriptionBase // by the id of their current request
}

const dialWarnAfter = 5 * time.Second

// Dial connects to the service. endpoints are URLs of members, for example "http://127.0.0.1:7070"; the
// scheme may be left out. List every member, or give a name with all their addresses: when one fails, the client
// continues at another. An endpoint can also be a unix socket: "unix:/var/lib/lockkeeper/admin.sock". With [FromEnv],
// nil means the endpoints in the environment.
//
// Dial blocks until a member answers or ctx ends. In the latter case it returns an [*UnreachableError] with
// the reason for each endpoint. If no member answers within 5 seconds, Dial logs a warning, to the logger
// of [WithLogger] or else to [slog.Default]. An invalid option or endpoint is an [*InputError]. If a member
// rejects the client's credentials and no other accepts them, Dial gives up after a few attempts, and the error matches
// [ErrUnauthenticated] or [ErrNotPermitted]. If the member that answers is alone, Dial asks the other endpoints and the
// other addresses of its name for up to a second, and returns [ErrOtherCluster] if one belongs to another cluster. The caller
// must call Close.
func Dial(ctx context.Context, endpoints []string, opts ...Option) (*Client, error) {
	cfg, err := newConfig(opts)
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	urls, err := cfg.endpointURLs(endpoints)
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	if cfg.dial == nil {
		client, err := cfg.httpClient(urls)
		if err != nil {
			return nil, fmt.Errorf("dial: %w", err)
		}
		cfg.dial = cfg.dialWebSocket(client)
	}
	if cfg.dialer != nil {
		cfg.dialer.Prepare(urls)
	}
	running, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	c := &Client{
		cfg: cfg, endpoints: urls, requestPrefix: rand.Text() + "-", ctx: running, cancel: cancel,
		wakeKeepAlive: make(chan struct{}, 1), connected: make(chan struct{}), rejected: make(chan error, 1), calls: map[uint64]*call{},
		sessions: map[uint64]*Session{}, byID: map[SessionID]*Session{}, subscriptions: map[uint64]*subscriptionBase{},
		dialFailures: map[string]error{}, releasing: map[string][]*call{},
		limitWarnAt: map[string]time.Duration{}, dialBegan: cfg.clock(),
	}
	c.wg.Go(c.connectLoop)
	c.wg.Go(c.keepAliveLoop)
	slow := time.AfterFunc(dialWarnAfter, func() { cfg.waitLog.Warn("no member has answered yet", "err", c.unreachableError(nil)) })
	defer slow.Stop()
	select {
	case <-c.connected:
		c.dialEnded = cfg.clock()
		return c, nil
	case err := <-c.rejected:
		c.stop()
		return nil, fmt.Errorf("dial: %w", err)
	case <-ctx.Done():
		err := c.unreachableError(context.Cause(ctx))
		c.stop()
		return nil, fmt.Errorf("dial: %w", err)
	}
}

// Mutex returns the lock called name. The client's default session (see [Client.Session]) will hold it. Mutex
// sends no request.
func (c *Client) Mutex(name string, opts ...LockOption) *Mutex {
	return newMutex(c, nil, name, mutexRecipe, opts)
}

// Owner returns the name that other clients see as the owner of this client's locks.
func (c *Client) Owner() string { return c.cfg.owner }

// Endpoint returns the URL of the member that the client is connected to, or "" while it is not connected or that
// member's answer is overdue.
func (c *Client) Endpoint() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stream == nil || c.stream.overdue {
		return ""
	}
	return c.stream.endpoint
}

// ClusterID returns the id of the cluster that the client belongs to, as 'lockkeeper status' shows it. It is empty
// until a member reports the id.
func (c *Client) ClusterID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.clusterID
}

// Close closes all sessions, which releases everything they hold, also after [Hold.Release], and then the stream. It
// waits for the client's goroutines, including running [WithProgress] checks and [OnState] callbacks, which must not
// call Close. Pending requests of a session, such as Lock, fail with [ErrReleased], and others with [ErrClosed]. If ctx
// ends first, or the client cannot find out whether all locks are free, the error matches [ErrUncertain], and the
// service ends the sessions after their TTL and their grace. A concurrent call of Close waits for the same result, and
// later calls return nil.
//
// If a lock is still held, or its work was interrupted, Close first waits for the time of [WithGrace], and the deadline of ctx
// counts from the end of that wait. A program that exits without Close leaves such a lock held until its session expires.
//
// If ctx has ended before the call, for example by a signal, Close still waits for up to a second.
func (c *Client) Close(ctx context.Context) error {
	c.mu.Lock()
	first := !c.closed
	c.closed = true
	c.failWaitsLocked()
	open := c.sortedSessionsLocked()
	c.mu.Unlock()
	err := c.closeSessions(ctx, open)
	if first {
		c.stop()
	}
	if err != nil {
		return fmt.Errorf("close: %w", err)
	}
	return nil
}

// stop ends everything that still runs, and waits for it.
func (c *Client) stop() {
	c.mu.Lock()
	c.closed = true
	c.failAllLocked(ErrClosed)
	if c.stream != nil {
		c.stream.fail(ErrClosed)
	}
	c.mu.Unlock()
	c.cancel(ErrClosed)
	c.wg.Wait()
	if c.cfg.dialer != nil {
		c.cfg.dialer.Close()
	}
}

// wallClockTime converts a time of the client's clock to the wall clock. 0 (none) becomes the zero time.
func (c *Client) wallClockTime(at time.Duration) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return time.Now().Add(at - c.cfg.clock())
}

func (c *Client) failAllLocked(cause error) {
	for _, s := range c.sessions {
		c.endSessionLocked(s, cause)
	}
	for _, k := range c.calls {
		c.finishLocked(k, cause)
	}
}

// failWaitsLocked ends the subscriptions, and the waits that belong to no session. They must not last for the grace.
func (c *Client) failWaitsLocked() {
	for id, k := range c.calls {
		if k.session == nil && k.mayBlock() || c.subscriptions[id] != nil {
			c.finishLocked(k, ErrClosed)
		}
	}
	for _, sub := range c.subscriptions {
		sub.endLocked(ErrClosed)
	}
}
