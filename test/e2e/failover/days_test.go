//go:build linux

package failover

import (
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	hiccupFsync = 400 * time.Millisecond
	hiccupTime  = 2 * time.Second // the longest on an ordinary day
	longHiccup  = 5 * time.Second // makes a leader hand over
	hiccupGap   = 3 * time.Second
	lookupDelay = 150 * time.Millisecond

	ordinaryDelay = hiccupTime + time.Second    // limits a pause, and a request for a free lock
	expiryDelay   = ordinaryDelay + time.Second // limits the time from the end of a dead holder's TTL to the next grant
)

// days returns the ordinary days, on which nothing fails, and the faults that begin like one.
func days() []fault {
	names := clustertest.NameOptions{Delay: lookupDelay}
	return []fault{
		{
			name: "ordinary-hiccups", text: "none: hiccups at all disks", inject: hiccupsAtAllDisks,
			names: names, ordinary: true, hitsAll: true, eachPause: ordinaryDelay,
		},
		{
			name: "ordinary-addresses", text: "none: new addresses, and hiccups", inject: func(r *row) { moveAll(r); hiccupsAtAllDisks(r) },
			names: names, ordinary: true, hitsAll: true, moves: true, onlyLeader: true, eachPause: ordinaryDelay,
		},
		{
			name: "slow-after-hiccups", text: "fsync takes 800 ms after hiccups of 2 s", inject: slowAfterHiccups(hiccupTime),
			onlyLeader: true, watch: 2 * ttl, eachPause: pauseLimit,
		},
		{
			name: "slow-after-long-hiccups", text: "fsync takes 800 ms after hiccups of 5 s", inject: slowAfterHiccups(longHiccup),
			onlyLeader: true, watch: 2 * ttl, eachPause: voteOutLimit,
		},
	}
}

// hiccup makes a member's disk slow for a time. It returns at once, and running counts the hiccup.
func (r *row) hiccup(running *sync.WaitGroup, m *clustertest.Member, length time.Duration) {
	stop := m.DelayFsync(r.t, hiccupFsync)
	r.log.add(byTest, "%s has a hiccup of %v", m.Name, length)
	running.Go(func() {
		clustertest.Sleep(r.t, length)
		stop()
	})
}

// hiccupsAtAllDisks gives each disk hiccups at its own times, for more than a TTL. Some of them overlap.
func hiccupsAtAllDisks(r *row) {
	leader := r.cluster.WaitLeader(r.t)
	followers, begun := r.cluster.Others(leader), time.Now()
	var running sync.WaitGroup
	for _, h := range []struct {
		member     *clustertest.Member
		at, length time.Duration
	}{
		{leader, 0, hiccupTime},
		{followers[0], 4 * time.Second, hiccupTime},
		{followers[1], 5 * time.Second, hiccupTime},
		{leader, 9 * time.Second, hiccupTime},
		{followers[1], 10 * time.Second, hiccupTime / 2},
		{leader, 14 * time.Second, hiccupTime / 2},
		{followers[0], 14 * time.Second, hiccupTime / 4},
		{leader, 18 * time.Second, hiccupTime},
	} {
		clustertest.Sleep(r.t, time.Until(begun.Add(h.at)))
		r.hiccup(&running, h.member, h.length)
	}
	running.Wait()
}

// slowAfterHiccups returns a fault in which three hiccups hit the current leader, and then the victim's disk stays slow. The
// victim leads again by then: a member that has just handed over is the least willing to do so.
func slowAfterHiccups(length time.Duration) func(*row) {
	return func(r *row) {
		for range 3 {
			var running sync.WaitGroup
			r.hiccup(&running, r.cluster.WaitLeader(r.t), length)
			running.Wait()
			clustertest.Sleep(r.t, hiccupGap)
		}
		r.makeLeader(r.victim)
		slowDisk(r)
	}
}

// A day has the state that must last while nothing fails.
type day struct {
	leader      string
	epoch       int64
	connections map[connection]bool

	died     time.Time      // when the dead holder sent its only request
	ttlBegan time.Time      // the latest start of its TTL: a new leader restarts all TTLs
	freed    chan time.Time // receives the time at which the next waiter has got its lock
}

// beginDay records the leader and the connections, and lets a holder die.
func (r *row) beginDay() {
	const name = "dead-holder"
	r.day.leader, r.day.epoch = r.leadership()
	r.day.connections = r.connections()
	hold, err := r.rest.Acquire(r.t.Context(), name, clustertest.Acquire{TTL: ttl})
	r.require(err)
	r.day.died, r.day.ttlBegan, r.day.freed = hold.Sent, time.Now(), make(chan time.Time, 1)
	r.background.Go(func() {
		_, err := r.rest.Acquire(r.t.Context(), name, clustertest.Acquire{Session: r.rival, Wait: 10 * time.Minute})
		r.log.add(byTest, "the wait for the dead holder's lock ends: %v", err)
		if err == nil {
			r.day.freed <- time.Now()
		}
	})
}

// endDay checks that nothing has changed since the last restart, and that the dead holder's lock was freed on time.
func (r *row) endDay() {
	r.checkLeader(nil)
	r.checkConnections(nil)
	select {
	case freed := <-r.day.freed:
		if early := ttl - freed.Sub(r.day.died); early > 0 {
			r.t.Errorf("the dead holder's lock was freed %v before the end of its TTL", early)
		}
		if late := freed.Sub(r.day.ttlBegan) - ttl; late > expiryDelay {
			r.t.Errorf("the dead holder's lock was freed %v after the end of its TTL; want at most %v", late, expiryDelay)
		}
	default:
		r.t.Errorf("the dead holder's lock is not free after %v; its TTL is %v", time.Since(r.day.died), ttl)
	}
}

// checkLeader checks that the leader has not changed since the last check, or once if it has restarted. restarted may be nil.
func (r *row) checkLeader(restarted *clustertest.Member) {
	want := int64(0)
	if restarted != nil && restarted.Name == r.day.leader {
		want, r.day.ttlBegan = 1, time.Now()
	}
	leader, epoch := r.leadership()
	if changes := epoch - r.day.epoch; changes != want {
		r.t.Errorf("the leader has changed %d times, from %s to %s; want %d", changes, r.day.leader, leader, want)
	}
	r.day.leader, r.day.epoch = leader, epoch
}

// leadership returns the leader's name, and the epoch, which counts the changes of leader.
func (r *row) leadership() (leader string, epoch int64) {
	r.openSession() // a new leader begins its epoch before its first write
	s, err := r.cluster.Status(r.t.Context(), r.cluster.WaitLeader(r.t))
	r.require(err)
	return s.Leader, s.Epoch
}
