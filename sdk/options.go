package sdk

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/network/memberhttp"
	"github.com/lockkeeper/lockkeeper/internal/network/restframe"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// The defaults of the options: DefaultTTL for [WithTTL], and so on. DefaultRedialMin and DefaultRedialMax
// are the shortest and the longest pause of [WithRedial].
const (
	DefaultTTL            = 15 * time.Second
	DefaultMaxPending     = 16 << 10 // requests
	DefaultMaxUnsent      = 8 << 20  // bytes
	DefaultMaxSessions    = 10_000
	DefaultRedialMin      = 50 * time.Millisecond
	DefaultRedialMax      = 2 * time.Second
	DefaultRequestTimeout = 30 * time.Second
	DefaultEventBuffer    = 1024 // events
)

// An Option configures a [Client]. If an option is invalid, Dial returns an [*InputError].
type Option func(*config)

// A config is the result of the options.
type config struct {
	session         sessionConfig
	ttlMax          time.Duration // 0: TTLs do not grow
	owner           string
	prefix          namePrefix
	program         string // see WithProgram
	log             *slog.Logger
	waitLog         *slog.Logger // for waits and failures that would otherwise have no sign
	lockOptions     []LockOption // applied before a lock's own options
	http            *http.Client // nil: the default
	files           memberhttp.Files
	given           givenFiles
	fromEnv         bool
	variables       map[string]string // that have named the files, by the Field of a memberhttp.Error
	maxPending      int
	maxUnsent       int // bytes
	maxSessions     int
	redialMin       time.Duration
	redialMax       time.Duration
	requestTimeout  time.Duration
	eventBuffer     int
	eager           bool                  // see WithEagerRenewal
	expiryAfterLoss bool                  // see WithExpiryAfterLoss
	onConnect       func(endpoint string) // nil: none
	forwarding      *restframe.Forwarding // nil: the client is not a sidecar's
	dialer          *memberhttp.Dialer    // of the default HTTP client; nil: that is not in use

	dial  dialer               // replaced in tests
	clock func() time.Duration // time since a fixed moment, including time for which the machine was suspended; replaced in tests
}

func newConfig(opts []Option) (*config, error) {
	c := &config{
		session:        sessionConfig{ttl: DefaultTTL},
		log:            slog.New(slog.DiscardHandler),
		waitLog:        slog.Default(),
		maxPending:     DefaultMaxPending,
		maxUnsent:      DefaultMaxUnsent,
		maxSessions:    DefaultMaxSessions,
		redialMin:      DefaultRedialMin,
		redialMax:      DefaultRedialMax,
		requestTimeout: DefaultRequestTimeout,
		eventBuffer:    DefaultEventBuffer,
		clock:          clock.New(),
	}
	for _, o := range opts {
		o(c)
	}
	if c.fromEnv {
		if err := c.readFileVariables(); err != nil {
			return nil, err
		}
	}
	if c.owner == "" {
		c.owner = defaultOwner()
	}
	if host, err := os.Hostname(); err == nil && len(c.session.labels) == 0 {
		c.session.labels = map[string]string{"host": strings.ToValidUTF8(host, "?")}
	}
	// The recipe is nil: each kind of lock checks later whether it supports the options.
	if err := newLockConfig(nil, c.lockOptions, nil).validate(); err != nil {
		return nil, err
	}
	return c, c.validate()
}

func (c *config) validate() error {
	if err := c.session.validate(); err != nil {
		return err
	}
	if err := c.validateTTLMax(); err != nil {
		return err
	}
	if err := c.prefix.validate(); err != nil {
		return err
	}
	for _, limit := range []struct {
		name  string
		value int64
	}{
		{"MaxPending", int64(c.maxPending)},
		{"MaxUnsent", int64(c.maxUnsent)},
		{"MaxSessions", int64(c.maxSessions)},
		{"Redial", int64(c.redialMin)},
		{"RequestTimeout", int64(c.requestTimeout)},
		{"EventBuffer", int64(c.eventBuffer)},
	} {
		if limit.value <= 0 {
			return &InputError{Field: limit.name, Problem: "is not above 0", Fix: "leave the option out for the default"}
		}
	}
	if c.redialMax < c.redialMin {
		return &InputError{Field: "Redial", Problem: "has a longest pause below its shortest", Fix: "pass the shorter pause first"}
	}
	return nil
}

// defaultOwner returns "user@host:pid".
func defaultOwner() string {
	name, host := "unknown", "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	if h, err := os.Hostname(); err == nil {
		host = h
	}
	return fmt.Sprintf("%s@%s:%d", name, host, os.Getpid())
}

// WithTTL sets the TTL of the client's sessions. Other clients wait that long, plus the time of [WithGrace], for the locks
// of a program that died. A holder survives only a shorter outage: 5 seconds for certain with the default, [DefaultTTL]. See
// also [WithEagerRenewal] and [WithTTLMax]. The service may choose another TTL, and grants at most one hour: see
// [Session.TTL].
func WithTTL(d time.Duration) Option { return func(c *config) { c.session.ttl = d } }

// WithEagerRenewal lets holds survive longer outages, at the cost of more traffic. It is for programs that need a part of
// the TTL to stop their work. The client sends a keepalive every tenth of the TTL instead of every third. While it has
// a session and no connection, it dials every 250 ms, or every sixtieth of the TTL if that is longer.
func WithEagerRenewal() Option { return func(c *config) { c.eager = true } }

// WithOnConnect sets a function that the client calls with the endpoint of each new connection, including the first. The
// client reads no answer until f returns, so f must not block or wait for a call of the client.
func WithOnConnect(f func(endpoint string)) Option { return func(c *config) { c.onConnect = f } }

// WithProgram names the program, such as "billing/2.1". Operators see it after the SDK's own name and version, as the client of
// its sessions. Members keep the first 200 bytes of both.
func WithProgram(name string) Option { return func(c *config) { c.program = name } }

// WithLabels sets the labels of the client's sessions. Operators can see them, and search by the label "host". The
// default is that label alone, with the machine's name.
func WithLabels(labels map[string]string) Option {
	return func(c *config) { c.session.labels = labels }
}

// WithOwner sets the name that waiting clients and operators see as the owner of the client's locks. The
// default is "user@host:pid".
func WithOwner(owner string) Option { return func(c *config) { c.owner = owner } }

// WithLogger sets the logger for events that interest operators: failed connections, changes to another
// member, pauses of this process of more than a second, lost sessions, and lost holds that no member has reported.
//
// By default the client logs only to [slog.Default], and only a warning if [Dial] or another call waits 5 seconds for a
// connection, or waits for room at a member, or if the time of [WithExpect] cannot be stored.
func WithLogger(log *slog.Logger) Option {
	return func(c *config) {
		if log != nil {
			c.log, c.waitLog = log, log
		}
	}
}

// WithLockOptions sets options for all locks, semaphores and elections of the client. Their own options are
// applied later and take precedence. If a kind of lock does not support one of these options, its methods
// return an [*InputError]. There are two exceptions: semaphores ignore [WithDeadlock], and elections, scheduled jobs and
// Lockers ignore [WithWait].
func WithLockOptions(opts ...LockOption) Option {
	return func(c *config) { c.lockOptions = append(c.lockOptions, opts...) }
}

// WithOnWait sets [OnWait] for all locks of the client.
func WithOnWait(f func(Wait)) Option { return WithLockOptions(OnWait(f)) }

// WithOnState sets [OnState] for all locks of the client.
func WithOnState(f func(*Hold, State)) Option { return WithLockOptions(OnState(f)) }

// WithHTTPClient sets the HTTP client that dials the members, for example to configure TLS, a proxy or a
// custom dialer. Its Timeout limits only the attempts to connect. The default client uses no proxy. WithHTTPClient
// does not work with [WithCA], [WithCertificate] or unix sockets. Only the default client takes the addresses of a name
// in turn and remembers them while lookups fail, so list each member with this option.
func WithHTTPClient(h *http.Client) Option { return func(c *config) { c.http = h } }

// WithMaxPending limits the number of unanswered requests, including those that wait for locks, but not the releases of
// holds. Further requests fail with [ErrTooManyRequests], except releases. The default is [DefaultMaxPending].
func WithMaxPending(n int) Option { return func(c *config) { c.maxPending = n } }

// WithMaxUnsent limits the bytes of requests that are not sent yet. Further requests fail with
// [ErrTooManyRequests], except releases. The default is [DefaultMaxUnsent], 8 MiB.
func WithMaxUnsent(bytes int) Option { return func(c *config) { c.maxUnsent = bytes } }

// WithMaxSessions limits the number of open sessions. Further calls of OpenSession fail with
// [ErrTooManySessions]. The default is [DefaultMaxSessions].
func WithMaxSessions(n int) Option { return func(c *config) { c.maxSessions = n } }

// WithRedial sets the pauses between rounds of attempts to reach a member. They double from shortest to longest, with
// jitter. A connection that breaks within a second counts as a failed round. The defaults are [DefaultRedialMin] and
// [DefaultRedialMax].
func WithRedial(shortest, longest time.Duration) Option {
	return func(c *config) { c.redialMin, c.redialMax = shortest, longest }
}

// WithRequestTimeout sets a time limit with two effects. The default is [DefaultRequestTimeout].
//
// Requests that need no session, such as [Client.Queue] or [Fence.Check], fail with [ErrUnavailable] after this
// time. If their context has a deadline, that applies instead. Waits for other clients have no such limit, and neither
// have requests that need a session, such as [Mutex.TryLock].
//
// If the member has not answered a request for this long, the client connects again, to another member if it
// can, and repeats the request. Waits in a queue do not count. A client without a session repeats a read after 2.5
// seconds, once. It repeats the first writes of a job likewise, at each other endpoint.
func WithRequestTimeout(d time.Duration) Option { return func(c *config) { c.requestTimeout = d } }

// WithEventBuffer sets how many unread events a [Subscription] keeps. If there are more, the subscription
// ends with [ErrTooSlow]. The default is [DefaultEventBuffer].
func WithEventBuffer(n int) Option { return func(c *config) { c.eventBuffer = n } }

// WithExpiryAfterLoss makes the client leave a lost session to its expiry if one of its holds has a lock-delay. Use it if
// an Unlock does not show that the work has stopped, for example because a child process does the work.
func WithExpiryAfterLoss() Option { return func(c *config) { c.expiryAfterLoss = true } }
