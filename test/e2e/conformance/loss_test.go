//go:build linux

package conformance

import (
	"net/http"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func forcedRelease(s *scene, c client) {
	d := s.start(c, longTTL)
	d.proxy.filter(blindKeepAlives)
	witness := d.hold(lock())
	for _, l := range []command{lock(), semaphore()} {
		k := d.hold(l)
		s.force(l, k.token)
		if e := k.lost("forced"); e.Reason != forceReason {
			s.t.Fatalf("the loss is %s, want the reason %q", e, forceReason)
		}
		d.roundTrip()
		s.awaitFree(l)

		next := d.hold(l)
		k.releaseLost() // must not release the new hold
		d.roundTrip()
		next.stillHeld()
	}
	for _, waits := range []bool{false, true} {
		forceWithGrant(d, lock(), waits)
		forceWithGrant(d, semaphore(), waits)
	}
	witness.stillHeld()

	// The end of the session ends all holds.
	second := d.hold(semaphore())
	s.request(http.MethodDelete, "/v1/sessions/"+s.queue(witness.command).holders[0].Session, nil, new(struct{}))
	witness.lost("closed")
	second.lost("closed")
	d.roundTrip()
	s.awaitFree(witness.command)
}

// forceWithGrant delivers a grant and its forced release in one message.
func forceWithGrant(d *driver, l command, waits bool) {
	granted, lost := d.proxy.trap(grants), d.proxy.trap(frames(wire.HoldLost))
	var k *call
	if waits {
		r := d.rival(l)
		k = d.send(l)
		d.await(l, 1, 1)
		r.release()
	} else {
		k = d.send(l)
	}
	grant := granted()
	d.force(l, grant.Token)
	d.proxy.deliver(grant, lost())
	if e := k.next("held", "error"); e.Event == "held" {
		d.roundTrip()
		if k.do("check").next("done", "error").Kind != "lost" {
			d.t.Fatalf("%s has missed a loss that came with the grant", d.name)
		}
		k.lost("forced")
	} else if e.Kind != "lost" {
		d.t.Fatalf("%s: got %s, want a hold or the kind lost", d.name, e)
	}
	d.awaitFree(l)
}

func silence(s *scene, c client) {
	s.run("in both directions", func(s *scene) {
		d := s.start(c, shortTTL)
		k, other := d.hold(lock()), d.hold(semaphore())
		r := s.rival(k.command)
		heal := d.proxy.silence(everything)
		r.held()
		k.do("check").fails("lost")
		k.lost("expired")
		other.lost("expired")
		heal()
		d.hold(lock())
	})

	// The members keep the session alive for as long as the client sends. Only the client's own timer can report the loss.
	s.run("towards the client", func(s *scene) {
		d := s.start(c, shortTTL)
		k := d.hold(lock())
		r := s.rival(k.command)
		heal := d.proxy.silence(func(k *packet) bool { return !k.toMember && !answerTo(frames(wire.Hello))(k) })
		k.lost("expired")
		heal()
		d.hold(lock())
		r.held()
		if closes := d.proxy.seen(frames(wire.Close)); len(closes) > 0 {
			s.t.Fatalf("%s has closed the session before the program released the lost hold: %s", c.name, closes[0])
		}
	})
}

// delayedKeepAlive delays the last answer that the client gets.
func delayedKeepAlive(s *scene, c client) {
	const ttl = 9 * time.Second
	const delay = ttl / 8 // after ttl/6, the client would look for another member
	d := s.start(c, ttl)
	k := d.hold(lock())
	answer := d.proxy.trap(answerTo(frames(wire.Touch)))()
	// Later keepalives cannot count: they get no answer.
	d.proxy.silence(everything)
	renewals := d.proxy.seen(answerTo(frames(wire.Open, wire.Attach, wire.Touch)))
	sent := renewals[len(renewals)-1].request.arrived // that of answer, unless the test was stalled

	clustertest.Sleep(s.t, time.Until(sent.Add(delay)))
	d.proxy.deliver(answer)
	clustertest.Sleep(s.t, time.Until(sent.Add(ttl)))
	k.do("check").fails("lost")
	k.lost("expired")
}

func pausedClient(s *scene, c client) {
	d := s.start(c, shortTTL)
	k := d.hold(lock())
	r := s.rival(k.command)
	check := d.send(command{Do: "check", Target: k.ID, Stop: true})
	r.held()
	s.eventually("the driver has stopped", d.stopped)
	s.require(d.process.Signal(syscall.SIGCONT))
	if check.next("done", "error").Kind != "lost" {
		s.t.Fatalf("the first check of %s after the pause has not reported the loss", c.name)
	}
	k.lost("expired")
	k.releaseLost()
	next := d.send(k.command)
	r.release()
	if next.held() <= k.token {
		s.t.Fatalf("token %d follows %d", next.token, k.token)
	}
}

func endOfClient(s *scene, c client) {
	for _, end := range []struct {
		name string
		ttl  time.Duration
		do   func(*driver)
	}{
		{"killed", shortTTL, (*driver).kill},
		{"closed", longTTL, func(d *driver) { d.send(command{Do: "close"}).done() }},
	} {
		s.run(end.name, func(s *scene) {
			d := s.start(c, end.ttl)
			holds := []*call{d.hold(lock()), d.hold(semaphore()), d.hold(election())}
			l := lock()
			s.rival(l)
			waiter := d.send(l)
			s.await(l, 1, 1)
			end.do(d)
			for _, k := range holds {
				s.awaitFree(k.command)
			}
			s.await(l, 1, 0)
			if end.name == "closed" {
				waiter.next("error")
			}
		})
	}
}

func deposedLeader(s *scene, c client) {
	d := s.start(c, longTTL)
	e := election()
	k := d.hold(e)
	first := k.token
	var state struct{ Leader contender }
	s.request(http.MethodGet, "/v1/elections/"+e.Name+"?consistency=linearizable", nil, &state)
	if state.Leader.Token != first || state.Leader.Value != e.Value {
		s.t.Fatalf("the leader is %+v, want token %d and value %q", state.Leader, first, e.Value)
	}

	s.force(e, first)
	k.lost("forced")
	clustertest.Sleep(s.t, settle)
	if q := s.queue(e); len(q.holders)+len(q.waiters) > 0 {
		s.t.Fatalf("%s campaigns while its work still runs: %+v", c.name, q)
	}

	r := s.rival(e)
	k.release()
	s.await(e, 1, 1)
	k.quiet()
	r.release()
	if k.held() <= first {
		s.t.Fatalf("token %d follows %d", k.token, first)
	}
	k.stillHeld()
	k.release()
	k.done()
	s.awaitFree(e)
}
