//go:build linux

package conformance

import (
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/frametest"
)

// A proxy passes the streams of one driver to the members, frame by frame. It has an endpoint for each member.
type proxy struct {
	t         *testing.T
	trace     *trace
	endpoints []string

	mu      sync.Mutex
	admits  func(member int) bool // nil: all
	links   []*link
	filters []*filter
	packets []*packet              // all that have arrived, also those that a filter has withheld
	write   func(*link, []*packet) // writes to the client; nil: in one plain message
}

// A link is a client's connection to the proxy, with the proxy's connection to a member.
type link struct {
	number, member int
	stream         *frametest.Stream
	client         *websocket.Conn
	requests       map[uint64]*packet // the latest with each id
	lingers        bool               // the member does not learn that the client's connection has ended
	ended          atomic.Bool        // the client's connection has ended
}

// A packet is a frame on its way.
type packet struct {
	wire.Frame
	link     *link
	toMember bool
	request  *packet // of an answer or a WAITING; otherwise nil
	arrived  time.Time
}

// A filter sees each packet, with the proxy locked. It may change the packet, or withhold it.
type filter func(*packet) (withhold bool)

// startProxy uses the listeners for the first members, and new ones for the others.
func startProxy(t *testing.T, trace *trace, members []string, listeners ...net.Listener) *proxy {
	p := &proxy{t: t, trace: trace}
	streams := frametest.Start(t, frametest.Config{Members: members, Listeners: listeners, Admit: p.isAdmitted, Serve: p.serve})
	t.Cleanup(streams.Close)
	p.endpoints = streams.Endpoints
	return p
}

func (p *proxy) isAdmitted(member int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.admits == nil || p.admits(member)
}

func (p *proxy) serve(stream *frametest.Stream, member int) {
	l := &link{member: member, stream: stream, client: stream.Client, requests: map[uint64]*packet{}}
	p.mu.Lock()
	p.links = append(p.links, l)
	l.number = len(p.links)
	p.mu.Unlock()
	if !p.isAdmitted(member) { // a disconnect during the handshake has missed this link
		return
	}
	p.trace.add("link %d   connected to endpoint %d", l.number, l.member)
	stream.Run(func(d frametest.Direction, message []wire.Frame) { p.handle(l, d, message) }, func() bool {
		l.ended.Store(true)
		p.trace.add("link %d   the client's connection has ended", l.number)
		p.mu.Lock()
		defer p.mu.Unlock()
		return l.lingers
	})
}

// handle forwards the frames of a message that pass the filters.
func (p *proxy) handle(l *link, d frametest.Direction, message []wire.Frame) {
	var passing []*packet
	for _, f := range message {
		k := &packet{Frame: f, link: l, toMember: d == frametest.ToMember, arrived: time.Now()}
		if p.passes(k) {
			passing = append(passing, k)
		}
	}
	p.forward(passing)
}

// passes records a packet and applies the filters.
func (p *proxy) passes(k *packet) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if k.toMember {
		k.link.requests[k.ID] = k
	} else if k.Kind == wire.OK || k.Kind == wire.Error || k.Kind == wire.Waiting {
		k.request = k.link.requests[k.ID]
	}
	p.packets = append(p.packets, k)
	if slices.ContainsFunc(p.filters, func(f *filter) bool { return (*f)(k) }) {
		p.trace.add("%s WITHHELD", new(*k))
		return false
	}
	p.trace.add("%s", new(*k))
	return true
}

// forward sends packets of one link and direction in one message. Packets of a broken connection are lost.
func (p *proxy) forward(packets []*packet) {
	if len(packets) == 0 {
		return
	}
	p.mu.Lock()
	write := p.write
	p.mu.Unlock()
	l, d := packets[0].link, packets[0].direction()
	if d == frametest.ToClient && write != nil {
		write(l, packets)
		return
	}
	var message []wire.Frame
	for _, k := range packets {
		message = append(message, k.Frame)
	}
	l.stream.Send(d, message)
}

// deliver sends withheld or invented packets in one message.
func (p *proxy) deliver(packets ...*packet) {
	for _, k := range packets {
		p.trace.add("%s DELIVERED", new(*k))
	}
	p.forward(packets)
}

// filter adds a filter, which applies until remove is called.
func (p *proxy) filter(f filter) (remove func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.filters = append(p.filters, &f)
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.filters = slices.DeleteFunc(p.filters, func(other *filter) bool { return other == &f })
	}
}

// withhold withholds the packets that match until stop is called, which returns them.
func (p *proxy) withhold(matches filter) (stop func() []*packet) {
	var withheld []*packet
	remove := p.filter(func(k *packet) bool {
		if !matches(k) {
			return false
		}
		withheld = append(withheld, k)
		return true
	})
	return func() []*packet {
		remove()
		return withheld
	}
}

// trap withholds the next packet that matches. The returned function waits for it.
func (p *proxy) trap(matches filter) (wait func() *packet) {
	caught, armed := make(chan *packet, 1), true
	p.filter(func(k *packet) bool {
		if !armed || !matches(k) {
			return false
		}
		armed = false
		caught <- k
		return true
	})
	return func() *packet {
		p.t.Helper()
		return receive(p.t, caught, "the proxy sees the expected frame")
	}
}

// seen returns the packets that have matched so far.
func (p *proxy) seen(matches filter) []*packet {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.packets), func(k *packet) bool { return !matches(k) })
}

// await waits until a packet has matched. It looks at each packet once, so it does not slow a busy proxy.
func (p *proxy) await(s *scene, condition string, matches filter) {
	s.t.Helper()
	checked := 0
	s.eventually(condition, func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		found := slices.ContainsFunc(p.packets[checked:], matches)
		checked = len(p.packets)
		return found
	})
}

// admit limits new connections to the endpoints for which admits returns true. nil admits all.
func (p *proxy) admit(admits func(member int) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.admits = admits
}

// cut breaks all connections.
func (p *proxy) cut() {
	p.mu.Lock()
	links := slices.Clone(p.links)
	p.mu.Unlock()
	p.trace.add("cut")
	for _, l := range links {
		_ = l.client.CloseNow() // it may be closed already
	}
}

// disconnect breaks all connections, and refuses new ones until reconnect is called.
func (p *proxy) disconnect() (reconnect func()) {
	p.admit(func(int) bool { return false })
	p.cut()
	return func() { p.admit(nil) }
}

// silence drops the packets that match until heal is called. No connection survives that, because TCP loses nothing.
func (p *proxy) silence(matches filter) (heal func()) {
	remove := p.filter(matches)
	return func() {
		reconnect := p.disconnect()
		remove()
		reconnect()
	}
}

// linger keeps the member's connection of a link, even if the client's ends.
func (p *proxy) linger(l *link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l.lingers = true
}

// abandon breaks the client's connection of a link, and keeps the member's.
func (p *proxy) abandon(l *link) {
	p.linger(l)
	_ = l.client.CloseNow() // it may be closed already
}

// Filters that select packets.

func everything(*packet) bool { return true }

func frames(kinds ...wire.Kind) filter {
	return func(k *packet) bool { return slices.Contains(kinds, k.Kind) }
}

func answerTo(request filter) filter {
	return func(k *packet) bool { return k.request != nil && k.Kind != wire.Waiting && request(k.request) }
}

// acquires matches the requests that join the queue of the command's name.
func acquires(c command) filter {
	kinds := frames(wire.Acquire, wire.Enqueue, wire.AcquirePermits, wire.EnqueuePermits, wire.Campaign, wire.AcquireAll)
	return func(k *packet) bool { return kinds(k) && k.isAbout(c) }
}

// releasesOf matches the requests that release the command's name.
func releasesOf(c command) filter {
	return func(k *packet) bool { return releases(k) && k.isAbout(c) }
}

func (k *packet) isAbout(c command) bool { return k.Name == c.Name || slices.Contains(k.Names, c.Name) }

func grants(k *packet) bool {
	return k.Kind == wire.OK && (k.State == wire.Held || answerTo(frames(wire.AcquireAll))(k))
}

var releases = frames(wire.Release, wire.ReleasePermits, wire.ReleaseAll, wire.Leave)

func (k *packet) direction() frametest.Direction {
	if k.toMember {
		return frametest.ToMember
	}
	return frametest.ToClient
}

func (k *packet) String() string {
	return fmt.Sprintf("link %d   %s %s", k.link.number, k.direction(), frametest.Describe(&k.Frame))
}
