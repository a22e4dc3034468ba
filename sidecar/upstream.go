package sidecar

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// An upstream sends requests to the members, and retries them; see exchange. It keeps no state of the application or its
// holds. Its methods may run concurrently.
type upstream struct {
	// limits are those of the sidecar. The upstream uses RetryTimeout.
	limits Limits

	// client is the SDK client, whose stream carries the requests. It is nil until a member has answered.
	client atomic.Pointer[sdk.Client]

	// connected is closed when client is set.
	connected chan struct{}

	// failure is the last error of noteFailure. It is nil while the client has a stream.
	failure atomic.Pointer[error]

	// maxLockDelay is the last limit of noteHandshake, in nanoseconds.
	maxLockDelay atomic.Int64
}

func newUpstream(cfg Config) *upstream {
	return &upstream{limits: cfg.Limits, connected: make(chan struct{})}
}

// setClient records the SDK client after its first connection.
func (u *upstream) setClient(c *sdk.Client) {
	u.client.Store(c)
	u.failure.Store(nil) // Dial may have asked further endpoints
	close(u.connected)
}

// waitForClient waits until a member has answered or ctx ends, and returns the client.
func (u *upstream) waitForClient(ctx context.Context) (*sdk.Client, error) {
	select {
	case <-u.connected:
		return u.client.Load(), nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// awaitClient is waitForClient for up to --retry-timeout.
func (u *upstream) awaitClient(ctx context.Context) (*sdk.Client, error) {
	if c := u.client.Load(); c != nil {
		return c, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, u.limits.RetryTimeout, errNoMember)
	defer cancel()
	return u.waitForClient(ctx)
}

// noteFailure records why the SDK client cannot connect.
func (u *upstream) noteFailure(err error) { u.failure.Store(&err) }

// noteHandshake records the member's limit of lock-delays. 0 means that the member has reported none.
func (u *upstream) noteHandshake(maxLockDelay time.Duration) {
	u.maxLockDelay.Store(int64(maxLockDelay))
}

// whyUnreachable returns why the SDK client has failed to connect since its last stream, or "" if it has not.
func (u *upstream) whyUnreachable() string {
	if err := u.failure.Load(); err != nil {
		return redact.Text((*err).Error())
	}
	return ""
}

// connectedMember returns the URL of the member that the SDK client is connected to, or "" if there is none.
func (u *upstream) connectedMember() string {
	if c := u.client.Load(); c != nil {
		return c.Endpoint()
	}
	return ""
}
