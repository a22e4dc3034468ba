//go:build linux

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.uber.org/zap"

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// TestReleaseRestoresTheSameData lets the release and this version each restore one member from the same snapshot. The
// two must have the same hash, and run as one cluster.
func TestReleaseRestoresTheSameData(t *testing.T) {
	forReleases(t, newestFormat, func(t *testing.T, r *buildtest.Version) {
		imported := filepath.Join(t.TempDir(), "imported")
		unused := clustertest.NewCluster(clustertest.NewMember(t, "unused"))
		unused.MustRun(t, "import", "zookeeper", "../../zkimport/zkdata/testdata/3.9-gz", "--out", imported)
		c := restoreWithBoth(t, r, imported)

		// The snapshot of this cluster has the imported keys in its table, and all later changes in its log.
		zookeeper := dialZooKeeper(t, c)
		stored := storeData(t, c, zookeeper)
		busy := saveSnapshot(t, c)
		c.KillAll(t)
		c = restoreWithBoth(t, r, busy)
		stored.ignoreSessionFields("protocol", "address", "client") // a restore removes these
		stored.checkUnchanged(t, c, dialZooKeeper(t, c))
		stored.checkUsable(t, c)

		// Now the log also changes and deletes keys of the table, and the snapshot has the records of two restores.
		zookeeper = dialZooKeeper(t, c)
		if err := zookeeper.Delete("/stored/app/secret", -1); err != nil {
			t.Fatal(err)
		}
		busy = saveSnapshot(t, c)
		c.KillAll(t)
		c = restoreWithBoth(t, r, busy)
		if exists, _, err := dialZooKeeper(t, c).Exists("/stored/app/secret"); exists || err != nil {
			t.Errorf("the deleted znode exists: %t, %v", exists, err)
		}
	})
}

// saveSnapshot returns the path of a new snapshot. The members compare their hashes for it.
func saveSnapshot(t *testing.T, c *clustertest.Cluster) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "snapshot")
	c.MustRun(t, "snapshot", "save", file)
	return file
}

// restoreWithBoth restores and starts a cluster of two members, one of the release and one of this version. Each write
// needs both.
func restoreWithBoth(t *testing.T, r *buildtest.Version, snapshot string) *clustertest.Cluster {
	t.Helper()
	old, now := clustertest.NewMember(t, "old", longSessions...), clustertest.NewMember(t, "now", longSessions...)
	c := clustertest.NewCluster(old, now)
	founders := fmt.Sprintf("old=http://%s,now=http://%s", old.Peer, now.Peer)
	for m, binary := range map[*clustertest.Member]string{old: r.Binary, now: clustertest.Binary(t)} {
		m.SetBinary(binary)
		args := []string{"snapshot", "restore", snapshot, "--name", m.Name, "--data-dir", m.DataDir}
		waits := strings.Contains(c.RunBinary(t, binary, "snapshot", "restore", "--help").Out, "--wait") // since 0.7.0
		if waits && filepath.Base(snapshot) != "imported" {
			args = append(args, "--wait=0")
		}
		result := c.RunBinary(t, binary, append(args, "--peer-listen", m.Peer, "--initial-cluster", founders)...)
		if result.Code != 0 {
			t.Fatalf("restore the member %q: %s%s", m.Name, result.Out, result.Err)
		}
	}
	if want, got := hashOf(t, old), hashOf(t, now); got != want {
		t.Fatalf("this version has restored data with the hash %+v; the release has %+v", got, want)
	}
	old.Restart(t)
	now.Restart(t)
	c.WaitReady(t, old, now)
	if _, err := dialZooKeeper(t, c).Create("/restored-", nil, zk.FlagSequence, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	return c
}

// hashOf returns etcd's hash of a stopped member's keys. It reads a copy, because etcd compacts a restored database.
func hashOf(t *testing.T, m *clustertest.Member) mvcc.KeyValueHash {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(m.DataDir, "member", "snap"))); err != nil {
		t.Fatal(err)
	}
	b := backend.NewDefaultBackend(zap.NewNop(), filepath.Join(dir, "db"))
	defer b.Close()
	kv := mvcc.NewStore(nil, b, &lease.FakeLessor{}, mvcc.StoreConfig{})
	defer kv.Close()
	hash, _, err := kv.HashStorage().HashByRev(0)
	if err != nil {
		t.Fatal(err)
	}
	return hash
}
