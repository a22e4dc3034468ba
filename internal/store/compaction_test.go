package store_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestCompactionKeepsTheBatchesSinceTheCheckpoint(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) {
		c.Quorum.CompactEvery, c.Store.CheckpointEvery = time.Hour, time.Hour
		c.Store.MinFreeDisk = 1 // a full disk causes checkpoints
	})
	first := mustDo(t, m, create("/a")).Revision
	for range 3 {
		mustDo(t, m, set("/a", "new"))
	}
	m.Restart(func(c *membertest.Config) { c.Quorum.CompactEvery, c.Quorum.KeepRevisions = 20*time.Millisecond, 1 })
	quorumtest.Eventually(t, "a compaction", func() bool { return m.Quorum.CompactedRevision() > 0 })
	if compacted := m.Quorum.CompactedRevision(); compacted >= first {
		t.Errorf("etcd has compacted up to revision %d; no checkpoint has the batch of revision %d", compacted, first)
	}
}
