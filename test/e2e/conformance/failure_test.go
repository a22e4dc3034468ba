//go:build linux

package conformance

import (
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// refuse answers a withheld request with an error, or replaces a withheld answer.
func (p *proxy) refuse(k *packet, code string) {
	p.deliver(&packet{link: k.link, Frame: wire.Frame{Kind: wire.Error, ID: k.ID, Code: code, Message: "injected", RetryMS: 50}})
}

// failedCalls kills the member at which calls wait or have been granted. The next member answers them with errors.
func failedCalls(s *scene) {
	s = s.withOwnCluster(3, clustertest.Options{})
	first := s.cluster.Others(s.cluster.WaitLeader(s.t))[0]
	index := slices.Index(s.cluster.Members, first)
	type failure struct {
		waiter
		code    string
		trapped func() *packet
	}
	var failures []failure
	add := func(w waiter, code string) {
		id := w.driver.requestID(w.command)
		repeats := func(k *packet) bool {
			return k.toMember && k.link.member != index && k.RequestID == id && !releases(k)
		}
		failures = append(failures, failure{w, code, w.driver.proxy.trap(repeats)})
	}
	codes := []string{wire.CodeTooManyWaits, wire.CodeInternal}
	var drivers []*driver
	var witnesses []func()
	for _, c := range s.clients {
		d := s.start(c, longTTL)
		d.proxy.admit(func(member int) bool { return member == index })
		drivers, witnesses = append(drivers, d), append(witnesses, d.witness())
		d.proxy.admit(nil)
		for _, code := range codes {
			shared := lock()
			shared.Shared = true
			for _, l := range []command{lock(), shared, semaphore(), election(), several()} {
				add(d.wait(l), code)
			}
		}
	}

	// These calls begin last and together, because a client gives up a request that has no answer for long.
	var grantsWithheld []func()
	for _, d := range drivers {
		for _, code := range codes {
			for _, l := range []command{lock(), semaphore(), election(), several(), lock().within(0), semaphore().within(0), job(time.Hour)} {
				granted := d.proxy.trap(answerTo(acquires(l)))
				k := d.send(l)
				grantsWithheld = append(grantsWithheld, func() {
					granted()
					add(waiter{call: k}, code)
				})
			}
		}
	}
	for _, await := range grantsWithheld {
		await()
	}

	first.Kill(s.t)
	for _, f := range failures {
		f.driver.proxy.refuse(f.trapped(), f.code)
	}
	for _, f := range failures {
		if f.code == wire.CodeTooManyWaits && f.rival != nil { // a limit does not end a wait in progress
			f.rival.release()
			f.held()
			f.release()
		} else if e := f.fails("other", "unavailable"); e.Code != f.code {
			s.t.Errorf("%s: got %s, want the code %s for %s", f.driver.name, e, f.code, f.command)
		} else if f.rival != nil {
			s.await(f.command, 1, 0)
			f.rival.release()
		}
		s.awaitFree(f.command)
	}
	for _, verify := range witnesses {
		verify()
	}
}

// failedReleases answers the first attempt of each release with an error.
func failedReleases(s *scene, c client) {
	d := s.start(c, longTTL)
	verify := d.witness()

	// These calls have acquired nothing, and no release could succeed.
	invalid, forbidden := lock(), lock()
	invalid.Name += "//"
	d.send(invalid).fails("other")
	trapped := d.proxy.trap(acquires(forbidden))
	k := d.send(forbidden)
	d.proxy.refuse(trapped(), wire.CodeNotPermitted)
	k.fails("other")

	var names []command
	var calls []*call
	for _, code := range []string{wire.CodeInternal, wire.CodeNotPermitted} {
		for _, l := range []command{lock(), semaphore(), election(), several()} {
			trapped := d.proxy.trap(releasesOf(l))
			release := d.hold(l).do("release")
			d.proxy.refuse(trapped(), code)
			calls = append(calls, release)
			names = append(names, l)
		}

		// The client releases on its own after a failed call.
		l := lock()
		granted, trapped := d.proxy.trap(answerTo(acquires(l))), d.proxy.trap(releasesOf(l))
		k := d.send(l)
		d.proxy.refuse(granted(), wire.CodeInternal)
		k.fails("other")
		d.proxy.refuse(trapped(), code)
		names = append(names, l)
	}
	for _, l := range names {
		s.awaitFree(l)
	}
	for _, k := range calls {
		if e := k.next("done", "error"); e.Event == "error" && e.Code != wire.CodeNotPermitted {
			s.t.Errorf("%s: a release ends with %s", c.name, e)
		}
	}
	if n, m := len(d.proxy.seen(releasesOf(invalid))), len(d.proxy.seen(releasesOf(forbidden))); n > 1 || m > 0 {
		s.t.Errorf("%s has sent %d releases for an invalid name and %d for a forbidden one, want at most 1 and 0", c.name, n, m)
	}

	// The refusal of a repeated request says nothing about its first attempt.
	repeated := lock().within(0)
	granted := d.proxy.trap(answerTo(acquires(repeated)))
	k = d.send(repeated)
	granted()
	trapped = d.proxy.trap(acquires(repeated))
	d.proxy.cut()
	d.proxy.refuse(trapped(), wire.CodeNotPermitted)
	k.fails("other")
	s.awaitFree(repeated)
	verify()

	// The client's close either frees the locks, or reports that it has failed.
	k = d.hold(lock())
	trapped = d.proxy.trap(frames(wire.Close))
	closing := d.send(command{Do: "close"})
	d.proxy.refuse(trapped(), wire.CodeInternal)
	if closing.next("done", "error").Event == "done" {
		s.awaitFree(k.command)
	}
}

// briefStreams ends each stream or session right after its start. A slow machine only lowers the client's rate.
func briefStreams(s *scene, c client) {
	const duration, burst, perSecond = 2 * time.Second, 70, 10
	for _, fault := range []struct {
		name    string
		outcome []string // of the call
		inject  filter
	}{
		{"the stream breaks", []string{"held"}, func(k *packet) bool {
			if !k.toMember || k.Kind == wire.Hello {
				return false
			}
			_ = k.link.client.CloseNow() // it may be closed already
			return true
		}},
		{"the session ends", []string{"held", "error"}, func(k *packet) bool {
			if answerTo(frames(wire.Open))(k) {
				k.Frame = wire.Frame{Kind: wire.Error, ID: k.ID, Code: wire.CodeSessionLost, Cause: "closed", Message: "injected"}
			}
			return false
		}},
	} {
		d := s.start(c, longTTL)
		remove := d.proxy.filter(fault.inject)
		began := time.Now()
		k := d.send(lock())
		s.eventually("the client has tried", func() bool { return len(d.proxy.seen(frames(wire.Open))) > 0 })
		clustertest.Sleep(s.t, duration)
		n := len(d.proxy.seen(frames(wire.Hello, wire.Open)))
		if took := time.Since(began); float64(n) > burst+perSecond*took.Seconds() {
			s.t.Errorf("%s: %s has begun %d streams and sessions in %v", fault.name, c.name, n, took)
		}
		remove()
		k.next(fault.outcome...)
	}
}
