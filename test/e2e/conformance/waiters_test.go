//go:build linux

package conformance

import (
	"slices"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// withdrawAfter is how long a member keeps the transient waiters of a closed stream.
const withdrawAfter = 2 * time.Second

// A waiter is a call that waits behind a rival.
type waiter struct {
	*call
	rival *rival
	place int64 // its token
}

// wait lets the driver queue behind a new rival, and returns when the member has begun the wait.
func (d *driver) wait(l command) waiter {
	d.t.Helper()
	w := waiter{rival: d.rival(l), call: d.send(l)}
	w.place = d.await(l, 1, 1).waiters[0].Token
	id := d.requestID(l)
	d.eventually("the member reports the wait", func() bool {
		return len(d.proxy.seen(func(k *packet) bool { return k.Kind == wire.Waiting && k.request.RequestID == id })) > 0
	})
	return w
}

// requestID returns the request id of a command that has passed the proxy.
func (d *driver) requestID(l command) string { return d.proxy.seen(acquires(l))[0].RequestID }

// keepsPlace fails the test unless the waiter is in its first place, and then gets the lock.
func (w waiter) keepsPlace() {
	w.t.Helper()
	w.quiet()
	if q := w.driver.queue(w.command); len(q.waiters) != 1 || q.waiters[0].Token != w.place {
		w.t.Fatalf("%s had joined the queue of %s with token %d, but the members have %+v", w.driver.name, w.Name, w.place, q)
	}
	w.rival.release()
	w.held()
	w.stillHeld()
}

// killedWaiter kills a client that waits. The next waiters must get their turn within the limit.
func killedWaiter(limit time.Duration) func(*scene, client) {
	return func(s *scene, c client) {
		d := s.start(c, longTTL)
		d.proxy.filter(func(k *packet) bool { // not all clients have this option
			if k.Kind == wire.Enqueue {
				k.LockDelayMS = time.Minute.Milliseconds()
			}
			return false
		})
		early, late := []waiter{d.wait(lock()), d.wait(semaphore())}, []waiter{d.wait(lock()), d.wait(semaphore()), d.wait(several())}
		var next []*rival
		for _, w := range slices.Concat(early, late) {
			next = append(next, s.rival(w.command))
		}

		d.kill()
		killed := time.Now()
		clustertest.Sleep(s.t, settle) // the member notices the break
		for _, w := range early {
			w.rival.release()
		}
		for _, w := range late {
			s.await(w.command, 1, 1)
			w.rival.release()
		}
		for _, r := range next {
			r.held()
		}
		for _, part := range late[2].parts() {
			if part.Name != late[2].Name {
				s.awaitFree(part)
			}
		}
		if took := time.Since(killed); took > limit {
			s.t.Errorf("the dead waiters of %s have delayed the next ones for %v, want at most %v", c.name, took, limit)
		}
	}
}

// absentWaiter keeps a client away until the member has withdrawn its waiters.
func absentWaiter(s *scene, c client) {
	d := s.start(c, longTTL)
	verify := d.witness()
	waiting, granted := []waiter{d.wait(lock()), d.wait(semaphore())}, []waiter{d.wait(lock()), d.wait(semaphore())}
	reconnect := d.proxy.disconnect()
	clustertest.Sleep(s.t, settle) // the member notices the break
	for _, w := range granted {
		w.rival.release()
	}
	for _, w := range granted {
		s.awaitFree(w.command)
	}
	for _, w := range waiting {
		s.await(w.command, 1, 0)
	}
	attached := d.proxy.trap(answerTo(frames(wire.Attach)))
	reconnect()
	answer := attached()
	clustertest.Sleep(s.t, settle)
	waits := frames(wire.Await, wire.Enqueue, wire.EnqueuePermits)
	if early := d.proxy.seen(func(k *packet) bool { return k.link == answer.link && waits(k) }); len(early) > 0 {
		s.t.Fatalf("%s has repeated a wait before its ATTACH was answered: %s", c.name, early[0])
	}
	d.proxy.deliver(answer)
	for _, w := range waiting {
		s.await(w.command, 1, 1)
		w.rival.release()
	}
	for _, w := range slices.Concat(waiting, granted) {
		if w.held() <= w.place {
			s.t.Errorf("%s has token %d, and had %d before it was withdrawn", c.name, w.token, w.place)
		}
		w.stillHeld()
	}
	verify()
}

func briefBreak(s *scene, c client) {
	d := s.start(c, longTTL)
	waiters := []waiter{d.wait(lock()), d.wait(semaphore())}
	d.proxy.cut()
	clustertest.Sleep(s.t, withdrawAfter+time.Second)
	for _, w := range waiters {
		w.keepsPlace()
	}
}

// restartedMember gives the waiters no other member to turn to.
func restartedMember(s *scene) {
	s = s.withOwnCluster(1, clustertest.Options{})
	member := s.cluster.Members[0]
	var drivers []*driver
	for _, c := range s.clients {
		drivers = append(drivers, s.start(c, longTTL))
	}
	for _, end := range []func(){func() { member.Stop(s.t) }, func() { member.Kill(s.t) }} {
		var waiters []waiter
		for _, d := range drivers {
			waiters = append(waiters, d.wait(lock()), d.wait(semaphore()))
		}
		end()
		member.Restart(s.t)
		s.cluster.WaitReady(s.t, member)
		for _, d := range drivers {
			d.roundTrip()
		}
		for _, w := range waiters {
			w.keepsPlace()
		}
	}
}
