package store_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockkeeper/lockkeeper/internal/model/watch"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

const (
	differencesMetric = "lockkeeper_store_differences_total"
	lagMetric         = "lockkeeper_store_lag_revisions"
)

// Compaction passes the revision that a starting follower has just loaded. Later, the follower's tree loses a znode
// that the log changes.
func TestFollowerStartsDuringCompactionAndReplacesADamagedTree(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		c.Quorum.CompactEvery, c.Quorum.KeepRevisions = 20*time.Millisecond, 1
	})
	follower, other := members[0], members[1]
	mustDo(t, other, create("/a"))
	overtake := sync.OnceFunc(func() {
		var last znode.Outcome
		for i := range 4 {
			last = mustDo(t, other, set("/a", fmt.Sprint(i)))
		}
		quorumtest.Eventually(t, "the follower compacts the writes", func() bool {
			return follower.Quorum.CompactedRevision() >= last.Revision-1
		})
	})
	var log quorumtest.LogBuffer
	follower.Restart(func(c *membertest.Config) {
		c.Quorum.Election = 50 * time.Second // so that the other members win all elections
		c.Store.Logger = slog.New(slog.NewTextHandler(&log, nil))
		c.BeforeStore = func(*quorum.Member) {} // a tree that is loaded after the comparison of the data is final
		c.Observers = []store.Observer{onRebuilt(overtake)}
	})
	awaitServing(t, follower)
	membertest.CheckSameTrees(t, members...)
	if n := follower.Reloads(); n != 0 {
		t.Fatalf("the follower has loaded its tree %d more times after its start; want it to continue with the log", n)
	}

	follower.Store.Watches(func(tree *znode.Tree, _ *watch.Table, _ int64) { // like a bug, or faulty memory
		if e := tree.Apply(&znode.Change{Kind: znode.Deleted, Path: "/a"}); e.Err != nil {
			t.Error(e.Err)
		}
	})
	out := mustDo(t, other, set("/a", "after the damage"))
	quorumtest.Eventually(t, "the follower loads its tree again", func() bool { return follower.Reloads() > 0 })
	// The lag is 0, unless etcd has just applied a later revision, such as a checkpoint.
	if lag, later := metric(t, follower, lagMetric), follower.Quorum.Revision()-out.Revision; lag > float64(later) {
		t.Errorf("%s = %v for a tree that was just loaded; want at most %d", lagMetric, lag, later)
	}
	if text, _ := dataAt(follower, "/a"); text != "after the damage" {
		t.Errorf("the loaded tree has %q; want the last write", text)
	}
	if n := metric(t, follower, differencesMetric); n != 1 {
		t.Errorf("%s = %v; want 1", differencesMetric, n)
	}
	if text := log.String(); !strings.Contains(text, `level=ERROR msg="cannot apply the log`) {
		t.Errorf("the log has no error about the difference:\n%s", text)
	}
	awaitServing(t, follower)
	membertest.CheckSameTrees(t, members...)
}

// An onRebuilt is an observer that runs after the store has read its tree, and before it follows the log.
type onRebuilt func()

func (onRebuilt) Changed(*znode.Tree, int64, *znode.Change, *znode.Effect) {}
func (onRebuilt) Applied(*znode.Tree, int64)                               {}
func (f onRebuilt) Rebuilt(*znode.Tree, int64)                             { f() }

// metric returns the value of a counter or gauge of a member's store.
func metric(t *testing.T, m *membertest.Member, name string) float64 {
	t.Helper()
	r := prometheus.NewRegistry()
	m.Store.Register(r)
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			series := f.GetMetric()[0]
			return series.GetCounter().GetValue() + series.GetGauge().GetValue() // one of them is nil, and returns 0
		}
	}
	t.Fatalf("%s has no metric %s", m.Name(), name)
	return 0
}
