//go:build linux

package conformance

import (
	"syscall"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// maxHold must outlast a stall of the driver between a grant and the return of its hold.
const maxHold = shortTTL

func (c command) heldAtMost(limit time.Duration) command {
	c.MaxHoldMS = limit.Milliseconds()
	return c
}

// limitedHolds lets holds of all kinds reach their limit together, while their work hangs.
func limitedHolds(s *scene, c client) {
	c = c.withGrace(0) // so that the release follows the loss as closely as it can
	d, paused := s.start(c, longTTL), s.start(c, longTTL)
	kept := []*call{d.hold(lock().heldAtMost(30 * 24 * time.Hour))} // beyond the range of some timers
	early := lock()
	d.hold(early.heldAtMost(maxHold)).releaseLost()
	kept = append(kept, d.hold(early))

	// The time in the queue does not count.
	var waiters []waiter
	for _, l := range []command{lock(), semaphore(), election(), several()} {
		waiters = append(waiters, d.wait(l.heldAtMost(maxHold)))
	}
	clustertest.Sleep(s.t, time.Second)
	began := time.Now()
	stop := d.proxy.withhold(releases)
	var holds []*call
	for _, w := range waiters {
		w.rival.release()
		w.held()
		holds = append(holds, w.call)
	}
	run := d.hold(job(time.Hour).heldAtMost(maxHold))
	holds = append(holds, run)
	sleeper := paused.hold(lock().heldAtMost(maxHold))
	wakeAt := time.Now().Add(maxHold)
	check := paused.send(command{Do: "check", Target: sleeper.ID, Stop: true})

	// Each hold is lost before its release reaches a member.
	var next []*rival
	for _, k := range holds {
		next = append(next, s.rival(k.command))
	}
	for _, k := range holds {
		s.eventually("the client releases "+k.Name, func() bool { return len(d.proxy.seen(releasesOf(k.command))) > 0 })
		if took := d.proxy.seen(releasesOf(k.command))[0].arrived.Sub(began); took < maxHold-10*time.Millisecond {
			s.t.Errorf("%s has released %s after %v", c.name, k.command, took)
		}
		k.do("check").fails("lost")
		k.lost("max_hold")
	}
	d.proxy.deliver(stop()...)
	for _, r := range next {
		r.held()
		r.release()
		s.awaitFree(r.command)
	}

	s.eventually("the driver has stopped", paused.stopped)
	clustertest.Sleep(s.t, time.Until(wakeAt))
	s.require(paused.process.Signal(syscall.SIGCONT))
	check.fails("lost")
	sleeper.lost("max_hold")
	s.awaitFree(sleeper.command)

	// The work ends at last. That must not release a later hold.
	run.release()
	run.fails("lost")
	s.valuesOf(run.command).wantRecord(run, "hung")
	d.skips(run.command)
	for _, k := range holds[:len(waiters)] {
		if k.Do == "lead" {
			k.release()
			k.held() // it campaigns again
			continue
		}
		kept = append(kept, d.hold(k.heldAtMost(0)))
		k.releaseLost()
	}
	d.roundTrip()
	for _, k := range kept {
		k.stillHeld()
	}
}
