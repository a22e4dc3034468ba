package differential

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const (
	busyWriters   = 8
	writesPerStep = 300 // acknowledged after each stop and each start of a server
	stepTimeout   = 3 * time.Minute

	// No session expires during the test, and a server that stalls stays in the ensemble. initLimit is short, because
	// a new leader can take a follower's acknowledgement of a missed transaction for that of its own leadership. It then
	// waits for initLimit, and only the next election succeeds.
	patientSettings = "minSessionTimeout=1800000\nmaxSessionTimeout=1800000\ninitLimit=6\nsyncLimit=30\n"
)

// TestImportAfterRestartsUnderLoad restarts and kills the servers of an ensemble while clients write, and then kills
// all. The import must equal the tree that ZooKeeper serves from the same files, and have every acknowledged write.
//
// LK_TEST_ZOOKEEPER chooses the version: 3.4, 3.6, 3.8 or 3.9. The flag -seed chooses the writes and the faults.
// If the test fails, it keeps the servers' files.
func TestImportAfterRestartsUnderLoad(t *testing.T) {
	version := cmp.Or(os.Getenv("LK_TEST_ZOOKEEPER"), "3.6") // its followers log the most transactions twice
	release, ok := map[string]string{"3.4": "3.4.14", "3.6": "3.6.3", "3.8": "3.8.4", "3.9": "3.9.3"}[version]
	if !ok {
		t.Fatalf("LK_TEST_ZOOKEEPER is %q; use 3.4, 3.6, 3.8 or 3.9", version)
	}
	t.Logf("ZooKeeper %s, seed %d", release, firstSeed())
	e := &busyEnsemble{servers: zktest.NewEnsemble(t, 3), release: release}
	for _, s := range e.servers {
		s.ClassPath, s.Settings, s.Properties = zktest.ClassPath(t, release), patientSettings, serverProperties(smallSnapCount, true)
	}
	t.Cleanup(func() { e.keepFilesOfFailure(t) })
	acknowledged, followers := e.writeAndCrash(t, firstSeed())
	t.Logf("%d writes were acknowledged, and %d rejected", e.acknowledged.Load(), e.rejected.Load())
	var repeats [3]int
	for i, s := range e.servers {
		repeats[i] = countRepeats(t, s)
	}
	t.Logf("the servers' logs repeat %v transactions", repeats)
	// Of servers that are equally advanced, the import reads the first.
	slices.SortFunc(followers, func(a, b int) int { return cmp.Compare(repeats[b], repeats[a]) })
	// With five voters, the election needs all three servers. Otherwise two could elect a leader without the third.
	t.Run("all servers", func(t *testing.T) { e.checkImport(t, []int{0, 1, 2}, 5, acknowledged) })
	t.Run("the two followers", func(t *testing.T) { e.checkImport(t, followers, 3, acknowledged) })
}

const smallSnapCount, largeSnapCount = 400, 100_000

// serverProperties returns the properties of a server. As leader, it sends a follower that is far behind either
// the missing transactions or a snapshot. Version 3.4 always sends a snapshot.
func serverProperties(snapCount int, sendsTransactions bool) []string {
	factor := -1
	if sendsTransactions {
		factor = 100_000
	}
	return []string{
		fmt.Sprint("zookeeper.snapCount=", snapCount), fmt.Sprint("zookeeper.snapshotSizeFactor=", factor), "zookeeper.preAllocSize=64",
	}
}

// A busyEnsemble is an ensemble with writers.
type busyEnsemble struct {
	servers                zktest.Ensemble
	release                string
	starting               [3]sync.RWMutex // keeps writers away from a server, whose start they could break
	acknowledged, rejected atomic.Int64
}

// is34 reports whether the servers have version 3.4, which lacks create2, containers and TTLs.
func (e *busyEnsemble) is34() bool { return strings.HasPrefix(e.release, "3.4.") }

func (e *busyEnsemble) dial(i int, session jute.ConnectResponse, seen int64) (*zktest.Conn, error) {
	if !e.starting[i].TryRLock() {
		return nil, errors.New("the server is starting")
	}
	defer e.starting[i].RUnlock()
	return zktest.Dial(e.servers[i].Address, timeout, session, seen)
}

// writeAndCrash runs the writers and the faults. It returns the znodes that the acknowledged writes have left, and
// the indexes of the last followers.
func (e *busyEnsemble) writeAndCrash(t *testing.T, seed uint64) (acknowledged map[string]*written, followers []int) {
	t.Helper()
	e.servers.Start(t)
	c := dialAsSuper(t, e.servers[0].Address)
	mustCall(t, c, jute.Request{Operation: jute.Operation{Op: jute.OpCreate, Path: sharedDir, ACL: znode.OpenACL}})
	for _, acl := range writerACLs() {
		mustCall(t, c, jute.Request{Operation: jute.Operation{Op: jute.OpCreate, Path: "/acl", ACL: acl, Flags: jute.FlagSequential}})
	}

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	crash := func() {
		e.servers.Kill()
		cancel()
		running.Wait()
	}
	defer crash()
	writers := make([]*writer, busyWriters)
	for i := range writers {
		writers[i] = newWriter(e, seed, i)
		running.Go(func() { writers[i].run(ctx) })
	}
	e.awaitWrites(t)
	r := rand.New(rand.NewPCG(seed, busyWriters))
	for _, signal := range []os.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		e.restart(t, (leaderOf(t, e.servers)+1+r.IntN(2))%3, signal, serverProperties(smallSnapCount, signal == syscall.SIGKILL))
		e.restart(t, leaderOf(t, e.servers), signal, serverProperties(smallSnapCount, true))
	}
	// The followers take no snapshot after their last restart, so the import reads all that they have logged since.
	leader := leaderOf(t, e.servers)
	followers = slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return i == leader })
	for _, i := range followers {
		e.restart(t, i, syscall.SIGKILL, serverProperties(largeSnapCount, true))
	}
	crash()

	acknowledged = map[string]*written{}
	for _, w := range writers {
		maps.Copy(acknowledged, w.znodes)
	}
	return acknowledged, followers
}

// restart stops a server, and starts it again after it has missed some writes.
func (e *busyEnsemble) restart(t *testing.T, i int, signal os.Signal, properties []string) {
	t.Helper()
	server := e.servers[i : i+1]
	server.Stop(signal)
	removeEmptyLogs(t, server[0].DataDir)
	e.awaitWrites(t)
	server[0].Properties = properties
	func() {
		e.starting[i].Lock()
		defer e.starting[i].Unlock()
		server.Start(t)
	}()
	e.awaitWrites(t)
}

// removeEmptyLogs does what an operator must do if a server has stopped just after it created a log: ZooKeeper 3.6 does not
// start with a log that has no header.
func removeEmptyLogs(t *testing.T, dataDir string) {
	t.Helper()
	logs, _ := filepath.Glob(filepath.Join(dataDir, "version-2", "log.*")) // the pattern is valid
	for _, name := range logs {
		info, err := os.Stat(name)
		if err == nil && info.Size() == 0 {
			err = os.Remove(name)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func (e *busyEnsemble) awaitWrites(t *testing.T) {
	t.Helper()
	goal := e.acknowledged.Load() + writesPerStep
	poll.Require(t, 10*time.Millisecond, stepTimeout, "ZooKeeper acknowledges more writes", func() bool {
		return e.acknowledged.Load() >= goal
	})
}

// leaderOf waits for a leader, and returns its index.
func leaderOf(t *testing.T, servers zktest.Ensemble) (i int) {
	t.Helper()
	poll.Require(t, 100*time.Millisecond, stepTimeout, "ZooKeeper has a leader", func() bool {
		i = slices.IndexFunc(servers, func(s *zktest.ApacheServer) bool {
			return strings.Contains(zktest.FourLetterWord(s.Address, "srvr"), "Mode: leader")
		})
		return i >= 0
	})
	return i
}

// checkImport imports the servers with the given indexes. It compares the result with the acknowledged writes, and
// with the leader that copies of these servers elect in an ensemble of the given size.
func (e *busyEnsemble) checkImport(t *testing.T, indexes []int, voters int, acknowledged map[string]*written) {
	t.Helper()
	var originals, copies zktest.Ensemble
	all := zktest.NewEnsemble(t, voters)
	for _, i := range indexes {
		all[i].ClassPath, all[i].Settings = e.servers[i].ClassPath, patientSettings
		copyFiles(t, all[i].DataDir, e.servers[i].DataDir)
		removeEmptyLogs(t, all[i].DataDir) // the import still gets them
		originals, copies = append(originals, e.servers[i]), append(copies, all[i])
	}
	copies.Start(t)
	want := readTree(t, dialAsSuper(t, copies[leaderOf(t, copies)].Address))
	copies.Kill()
	if e.is34() { // Lockkeeper always has /zookeeper/config, which came with 3.5
		want["/zookeeper"].Stat.NumChildren++
		want["/zookeeper"].Stat.Cversion--
	}

	ours := clustertest.NewCluster(clustertest.NewMember(t, "m1", flags(t)...))
	file := filepath.Join(t.TempDir(), "locks.snapshot")
	t.Logf("ZooKeeper has %d znodes; the import reports:\n%s", len(want), e.runImport(t, ours, originals, file))
	ours.Restore(t, file, "--wait=0")
	got := readTree(t, dialAsSuper(t, ours.Members[0].ZooKeeper))
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Errorf("the trees differ (-ZooKeeper +Lockkeeper):\n%s", diff)
	}
	imported := map[string]*written{}
	for path := range acknowledged {
		imported[path] = nil
		if n := got[path]; n != nil {
			imported[path] = &written{string(n.Data), n.ACL, n.Stat.Version, n.Stat.Aversion, n.Stat.EphemeralOwner}
		}
	}
	if diff := gocmp.Diff(acknowledged, imported); diff != "" {
		t.Errorf("the import lacks writes (-acknowledged +imported):\n%s", diff)
	}
}

// runImport writes the snapshot of some servers to a file, and returns the command's summary.
func (e *busyEnsemble) runImport(t *testing.T, ours *clustertest.Cluster, servers zktest.Ensemble, file string) string {
	t.Helper()
	args := append([]string{"import", "zookeeper", "--out", file}, servers.ImportArgs()...)
	harmless := []string{"using an older snapshot"} // the kill may tear one
	if e.is34() && len(servers) < len(e.servers) {
		const doubt = "the files do not list the ensemble"
		if r := ours.Run(t, args...); r.Code != 1 || !strings.Contains(r.Err, doubt) {
			t.Fatalf("the import of a part of the servers = %+v; want it to refuse, because %s", r, doubt)
		}
		args, harmless = append(args, "--accept-data-loss"), append(harmless, doubt)
	}
	r := ours.Run(t, args...)
	if r.Code != 0 {
		t.Fatalf("the import fails: %+v", r)
	}
	for line := range strings.Lines(r.Err) {
		if strings.Contains(line, "warning") && !slices.ContainsFunc(harmless, func(text string) bool { return strings.Contains(line, text) }) {
			t.Errorf("the import warns about healthy servers: %s", line)
		}
	}
	summary, _, _ := strings.Cut(r.Out, "\n\n")
	return summary
}

func dialAsSuper(t *testing.T, address string) *zktest.Conn {
	t.Helper()
	c, err := zktest.Dial(address, timeout, jute.ConnectResponse{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	mustCall(t, c, superLogin())
	return c
}

func copyFiles(t *testing.T, to, from string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

// keepFilesOfFailure copies the files of a failed test, because the seed does not repeat their timing.
func (e *busyEnsemble) keepFilesOfFailure(t *testing.T) {
	t.Helper()
	if !t.Failed() {
		return
	}
	dir, err := os.MkdirTemp("", "zookeeper-"+e.release+"-") //nolint:usetesting // the directory outlasts the test
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range e.servers {
		copyFiles(t, filepath.Join(dir, fmt.Sprint("zk", i+1)), s.DataDir)
	}
	t.Logf("the servers' files are in %s", dir)
}

// countRepeats returns how many records of a server's logs repeat a transaction.
func countRepeats(t *testing.T, s *zktest.ApacheServer) (n int) {
	t.Helper()
	const fileHeader, recordHeader, zxidOffset = 16, 12, 24
	logs, _ := filepath.Glob(filepath.Join(s.DataDir, "version-2", "log.*")) // the pattern is valid
	seen := map[uint64]bool{}
	for _, log := range logs {
		b, err := os.ReadFile(log)
		if err != nil {
			t.Fatal(err)
		}
		for at := fileHeader; at+zxidOffset+8 <= len(b); {
			size, zxid := binary.BigEndian.Uint32(b[at+8:]), binary.BigEndian.Uint64(b[at+zxidOffset:])
			if size == 0 {
				break
			}
			if seen[zxid] {
				n++
			}
			seen[zxid] = true
			at += recordHeader + int(size) + 1
		}
	}
	return n
}
