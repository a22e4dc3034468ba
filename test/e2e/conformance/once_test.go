//go:build linux

package conformance

import (
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

func job(gap time.Duration) command {
	return command{Do: "once", Name: newName("jobs"), GapMS: gap.Milliseconds()}
}

func runOnce(s *scene) {
	var drivers []*driver
	for _, c := range s.clients {
		drivers = append(drivers, s.start(c, longTTL))
	}
	allSkip := func(j command) {
		s.t.Helper()
		for _, d := range drivers {
			d.skips(j)
			s.awaitFree(j) // else the next driver would skip because of the lock
		}
	}

	j := job(time.Hour)
	var calls, winners []*call
	for _, d := range drivers {
		calls = append(calls, d.send(j), d.send(j))
	}
	for _, k := range calls {
		if e := k.next("held", "done"); e.Event == "held" || e.Ran {
			winners = append(winners, k)
		}
	}
	if len(winners) != 1 {
		s.t.Fatalf("the job runs %d times", len(winners))
	}
	winners[0].stillHeld()
	finish(winners[0])
	allSkip(j)

	// Every client respects the run of every other, also after that process has ended.
	for _, c := range s.clients {
		j, d := job(time.Hour), s.start(c, longTTL)
		finish(d.hold(j))
		d.exit()
		allSkip(j)

		j, d = job(time.Hour), s.start(c, longTTL)
		k := d.hold(j)
		d.kill()
		s.force(j, k.token) // saves the wait for the TTL
		allSkip(j)
	}

	j = job(settle)
	for _, d := range drivers {
		finish(d.hold(j))
		clustertest.Sleep(s.t, settle+time.Second) // a call counts as earlier by the time that a response takes
	}

	for _, d := range drivers {
		d.hold(job(time.Hour)).loseWork()
	}
}

// finish lets the work of a job return, and waits until its lock is free.
func finish(k *call) {
	k.t.Helper()
	k.release()
	if !k.done().Ran {
		k.t.Fatalf("%s reports no run of %s", k.driver.name, k.Name)
	}
	k.driver.awaitFree(k.command)
}
