package sidecar

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/lockkeeper/lockkeeper/sdk"
)

// An upstream sends requests to the members, and retries them; see exchange. It keeps no state of the application or its
// holds. Its methods may run concurrently.
type upstream struct {
	// configured has the URLs of Config.Endpoints.
	configured []string

	// limits are those of the sidecar. The upstream uses RetryTimeout and MaxResponseBytes.
	limits Limits

	// requestClient sends the requests.
	requestClient *http.Client

	// lookupClient sends the lookups of waiters, which need connections of their own; see waiterlookup.go.
	lookupClient *http.Client

	// lookupSlots has one value for each open lookup.
	lookupSlots chan struct{}

	// running ends when stop is called, which ends the open lookups.
	running context.Context
	stop    context.CancelFunc

	// client is the SDK client, whose stream shows which member works. It is nil until a member has answered.
	client atomic.Pointer[sdk.Client]

	// connected is closed when client is set.
	connected chan struct{}

	// siblings has the findings that the waiting requests for one name share.
	siblings siblingWaits

	// slowAnswer is how long members have recently taken to answer; see noteAnswerTime.
	slowAnswer atomic.Int64

	// mu guards reconnected.
	mu sync.Mutex

	// reconnected is closed when the SDK client has a new stream. It is nil before the first.
	reconnected chan struct{}
}

func newUpstream(cfg Config, requestClient, lookupClient *http.Client) *upstream {
	u := &upstream{
		configured: cfg.Endpoints, limits: cfg.Limits, requestClient: requestClient, lookupClient: lookupClient,
		lookupSlots: make(chan struct{}, maxAllLookups), connected: make(chan struct{}),
	}
	u.running, u.stop = context.WithCancel(context.Background())
	return u
}

// close ends the open lookups, and closes the idle connections.
func (u *upstream) close() {
	u.stop()
	u.requestClient.CloseIdleConnections()
	u.lookupClient.CloseIdleConnections()
}

// setClient records the SDK client after its first connection.
func (u *upstream) setClient(c *sdk.Client) {
	u.client.Store(c)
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

// awaitConnection waits until the SDK client is connected, for up to --retry-timeout. That connection determines the
// cluster that the members must belong to.
func (u *upstream) awaitConnection(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, u.limits.RetryTimeout, errNoMember)
	defer cancel()
	_, err := u.waitForClient(ctx)
	return err
}

// connectedMember returns the URL of the member that the SDK client is connected to, or "" if there is none.
func (u *upstream) connectedMember() string {
	if c := u.client.Load(); c != nil {
		return c.Endpoint()
	}
	return ""
}

// endpoints returns the URLs of all members. The list begins with connected, a result of connectedMember, unless that is empty.
func (u *upstream) endpoints(connected string) []string {
	list := make([]string, 0, len(u.configured)+1)
	if connected != "" {
		list = append(list, connected)
	}
	for _, e := range u.configured {
		if len(list) == 0 || e != list[0] {
			list = append(list, e)
		}
	}
	return list
}

// onConnect is called for each new stream of the SDK client.
func (u *upstream) onConnect(string) {
	u.requestClient.CloseIdleConnections() // they may lead to the member that has failed
	u.lookupClient.CloseIdleConnections()
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.reconnected != nil {
		close(u.reconnected)
	}
	u.reconnected = make(chan struct{})
}

// nextStream returns a channel that is closed when the SDK client has replaced its stream.
func (u *upstream) nextStream() <-chan struct{} {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.reconnected
}
