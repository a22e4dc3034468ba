//go:build linux

package conformance

import (
	"cmp"
	"net/http"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func forcedWhileDisconnected(s *scene, c client) {
	d := s.start(c, longTTL)
	d.proxy.filter(blindKeepAlives)
	kept := []*call{d.hold(lock()), d.hold(semaphore()), d.hold(election()), d.hold(several())}
	for _, listed := range []bool{true, false} {
		if !listed {
			d.proxy.filter(cutAttachLists)
		}
		forced := []*call{d.hold(lock()), d.hold(semaphore()), d.hold(election()), d.hold(several())}
		reconnect := d.proxy.disconnect()
		for _, k := range forced {
			s.force(k.command, k.token)
			s.rival(k.command).held() // the name has a holder, but another one
		}
		reconnect()
		for _, k := range forced {
			k.lost("unknown", "forced")
		}
		d.roundTrip()
		for _, k := range kept {
			k.stillHeld()
		}
	}

	reconnect := d.proxy.disconnect()
	s.request(http.MethodDelete, "/v1/sessions/"+s.queue(kept[0].command).holders[0].Session, nil, new(struct{}))
	reconnect()
	for _, k := range kept {
		k.lost("closed", "unknown")
	}
}

func waiterReconnects(s *scene, c client) {
	d := s.start(c, longTTL)
	d.proxy.filter(func(k *packet) bool { // on a loaded machine, the client may be away for longer than withdrawAfter
		k.Transient = false
		return false
	})
	for _, grantedMeanwhile := range []bool{false, true} {
		shared := lock()
		shared.Shared = true
		for _, l := range []command{lock(), shared, semaphore()} {
			holder := s.rival(l)
			k := d.send(l)
			s.await(l, 1, 1)
			next := s.rival(l)
			reconnect := d.proxy.disconnect()
			clustertest.Sleep(s.t, settle) // the member notices the break
			if !grantedMeanwhile {
				reconnect()
				d.roundTrip()
			}
			holder.release()
			s.eventually("there is a new holder", func() bool { return len(s.queue(l).holders) == 1 })
			if q := s.queue(l); q.holders[0].Session == next.Session {
				s.t.Fatalf("%s has lost its place in the queue of %s: %+v", c.name, l.Name, q)
			}
			reconnect()
			k.held()
			k.stillHeld()
			k.release()
			next.held()
			s.await(l, 1, 0)
		}
	}

	// A candidate has no ticket. It may lose its place, but must campaign again.
	e := election()
	leader := s.rival(e)
	k := d.send(e)
	s.await(e, 1, 1)
	reconnect := d.proxy.disconnect()
	s.await(e, 1, 0)
	granted := d.proxy.trap(grants)
	reconnect()
	s.await(e, 1, 1)
	leader.release()

	// It also campaigns again if it has missed both a grant and its loss.
	missed := granted().Token
	reconnect = d.proxy.disconnect()
	s.force(e, missed)
	reconnect()
	if k.held() <= missed {
		s.t.Fatalf("token %d follows %d", k.token, missed)
	}
	k.stillHeld()
}

// droppedFrames loses a request or its answer in several ways.
func droppedFrames(s *scene, c client) {
	refuse := func(code string) func(*proxy, *packet) {
		return func(p *proxy, k *packet) { p.refuse(k, code) }
	}
	cut := func(p *proxy, _ *packet) { p.cut() }
	request := func(f filter) filter { return f }
	for _, fault := range []struct {
		name   string
		frame  func(request filter) filter
		inject func(*proxy, *packet)
	}{
		{"the request is lost", request, cut},
		{"the answer is lost", answerTo, cut},
		{"uncertain", answerTo, refuse(wire.CodeUncertain)},
		{"unavailable", request, refuse(wire.CodeUnavailable)},
		{"too many requests", request, refuse(wire.CodeTooManyRequests)},
	} {
		s.run(fault.name, func(s *scene) {
			d := s.start(c, longTTL)
			during := func(request filter, send func() *call) *call {
				s.t.Helper()
				trapped := d.proxy.trap(fault.frame(request))
				k := send()
				fault.inject(d.proxy, trapped())
				return k
			}
			witness := during(frames(wire.Open), func() *call { return d.send(lock()) })
			witness.held()
			for _, l := range []command{lock(), semaphore(), lock().within(0), election(), several()} {
				k := during(acquires(l), func() *call { return d.send(l) })
				k.held()
				k.stillHeld()
				s.await(l, 1, 0)
				next := s.rival(l)
				ofThisHold := func(x *packet) bool { return releasesOf(l)(x) || x.Kind == wire.Leave }
				during(ofThisHold, func() *call { return k.do("release") }).done()
				if l.Do == "lead" {
					k.done()
				}
				next.held()
				d.roundTrip()
				s.await(l, 1, 0)
				k.quiet()
			}
			witness.stillHeld()
		})
	}
}

// lateRequests lets the member execute a request of an old connection after those of the new one.
func lateRequests(s *scene, c client) {
	d := s.start(c, longTTL)
	p := d.proxy
	verify := d.witness()
	deliverLate := func(request *packet) {
		s.t.Helper()
		answer := p.trap(answerTo(func(k *packet) bool { return k == request }))
		p.deliver(request)
		answer()
	}

	for _, l := range []command{lock(), semaphore()} {
		trapped := p.trap(acquires(l))
		k := d.send(l)
		late := trapped()
		p.abandon(late.link)
		k.held()
		k.release()
		s.awaitFree(l)
		deliverLate(late)
		if q := s.queue(l); len(q.holders)+len(q.waiters) > 0 {
			s.t.Fatalf("the late request has left %+v", q)
		}
	}

	p.filter(blindKeepAlives)
	k, forced := d.hold(lock()), d.hold(lock())
	trapped := p.trap(frames(wire.Attach))
	p.cut()
	late := trapped()
	p.abandon(late.link)
	d.roundTrip()
	deliverLate(late)
	s.force(forced.command, forced.token) // the client sends no request, so only DETACHED makes it attach again
	forced.lost("forced", "unknown")
	d.roundTrip()
	k.stillHeld()
	s.force(k.command, k.token) // the client must get the session's pushes again
	k.lost("forced", "unknown")
	verify()
}

func otherCluster(s *scene) {
	const own, foreign = 0, 1
	other := clustertest.Start(s.t, 1, clustertest.Options{})
	eachClient(func(s *scene, c client) {
		d := s.startWith(c, longTTL, []string{own: s.cluster.Members[0].URL(), foreign: other.Members[0].URL()})
		d.proxy.admit(func(member int) bool { return member == own })
		verify := d.witness()

		d.proxy.admit(func(member int) bool { return member == foreign })
		d.proxy.cut()
		k := d.send(lock())
		toForeign := func(k *packet) bool { return k.toMember && k.link.member == foreign }
		s.eventually("the client has tried the other cluster twice", func() bool { return len(d.proxy.seen(toForeign)) >= 2 })
		s.eventually("the client has logged the reason", func() bool { return d.trace.logged("cluster") })
		for _, request := range d.proxy.seen(toForeign) {
			if request.Kind != wire.Hello {
				s.t.Fatalf("%s has sent a request to another cluster: %s", c.name, request)
			}
		}

		d.proxy.admit(nil)
		k.held()
		k.stillHeld()
		verify()
	})(s)
}

// silentMembers lets members accept a connection, and not answer.
func silentMembers(s *scene, c client) {
	s.run("calls with a short timeout reach another member", func(s *scene) {
		d := s.start(c, longTTL)
		var first *link
		d.proxy.filter(func(k *packet) bool {
			first = cmp.Or(first, k.link)
			return k.link.member == first.member
		})
		s.eventually("a call succeeds", func() bool {
			return d.send(lock().within(time.Second)).next("held", "error").Event == "held"
		})
	})

	s.run("a client leaves a member that does not answer its ATTACH", func(s *scene) {
		d := s.start(c, longTTL)
		k := d.hold(lock())
		trapped := d.proxy.trap(frames(wire.Attach))
		d.proxy.cut()
		first := trapped().link
		s.eventually("the client has left", first.ended.Load)
		if sent := d.proxy.seen(func(k *packet) bool { return k.link == first && k.Kind == wire.Touch }); len(sent) > 1 {
			s.t.Errorf("%s has stayed for %d keepalives", c.name, len(sent))
		}
		d.roundTrip()
		k.stillHeld()
	})

	s.run("a slow attempt continues beside the next ones", func(s *scene) {
		d := s.start(c, longTTL)
		hello := frames(wire.Hello)
		d.proxy.filter(hello)
		k := d.send(lock())
		s.eventually("the client uses the oldest of three attempts", func() bool {
			open := d.proxy.seen(func(k *packet) bool { return hello(k) && !k.link.ended.Load() })
			if len(open) < len(d.proxy.endpoints) {
				return false
			}
			oldest := open[0]
			used := func() bool {
				return len(d.proxy.seen(func(k *packet) bool { return k.link == oldest.link && k.Kind == wire.Open })) > 0
			}
			d.proxy.deliver(oldest)
			s.eventually("the attempt has ended", func() bool { return used() || oldest.link.ended.Load() })
			return used() // on a loaded machine, the attempt can time out first
		})
		k.held()
	})
}
