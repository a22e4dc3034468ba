package quorum

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
)

// Raft handles no message while it waits for the disk. So a leader with a slow disk still sends heartbeats, but confirms
// keepalives too late. Its followers cannot tell that from overload, so the leader itself hands over.

// fasterBy is how many times faster than the leader's disk that of its successor must be.
const fasterBy = 4

// ReadDisk returns the readings of this member's disk. It never blocks.
func (m *Member) ReadDisk() health.Disk {
	d := health.Disk{Searches: m.searches.Load(), HandOvers: m.handOvers.Load(), HandedOver: m.HandedOver()}
	if m.IsLeader() {
		d.Fsyncs = readFsyncTotals()
	}
	return d
}

// HandedOver reports whether this member has begun to give leadership to one with a faster disk, and no
// [Member.TestWrite] has been fast since.
func (m *Member) HandedOver() bool { return m.handedOver.Load() }

// HandOver transfers leadership to a current voter whose disk is much faster than this leader's, if there is one. fsync is the
// time of the last slow fsync. HandOver returns after a few election timeouts at the latest, or when ctx ends.
func (m *Member) HandOver(ctx context.Context, fsync time.Duration) {
	if m.beginCall() != nil {
		return
	}
	defer m.endCall()
	ctx, stop := m.callContext(ctx)
	defer stop()
	search, cancel := context.WithTimeout(ctx, m.cfg.Election)
	defer cancel()
	m.searches.Add(1)
	slowerThan := m.beginTestWrite(ctx)
	var result fitness
	faster := func(yield func(MemberInfo) bool) {
		for result = range m.testVoters(search, fitnessTest{Index: m.server.AppliedIndex()}) {
			// This member's own write must be slow too, and at the same time. A large entry takes long on any disk, and a disk that
			// all members share may have recovered.
			better := fasterBy*result.Write <= fsync && slowerThan(max(health.SlowFsync, fasterBy*result.Write))
			if better && m.IsLeader() && !yield(result.member) || search.Err() != nil { // after a failed transfer, results are old
				return
			}
		}
	}
	err := m.passLeadership(m.ID(), faster, func(to MemberInfo) error {
		m.log.Warn("handing over leadership, because this member's disk is slow",
			"fsync", fsync, "successor", to.Name, "successor_fsync", result.Write)
		m.handedOver.Store(true) // already now: with such a disk, it learns of its successor only seconds later
		m.handOvers.Add(1)
		ctx, cancel := context.WithTimeout(ctx, faultyLeaderElections*m.cfg.Election)
		defer cancel()
		return m.MoveLeader(ctx, to.ID)
	})
	if err != nil {
		m.log.Debug("leadership transfer failed", "err", err)
	}
}

// beginTestWrite begins a TestWrite. The returned function waits for limit from that beginning, and reports whether the write
// has taken so long. The caller is between beginCall and endCall.
func (m *Member) beginTestWrite(ctx context.Context) (slowerThan func(limit time.Duration) bool) {
	began := time.Now()
	var took atomic.Int64 // 0: the write still runs
	m.calls.Go(func() {
		_, _ = m.TestWrite() // the member stops by itself if its disk fails
		took.Store(int64(time.Since(began)))
	})
	return func(limit time.Duration) bool {
		clock.Sleep(ctx, limit-time.Since(began))
		d := time.Duration(took.Load())
		return ctx.Err() == nil && (d == 0 || d >= limit)
	}
}
