//go:build linux

package operations

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestSnapshotRestoresAnotherCluster saves a snapshot while clients acquire locks, and kills the cluster
// later. Then it restores the snapshot to a new cluster and checks:
//   - A session that returns still has its lock.
//   - The lock of a session that does not return is granted after the TTL.
//   - A fence still knows the highest token that it has seen.
//   - New tokens, revisions and epochs are above all those of the old cluster, including those after the snapshot.
func TestSnapshotRestoresAnotherCluster(t *testing.T) {
	t.Parallel()
	const ttl = 8 * time.Second
	ctx := t.Context()
	c := clustertest.Start(t, 3, clustertest.Options{})
	client := c.Client(clustertest.ClientOptions{})
	defer client.Close()
	session, err := client.OpenSession(ctx, 30*time.Second)
	if err != nil {
		t.Fatal(err)
	}
	kept, err := client.Acquire(ctx, "kept", clustertest.Acquire{Session: session.Session, Owner: "ann"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.CheckFence(ctx, "fence", kept.Token); err != nil {
		t.Fatal(err)
	}
	for i := range 20 { // keys that no checkpoint has written yet, so the restore must write them
		if _, err := client.CheckFence(ctx, fmt.Sprint("fences/", i), 1); err != nil {
			t.Fatal(err)
		}
	}
	load := startLoad(t, c, c.Endpoints())
	load.waitRounds(t, 50)
	expired, err := client.Acquire(ctx, "gone", clustertest.Acquire{TTL: ttl}) // must not expire before the snapshot
	if err != nil {
		t.Fatal(err)
	}

	file := filepath.Join(t.TempDir(), "locks.snapshot")
	c.MustRun(t, "snapshot", "save", file)
	var info struct {
		Epoch, Revision, RestoredRevision int64
		Sessions, Locks                   int
	}
	if err := json.Unmarshal([]byte(c.MustRun(t, "snapshot", "verify", file, "--json")), &info); err != nil {
		t.Fatal(err)
	}
	if info.Epoch == 0 || info.Sessions < 2 || info.Locks < 2 {
		t.Errorf("the snapshot has %+v; want both sessions and their locks", info)
	}
	checkDamagedFiles(t, c, file)

	load.waitRounds(t, 50)
	load.stop()
	highest := load.newest.Load()
	last, err := c.Status(ctx, c.Members[0])
	if err != nil {
		t.Fatal(err)
	}
	c.KillAll(t)

	var members []*clustertest.Member
	var founders []string
	for _, name := range []string{"r1", "r2", "r3"} {
		m := clustertest.NewMember(t, name)
		members, founders = append(members, m), append(founders, name+"=http://"+m.Peer)
	}
	createServiceDirectory(t, members[0].DataDir)
	for _, m := range members {
		out := c.MustRun(t, "snapshot", "restore", file, "--wait=0", "--name", m.Name, "--data-dir", m.DataDir,
			"--peer-listen", m.Peer, "--initial-cluster", strings.Join(founders, ","))
		if !strings.Contains(out, "restored to:") || !strings.Contains(out, "stop their holders") {
			t.Errorf("snapshot restore prints %s; want the line restored to, and the warning about holders", out)
		}
	}
	for _, m := range members[1:] { // otherwise, a member stops as soon as the members compare their data
		if storedKeys(t, m) != storedKeys(t, members[0]) {
			t.Errorf("the restored databases of %s and %s differ", m.Name, members[0].Name)
		}
	}
	checkOwnedByService(t, members[0].DataDir)
	if result := c.Run(t, "snapshot", "restore", file, "--wait=0", "--data-dir", members[0].DataDir); result.Code == 0 {
		t.Error("a second restore to the same directory succeeds")
	}
	for _, m := range members {
		m.Restart(t)
	}
	restored := clustertest.NewCluster(members...)
	restored.WaitReady(t, members...)
	restored.WaitLeader(t)

	client = restored.Client(clustertest.ClientOptions{})
	defer client.Close()
	if _, err := client.KeepSessionAlive(ctx, session.Session); err != nil {
		t.Errorf("the session does not continue after the restore: %v", err)
	}
	if q, err := client.Queue(ctx, "kept"); err != nil || q.Holder == nil || q.Holder.Token != kept.Token || q.Holder.Owner != "ann" {
		t.Errorf("after the restore, the lock is held by %+v, %v; want token %d", q.Holder, err, kept.Token)
	}
	if _, err := client.CheckFence(ctx, "fence", kept.Token-1); clustertest.ErrorCode(err) != "stale_token" {
		t.Errorf("the fence accepts a token below the highest that it has seen: %v; want stale_token", err)
	}
	next, err := client.Acquire(ctx, "gone", clustertest.Acquire{TTL: ttl, Wait: 3 * ttl})
	if err != nil {
		t.Fatalf("acquire the lock of a session that has not returned: %v", err)
	}
	if next.Token <= highest || next.Token <= expired.Token || next.Revision <= last.Revision {
		t.Errorf("the new lock has token %d at revision %d; want them above %d and %d", next.Token, next.Revision, highest, last.Revision)
	}
	for _, m := range members {
		s, err := restored.Status(ctx, m)
		if err != nil || s.Epoch <= last.Epoch+1000 {
			t.Errorf("%s is in epoch %d, %v; want an epoch more than 1000 above %d", m.Name, s.Epoch, err, last.Epoch)
		}
	}
}

// storedKeys returns all revisions of all keys in the database of a member that does not run. It first completes the
// compaction, as the member's start does: a restore may exit before etcd has removed the compacted revisions.
func storedKeys(t *testing.T, m *clustertest.Member) string {
	t.Helper()
	db := backend.NewDefaultBackend(zap.NewNop(), filepath.Join(m.DataDir, "member", "snap", "db"))
	defer db.Close()
	kv := mvcc.NewStore(zap.NewNop(), db, &lease.FakeLessor{}, mvcc.StoreConfig{}) // resumes the compaction
	defer kv.Close()
	resumed, err := kv.Compact(traceutil.TODO(), kv.FirstRev())
	if !errors.Is(err, mvcc.ErrCompacted) {
		t.Fatalf("compact the database of %s again: %v; want %v", m.Name, err, mvcc.ErrCompacted)
	}
	<-resumed
	kv.Commit()
	tx := db.ReadTx()
	tx.RLock()
	defer tx.RUnlock()
	var all strings.Builder
	err = tx.UnsafeForEach(schema.Key, func(revision, keyValue []byte) error {
		_, err := fmt.Fprintf(&all, "%x %x\n", revision, keyValue)
		return err
	})
	if err != nil || all.Len() == 0 {
		t.Fatalf("read the database of %s: %d bytes, %v", m.Name, all.Len(), err)
	}
	return all.String()
}

// serviceUser is the user id of the service. A test that runs as root gives it the data directory.
const serviceUser = 4711

// createServiceDirectory creates a data directory as a package does. It contains the remains of a killed
// restore.
func createServiceDirectory(t *testing.T, dir string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(dir, ".restore-1", "member"), 0o700); err != nil {
		t.Fatal(err)
	}
	if os.Geteuid() == 0 {
		if err := os.Chown(dir, serviceUser, serviceUser); err != nil {
			t.Fatal(err)
		}
	}
}

// checkOwnedByService checks that the restored files belong to the service's user, even if root has restored
// them.
func checkOwnedByService(t *testing.T, dir string) {
	t.Helper()
	want := os.Geteuid()
	if want == 0 {
		want = serviceUser
	}
	files := 0
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		files++
		info, err := os.Lstat(path)
		if err != nil {
			return err
		}
		if owner := info.Sys().(*syscall.Stat_t).Uid; int(owner) != want {
			t.Errorf("%s belongs to user %d; want %d", path, owner, want)
		}
		return nil
	})
	if err != nil || files < 5 {
		t.Errorf("the restored directory has %d files, %v; want at least 5", files, err)
	}
}

// checkDamagedFiles checks that the command snapshot verify rejects damaged copies of a snapshot.
func checkDamagedFiles(t *testing.T, c *clustertest.Cluster, file string) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	bad := file + ".bad"
	changed := append([]byte(nil), content...)
	changed[len(changed)/2] ^= 1
	for damage, data := range map[string][]byte{"cut short": content[:len(content)-100], "without its end": content[:len(content)/2], "changed": changed} {
		if err := os.WriteFile(bad, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if result := c.Run(t, "snapshot", "verify", bad); result.Code != 1 || !strings.Contains(result.Err, "not a whole snapshot") {
			t.Errorf("verifying a snapshot that is %s ends with code %d: %s%s", damage, result.Code, result.Out, result.Err)
		}
	}
}
