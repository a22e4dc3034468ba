//go:build linux

package holds

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// lagTime is enough for a few requests at other members. It neither starts an election nor makes a client leave.
const lagTime = 300 * time.Millisecond

// peerLinks relays the members' Raft connections, and can keep the log from one member. That member still serves its clients.
type peerLinks struct {
	addresses []string // that the members advertise
	turn      sync.Mutex
	lagging   atomic.Pointer[lag]
}

type lag struct {
	address string
	until   time.Time
}

// relay returns the address at which the other members reach the next member, which listens at target.
func (p *peerLinks) relay(t *testing.T, target string) string {
	relay := relaytest.StartFunc(t, func(ctx context.Context) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", target)
		return &peerConn{Conn: conn, links: p}, err
	})
	p.addresses = append(p.addresses, relay.Address)
	return relay.Address
}

// A peerConn leads to a member. Another member has dialed it, and gets Raft's messages in the response to its request.
type peerConn struct {
	net.Conn
	links   *peerLinks
	request atomic.Pointer[[]byte] // its headers name the member that has dialed
}

func (c *peerConn) Write(data []byte) (int, error) {
	c.request.Store(new(slices.Clone(data)))
	return c.Conn.Write(data)
}

func (c *peerConn) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	l, request := c.links.lagging.Load(), c.request.Load()
	if l != nil && request != nil && bytes.Contains(*request, []byte("X-Peerurls: http://"+l.address+"\r\n")) {
		time.Sleep(time.Until(l.until))
	}
	return n, err
}

// beginLag brings a member up to date, and then keeps the log from it for lagTime, unless it leads. Only one member lags at a
// time, so that the others commit.
func (s *sequence) beginLag(ctx context.Context, member int) {
	if leader := s.cluster.Leader(ctx); leader == nil || leader == s.cluster.Members[member] {
		return
	}
	s.peers.turn.Lock()
	_, _ = s.read(ctx, s.readers[member]) // the member may be down
	s.peers.lagging.Store(&lag{s.peers.addresses[member], time.Now().Add(lagTime)})
	time.AfterFunc(lagTime, s.peers.turn.Unlock)
	s.trace.add("        m%d lags", member+1)
}

// lagMember makes the member of the sidecar's stream lag during the next steps.
func lagMember(s *sequence) {
	member := s.proxy.current().member
	s.launch(fmt.Sprint("m", member+1), nil, time.Hour, func(ctx context.Context) error {
		s.beginLag(ctx, member)
		return nil
	})
}
