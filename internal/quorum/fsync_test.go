package quorum_test

import (
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// Some of etcd's metrics wait for the database's mutex, and the verdict must not. The test is not parallel, because all members
// of the process share the registry.
func TestReadDiskCollectsNoOtherMetric(t *testing.T) {
	leader := quorumtest.WaitLeader(t, quorumtest.StartOne(t))
	var collected atomic.Bool
	other := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "other_metric"}, func() float64 {
		collected.Store(true)
		return 0
	})
	prometheus.MustRegister(other)
	defer prometheus.Unregister(other)
	leader.ReadDisk()
	if collected.Load() {
		t.Error("ReadDisk has collected another metric")
	}
}

// The test is not parallel, because all members of the process share the counts.
func TestFsyncCounts(t *testing.T) {
	cfg := quorumtest.Config(t, "m1")
	cfg.NoFsync = false
	m := quorumtest.Start(t, cfg)
	quorumtest.WaitReady(t, m)
	all := func() uint64 {
		t.Helper()
		counts, err := quorum.FsyncCounts()
		if err != nil {
			t.Fatal(err)
		}
		for i := 1; i < len(counts); i++ {
			if counts[i].AtMost <= counts[i-1].AtMost || counts[i].Count < counts[i-1].Count {
				t.Fatalf("the counts do not increase: %v", counts)
			}
		}
		return counts[len(counts)-1].Count
	}
	before := all()
	if _, err := m.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{{Key: "a"}}}); err != nil {
		t.Fatal(err)
	}
	quorumtest.Eventually(t, "a write adds an fsync", func() bool { return all() > before })
}
