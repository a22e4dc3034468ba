//go:build linux

package conformance

import (
	"slices"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// A holder is a driver that holds a lock and permits, and waits for a rival's lock.
type holder struct {
	*driver
	holds  []*call
	waiter *call
	place  int64 // the waiter's token
	rival  *rival
}

func (d *driver) holdAndWait() *holder {
	l := lock()
	h := &holder{driver: d, holds: []*call{d.hold(lock()), d.hold(semaphore())}, rival: d.rival(l), waiter: d.send(l)}
	h.place = d.await(l, 1, 1).waiters[0].Token
	return h
}

// memberFaults connects all drivers to the leader, and lets it fail in several ways.
func memberFaults(s *scene) {
	s = s.withOwnCluster(3, clustertest.Options{})
	var holders []*holder
	for _, c := range s.clients {
		d := s.start(c, longTTL)
		holders = append(holders, &holder{driver: d, holds: []*call{d.hold(lock()), d.hold(semaphore())}})
	}
	type action = func(*clustertest.Member)
	restart := func(m *clustertest.Member) { m.Restart(s.t) }
	for _, fault := range []struct {
		name         string
		inject, heal action
	}{
		{"killed", func(m *clustertest.Member) { m.Kill(s.t) }, restart},
		{"stopped", func(m *clustertest.Member) { m.Stop(s.t) }, restart},
		{"silent", func(m *clustertest.Member) { m.Pause(s.t) }, func(m *clustertest.Member) { m.Resume(s.t) }},
		{"replaced", func(m *clustertest.Member) {
			s.eventually("another member leads", func() bool {
				return s.cluster.Run(s.t, "member", "move-leader", s.cluster.Others(m)[0].Name).Code == 0
			})
		}, func(*clustertest.Member) {}},
	} {
		leader := s.cluster.WaitLeader(s.t)
		index := slices.Index(s.cluster.Members, leader)
		var waiters []waiter
		for _, h := range holders {
			h.proxy.admit(func(member int) bool { return member == index })
			h.proxy.cut()
			h.roundTrip()
			h.proxy.admit(nil)
			waiters = append(waiters, h.wait(lock()))
			h.trace.add("the leader, endpoint %d, is %s", index, fault.name)
		}
		fault.inject(leader)
		for _, h := range holders {
			h.roundTrip()
		}
		fault.heal(leader)
		s.cluster.WaitReady(s.t, leader)
		for _, h := range holders {
			for _, k := range h.holds {
				k.stillHeld()
			}
		}
		for _, w := range waiters {
			w.keepsPlace()
		}
	}
}

func lostQuorum(s *scene) {
	s = s.withOwnCluster(3, clustertest.Options{})
	var holders []*holder
	for _, c := range s.clients {
		holders = append(holders, s.start(c, shortTTL).holdAndWait())
	}
	majority := s.cluster.Members[:2]
	for _, m := range majority {
		m.Kill(s.t)
	}
	for _, h := range holders {
		for _, k := range h.holds {
			k.lost("expired")
		}
	}
	for _, m := range majority {
		m.Restart(s.t)
	}
	s.cluster.WaitReady(s.t, s.cluster.Members...)

	// The members have given the old sessions a new TTL. The clients must not take them up again.
	for _, h := range holders {
		h.hold(lock())
		for _, k := range h.holds {
			k.do("check").fails("lost")
			k.releaseLost()
		}
	}
	for _, h := range holders {
		for _, k := range h.holds {
			s.awaitFree(k.command)
			k.quiet()
		}
		h.rival.release()
		if token := h.waiter.held(); token <= h.place {
			s.t.Errorf("the waiter of %s has token %d, and had %d in its lost session", h.name, token, h.place)
		}
	}
}
