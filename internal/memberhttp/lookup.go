package memberhttp

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	lookupPatience  = 100 * time.Millisecond // after which the last addresses serve
	nextServerDelay = 500 * time.Millisecond // after which the next name server is asked too
)

// A name is what a [Dialer] knows of one host. Dialer.mu guards it.
type name struct {
	addresses []string          // from the last successful lookup
	tried     map[string]uint64 // by address, the Dialer.turn of its last use
	running   *lookup           // nil: none
}

// A lookup is shared by all connections to a host, and outlasts them: a later attempt gets the result of a slow one.
type lookup struct {
	began time.Time
	done  chan struct{}
	err   error // valid after done is closed
}

// awaitsLookup is the key of a request's *atomic.Bool, which is true while its connection waits for a lookup.
type awaitsLookup struct{}

// Prepare begins a lookup of each endpoint's name, because the name server may be down when the endpoint is needed.
func (d *Dialer) Prepare(endpoints []string) {
	noWait, cancel := context.WithCancel(d.ctx)
	cancel()
	for _, endpoint := range endpoints {
		if u, err := url.Parse(endpoint); err == nil && strings.HasPrefix(u.Scheme, "http") && net.ParseIP(u.Hostname()) == nil {
			port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
			_, _, _ = d.resolve(noWait, u.Hostname(), net.JoinHostPort(u.Hostname(), port)) // a connection reports a failure
		}
	}
}

// resolve returns the addresses of host, in a slice that the caller may change.
func (d *Dialer) resolve(ctx context.Context, host, key string) (*name, []string, error) {
	d.mu.Lock()
	n := d.names[key]
	if n == nil {
		n = &name{tried: map[string]uint64{}}
		d.names[key] = n
	}
	if n.running == nil {
		n.running = &lookup{began: time.Now(), done: make(chan struct{})}
		go d.refresh(n, host) // ends with the resolver's timeouts, or with Close
	}
	l := n.running
	var impatient <-chan time.Time
	if len(n.addresses) > 0 {
		impatient = time.After(lookupPatience - time.Since(l.began))
	}
	d.mu.Unlock()

	waiting, ok := ctx.Value(awaitsLookup{}).(*atomic.Bool)
	if !ok {
		waiting = new(atomic.Bool)
	}
	waiting.Store(impatient == nil)
	select {
	case <-l.done:
	case <-impatient:
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	waiting.Store(false)

	d.mu.Lock()
	defer d.mu.Unlock()
	if len(n.addresses) == 0 {
		return nil, nil, l.err
	}
	return n, slices.Clone(n.addresses), nil
}

// refresh runs the lookup n.running.
func (d *Dialer) refresh(n *name, host string) {
	addresses, err := d.lookUp(d.ctx, host)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		n.addresses = addresses
		maps.DeleteFunc(n.tried, func(ip string, _ uint64) bool { return !slices.Contains(addresses, ip) })
	}
	n.running.err = err
	close(n.running.done)
	n.running = nil
}

// lookUpHost asks the system's resolver. That waits 5 seconds for a name server that is down, which is all the time
// that a command has. So lookUpHost soon asks the other configured servers too, and accepts addresses from either.
func lookUpHost(ctx context.Context, host string) ([]string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	fromOthers := make(chan []string, 1)
	others := time.AfterFunc(nextServerDelay, func() {
		if addresses, err := withoutFirstServer().LookupHost(ctx, host); err == nil {
			fromOthers <- addresses
			cancel()
		}
	})
	defer others.Stop()
	found, err := net.DefaultResolver.LookupIPAddr(ctx, host) // unlike LookupHost, it returns as soon as ctx ends
	if err != nil && len(fromOthers) > 0 {
		return <-fromOthers, nil
	}
	addresses := make([]string, len(found))
	for i, ip := range found {
		addresses[i] = ip.String()
	}
	return addresses, err
}

var errServerSkipped = errors.New("the name server is skipped")

// withoutFirstServer returns a resolver for one lookup, which skips the name server that it would ask first.
func withoutFirstServer() *net.Resolver {
	var once sync.Once
	var first string
	dial := net.DefaultResolver.Dial // the program may have its own
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, server string) (net.Conn, error) {
		once.Do(func() { first = server })
		if server == first {
			return nil, errServerSkipped
		}
		return dial(ctx, network, server)
	}}
}
