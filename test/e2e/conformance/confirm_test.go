//go:build linux

package conformance

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// confirmTTL is for scenarios that wait for keepalives, and must not lose their session on a loaded machine.
const confirmTTL = 9 * time.Second

// confirms matches the keepalives that ask about the call's hold.
func confirms(k *call) filter {
	return func(x *packet) bool {
		return x.Kind == wire.Touch && slices.ContainsFunc(x.Holds, func(h wire.HoldID) bool { return h.Name == k.Name && h.Token == k.token })
	}
}

// awaitConfirmed waits until a keepalive has asked about each hold from now on. All must still be held then.
func (d *driver) awaitConfirmed(holds ...*call) {
	d.t.Helper()
	since := time.Now()
	for _, k := range holds {
		d.eventually("a keepalive has asked about "+k.Name, func() bool {
			answers := d.proxy.seen(answerTo(confirms(k)))
			return slices.ContainsFunc(answers, func(x *packet) bool { return x.request.arrived.After(since) })
		})
	}
	d.roundTrip()
	for _, k := range holds {
		k.stillHeld()
	}
}

// cutAttachLists empties the answers to ATTACH, as if the session had more holds than fit one answer.
func cutAttachLists(k *packet) (withhold bool) {
	if answerTo(frames(wire.Attach))(k) {
		k.Contenders, k.Names = nil, nil
	}
	return false
}

// blindKeepAlives turns each answer to a keepalive into a plain OK. Keepalives then hide no other rule that is missing.
func blindKeepAlives(k *packet) (withhold bool) {
	if answerTo(frames(wire.Touch))(k) {
		k.Frame = wire.Frame{Kind: wire.OK, ID: k.ID}
	}
	return false
}

// failedKeepAlives changes the answers to keepalives. The member keeps the session, and so reports no loss.
func failedKeepAlives(s *scene, c client) {
	d := s.start(c, shortTTL)
	k := d.hold(lock())
	remove := d.proxy.filter(func(k *packet) bool {
		if answerTo(frames(wire.Touch, wire.Attach))(k) {
			k.Frame = wire.Frame{Kind: wire.Error, ID: k.ID, Code: wire.CodeTooManyRequests, Message: "injected", RetryMS: 500}
		}
		return false
	})
	k.lost("expired")
	remove()

	k = d.hold(lock())
	requests := d.proxy.seen(acquires(k.command))
	session := requests[len(requests)-1].Session
	d.proxy.filter(func(answer *packet) bool {
		if answerTo(frames(wire.Touch))(answer) {
			answer.Lost = []wire.Lost{{Session: session, Cause: "closed"}}
		}
		return false
	})
	k.lost("closed", "expired") // on a loaded machine, the TTL can pass first
}

// missingReports drops all reports of a loss. The client must notice the losses within the limit.
func missingReports(limit time.Duration) func(*scene, client) {
	return func(s *scene, c client) {
		d := s.start(c, confirmTTL)
		d.proxy.filter(frames(wire.HoldLost, wire.SessionLost))
		witness := d.hold(lock())
		holds := []*call{d.hold(lock()), d.hold(semaphore()), d.hold(election())}
		d.awaitConfirmed(holds...) // the worst moment: the holds have just had their turn
		for _, k := range holds {
			s.force(k.command, k.token)
		}
		forced := time.Now()
		for _, k := range holds {
			k.lost("unknown")
		}
		if took := time.Since(forced); took > limit {
			s.t.Errorf("%s has noticed the losses after %v, want at most %v", c.name, took, limit)
		}
		s.eventually("the client has logged a loss", func() bool {
			return slices.ContainsFunc(holds, func(k *call) bool { return d.trace.logged(k.Name) })
		})
		witness.stillHeld()

		s.request(http.MethodDelete, "/v1/sessions/"+s.queue(witness.command).holders[0].Session, nil, new(struct{}))
		witness.lost("closed", "unknown")
	}
}

// manyHolds gives the client more holds than fit one keepalive.
func manyHolds(s *scene, c client) {
	const maxFrame, nameBytes, holdCount = 64 << 10, 1000, 24
	d := s.start(c, confirmTTL)
	d.proxy.filter(func(k *packet) bool {
		if answerTo(frames(wire.Hello))(k) {
			k.MaxFrame = maxFrame
		}
		return k.Kind == wire.HoldLost
	})
	var holds []*call
	for range holdCount {
		l := lock()
		l.Name += strings.Repeat("x", nameBytes-len(l.Name))
		holds = append(holds, d.hold(l))
	}
	for _, k := range holds {
		s.force(k.command, k.token)
	}
	for _, k := range holds {
		k.lost("unknown")
	}
	for _, k := range d.proxy.seen(frames(wire.Touch)) {
		if (len(k.Holds)-1)*nameBytes > maxFrame/4 {
			s.t.Errorf("a keepalive of %s has %d holds, whose names exceed a quarter of the largest frame", c.name, len(k.Holds))
		}
	}
}

// manyReaders puts the client's holds behind more readers than fit one answer.
func manyReaders(s *scene) {
	const readers, atOnce = 2000, 100
	read := lock()
	read.Shared = true
	crowd, err := sdk.Dial(s.t.Context(), s.cluster.Endpoints(), sdk.WithTTL(longTTL))
	s.require(err)
	defer func() { s.require(crowd.Close(s.t.Context())) }()
	var group errgroup.Group
	group.SetLimit(atOnce)
	for range readers {
		group.Go(func() error {
			_, err := crowd.RWMutex(read.Name).RLock(s.t.Context())
			return err
		})
	}
	s.require(group.Wait())

	eachClient(func(s *scene, c client) {
		d := s.start(c, 2*confirmTTL)
		d.proxy.filter(cutAttachLists)
		reader, permits := d.hold(read), d.hold(semaphore())
		verify := func() {
			s.t.Helper()
			d.roundTrip()
			reader.do("check").done() // REST, too, lists only the first readers
			reader.quiet()
			permits.stillHeld()
		}
		lookups := frames(wire.Queue, wire.Semaphore)
		for _, change := range []func(*packet){
			func(*packet) {},
			func(k *packet) {
				if answerTo(lookups)(k) {
					k.Frame = wire.Frame{Kind: wire.Error, ID: k.ID, Code: wire.CodeInternal, Message: "injected"}
				}
			},
		} {
			remove := d.proxy.filter(func(k *packet) bool { change(k); return false })
			before := len(d.proxy.seen(answerTo(lookups)))
			d.proxy.cut()
			s.eventually("the client has asked for both holds", func() bool { return len(d.proxy.seen(answerTo(lookups))) >= before+2 })
			verify()
			remove()
		}

		forced := d.hold(read)
		reconnect := d.proxy.disconnect()
		s.force(read, forced.token)
		reconnect()
		forced.lost("unknown", "forced")
		d.proxy.await(s, "a keepalive has asked about the reader", answerTo(confirms(reader)))
		verify()
	})(s)
}

// laggingMember moves the clients to a member that has missed their grants.
func laggingMember(s *scene) {
	s = s.withOwnCluster(3, clustertest.Options{})
	lagging := s.cluster.Others(s.cluster.WaitLeader(s.t))[0]
	var others []string
	for _, m := range s.cluster.Others(lagging) {
		others = append(others, m.URL())
	}
	lagging.Pause(s.t)
	holds := map[*driver][]*call{}
	for _, c := range s.clients {
		d := s.startWith(c, 2*confirmTTL, append(slices.Clone(others), lagging.URL()))
		d.proxy.admit(func(member int) bool { return member < len(others) })
		d.proxy.filter(cutAttachLists)
		holds[d] = []*call{d.hold(lock()), d.hold(semaphore()), d.hold(election())}
	}
	for d := range holds {
		d.proxy.admit(func(member int) bool { return member == len(others) })
		d.proxy.cut()
	}
	clustertest.Sleep(s.t, settle) // the new connections wait at the member
	lagging.Resume(s.t)
	for d, calls := range holds {
		d.eventually("the lagging member has confirmed the holds", func() bool {
			answers := d.proxy.seen(answerTo(confirms(calls[2])))
			return slices.ContainsFunc(answers, func(k *packet) bool { return k.link.member == len(others) })
		})
		d.roundTrip()
		for _, k := range calls {
			k.stillHeld()
		}
	}
}

// changingHolds lets keepalives ask about holds that a release, a downgrade or a hand-over changes.
func changingHolds(s *scene, c client) {
	d := s.start(c, confirmTTL)

	// Another client's downgrade grants a lock, and its hand-over grants a term with a new token.
	l, e := lock(), election()
	l.Shared = true
	var writer rival
	s.request(http.MethodPost, l.path()+"/acquire", map[string]any{"ttl": longTTL.String(), "mode": "write"}, &writer)
	leader := s.rival(e)
	reader, successor := d.send(l), d.send(e)
	s.await(l, 1, 1)
	candidate := s.await(e, 1, 1).waiters[0].Token
	s.request(http.MethodPost, l.path()+"/downgrade", map[string]any{"session": writer.Session}, new(struct{}))
	handOver := map[string]any{"session": leader.Session, "token": leader.held(), "candidate": candidate}
	s.request(http.MethodPost, "/v1/elections/"+e.Name+"/handover", handOver, new(struct{}))
	reader.held()
	successor.held()
	kept := []*call{reader, successor}

	ending := []*call{d.hold(lock()), d.hold(semaphore())}
	changes := []command{{Do: "release", Target: ending[0].ID}, {Do: "release", Target: ending[1].ID}}
	if c.changesHolds {
		write := lock()
		write.Writer = true
		downgraded, term := d.hold(write), d.hold(election())
		s.rival(term.command)
		changes = append(changes, command{Do: "downgrade", Target: downgraded.ID},
			command{Do: "handover", Target: term.ID, Candidate: s.await(term.command, 1, 1).waiters[0].Token})
		kept, ending = append(kept, downgraded), append(ending, term)
	}

	// The member gets the keepalive after the changes, and the client gets its answer before theirs.
	keepAlive := d.proxy.trap(confirms(ending[len(ending)-1]))()
	answers := answerTo(frames(wire.Release, wire.ReleasePermits, wire.Leave, wire.Downgrade, wire.HandOver))
	onItsLink := func(k *packet) bool { return k.link == keepAlive.link && answers(k) }
	stop := d.proxy.withhold(onItsLink)
	var calls []*call
	for _, change := range changes {
		calls = append(calls, d.send(change))
	}
	// On a loaded machine, the client may give up the connection first.
	reconnected := func() bool {
		return len(d.proxy.seen(func(k *packet) bool { return k.link.number > keepAlive.link.number })) > 0
	}
	s.eventually("the member has made the changes", func() bool { return len(d.proxy.seen(onItsLink)) >= len(changes) || reconnected() })
	d.proxy.deliver(keepAlive)
	s.eventually("the member has answered the keepalive", func() bool {
		return len(d.proxy.seen(answerTo(func(k *packet) bool { return k == keepAlive }))) > 0 || reconnected()
	})
	clustertest.Sleep(s.t, settle)
	d.proxy.deliver(stop()...)
	for _, k := range calls {
		k.done()
	}
	d.awaitConfirmed(kept...)
	for _, k := range ending {
		k.quiet()
		if d.trace.logged(k.Name) {
			s.t.Errorf("%s has logged an error about %s", c.name, k.Name)
		}
	}
}
