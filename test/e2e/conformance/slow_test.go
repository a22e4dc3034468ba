//go:build linux

package conformance

import (
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// The cases for "Leaving a slow member" in decision 41 of docs/adr.

const (
	slowTTL     = 12 * time.Second
	slowTimeout = slowTTL / 6
)

// awaitSearch waits until the client dials because the request has no answer. The request's stream must stay open.
func (d *driver) awaitSearch(request *packet) {
	d.t.Helper()
	d.proxy.await(d.scene, "the client looks for another member", func(k *packet) bool {
		return k.Kind == wire.Hello && k.arrived.After(request.arrived)
	})
	clustertest.Sleep(d.t, settle)
	if request.link.ended.Load() {
		d.t.Fatalf("%s has closed its stream before another one has answered HELLO", d.name)
	}
}

// ignoreAttaches breaks the connection, and withholds n attaches. It returns how long the client has stayed with each.
// The times count from the answers to HELLO, so a slow machine cannot shorten them.
func (d *driver) ignoreAttaches(n int) (stays []time.Duration) {
	d.t.Helper()
	attaches, seen := make(chan *packet, n+1), 0
	defer d.proxy.filter(func(k *packet) bool {
		if k.Kind != wire.Attach || seen > n {
			return false
		}
		seen++
		attaches <- k
		return seen <= n
	})()
	d.proxy.cut()
	attach := receive(d.t, attaches, "the client attaches its session")
	for range n {
		hello := d.proxy.seen(answerTo(func(k *packet) bool { return k.Kind == wire.Hello && k.link == attach.link }))[0]
		attach = receive(d.t, attaches, "the client leaves the member")
		stays = append(stays, attach.arrived.Sub(hello.arrived))
	}
	return stays
}

func lateAnswer(s *scene, c client) {
	d := s.start(c, slowTTL)
	k := d.hold(lock())
	held := time.Now()
	d.proxy.filter(frames(wire.Hello))
	answer := d.proxy.trap(answerTo(frames(wire.Touch)))()
	d.awaitSearch(answer.request)
	d.proxy.filter(frames(wire.Touch)) // so only the late answer can renew the session
	d.proxy.deliver(answer)
	d.roundTrip()
	clustertest.Sleep(s.t, time.Until(held.Add(slowTTL)))
	k.stillHeld()
}

// replacedStream has one endpoint, which may stand for several members.
func replacedStream(s *scene, c client) {
	d := s.startWith(c, 2*slowTTL, s.cluster.Endpoints()[:1])
	verify := d.witness()
	trapped := d.proxy.trap(frames(wire.Attach))
	d.proxy.cut()
	first := trapped()
	stop := d.proxy.withhold(frames(wire.Hello))
	d.awaitSearch(first)

	trapped = d.proxy.trap(frames(wire.Attach))
	for _, hello := range stop() {
		d.proxy.deliver(hello)
	}
	second := trapped()
	stop = d.proxy.withhold(frames(wire.Attach))
	s.eventually("the old stream has ended, although no attach has an answer", first.link.ended.Load)
	for _, attach := range append(stop(), second) {
		d.proxy.deliver(attach)
	}
	d.roundTrip()
	verify()
}

func doubledTimeout(s *scene, c client) {
	d := s.start(c, slowTTL)
	d.hold(lock())
	if stays := d.ignoreAttaches(2); stays[1] < 2*slowTimeout-pollInterval { // timers are not exact
		s.t.Errorf("%s has left its members after %v; want %v and twice that", c.name, stays, slowTimeout)
	}
}

func resetTimeout(s *scene, c client) {
	d := s.start(c, slowTTL)
	verify := d.witness()
	if stays := d.ignoreAttaches(3); stays[2] > 3*slowTimeout {
		s.t.Errorf("%s has left its members after %v; want the timeout to double only once", c.name, stays)
	}
	d.proxy.deliver(d.proxy.trap(answerTo(frames(wire.Touch)))())
	d.roundTrip()
	if stays := d.ignoreAttaches(1); stays[0] > slowTimeout*3/2 {
		s.t.Errorf("%s has left its member after %v; want %v after a timely keepalive", c.name, stays[0], slowTimeout)
	}
	d.roundTrip()
	verify()
}

// lateOpen delivers the answer to OPEN when the session's TTL has passed.
func lateOpen(s *scene, c client) {
	d := s.start(c, shortTTL)
	trapped := d.proxy.trap(answerTo(frames(wire.Open)))
	k := d.send(lock())
	answer := trapped()
	d.proxy.admit(func(int) bool { return false })
	clustertest.Sleep(s.t, shortTTL)
	d.proxy.deliver(answer)
	d.proxy.admit(nil)
	k.held()
	k.stillHeld()
}
