//go:build linux

package compat

import (
	"path/filepath"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clienttest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// TestTimedRollingUpgrade upgrades the members of the last release one by one while clients of every
// protocol work, and kills each once after its upgrade. One of the clients is compiled with the SDK of the release.
// No request may fail, and no stored data may change. Programs and commands of the release must work with the upgraded
// members, whose REST API and metrics must be complete. No keepalive may be a second late, so the test runs alone.
func TestTimedRollingUpgrade(t *testing.T) {
	r := buildtest.Release(t)
	programs := buildExamples(t, r, r.Tree)
	c := clustertest.Start(t, 3, clustertest.Options{Binary: r.Binary, Flags: longSessions})
	zookeeper := dialZooKeeper(t, c)
	stored := storeData(t, c, zookeeper)
	before := readInterface(t, c.Members[0])
	load := clienttest.Start(t, c, buildReleasedClient(t, r))
	for i, m := range c.Members {
		m.Stop(t)
		load.WaitProgress(t)
		m.SetBinary(clustertest.Binary(t))
		m.Restart(t)
		c.WaitReady(t, m)
		load.WaitProgress(t)
		m.Kill(t)
		load.WaitProgress(t)
		m.Restart(t)
		c.WaitReady(t, m)
		load.WaitProgress(t)
		t.Logf("%s is upgraded", m.Name)
		if i == 0 { // one upgraded member beside two of the release
			runExamples(t, programs, m)
		}
	}
	load.Finish(t)
	stored.checkUnchanged(t, c, zookeeper)
	before.checkKept(t, readInterface(t, c.Members[0]))
	checkCommands(t, c, r)
	stored.checkUsable(t, c)
}

// TestTimedRollingUpgradeAndBack returns upgraded members to the last release one by one, while the same clients work.
func TestTimedRollingUpgradeAndBack(t *testing.T) {
	release := buildtest.Release(t).Binary
	c := clustertest.Start(t, 3, clustertest.Options{Binary: release, Flags: longSessions})
	zookeeper := dialZooKeeper(t, c)
	stored := storeData(t, c, zookeeper)
	load := clienttest.Start(t, c)
	for _, binary := range []string{clustertest.Binary(t), release} {
		for _, m := range c.Members {
			m.Stop(t)
			m.SetBinary(binary)
			m.Restart(t)
			c.WaitReady(t, m)
			load.WaitProgress(t)
		}
	}
	load.Finish(t)
	stored.checkUnchanged(t, c, zookeeper)
	stored.checkUsable(t, c)
}

// longSessions are flags of members that allow ZooKeeper sessions to outlive the tests.
var longSessions = []string{"--zookeeper-max-session-timeout", sessionTTL.String()}

// TestReleasedProgramsWorkWithThisSDK compiles the examples of the last release with this version's SDK, and runs them at
// members of both versions.
func TestReleasedProgramsWorkWithThisSDK(t *testing.T) {
	t.Parallel()
	r := buildtest.Release(t)
	programs := buildExamples(t, r, sourceTree)
	for _, binary := range []string{r.Binary, clustertest.Binary(t)} {
		runExamples(t, programs, clustertest.Start(t, 1, clustertest.Options{Binary: binary}).Members[0])
	}
}

// TestReturnToTheLastRelease starts the last release with the data of this version: with a directory in which this version
// has repaired a torn write, and with a snapshot that either version has restored. It must find all data.
func TestReturnToTheLastRelease(t *testing.T) {
	t.Parallel()
	release := buildtest.Release(t).Binary
	c := clustertest.Start(t, 1, clustertest.Options{Flags: longSessions})
	m := c.Members[0]
	f := &fixture{Stored: storeData(t, c, dialZooKeeper(t, c)), Repeatable: holdForRepetition(t, c)}
	f.Stored.Resources = nil // this version may return additional fields
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	c.MustRun(t, "snapshot", "save", snapshot, "--timeout", "1m")
	m.Kill(t)
	quorumtest.TearLog(t, m.DataDir)
	m.Restart(t)
	c.WaitReady(t, m)
	m.Kill(t)

	for _, m := range []*clustertest.Member{m, restore(t, release, snapshot), restore(t, clustertest.Binary(t), snapshot)} {
		m.SetBinary(release)
		c := startAlone(t, m)
		f.checkUnchanged(t, c)
		f.checkUsable(t, c)
	}
}
