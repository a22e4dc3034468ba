package store_test

import (
	"maps"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestCheckpointDeletesTheKeyOfAFence(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.CheckpointEvery = 10 * time.Millisecond })
	for _, op := range []znode.Op{
		{Kind: znode.OpFence, Path: "kept", Czxid: 5},
		{Kind: znode.OpFence, Path: "deleted", Czxid: 6},
		{Kind: znode.OpDeleteFence, Path: "deleted"},
	} {
		mustDo(t, m, &znode.Request{Ops: []znode.Op{op}})
		quorumtest.Eventually(t, "a checkpoint", func() bool { return m.Store.LogBytes() == 0 })
	}
	m.Restart()
	m.Store.View(func(tree *znode.Tree, _ int64) {
		if got := maps.Collect(tree.FencesFrom("")); !maps.Equal(got, map[string]int64{"kept": 5}) {
			t.Errorf("fences after a restart: %v; want only kept, with token 5", got)
		}
	})
}
