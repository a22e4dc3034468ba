//go:build linux

package conformance

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// oneQueue lets each driver wait twice: before and after a REST client and Curator.
func oneQueue(s *scene) {
	type waiter struct {
		held    func() int64
		release func()
	}
	l := lock()
	var waiters []waiter
	var calls []*call
	join := func(w waiter) {
		waiters = append(waiters, w)
		s.await(l, 1, len(waiters)-1)
	}
	joinREST := func() {
		r := s.rival(l)
		join(waiter{r.held, r.release})
	}
	joinDrivers := func() {
		for _, c := range s.clients {
			k := s.start(c, longTTL).send(l)
			calls = append(calls, k)
			join(waiter{k.held, k.release})
		}
	}
	java := append(childtest.Java(s.t, "testdata/CuratorLock.java"), s.cluster.Members[0].ZooKeeper, "/"+l.Name)

	joinREST()
	joinDrivers()
	joinREST()
	curator := childtest.Start(s.t, exec.CommandContext(s.t.Context(), java[0], java[1:]...))
	join(waiter{
		held: func() (token int64) {
			curator.Scan(s.t, "held %d", &token)
			return token
		},
		release: func() { curator.Send(s.t, "release") },
	})
	joinDrivers()

	var last int64
	for i, w := range waiters {
		token := w.held()
		if q := s.queue(l); token <= last || !slices.Equal(q.tokens(), []int64{token}) || len(q.waiters) != len(waiters)-1-i {
			s.t.Fatalf("contender %d has token %d after %d, and the members have %+v", i, token, last, q)
		}
		for _, k := range calls {
			k.quiet()
		}
		last = token
		w.release()
	}
	s.awaitFree(l)
}

// writeLocks lets Curator try both sides of its read-write lock, while each driver holds a write lock and afterwards.
func writeLocks(s *scene) {
	java := append(childtest.Java(s.t, "testdata/CuratorReadWrite.java"), s.cluster.Members[0].ZooKeeper)
	curator := childtest.Start(s.t, exec.CommandContext(s.t.Context(), java[0], java[1:]...))
	expectSides := func(c client, l command, want int) {
		s.t.Helper()
		for _, part := range l.parts() {
			var got int
			curator.Send(s.t, "/"+part.Name)
			curator.Scan(s.t, "took %d", &got)
			if got != want {
				s.t.Fatalf("%s: Curator took %d sides of %s after %s, want %d", c.name, got, part.Name, l, want)
			}
		}
	}
	for _, c := range s.clients {
		d, commands := s.start(c, longTTL), []command{lock()}
		if !c.onlyMutexes {
			commands = append(commands, several())
		}
		for _, l := range commands {
			l.Writer = true
			k := d.hold(l)
			expectSides(c, l, 0)
			k.release()
			expectSides(c, l, 2)
		}
		l := lock()
		d.hold(l)
		if mode := d.proxy.seen(acquires(l))[0].Mode; mode != "" {
			s.t.Errorf("%s: a plain lock has the mode %q", c.name, mode)
		}
	}
}

func tryHeldLock(s *scene, c client) {
	d := s.start(c, longTTL)
	for _, l := range []command{lock(), semaphore()} {
		r := s.rival(l)
		if e := d.send(l.within(0)).fails("held"); l.Do == "lock" && !strings.Contains(e.Message, rivalOwner) {
			s.t.Fatalf("the error %s does not name the holder", e)
		}
		if q := s.queue(l); len(q.waiters) > 0 {
			s.t.Fatalf("a try has left a waiter: %+v", q)
		}
		r.release()

		l.Owner, l.Reason = "Zoë's host", "ships 注文 42"
		k := d.hold(l.within(0))
		if got := s.queue(l).holders; len(got) != 1 || got[0].Token != k.token || got[0].Owner != l.Owner || got[0].Reason != l.Reason {
			s.t.Fatalf("the holders are %+v after %s", got, l)
		}
	}

	l := lock()
	s.rival(l)
	s.eventually("a wait times out after the member's answer", func() bool {
		return d.send(l.within(time.Second)).fails("held", "unavailable").Kind == "held"
	})

	l = lock()
	l.Compat = "all"
	d.hold(l)
	if owner := s.queue(l).holders[0].Owner; !strings.Contains(owner, strconv.Itoa(d.process.Pid)) {
		s.t.Errorf("the default owner %q does not contain the process id %d", owner, d.process.Pid)
	}
	if got := d.proxy.seen(acquires(l))[0].Compat; got != l.Compat {
		s.t.Errorf("the request has compat %q, want %q", got, l.Compat)
	}

	l = semaphore()
	l.Compat = "all"
	if e := d.send(l).fails("other"); !strings.Contains(strings.ToLower(e.Message), "compat") || len(d.proxy.seen(acquires(l))) > 0 {
		s.t.Errorf("%s: got %s; want the client to reject compat for a semaphore itself", c.name, e)
	}
}

func readersAndPermits(s *scene, c client) {
	d := s.start(c, longTTL)
	// verify waits until exactly these calls hold, with the tokens that the members have.
	verify := func(waiters int, holders ...*call) {
		s.t.Helper()
		s.await(holders[0].command, len(holders), waiters)
		for _, k := range holders {
			k.stillHeld()
		}
	}

	write := lock()
	read := write
	read.Shared = true
	first, second := d.hold(read), d.hold(read.within(0))
	writer := d.send(write)
	verify(1, first, second)
	late := d.send(read)
	verify(2, first, second)
	second.release()
	verify(2, first)
	writer.quiet()
	first.release()
	writer.held()
	verify(1, writer)
	late.quiet()
	writer.release()
	late.held()
	verify(0, late)

	two := semaphore()
	two.Limit, two.Permits = 3, 2
	one := two
	one.Permits = 1
	first = d.hold(two)
	second = d.send(two)
	verify(1, first)
	late = d.send(one) // a permit is free, but the queue is in order
	verify(2, first)
	late.quiet()
	first.release()
	second.held()
	late.held()
	verify(0, second, late)
	second.release()
	verify(0, late)
	late.release()
	s.awaitFree(two)
}

func twoTasks(s *scene, c client) {
	// The member refuses a wait for the client's own hold after a second, unless the request prevents that.
	const refusedAfter = time.Second
	d := s.start(c, longTTL)
	var pairs [][2]*call
	for _, l := range []command{lock(), semaphore(), election(), several()} {
		pairs = append(pairs, [2]*call{d.hold(l), d.send(l)})
		s.await(l, 1, 1)
	}
	clustertest.Sleep(s.t, 2*refusedAfter)
	for _, pair := range pairs {
		first, second := pair[0], pair[1]
		first.stillHeld()
		second.quiet()
		first.release()
		if second.held() <= first.token {
			s.t.Fatalf("token %d follows %d", second.token, first.token)
		}
		second.stillHeld()
		second.release()
		s.awaitFree(first.command)
	}
	if d.trace.logged("waits for itself") {
		s.t.Errorf("%s takes two tasks for one", c.name)
	}
}

func longHold(s *scene, c client) {
	const ttl = 8 * time.Second // a loaded machine may stall the driver for seconds
	d := s.start(c, ttl)
	holds := []*call{d.hold(lock()), d.hold(semaphore()), d.hold(election())}
	l := lock()
	r := s.rival(l)
	waiter := d.send(l)
	place := s.await(l, 1, 1).waiters[0].Token
	clustertest.Sleep(s.t, 3*ttl)
	for _, k := range holds {
		k.stillHeld()
	}
	r.release()
	if token := waiter.held(); token != place {
		s.t.Errorf("the waiter has token %d, but had joined the queue with %d", token, place)
	}
}

// abandonedWaits ends a wait at each moment between its request and its grant.
func abandonedWaits(s *scene, c client) {
	type variant struct {
		newCommand func() command
		cancel     bool // otherwise the wait times out
	}
	variants := []variant{{lock, false}, {semaphore, false}, {several, false}, {election, true}}
	if !c.noCancel {
		variants = append(variants, variant{lock, true}, variant{semaphore, true}, variant{several, true})
	}
	d := s.start(c, longTTL)
	verify := d.witness()
	for _, v := range variants {
		abandonAtEachMoment(d, v.newCommand, v.cancel)
	}
	verify()
}

func abandonAtEachMoment(d *driver, newCommand func() command, cancel bool) {
	p := d.proxy
	// abandon starts a wait, and ends it after a packet has matched. The caller must not wait for the member.
	abandon := func(l command, moment filter) {
		d.t.Helper()
		reached := func() bool { return len(p.seen(moment)) > 0 }
		if cancel {
			k := d.send(l)
			d.eventually("the wait has reached its moment", reached)
			k.do("cancel").done()
			k.fails("cancelled")
			return
		}
		for timeout := settle; !reached(); timeout *= 2 { // on a loaded machine, a wait can end before it has begun
			d.send(l.within(timeout)).fails("held", "unavailable")
		}
	}
	// withhold abandons a wait while the packets that match are on their way, and returns them.
	withhold := func(l command, matches filter) []*packet {
		d.t.Helper()
		stop := p.withhold(matches)
		abandon(l, matches)
		clustertest.Sleep(d.t, settle) // a release that is sent too early overtakes the request
		return stop()
	}
	answered := func(l command) {
		d.t.Helper()
		d.eventually("the member has answered", func() bool { return len(p.seen(answerTo(acquires(l)))) > 0 })
	}

	d.trace.add("the request is on its way")
	l := newCommand()
	p.deliver(withhold(l, acquires(l))...)
	answered(l)
	d.awaitFree(l)

	d.trace.add("the grant is on its way")
	l = newCommand()
	p.deliver(withhold(l, answerTo(acquires(l)))...)
	d.awaitFree(l)

	d.trace.add("the grant is lost with the connection")
	l = newCommand()
	withhold(l, answerTo(acquires(l)))
	p.cut()
	d.roundTrip()
	d.awaitFree(l)

	// queued matches the answer or push with which the member reports that a request waits.
	queued := func(l command) filter {
		return func(k *packet) bool { return k.request != nil && acquires(l)(k.request) }
	}
	d.trace.add("the client waits in the queue")
	l = newCommand()
	r := d.rival(l)
	abandon(l, queued(l))
	d.await(l, 1, 0)
	r.release()
	d.awaitFree(l)

	d.trace.add("the grant crosses the client's request to leave")
	l = newCommand()
	r = d.rival(l)
	stop := p.withhold(func(k *packet) bool { return releases(k) || k.Kind == wire.Cancel })
	abandon(l, queued(l))
	r.release()
	d.eventually("the abandoned waiter holds", func() bool { return len(d.queue(l).holders) == 1 })
	p.deliver(stop()...)
	d.awaitFree(l)

	if l = newCommand(); cancel && l.Do != "lead" {
		d.trace.add("the client has the grant")
		k := d.hold(l)
		k.do("cancel").done()
		d.roundTrip()
		k.stillHeld()
	}
}

// tryAfterAbandonedWait abandons a wait whose grant is on its way, and then tries the lock, which only that wait holds.
func tryAfterAbandonedWait(s *scene, c client) {
	d := s.start(c, longTTL)
	verify := d.witness()
	for _, l := range []command{lock(), semaphore(), several()} {
		for _, cut := range []bool{false, true} {
			granted := answerTo(acquires(l))
			stop := d.proxy.withhold(granted)
			before := len(d.proxy.seen(granted))
			for timeout := settle; len(d.proxy.seen(granted)) == before; timeout *= 2 { // a wait can end before it has begun
				d.send(l.within(timeout)).fails("held", "unavailable")
			}
			grants := stop()
			try := d.send(l.within(0))
			clustertest.Sleep(s.t, settle) // a try that is sent too early is refused
			if cut {
				d.proxy.cut()
			} else {
				d.proxy.deliver(grants...)
			}
			for e := try.next("held", "error"); e.Event != "held"; e = try.next("held", "error") {
				if e.Kind != "unavailable" { // on a loaded machine, the request timeout can pass
					s.t.Fatalf("%s: got %s for a lock that only its abandoned wait has", c.name, e)
				}
				try = d.send(l.within(0))
			}
			try.stillHeld()
			try.release()
			s.awaitFree(l)
		}
	}
	verify()
}
