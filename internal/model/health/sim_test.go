package health

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// The simulation runs the verdicts of a whole cluster. Its model of a member: each operation waits for some fsyncs in a row.

const (
	fastFsync, hiccupFsync = 2 * ms, 400 * ms

	// A command with the default TTL renews this often, and is ended this long after it has sent its last confirmed keepalive.
	renewEvery, commandLimit = 1500 * ms, 9500 * ms

	deadExpiry = 61500 * ms // a leader needs this long to expire a session with a TTL of 60 s
)

// An operation waits for a number of fsyncs.
type operation struct {
	running     bool
	began, next time.Duration // next: the end of the current fsync
	left        int
}

func (o *operation) begin(now time.Duration, fsyncs int) { *o = operation{true, now, now, fsyncs} }

// ends advances the operation, and reports whether it has just ended.
func (o *operation) ends(now, fsync time.Duration) bool {
	for o.left > 0 && o.next <= now {
		o.next, o.left = o.next+fsync, o.left-1
	}
	ended := o.running && o.next <= now
	o.running = o.running && !ended
	return ended
}

type simMember struct {
	state                             State
	readings                          Readings
	log, test, sync, search, transfer operation
	successor                         int
}

type simulation struct {
	t       *testing.T
	random  *rand.Rand
	members []simMember
	disk    func(member int) time.Duration // the time of an fsync that begins now
	writes  float64                        // the chance of a write in each tick

	now, elected time.Duration
	leader       int
	keepAlive    operation
	confirmed    time.Duration // when the last confirmed keepalive was sent
	oldestDeath  time.Duration // a holder that has died since then may still have its lock

	handOvers, disconnects int
	longestDeadHold        time.Duration
}

// simulate calls scenario for several seeds, with three and five members.
func simulate(t *testing.T, scenario func(s *simulation)) {
	for _, n := range []int{3, 5} {
		for seed := range uint64(3) {
			t.Run(fmt.Sprintf("%d members, seed %d", n, seed), func(t *testing.T) {
				writes := []float64{1, 0.3, 0.03}[seed%3]
				scenario(&simulation{t: t, random: rand.New(rand.NewPCG(seed, uint64(n))), members: make([]simMember, n), writes: writes})
			})
		}
	}
}

func (s *simulation) between(low, high time.Duration) time.Duration {
	return low + time.Duration(s.random.Int64N(int64(high-low)))
}

// confirmationFsyncs returns the number of fsyncs for which a Sync or a keepalive waits.
func (s *simulation) confirmationFsyncs() int { return 2 + s.random.IntN(4) }

// run lets time pass, and fails the test if a live hold is lost.
func (s *simulation) run(d time.Duration) {
	for range d / Tick {
		s.now += Tick
		for i := range s.members {
			s.probe(i)
			s.handOver(i)
			s.decide(i)
		}
		if s.keepAlive.ends(s.now, s.disk(s.leader)) {
			s.confirmed = s.keepAlive.began
		}
		if !s.keepAlive.running && s.now-s.confirmed >= renewEvery {
			s.keepAlive.begin(s.now, s.confirmationFsyncs())
		}
		if s.now-s.confirmed > commandLimit {
			s.t.Fatalf("at %v, a command with the default TTL loses its lock", s.now)
		}
		if s.now-s.elected >= deadExpiry {
			s.oldestDeath = s.now - deadExpiry
		}
		s.longestDeadHold = max(s.longestDeadHold, s.now-s.oldestDeath)
	}
}

func (s *simulation) probe(i int) {
	m, fsync := &s.members[i], s.disk(i)
	r := &m.readings
	r.Leader, r.Loaded, r.QuorumAnswers = uint64(s.leader+1), true, true
	if m.log.ends(s.now, fsync) {
		fsyncs(m.log.next - m.log.began)(r)
		r.Revision++
	}
	if !m.log.running && s.random.Float64() < s.writes {
		m.log.begin(s.now, 1)
	}
	if m.test.ends(s.now, fsync) {
		r.Disk.Test = m.test.next - m.test.began
		r.Disk.HandedOver = r.Disk.HandedOver && r.Disk.Test > SlowFsync
	}
	if m.sync.ends(s.now, max(fsync, s.disk(s.leader))) {
		r.SyncedAt = m.sync.began
	}
	if !m.sync.running && s.now-m.sync.began >= Interval {
		m.sync.begin(s.now, s.confirmationFsyncs())
	}
}

// handOver models quorum.Member.HandOver.
func (s *simulation) handOver(i int) {
	m, fsync := &s.members[i], s.disk(i)
	if m.search.ends(s.now, min(fsync, SlowFsync)) && m.search.next-m.search.began == SlowFsync {
		for _, j := range s.random.Perm(len(s.members)) {
			if j != i && s.disk(j) == fastFsync && !m.transfer.running {
				m.successor, m.readings.Disk.HandedOver = j, true
				m.readings.Disk.HandOvers++
				m.transfer.begin(s.now, 1+s.random.IntN(2))
			}
		}
	}
	if m.transfer.ends(s.now, fsync) {
		s.leader, s.elected = m.successor, s.now
		s.handOvers++
	}
	m.readings.HandingOver = m.search.running || m.transfer.running
}

func (s *simulation) decide(i int) {
	m := &s.members[i]
	var v Verdict
	m.state, v = Decide(defaults(uint64(i+1)), m.state, m.readings)
	if v.TestDisk {
		m.test.begin(s.now, 1)
		m.readings.Disk.Test = 0
	}
	if v.HandOver > 0 && i == s.leader {
		m.search.begin(s.now, 1)
		for j := range s.members {
			s.members[j].readings.Disk.Searches++
		}
	}
	if v.Disconnect.Cause != nil || v.Reject != nil {
		s.disconnects++
	}
}

// slowDisk runs the cluster while the fsyncs of one member take so long.
func (s *simulation) slowDisk(member int, fsync, lasts time.Duration) {
	s.disk = func(i int) time.Duration {
		if i == member {
			return fsync
		}
		return fastFsync
	}
	s.run(lasts)
}

func (s *simulation) calm(lasts time.Duration) { s.slowDisk(0, fastFsync, lasts) }

func (s *simulation) hiccupsInTurn(each, total time.Duration) {
	for i, end := 0, s.now+total; s.now < end; i++ {
		s.slowDisk(i%len(s.members), hiccupFsync, each)
		s.calm(s.between(sec, 5*sec))
	}
}

func TestNoRaceOrdinaryNoiseChangesNothing(t *testing.T) {
	simulate(t, func(s *simulation) {
		hiccups := make([]struct{ from, until time.Duration }, len(s.members))
		s.disk = func(i int) time.Duration {
			h := &hiccups[i]
			if s.now >= h.until {
				h.from = s.now + s.between(1500*ms, 30*sec)
				h.until = h.from + s.between(Tick, 2*sec)
			}
			if s.now >= h.from {
				return hiccupFsync
			}
			return fastFsync
		}
		s.run(4 * time.Hour)
		if s.handOvers > 0 || s.disconnects > 0 {
			s.t.Errorf("%d hand-overs and %d disconnections; want none", s.handOvers, s.disconnects)
		}
	})
}

func TestNoRaceLongHiccupsKeepNoDeadHoldersLock(t *testing.T) {
	simulate(t, func(s *simulation) {
		for _, each := range []time.Duration{5 * sec, 10 * sec, 20 * sec} {
			s.hiccupsInTurn(each, 2*time.Hour)
			s.t.Logf("after hiccups of %v: %d hand-overs; a dead holder had its lock for up to %v", each, s.handOvers, s.longestDeadHold)
		}
		if s.longestDeadHold > 5*time.Minute {
			s.t.Errorf("a dead holder's lock with a TTL of 60 s was held for %v; want at most five minutes", s.longestDeadHold)
		}
		if s.handOvers == 0 || s.disconnects > s.handOvers {
			s.t.Errorf("%d hand-overs and %d disconnections; want some hand-overs, with at most one each", s.handOvers, s.disconnects)
		}
	})
}

func TestNoRaceDiskThatStaysSlowAfterHiccupsCostsNoHold(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.writes = 1 // the model delays keepalives also without writes, which a real disk does not
		for range 60 {
			s.hiccupsInTurn(s.between(2*sec, 12*sec), s.between(10*sec, 2*time.Minute))
			sick, fsync := s.leader, s.between(350*ms, sec)
			s.slowDisk(sick, fsync, 30*sec)
			if s.leader == sick || !s.members[sick].state.disk.sentAway {
				s.t.Fatalf("at %v, a member whose fsyncs take %v still leads, or has its clients", s.now, fsync)
			}
			s.calm(2 * sec)
			if s.members[sick].state.disk.sentAway {
				s.t.Fatalf("at %v, a member with a recovered disk still delays streams", s.now)
			}
		}
	})
}
