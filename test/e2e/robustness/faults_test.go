//go:build linux

package robustness

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// inject begins a fault of a member or a client. The returned function ends it.
func (s *suite) inject(t *testing.T, f fault, m *clustertest.Member) (end func()) {
	t.Helper()
	namespace := s.network.Members[slices.Index(s.cluster.Members, m)]
	nothing := func() {}
	switch f.Kind {
	case killMember:
		m.Kill(t)
		return func() { s.restartAfterCrash(t, m) }
	case pauseMember:
		m.Pause(t)
		return func() { m.Resume(t) }
	case cutOff:
		s.network.Disconnect(t, namespace)
		return func() { s.network.Reconnect(t, namespace) }
	case cutSending:
		return s.network.CutSending(t, namespace)
	case cutReceiving:
		return s.network.CutReceiving(t, namespace)
	case slowNetwork:
		return s.network.SlowDown(t, namespace, "1mbit", 400*time.Millisecond)
	case slowDisk:
		return clustertest.SlowDisk(t, m.DataDir, f.Delay)
	case fullDisk:
		return s.fillDisk(t, m, 50<<20)
	case noFreeByte:
		return s.fillDisk(t, m, 0)
	case restartMember:
		m.Stop(t)
		return func() { m.Restart(t) }
	case killAll:
		s.cluster.KillAll(t)
		return func() { s.restartAfterCrash(t, s.cluster.Members...) }
	case pauseClient:
		child := s.clients.programs[f.Target%len(s.clients.programs)].child
		child.Signal(t, syscall.SIGSTOP)
		return func() { child.Signal(t, syscall.SIGCONT) }
	case killClient:
		programs, i := s.clients.programs, f.Target%len(s.clients.programs)
		programs[i].stop(t, true)
		programs[i] = s.clients.startWorkerProcess(t, programs[i].client)
	case moveLeader:
		s.moveLeader(t, m)
	case clockJump:
		s.moveLeader(t, s.cluster.Members[2]) // the only member whose clock can be set
		s.setClock(t, f.Jump)
		return func() { s.setClock(t, 0) }
	case replaceMember:
		s.remove(t, m)
		return func() { m.Restart(t) }
	case saveSnapshot:
		s.save(t, t.TempDir())
	case upgradeMember:
		if len(s.outdated) == 0 { // no earlier round has saved a snapshot
			return nothing
		}
		s.report.count("upgrade from " + s.from.version)
		i := f.Target % len(s.outdated)
		m = s.outdated[i]
		s.outdated = slices.Delete(s.outdated, i, i+1)
		m.Stop(t)
		m.SetBinary(s.binary(m))
		return func() { m.Restart(t) }
	case powerCut:
		return s.cutPower(t, m)
	case powerCutAll:
		restart := s.cutPower(t, s.cluster.Members...)
		return func() {
			s.witnesses.begun = time.Now()
			restart()
		}
	case flippedBit:
		s.flipBit(t, m, f.Seed)
	case fullLogPipe:
		unblock := m.BlockLog(t)
		s.moveLeader(t, m) // so that it has lines to log
		return unblock
	case frozenDisk:
		thaw := clustertest.FreezeDisk(t, m.DataDir)
		return func() {
			s.checkStallIsReported(t, m)
			thaw()
		}
	case pauseTransfer:
		s.pauseTransfer(t, m, namespace)
		return func() { m.Resume(t) }
	case defragment:
		defer s.startWriter(t)()
		s.cluster.MustRun(t, "defrag")
	case slowFsync:
		return m.DelayFsync(t, f.Delay)
	case lostPackets:
		heal, stopWriter := s.network.LoseLargePackets(t, namespace), s.startWriter(t)
		return func() {
			heal()
			stopWriter()
		}
	}
	return nothing
}

// restartAfterCrash starts members that have crashed, and notes them for restartAgain.
func (s *suite) restartAfterCrash(t *testing.T, members ...*clustertest.Member) {
	t.Helper()
	for _, m := range members {
		m.Restart(t)
	}
	s.crashed = append(s.crashed, members...)
}

// restartAgain restarts the members that have recovered from a crash, one at a time. The first start repairs the files, and
// only the second one reads the result.
func (s *suite) restartAgain(t *testing.T) {
	t.Helper()
	for _, m := range s.crashed {
		s.report.logf(t, "restart %s again after its crash", m.Name)
		m.Stop(t)
		m.Restart(t)
		s.cluster.WaitReady(t, s.cluster.Members...)
	}
	s.crashed = nil
}

// remove kills a member, deletes its data, and removes it from the cluster. Its next start joins again.
func (s *suite) remove(t *testing.T, m *clustertest.Member) {
	t.Helper()
	m.Kill(t)
	clearDirectory(t, m.DataDir)
	s.cluster.MustRun(t, "member", "remove", m.Name)
}

// moveLeader asks for a transfer of the leadership. That may fail right after another fault.
func (s *suite) moveLeader(t *testing.T, to *clustertest.Member) {
	t.Helper()
	if result := s.cluster.Run(t, "member", "move-leader", to.Name); result.Code != 0 {
		s.report.logf(t, "%s did not become the leader: %s", to.Name, result.Err)
	}
}

// fillDisk fills the disk of a member until the returned function is called. If the member has ended, that
// function restarts it, as a supervisor does.
func (s *suite) fillDisk(t *testing.T, m *clustertest.Member, free uint64) (end func()) {
	t.Helper()
	filler := filepath.Join(m.DataDir, "filler")
	clustertest.FillDisk(t, filler, free)
	return func() {
		if err := os.Remove(filler); err != nil {
			t.Fatal(err)
		}
		if m.Ended() {
			_ = m.WaitExit(t) // the member's log has the error
			s.restartAfterCrash(t, m)
		}
	}
}

// setClock makes the wall clock of m3 differ from the machine's by a duration.
func (s *suite) setClock(t *testing.T, difference time.Duration) {
	t.Helper()
	seconds := int64(difference / time.Second)
	if _, err := s.clockFile.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(seconds)), 0); err != nil {
		t.Fatal(err)
	}
}
