package quorum_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver"

	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/quorum"
)

var hashSeed = flag.Uint64("hash.seed", 1, "seed of the writes in TestViewHasTheHashOfEtcd")

// A wrong hash would stop a sound member for good.
func TestViewHasTheHashOfEtcd(t *testing.T) {
	t.Parallel()
	seed := *hashSeed
	random := rand.New(rand.NewPCG(seed, 0))
	commit := func(m *quorum.Member, ops ...quorum.Op) {
		t.Helper()
		if _, err := m.Txn(t.Context(), quorum.Txn{Ops: ops}); err != nil {
			t.Fatal(err)
		}
	}
	check := func(m *quorum.Member, steps int) {
		t.Helper()
		change := func() {
			if current, compacted := m.Revision(), m.CompactedRevision(); current > compacted+1 && random.IntN(4) == 0 {
				if err := quorum.Compact(t.Context(), m, current-1-random.Int64N(min(current-compacted-1, 5))); err != nil {
					t.Fatal(err)
				}
			}
			var ops []quorum.Op
			for _, key := range random.Perm(4)[:1+random.IntN(3)] { // so few keys that sometimes none exists
				ops = append(ops, quorum.Op{Key: fmt.Sprint(key), Value: fmt.Append(nil, random.Int()), Delete: random.IntN(2) == 0})
			}
			commit(m, ops...)
			if _, _, err := contents(t.Context(), m, "0", 0); err != nil { // a read fills etcd's cache
				t.Fatal(err)
			}
		}
		for step := range steps {
			if etcd, view, err := quorum.BothHashes(t.Context(), m, change); err != nil || view != etcd {
				t.Fatalf("seed %d, step %d: the view has %+v, %v; etcd has %+v", seed, step, view, err, etcd)
			}
		}
	}
	m := quorumtest.StartOne(t)
	check(m, 300)

	restored := quorumtest.Config(t, "restored")
	if _, err := quorum.Restore(t.Context(), restored, quorum.RestoreOptions{Snapshot: saveSnapshot(t, m)}); err != nil {
		t.Fatal(err)
	}
	m = quorumtest.Start(t, restored)
	quorumtest.WaitReady(t, m)
	check(m, 10)
}

// Equal data has another hash after each compaction, so a comparison would stop a sound member.
func TestHashesOfDifferentCompactionsAreNotCompared(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartThree(t)[0]
	quorumtest.Eventually(t, "the others have hashes of the same compaction", func() bool {
		n, err := quorum.ComparableHashes(m, 0)
		return n == 2 && err == nil
	})
	if n, err := quorum.ComparableHashes(m, 1); n != 0 || err != nil {
		t.Errorf("%d hashes of another compaction are compared, error %v; want none", n, err)
	}
}

func TestComparisonAsksOneOfThreeMembersAtATime(t *testing.T) {
	t.Parallel()
	var asked atomic.Int64
	var overlapped atomic.Bool
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		c := &configs[i]
		c.AdvertisePeerURL = startPeerProxy(t, c.PeerURL, func(r *http.Request) {
			if r.URL.Path != etcdserver.PeerHashKVPath {
				return
			}
			if asked.Add(1) > 1 {
				overlapped.Store(true)
			}
			defer asked.Add(-1)
			select { // as long as hashing might take
			case <-time.After(100 * time.Millisecond):
			case <-r.Context().Done():
			}
		})
		c.InitialCluster[c.Name] = c.AdvertisePeerURL
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	quorumtest.Eventually(t, "the comparisons of the start are over", func() bool { return asked.Load() == 0 })
	overlapped.Store(false)
	for _, m := range members {
		if err := m.CompareData(t.Context()); err != nil || overlapped.Load() {
			t.Fatalf("CompareData at %s = %v; two members were asked at once: %t", m.Name(), err, overlapped.Load())
		}
	}
}
