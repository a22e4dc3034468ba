//go:build linux

package conformance

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// startOutlived starts a driver whose sessions have shortTTL, but longTTL at the members. So the members keep a lost
// session, as they do after an outage, and only the client's close frees its locks.
func (s *scene) startOutlived(c client) *driver {
	s.t.Helper()
	d := s.start(c, shortTTL)
	var asked int64 // the TTL and the grace
	d.proxy.filter(func(k *packet) bool {
		if k.TTLMS != 0 && k.toMember {
			asked, k.TTLMS = k.TTLMS, longTTL.Milliseconds()
		} else if k.TTLMS != 0 {
			k.TTLMS = asked
		}
		return false
	})
	return d
}

// runAtOnce runs a subtest for each row, all at the same time.
func runAtOnce[Row any](s *scene, rows map[string]Row, f func(*scene, Row)) {
	var wg sync.WaitGroup
	for name, row := range rows {
		wg.Go(func() { s.run(name, func(s *scene) { f(s, row) }) })
	}
	wg.Wait()
}

// checkUntilLost returns the time at which the last successful check was sent.
func (k *call) checkUntilLost() (last time.Time) {
	k.t.Helper()
	k.driver.eventually("a check fails", func() bool {
		sent := time.Now()
		failed := k.do("check").next("done", "error").Event == "error"
		if !failed {
			last = sent
		}
		return failed
	})
	return last
}

// wantNoCloseBefore fails the test if the client has closed a session before this time.
func (d *driver) wantNoCloseBefore(earliest time.Time) {
	d.t.Helper()
	for _, k := range d.proxy.seen(frames(wire.Close)) {
		if k.arrived.Before(earliest) {
			d.t.Fatalf("%s has closed its session %v too early", d.name, earliest.Sub(k.arrived))
		}
	}
}

// briefOutage ends an outage just after the loss of a session with different lock-delays. The longest one counts, for
// the client itself and for the waiters of other clients. It adds to the grace.
func briefOutage(s *scene, c client) {
	const short, long = 500 * time.Millisecond, 3 * time.Second
	runAtOnce(s, map[string]command{"lock": lock(), "election": election(), "several": several()}, func(s *scene, longest command) {
		d, own := s.startOutlived(c), lock().delayed(short)
		holds := []*call{d.hold(own), d.hold(longest.delayed(long)), d.hold(semaphore())}
		other := s.rival(longest.parts()[0])
		reconnect := d.proxy.disconnect()
		stepEnd := holds[1].checkUntilLost().Add(c.grace(shortTTL) + long)
		reconnect()
		for _, k := range holds {
			k.lost("expired")
			k.releaseLost()
		}
		again := d.send(own)
		other.held()
		if left := time.Until(stepEnd); left > 0 {
			s.t.Errorf("the next holder starts %v before the end of the last step", left)
		}
		again.held()
		d.wantNoCloseBefore(stepEnd)
	})
}

// longOutage lets the grace and the lock-delay pass during an outage. The session then stays open only until the last release.
func longOutage(s *scene, c client) {
	const delay = time.Second
	d, l, e := s.startOutlived(c), lock().delayed(delay), election().delayed(delay)
	holder, leader, other := d.hold(l), d.hold(e), s.rival(l)
	reconnect := d.proxy.disconnect()
	holder.lost("expired")
	leader.lost("expired")
	holder.releaseLost()
	time.Sleep(c.grace(shortTTL) + delay)
	reconnect()
	d.roundTrip()
	time.Sleep(settle)
	d.wantNoCloseBefore(time.Now())
	leader.release()
	leader.held()
	other.held()
}

// lateReport pauses a client until its safe time and its lock-delay have both passed.
func lateReport(s *scene, c client) {
	const delay = 2 * time.Second
	d, l := s.startOutlived(c), lock().delayed(delay)
	k := d.hold(l)
	check := d.send(command{Do: "check", Target: k.ID, Stop: true})
	s.eventually("the driver is stopped", d.stopped)
	time.Sleep(shortTTL + delay)
	continued := time.Now()
	s.require(d.process.Signal(syscall.SIGCONT))
	check.next("done", "error")
	k.lost("expired")
	k.releaseLost()
	d.hold(l)
	d.wantNoCloseBefore(continued.Add(c.grace(shortTTL) + delay))
}

// resumedWork checks that the release of a lost hold starts no second lock-delay. The longer delays of a released hold
// and of a waiter do not count either.
func resumedWork(s *scene, c client) {
	const delay = 5 * time.Second
	d, l, taken := s.startOutlived(c), lock().delayed(delay), lock().delayed(time.Minute)
	d.hold(taken).release()
	s.rival(taken).held()
	d.send(taken)
	s.await(taken, 1, 1)
	k := d.hold(l)
	reconnect := d.proxy.disconnect()
	k.lost("expired")
	time.Sleep(c.grace(shortTTL) + delay)
	reconnect()
	back := time.Now()
	k.releaseLost()
	d.hold(l)
	if took := time.Since(back); took >= delay {
		s.t.Errorf("the work has resumed %v after the outage", took)
	}
}

// exitAfterLoss ends a program whose client has not closed its lost session yet. The session must stay open.
func exitAfterLoss(s *scene, c client) {
	type row struct {
		delay           time.Duration
		recovers, drops bool
	}
	runAtOnce(s, map[string]row{
		"within the lock-delay":      {delay: time.Minute, recovers: true},
		"without closing the client": {delay: time.Minute, recovers: true, drops: true},
		"during the outage":          {delay: time.Millisecond},
	}, func(s *scene, r row) {
		d, l := s.startOutlived(c), lock().delayed(r.delay)
		k := d.hold(l)
		reconnect := d.proxy.disconnect()
		k.lost("expired")
		k.releaseLost()
		if r.recovers {
			reconnect()
			d.roundTrip()
		}
		if r.drops {
			d.send(command{Do: "drop"}).done()
		}
		time.Sleep(settle)
		began := time.Now()
		d.exit()
		if took := time.Since(began); took > 1500*time.Millisecond { // Python's exit would wait 2 s for a close
			s.t.Errorf("the program has ended after %v", took)
		}
		if q := s.queue(l); len(q.holders) == 0 {
			s.t.Error("the end of the program has freed the lock")
		}
	})
}

// lostSessionsOfCommands lets a leader lose its session, and campaign again. The command has given up its hold by then,
// with a hand-over that has not arrived. The SDK would close such a session of another program.
func lostSessionsOfCommands(s *scene) {
	type row struct {
		line      string
		handsOver bool
	}
	runAtOnce(s, map[string]row{
		"elect":   {"elect ELECTION --again -- sleep 600", true},
		"sidecar": {"sidecar --elect ELECTION --app-always --listen off", false},
	}, func(s *scene, r row) {
		e, trace := election(), newTrace(s.t, "lockkeeper")
		p := startProxy(s.t, trace, s.cluster.Endpoints())
		p.filter(frames(wire.HandOver, wire.Release))
		line := strings.Replace(r.line, "ELECTION", e.Name+" --lock-delay 100ms --ttl "+shortTTL.String(), 1)
		program := client{name: "lockkeeper", command: []string{"sh", "-c", `exec "$0" ` + line + " >&2", clustertest.Binary(s.t)}}
		s.launch(program, trace, "LOCKKEEPER_ENDPOINTS="+strings.Join(p.endpoints, ","))
		session := s.await(e, 1, 0).holders[0].Session
		isLost := func(k *packet) bool { return fmt.Sprintf("%016x", k.Session) == session }
		if r.handsOver {
			body := map[string]any{"ttl": longTTL.String(), "priority": 1, "request_id": clustertest.RequestID()}
			s.request(http.MethodPost, "/v1/elections/"+e.Name+"/enqueue", body, new(struct{}))
			s.eventually("the command gives up its hand-over", func() bool { return trace.logged("is not confirmed") })
		}
		heal := p.silence(answerTo(frames(wire.Touch, wire.Attach))) // the members still renew the session
		p.await(s, "the program has a new session", func(k *packet) bool { return acquires(e)(k) && !isLost(k) })
		heal()
		s.eventually("the next term begins", func() bool {
			holders := s.queue(e).holders
			return len(holders) > 0 && holders[0].Session != session && holders[0].State != "resting"
		})
		if closes := p.seen(func(k *packet) bool { return k.Kind == wire.Close && isLost(k) }); len(closes) > 0 {
			s.t.Errorf("the program has closed its lost session: %s", closes[0])
		}
	})
}
