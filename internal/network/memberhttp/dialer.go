package memberhttp

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	nextAddressDelay = 300 * time.Millisecond // after which a connection is also tried at the name's next address
	keepAlivePeriod  = 15 * time.Second       // of TCP
)

// NearDelay is the time between the attempts of a client that looks for a near member. The first attempt usually wins among
// members at the same distance, so clients that begin at a random one spread evenly.
const NearDelay = time.Millisecond

// A Dialer connects to hosts that may stand for several members. Each connection begins at the address that was tried
// longest ago, so a member that accepts connections and then fails does not get the next one too. The last addresses of
// a name serve while its lookups fail or hang, and the addresses of a late answer join the running attempts. The methods are
// safe for concurrent use.
type Dialer struct {
	lookUp  func(ctx context.Context, host string) ([]string, error)             // replaced in tests
	connect func(ctx context.Context, network, address string) (net.Conn, error) // replaced in tests
	ctx     context.Context                                                      // of the lookups; Close ends it
	cancel  context.CancelFunc

	mu    sync.Mutex
	names map[string]*name // by host
	turn  uint64           // number of addresses tried so far
	near  map[string]bool  // the addresses (host:port) dialled since PreferNear(true); nil: the preference is off
}

// NewDialer returns a dialer that uses the system's resolver.
func NewDialer() *Dialer {
	ctx, cancel := context.WithCancel(context.Background())
	return &Dialer{
		lookUp: lookUpHost, connect: (&net.Dialer{KeepAlive: keepAlivePeriod}).DialContext,
		ctx: ctx, cancel: cancel, names: map[string]*name{},
	}
}

// Close cancels the running lookups. Connections stay open.
func (d *Dialer) Close() { d.cancel() }

// PreferNear turns the preference for a near member on or off. While it is on, the first connection to each host and port
// tries all addresses of the name almost at once, in random order. Further connections do not, because the nearest member
// may be the one that has failed to answer.
func (d *Dialer) PreferNear(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.near = nil
	if on {
		d.near = map[string]bool{}
	}
}

// takeNear reports whether a new connection to address prefers a near member, and counts that connection.
func (d *Dialer) takeNear(address string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.near == nil || d.near[address] {
		return false
	}
	d.near[address] = true
	return true
}

// DialContext is for [net/http.Transport]. If no address accepts the connection, it returns the first error. It
// then waits for no late answer, because callers act on a refusal at once, also while the name server is down.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if _, notIP := netip.ParseAddr(host); network != "tcp" || err != nil || notIP == nil {
		return d.connect(ctx, network, address)
	}
	if ip, ok := ctx.Value(onlyAddress{host}).(string); ok {
		return d.connect(ctx, network, net.JoinHostPort(ip, port))
	}
	near := d.takeNear(address)
	n, err := d.resolve(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	known, answered := d.newAddresses(n, nil)
	untried := slices.Clone(known)
	delay := nextAddressDelay
	if near {
		delay = NearDelay
		rand.Shuffle(len(untried), func(i, j int) { untried[i], untried[j] = untried[j], untried[i] })
	}
	type result struct {
		ip   string
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result)
	var won net.Conn
	var next <-chan time.Time // nil: the next address is due
	for open := 0; ; {
		if next == nil && len(untried) > 0 && ctx.Err() == nil {
			var ip string
			ip, untried = d.takeAddress(n, port, untried)
			open++
			go func() {
				conn, err := d.connect(ctx, network, net.JoinHostPort(ip, port))
				results <- result{ip, conn, err}
			}()
			next = time.After(delay)
		}
		if open == 0 && won != nil {
			return won, nil
		} else if open == 0 {
			return nil, cmp.Or[error](err, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()})
		}
		select {
		case <-next:
			next = nil
		case <-answered:
			var late []string
			late, answered = d.newAddresses(n, known)
			if len(late) > 0 {
				known, untried, next = append(known, late...), append(late, untried...), nil
			}
		case r := <-results:
			open--
			next = nil
			switch {
			case r.err != nil:
				err = cmp.Or(err, r.err)
			case won == nil:
				won = r.conn
				d.takeAddress(n, port, []string{r.ip}) // the next connection tries it last, even after addresses that have lost
				cancel()
			default:
				_ = r.conn.Close()
			}
		}
	}
}

// newAddresses returns the addresses of n that are not in known, and a channel that is closed when there may be more.
func (d *Dialer) newAddresses(n *name, known []string) (addresses []string, answered <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(n.addresses), func(ip string) bool { return slices.Contains(known, ip) }), n.answered
}

// takeAddress removes the address from untried that was tried longest ago. A position in the list would not do: name
// servers may change the order with each answer.
func (d *Dialer) takeAddress(n *name, port string, untried []string) (ip string, rest []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	ip = slices.MinFunc(untried, func(a, b string) int { return cmp.Compare(n.tried[target{a, port}], n.tried[target{b, port}]) })
	d.turn++
	n.tried[target{ip, port}] = d.turn
	return ip, slices.DeleteFunc(untried, func(other string) bool { return other == ip })
}
