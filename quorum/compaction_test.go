package quorum_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
)

// TestHistoryIsLimitedInBytes writes one large value repeatedly. Its history must not fill the
// disk.
func TestHistoryIsLimitedInBytes(t *testing.T) {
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

// TestCompactionLimitsDatabaseSize writes the same key repeatedly.
func TestCompactionLimitsDatabaseSize(t *testing.T) {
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
