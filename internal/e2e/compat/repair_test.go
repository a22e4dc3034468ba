//go:build linux

package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
)

// TestRepairedLogOpens lets each release repair a torn write to its log. This version must find all data in that
// directory. Then this version repairs a torn write, and a release of the same storage format must find all data.
func TestRepairedLogOpens(t *testing.T) {
	t.Parallel()
	for _, commit := range allReleases {
		t.Run(commit[:7], func(t *testing.T) {
			t.Parallel()
			removesCopy := !slices.Contains(allReleases[:4], commit) // from 0.5.0
			testRepairedLogOpens(t, buildtest.ReleaseAt(t, commit), slices.Contains(newestFormat, commit), removesCopy)
		})
	}
}

func testRepairedLogOpens(t *testing.T, r *buildtest.Version, canReturn, removesCopy bool) {
	c := clustertest.Start(t, 1, clustertest.Options{Binary: r.Binary, Flags: longSessions})
	m := c.Members[0]
	zookeeper := dialZooKeeper(t, c)
	stored := storeData(t, c, zookeeper)
	start := func(binary string) {
		t.Helper()
		m.SetBinary(binary)
		m.Restart(t)
		c.WaitReady(t, m)
	}

	m.Kill(t)
	torn := quorumtest.TearLog(t, m.DataDir)
	start(r.Binary)
	m.Kill(t)
	if removesCopy {
		if !strings.Contains(m.Log(t), filepath.Base(torn)+".broken") {
			t.Fatal("the release has not reported a copy of a repaired log")
		}
	} else if _, err := os.Stat(torn + ".broken"); err != nil {
		t.Fatalf("the release has left no copy of a repaired log: %v", err)
	}
	start(clustertest.Binary(t))
	stored.checkUnchanged(t, c, dialZooKeeper(t, c))

	if canReturn {
		m.Kill(t)
		quorumtest.TearLog(t, m.DataDir)
		start(clustertest.Binary(t))
		m.Kill(t)
		start(r.Binary)
		stored.checkUnchanged(t, c, dialZooKeeper(t, c))
	}
	stored.checkUsable(t, c)
}
