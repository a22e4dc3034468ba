package quorum_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// TestHistoryIsLimitedInBytes writes one large value repeatedly. Its history must not fill the
// disk.
func TestHistoryIsLimitedInBytes(t *testing.T) {
	t.Parallel()
	const size, writes = 256 << 10, 100
	cfg := quorumtest.Config(t, "m1")
	cfg.KeepBytes, cfg.CompactEvery = 4*size, 10*time.Millisecond
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	first := put(t, m, "a", "1")
	last := first
	for range writes {
		last = put(t, m, "a", string(make([]byte, size)))
	}
	quorumtest.Eventually(t, "the history is compacted", func() bool { return m.CompactedRevision() > last-10 })
	quorumtest.Eventually(t, "its space is free", func() bool {
		put(t, m, "b", "1") // a commit of the database updates its number of free pages
		return m.SizeInUse() < writes*size/2
	})
}

func TestHistoryBeforeARestartIsLimitedInBytes(t *testing.T) {
	t.Parallel()
	const size, writes = 256 << 10, 40
	cfg := quorumtest.Config(t, "m1")
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	var last int64
	for range writes {
		last = put(t, m, "a", string(make([]byte, size)))
	}
	quorumtest.Close(t, m)
	cfg.KeepBytes, cfg.CompactEvery = 4*size, 10*time.Millisecond
	m = quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	w, err := m.Watch(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if _, err := m.History(t.Context(), w, func(int64, quorum.Event) error { return nil }); err != nil {
		t.Fatal(err)
	}
	quorumtest.Eventually(t, "the history is compacted", func() bool { return m.CompactedRevision() > last-10 })
}

// Without padding, raft would keep all 300 MiB in memory.
func TestNoRaceRaftLogIsLimitedInBytes(t *testing.T) {
	const size, writes, limit = 1 << 20, 300, 200 << 20
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	cfg := quorumtest.Config(t, "m1")
	cfg.KeepBytes, cfg.CompactEvery = 4*size, 100*time.Millisecond
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	before, value := heap(), string(make([]byte, size))
	first := put(t, m, "a", value)
	for range writes {
		put(t, m, "a", value)
	}
	quorumtest.Eventually(t, "raft to free its old entries", func() bool { return heap()-before < limit })
	if got := m.Revision() - first; got != writes {
		t.Errorf("%d writes have created %d revisions", writes, got)
	}
}

// TestCompactionLimitsDatabaseSize writes the same key repeatedly.
func TestCompactionLimitsDatabaseSize(t *testing.T) { // not parallel: it keeps the processors busy
	cfg := quorumtest.Config(t, "m1")
	cfg.CompactEvery, cfg.KeepRevisions = 50*time.Millisecond, 100
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	value := make([]byte, 8<<10)
	write := func(n int) {
		for range n {
			put(t, m, "a", string(value))
		}
		quorumtest.Eventually(t, "a compaction", func() bool { return m.CompactedRevision() >= m.Revision()-100 })
	}
	write(500)
	before := m.SizeInUse()
	write(2000) // 16 MB
	quorumtest.Eventually(t, "the database stops growing", func() bool {
		put(t, m, "b", "1") // a commit of the database updates its number of free pages
		return m.SizeInUse() < before+5<<20
	})
}

func TestCompactionEndsAtTheAllowedRevision(t *testing.T) {
	t.Parallel()
	const allowed = 3
	cfg := quorumtest.Config(t, "a")
	cfg.CompactEvery, cfg.KeepRevisions = 20*time.Millisecond, 1
	m := quorumtest.Start(t, cfg)
	m.AllowCompaction(0)
	quorumtest.WaitReady(t, m)
	for range 3 * allowed {
		put(t, m, "a", "1")
	}
	m.AllowCompaction(allowed)
	quorumtest.Eventually(t, "the member compacts", func() bool { return m.CompactedRevision() >= allowed })
	if got := m.CompactedRevision(); got != allowed {
		t.Errorf("the member has compacted up to %d; want %d", got, allowed)
	}
}
