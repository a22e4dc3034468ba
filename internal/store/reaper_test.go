package store_test

import (
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestEmptyContainersAndExpiredZnodesAreRemoved(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.ContainerCheck = 50 * time.Millisecond })
	mustDo(t, m, create("/c/d/leaf"))              // also creates the containers /c and /c/d
	begun := time.Now().Truncate(time.Millisecond) // the precision of a znode's times
	mustDo(t, m, &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: "/ttl", ACL: znode.OpenACL, Node: znode.TTL, TTL: 300}}})
	mustDo(t, m, &znode.Request{Ops: []znode.Op{{Kind: znode.OpCreate, Path: "/kept", ACL: znode.OpenACL, Node: znode.TTL, TTL: 60_000}}})
	mustDo(t, m, create("/plain"))
	mustDo(t, m, remove("/c/d/leaf"))
	quorumtest.Eventually(t, "the empty containers to be removed", func() bool { _, ok := dataAt(m, "/c"); return !ok })
	quorumtest.Eventually(t, "the TTL znode to be removed", func() bool { _, ok := dataAt(m, "/ttl"); return !ok })
	if took := time.Since(begun); took < 300*time.Millisecond {
		t.Errorf("the TTL znode was removed after %v; want at least its TTL, 300ms", took)
	}
	for _, path := range []string{"/kept", "/plain"} {
		if _, ok := dataAt(m, path); !ok {
			t.Errorf("%s was removed", path)
		}
	}
}
