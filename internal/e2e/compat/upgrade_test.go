//go:build linux

package compat

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clienttest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// TestTimedRollingUpgrade upgrades the members of the first and of the last release one by one while clients of every
// protocol work, and kills each once after its upgrade. One of the clients is compiled with the SDK of the release.
// No request may fail, and no stored data may change. Programs and commands of the release must work with the upgraded
// members, whose REST API and metrics must be complete. No keepalive may be a second late, so the test runs alone.
func TestTimedRollingUpgrade(t *testing.T) {
	for _, commit := range firstAndLast {
		t.Run(commit[:7], func(t *testing.T) { testRollingUpgrade(t, buildtest.ReleaseAt(t, commit)) })
	}
}

func testRollingUpgrade(t *testing.T, r *buildtest.Version) {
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
	release := buildtest.ReleaseAt(t, buildtest.Last).Binary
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

// The commits of the releases that a test runs with.
var (
	allReleases = []string{
		buildtest.First, buildtest.Second, buildtest.Third, buildtest.Fourth, buildtest.Fifth, buildtest.Sixth, buildtest.Seventh,
		buildtest.Eighth, buildtest.Ninth, buildtest.Tenth, buildtest.Eleventh,
	}
	firstAndLast   = []string{buildtest.First, buildtest.Last}
	newestFormat   = allReleases[2:]
	withJobs       = allReleases[2:] // these have the command once
	withClients    = allReleases[3:] // these have clients for Python, TypeScript and Java
	earlierFormats = allReleases[:2] // these cannot read the newest storage format
)

// forReleases runs a test with each of the released versions, in parallel.
func forReleases(t *testing.T, commits []string, test func(*testing.T, *buildtest.Version)) {
	t.Parallel()
	for _, commit := range commits {
		t.Run(commit[:7], func(t *testing.T) {
			t.Parallel()
			test(t, buildtest.ReleaseAt(t, commit))
		})
	}
}

// longSessions are flags of members that allow ZooKeeper sessions to outlive the tests.
var longSessions = []string{"--zookeeper-max-session-timeout", sessionTTL.String()}

// TestReleasedDataOpens stores data in a member of each release, saves a snapshot and kills the member. This
// version must find all data in the data directory, and also after a restore from the snapshot. Programs that
// were written for that release must work with this version's SDK, at members of both versions.
func TestReleasedDataOpens(t *testing.T) { forReleases(t, allReleases, testReleasedDataOpens) }

func testReleasedDataOpens(t *testing.T, r *buildtest.Version) {
	c := clustertest.Start(t, 1, clustertest.Options{Binary: r.Binary, Flags: longSessions})
	m := c.Members[0]
	zookeeper := dialZooKeeper(t, c)
	stored := storeData(t, c, zookeeper)
	session := zookeeper.SessionID()
	snapshot := filepath.Join(t.TempDir(), "release.snapshot")
	if result := c.RunBinary(t, r.Binary, "snapshot", "save", snapshot); result.Code != 0 {
		t.Fatalf("save a snapshot with the release: %s%s", result.Out, result.Err)
	}
	programs := buildExamples(t, r, sourceTree)
	runExamples(t, programs, m)

	m.Kill(t)
	m.SetBinary(clustertest.Binary(t))
	m.Restart(t)
	c.WaitReady(t, m)
	stored.checkUnchanged(t, c, zookeeper)
	if now := zookeeper.SessionID(); now != session {
		t.Errorf("the ZooKeeper client has session %x; want %x, as before the upgrade", now, session)
	}
	stored.checkUsable(t, c)

	restored := clustertest.NewMember(t, "restored", longSessions...)
	c.MustRun(t, "snapshot", "restore", snapshot, "--wait=0",
		"--name", restored.Name, "--data-dir", restored.DataDir, "--peer-listen", restored.Peer)
	restored.Restart(t)
	c = clustertest.NewCluster(restored)
	c.WaitReady(t, restored)
	stored.ignoreSessionFields("protocol", "address", "client") // a restore writes storage format 1, which lacks these
	stored.checkUnchanged(t, c, dialZooKeeper(t, c))
	stored.checkUsable(t, c)
	runExamples(t, programs, restored)
}

// TestReturnWithTheSameFormat starts each release of the newest storage format with a data directory of this version.
// It must find all data.
func TestReturnWithTheSameFormat(t *testing.T) {
	forReleases(t, newestFormat, testReturnWithTheSameFormat)
}

func testReturnWithTheSameFormat(t *testing.T, r *buildtest.Version) {
	c := clustertest.Start(t, 1, clustertest.Options{Flags: longSessions})
	m := c.Members[0]
	zookeeper := dialZooKeeper(t, c)
	stored := storeData(t, c, zookeeper)
	repeatable := holdForRepetition(t, c)

	m.Kill(t)
	m.SetBinary(r.Binary)
	m.Restart(t)
	c.WaitReady(t, m)
	stored.Resources = nil // this version may return additional fields
	stored.checkUnchanged(t, c, zookeeper)
	repeatable.check(t, c)
	stored.checkUsable(t, c)
}

// TestReturnToTheRelease starts each release of an earlier storage format with the data of this version. It must
// refuse the data directory, and find all data after a restore from a snapshot.
func TestReturnToTheRelease(t *testing.T) { forReleases(t, earlierFormats, testReturnToTheRelease) }

func testReturnToTheRelease(t *testing.T, r *buildtest.Version) {
	c := clustertest.Start(t, 1, clustertest.Options{Flags: longSessions})
	m := c.Members[0]
	stored := storeData(t, c, dialZooKeeper(t, c))
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	early := fields{"session": stored.Holder, "request_id": "late"} // the session records this id as ended
	if err := client.Do(t.Context(), http.MethodPost, "/v1/locks/stored/free/release", early, 0, new(any)); clustertest.ErrorCode(err) != "not_held" {
		t.Fatalf("release before the acquire: %v; want not_held", err)
	}
	snapshot := filepath.Join(t.TempDir(), "new.snapshot")
	c.MustRun(t, "snapshot", "save", snapshot)

	m.Kill(t)
	m.SetBinary(r.Binary)
	m.Restart(t)
	if err := m.WaitExit(t); err == nil || !strings.Contains(m.Log(t), "corrupt") {
		t.Errorf("the release runs with a data directory in a later storage format: %v", err)
	}

	restored := clustertest.NewMember(t, "restored", longSessions...)
	c.MustRun(t, "snapshot", "restore", snapshot, "--wait=0",
		"--name", restored.Name, "--data-dir", restored.DataDir, "--peer-listen", restored.Peer)
	restored.SetBinary(r.Binary)
	restored.Restart(t)
	c = clustertest.NewCluster(restored)
	c.WaitReady(t, restored)
	stored.Resources = nil // this version returns additional fields
	stored.checkUnchanged(t, c, dialZooKeeper(t, c))
	stored.checkUsable(t, c)
}
