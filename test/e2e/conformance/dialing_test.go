//go:build linux

package conformance

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/certtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// clusterName is a name with the addresses of all members.
const clusterName = "locks.example.com"

// A deployment has a proxy with one address for each member, all with the same port, and a name server.
type deployment struct {
	*scene
	client    client
	proxy     *proxy
	names     *nameServer
	addresses []netip.Addr // by member
	spare     []netip.Addr // two more, at which nothing listens
	port      int
}

func (s *scene) deploy(c client) *deployment {
	s.t.Helper()
	return s.deployMembers(c, s.cluster.Endpoints()...)
}

// deployMembers is like deploy, for the members with these URLs.
func (s *scene) deployMembers(c client, members ...string) *deployment {
	s.t.Helper()
	all := newLoopback(len(members) + 2)
	p := &deployment{scene: s, addresses: all[:len(members)], spare: all[len(members):]}
	p.client, p.names = s.withNameServer(c)
	var listeners []net.Listener
	for _, address := range p.addresses {
		listeners = append(listeners, p.listen(address))
	}
	p.proxy = startProxy(s.t, newTrace(s.t, c.name), members, listeners...)
	return p
}

func (p *deployment) listen(address netip.Addr) *net.TCPListener {
	p.t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: address.AsSlice(), Port: p.port})
	p.require(err)
	p.t.Cleanup(func() { _ = listener.Close() }) // the proxy may have closed it
	p.port = int(netip.MustParseAddrPort(listener.Addr().String()).Port())
	return listener
}

// dropPackets makes an address ignore attempts to connect, as a machine without power does. It fills a listener's backlog.
func (p *deployment) dropPackets(address netip.Addr) {
	p.t.Helper()
	listener := p.listen(address)
	socket, err := listener.SyscallConn()
	p.require(err)
	p.require(socket.Control(func(fd uintptr) { err = syscall.Listen(int(fd), 0) }))
	p.require(err)
	filler, err := new(net.Dialer).DialContext(p.t.Context(), "tcp", listener.Addr().String())
	p.require(err)
	p.t.Cleanup(func() { p.require(filler.Close()) })
}

// startAt starts the driver with an endpoint for each name.
func (p *deployment) startAt(names ...string) *driver {
	p.t.Helper()
	var endpoints []string
	for _, name := range names {
		endpoints = append(endpoints, fmt.Sprintf("http://%s:%d", name, p.port))
	}
	d := p.launch(p.client, p.proxy.trace, "LOCKKEEPER_ENDPOINTS="+strings.Join(endpoints, ","))
	d.proxy = p.proxy
	d.connect(longTTL).done()
	return d
}

// member returns the member at which the driver has last acquired something.
func (d *driver) member() int {
	granted := d.proxy.seen(grants)
	return granted[len(granted)-1].link.member
}

// refusedAddress checks that the attempt at a refused address leaves no timer that keeps the program alive.
func refusedAddress(s *scene, c client) {
	p := s.deploy(c)
	p.names.set(clusterName, p.spare[0], p.addresses[0])
	d := p.startAt(clusterName)
	d.roundTrip()
	d.send(command{Do: "drop"}).done()
	began := time.Now()
	d.exit()
	if took := time.Since(began); took > 4*time.Second {
		s.t.Errorf("the program has ended after %v", took)
	}
}

func severalAddresses(s *scene, c client) {
	s.run("dead and silent addresses are passed over", func(s *scene) {
		p := s.deploy(c)
		p.dropPackets(p.spare[0])
		p.names.set(clusterName, append(p.spare, p.addresses...)...)
		var first *link
		p.proxy.filter(func(k *packet) bool {
			first = cmp.Or(first, k.link)
			return k.link.member == first.member
		})
		d := p.startAt(clusterName)
		verify := d.witness()

		silent := d.member()
		d.proxy.filter(func(k *packet) bool { return k.link.member == silent })
		d.proxy.cut()
		d.roundTrip()
		verify()
		d.exit()
	})

	s.run("each connection begins at the next address", func(s *scene) {
		p := s.deploy(c)
		p.names.set(clusterName, p.addresses...)
		d := p.startAt(clusterName)
		verify := d.witness()
		used := map[int]bool{}
		s.eventually("the client has used all members", func() bool {
			used[d.member()] = true
			d.proxy.cut()
			d.roundTrip()
			return len(used) == len(p.addresses)
		})
		verify()
	})

	s.run("the client follows a name to a new address", func(s *scene) {
		p := s.deploy(c)
		p.names.set(clusterName, p.addresses[0])
		d := p.startAt(clusterName)
		verify := d.witness()
		p.names.set(clusterName, p.addresses[1])
		d.proxy.admit(func(member int) bool { return member == 1 })
		d.proxy.cut()
		d.roundTrip()
		verify()
	})
}

// balancer gives a client one endpoint, whose connections reach a silent member or a healthy one.
func balancer(s *scene, c client) {
	hello := frames(wire.Hello)
	open := func(k *packet) bool { return hello(k) && !k.link.ended.Load() }

	s.run("a third attempt begins while two continue", func(s *scene) {
		d := s.startWith(c, longTTL, s.cluster.Endpoints()[:1])
		var withheld []*packet
		d.proxy.filter(func(k *packet) bool {
			if !hello(k) {
				return false
			}
			n := len(withheld)
			if n >= 2 && open(withheld[n-1]) && open(withheld[n-2]) {
				return false
			}
			withheld = append(withheld, k)
			return true
		})
		verify := d.witness()
		s.eventually("the other attempts have ended", func() bool { return len(d.proxy.seen(open)) == 1 })
		verify()
	})

	s.run("only a few attempts are open", func(s *scene) { // a slow machine only lowers the client's rate
		const duration, burst, perSecond = 2800 * time.Millisecond, 4, 2
		d := s.startWith(c, longTTL, s.cluster.Endpoints()[:1])
		d.proxy.filter(hello)
		began := time.Now()
		d.send(lock())
		s.eventually("the client has tried", func() bool { return len(d.proxy.seen(hello)) > 0 })
		clustertest.Sleep(s.t, duration)
		n := len(d.proxy.seen(hello))
		if took := time.Since(began); float64(n) > burst+perSecond*took.Seconds() {
			s.t.Errorf("%s has begun %d attempts in %v", c.name, n, took)
		}
	})
}

func slowLookups(s *scene, c client) {
	const delay = 5500 * time.Millisecond // above each client's limit for an attempt
	p := s.deploy(c)
	p.names.set(clusterName, p.addresses...)
	p.names.answerAfter(delay)
	p.startAt(clusterName).hold(lock().within(patience())).stillHeld()
}

// failingLookups lets the name server fail, and then the client's member. Each member has a name of its own.
func failingLookups(s *scene, c client) {
	p := s.deploy(c)
	var names []string
	for i, address := range p.addresses {
		names = append(names, fmt.Sprintf("lock%d.example.com", i))
		p.names.set(names[i], address)
	}
	d := p.startAt(names...)
	verify := d.witness()
	move := func() {
		clustertest.Sleep(s.t, time.Second+settle) // no lookup is recent
		failed := d.member()
		d.proxy.admit(func(member int) bool { return member != failed })
		d.proxy.cut()
		d.roundTrip()
		verify()
	}

	for _, name := range names {
		s.eventually("the client has looked up "+name, func() bool { return p.names.wasAsked(name) })
		p.names.set(name)
	}
	move()
	p.names.answerAfter(never)
	move()
}

// finalDot uses TLS with a name that ends in a dot, which skips the search domains.
func finalDot(s *scene) {
	ca := certtest.NewCA(s.t, "members")
	cert, key := ca.Issue(s.t, "member", func(c *x509.Certificate) { c.DNSNames = []string{clusterName} })
	listening := s.tlsProxy(cert, key)

	eachClient(func(s *scene, c client) {
		c, names := s.withNameServer(c)
		start := func(name string) *driver {
			names.set(name, listening.Addr())
			endpoints := fmt.Sprintf("LOCKKEEPER_ENDPOINTS=https://%s.:%d", name, listening.Port())
			d := s.launch(c, newTrace(s.t, c.name), endpoints, "LOCKKEEPER_CA_FILE="+s.file(ca.PEM()))
			d.connect(longTTL).done()
			return d
		}
		start(clusterName).hold(lock().within(patience())).stillHeld()
		start("other.example.com").explains("certificate") // although it is valid for the address
	})(s)
}

// reverseProxy returns a handler that changes each request, and passes it to a member.
func (s *scene) reverseProxy(change func(*http.Request)) http.Handler {
	member, err := url.Parse(s.cluster.Members[0].URL())
	s.require(err)
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(member)
		change(r.Out)
	}}
}

// explains waits until a call fails with a message that has all the words.
func (d *driver) explains(words ...string) {
	d.t.Helper()
	d.eventually(fmt.Sprintf("the error of %s has the words %q", d.name, words), func() bool {
		message := d.send(lock().within(time.Second)).fails("unavailable", "other").Message
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(message, word) })
	})
}

func proxyWithoutWebSockets(s *scene, c client) {
	for name, handler := range map[string]http.Handler{
		"it refuses": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }),
		"it drops the headers": s.reverseProxy(func(r *http.Request) {
			r.Header.Del("Upgrade")
			r.Header.Del("Connection")
		}),
	} {
		s.run(name, func(s *scene) {
			server := httptest.NewServer(handler)
			s.t.Cleanup(server.Close)
			d := s.launch(c, newTrace(s.t, c.name), "LOCKKEEPER_ENDPOINTS="+server.URL)
			d.connect(longTTL).done()
			d.explains("proxy", "WebSocket")
		})
	}
}

// cutOffObserver lets an observer's member act as one without a quorum: it still answers HELLO.
func cutOffObserver(s *scene, c client) {
	d, e := s.start(c, shortTTL), election()
	k := d.send(observation(e))
	k.sees("none", reported{})
	pushes := frames(wire.Leadership)
	reports := d.proxy.seen(pushes)
	cutOff := reports[len(reports)-1].link.member
	d.proxy.filter(func(p *packet) bool {
		switch {
		case p.link.member != cutOff:
		case pushes(p):
			p.Frame = wire.Frame{Kind: wire.Leadership, ID: p.ID, Known: wire.LeaderUnknown, Revision: p.Revision}
		case answerTo(frames(wire.Touch, wire.Open, wire.Attach))(p):
			p.Frame = wire.Frame{Kind: wire.Error, ID: p.ID, Code: wire.CodeUnavailable, Message: "injected"}
		}
		return false
	})
	k.sees("known", reported{Token: s.rival(e).held(), Owner: rivalOwner})
}
