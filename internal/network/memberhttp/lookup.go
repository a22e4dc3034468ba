package memberhttp

import (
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
	answered  chan struct{}     // closed and replaced after each successful lookup
	tried     map[target]uint64 // the Dialer.turn of the last use
	running   *lookup           // nil: none
}

// A target is a port at one address of a name. Each port takes its own turns through the addresses.
type target struct{ ip, port string }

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
			_, _ = d.resolve(noWait, u.Hostname()) // a connection reports a failure
		}
	}
}

// resolve looks up host, and returns its name once that has addresses. The lookup may still run then.
func (d *Dialer) resolve(ctx context.Context, host string) (*name, error) {
	d.mu.Lock()
	n := d.names[host]
	if n == nil {
		n = &name{answered: make(chan struct{}), tried: map[target]uint64{}}
		d.names[host] = n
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
		return nil, ctx.Err()
	}
	waiting.Store(false)

	d.mu.Lock()
	defer d.mu.Unlock()
	if len(n.addresses) == 0 {
		return nil, l.err
	}
	return n, nil
}

// refresh runs the lookup n.running. Even "no such host" keeps the last addresses: a name server that has just restarted,
// or that lists only ready pods, says that of members that run.
func (d *Dialer) refresh(n *name, host string) {
	addresses, err := d.lookUp(d.ctx, host)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		n.addresses = addresses
		maps.DeleteFunc(n.tried, func(t target, _ uint64) bool { return !slices.Contains(addresses, t.ip) })
		close(n.answered)
		n.answered = make(chan struct{})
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
