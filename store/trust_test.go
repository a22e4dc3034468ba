package store_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/znode"
)

// The leader's tree loses a znode, so the leader creates it again. That change does not fit the trees of the others.
func TestChangeThatDoesNotFitLeavesTheMajorityServing(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3, func(c *membertest.Config) { c.Store.CheckpointEvery = time.Hour })
	mustDo(t, members[0], create("/a"))
	mustDo(t, members[0], set("/a", "first"))
	membertest.CheckSameTrees(t, members...)
	leader := quorumtest.WaitLeader(t, members[0].Quorum, members[1].Quorum, members[2].Quorum)
	var bad *membertest.Member
	var sound []*membertest.Member
	for _, m := range members {
		if m.Quorum == leader {
			bad = m
		} else {
			sound = append(sound, m)
		}
	}
	bad.Store.Watches(func(tree *znode.Tree, _ *znode.Watches, _ int64) {
		tree.Apply(&znode.Change{Kind: znode.Deleted, Path: "/a"})
	})
	mustDo(t, bad, create("/a"))

	for _, m := range sound {
		quorumtest.Eventually(t, "the follower loads its tree again", func() bool { return m.Reloads() > 0 })
	}
	quorumtest.Eventually(t, "another member leads", func() bool { return !leader.IsLeader() })
	sound[0].Restart()
	for _, m := range sound {
		awaitServing(t, m)
		if text, _ := dataAt(m, "/a"); text != "first" {
			t.Errorf("%s has %q; want the first znode", m.Name(), text)
		}
	}
	bad.Restart()
	awaitServing(t, bad)
	membertest.CheckSameTrees(t, members...)
}
