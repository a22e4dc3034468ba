package quorum

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/clock"
)

// Raft handles no message while it waits for the disk. So a leader with a slow disk still sends heartbeats, but confirms
// keepalives too late. Its followers cannot tell that from overload, so the leader itself hands over.

const (
	fsyncPoll         = 100 * time.Millisecond
	slowFsyncsInARow  = 2
	fasterBy          = 4           // how many times faster than the leader's disk that of its successor must be
	slowHandOverPause = time.Minute // after a hand-over, before this member makes another one
	handOverElections = 3           // election timeouts for a hand-over, each step of which waits for an fsync
)

// slowDiskLoop transfers leadership if the log's disk is slow and another voter's is not, until the member closes.
func (m *Member) slowDiskLoop() {
	var run slowRun
	for clock.Sleep(m.ctx, fsyncPoll) {
		if !m.IsLeader() || m.onlyVoter() {
			run = slowRun{}
			continue
		}
		took, slow := run.add(readFsyncTotals())
		if !slow {
			continue
		}
		if m.handOverToFasterDisk(took) {
			clock.Sleep(m.ctx, slowHandOverPause)
		}
		run = slowRun{}
	}
}

// HandedOver reports whether this member has begun to give leadership to one with a faster disk in the last minute.
func (m *Member) HandedOver() bool {
	began := m.handedOver.Load()
	return began != nil && time.Since(*began) < slowHandOverPause
}

// A slowRun counts consecutive slow fsyncs. The zero slowRun has no reading yet.
type slowRun struct {
	last fsyncTotals
	slow uint64
}

// add takes the next reading. If enough fsyncs in a row were slow, it returns true and the time of the last one.
func (r *slowRun) add(now fsyncTotals) (took time.Duration, slow bool) {
	before := r.last
	r.last = now
	if before.count == 0 || now.count == before.count {
		return 0, false
	}
	took = (now.sum - before.sum) / time.Duration(now.count-before.count)
	if took > slowFsync {
		r.slow += now.count - before.count
	} else {
		r.slow = 0
	}
	return took, r.slow >= slowFsyncsInARow
}

// handOverToFasterDisk transfers leadership to a current voter whose test write is much faster than an fsync that took
// so long, and reports whether this member has lost leadership.
func (m *Member) handOverToFasterDisk(took time.Duration) bool {
	ctx, cancel := context.WithTimeout(m.ctx, m.cfg.Election)
	defer cancel()
	// The member's own write must be slow too, and at the same time. A large entry takes long on any disk, and a disk that
	// all members share may have recovered.
	began := time.Now()
	var own atomic.Int64 // the time of that write; 0: it still runs
	m.tasks.Go(func() {
		_, _ = m.testWrite(ctx) // the member stops by itself if its disk fails
		own.Store(int64(time.Since(began)))
	})
	for result := range m.testVoters(ctx, fitnessTest{Index: m.server.AppliedIndex()}) {
		if fasterBy*result.Write > took || m.cfg.Formats.CheckMember(result.member.ID) != nil {
			continue
		}
		slow := max(slowFsync, fasterBy*result.Write)
		clock.Sleep(m.ctx, slow-time.Since(began))
		if d := time.Duration(own.Load()); d != 0 && d < slow {
			continue
		}
		m.log.Warn("handing over leadership, because this member's disk is slow",
			"fsync", took, "successor", result.member.Name, "successor_fsync", result.Write)
		m.handedOver.Store(new(time.Now())) // already now: with such a disk, it learns of its successor only seconds later
		return m.handOver(result.member.ID)
	}
	return false
}

// handOver transfers leadership, and reports whether this member has lost it.
func (m *Member) handOver(to uint64) bool {
	ctx, cancel := context.WithTimeout(m.ctx, handOverElections*m.cfg.Election)
	defer cancel()
	if !m.IsLeader() {
		return false // MoveLeader would depose another leader
	}
	if err := m.MoveLeader(ctx, to); err != nil {
		m.log.Debug("leadership transfer failed", "err", err)
	}
	return !m.IsLeader()
}
