package differential

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const (
	importScripts = 8    // that have ended when ZooKeeper is killed
	importWriters = 6    // scripts at the same time
	ballastZnodes = 1000 // make a snapshot take long enough for scripts to change the tree meanwhile
)

// firstSnapshot matches the snapshots that ZooKeeper writes before the first transaction of an epoch.
var firstSnapshot = regexp.MustCompile(`snapshot\.(0|[0-9a-f]+0{8})(\.|$)`)

// TestImportOfRandomHistories kills Apache ZooKeeper while it serves random scripts and writes snapshots. The imported
// tree must equal the one that ZooKeeper serves after a restart.
func TestImportOfRandomHistories(t *testing.T) {
	for v, version := range []string{"3.8", "3.9"} {
		for i, methods := range [][]string{{"plain"}, {"gz"}, {"snappy"}, {"snappy", "gz", "plain"}} {
			t.Run(version+" "+strings.Join(methods, ","), func(t *testing.T) {
				apache := zktest.NewEnsemble(t, len(methods))
				for j, s := range apache {
					s.Properties = []string{"zookeeper.snapCount=150", "zookeeper.preAllocSize=4096", "zookeeper.snapshot.compression.method=" + strings.TrimPrefix(methods[j], "plain")}
					s.Settings = "minSessionTimeout=600000\nmaxSessionTimeout=600000\n" // no session expires during the comparison
					if version == "3.9" {
						s.ClassPath = zktest.ClassPath39(t)
					}
					if (i+v)%2 == 0 {
						s.LogDir = t.TempDir()
					}
				}
				checkImport(t, apache, firstSeed()+uint64(1000*(4*v+i)))
			})
		}
	}
}

func checkImport(t *testing.T, apache zktest.Ensemble, seed uint64) {
	apache.Start(t)
	holder := createFixtures(t, apache[0].Address)
	ours := clustertest.NewCluster(clustertest.NewMember(t, "m1", flags(t)...))
	file := filepath.Join(t.TempDir(), "locks.snapshot")
	args := append([]string{"import", "zookeeper", "--json", "--out", file}, apache.ImportArgs()...)
	if r := ours.Run(t, args...); r.Code != 1 || !strings.Contains(r.Err, "stop ZooKeeper first") {
		t.Fatalf("the import of running servers = %+v; want it to refuse", r)
	}
	killUnderLoad(t, apache, seed)

	var summary struct {
		DataDir    string `json:"data_dir"`
		Snapshot   string `json:"zookeeper_snapshot"`
		Znodes     int    `json:"zk_znode_count"`
		Ephemerals int    `json:"zk_ephemerals_count"`
		Warnings   []string
	}
	if err := json.Unmarshal([]byte(ours.MustRun(t, args...)), &summary); err != nil {
		t.Fatal(err)
	}
	isSerious := func(warning string) bool { return !strings.Contains(warning, "using an older snapshot") } // the kill may tear one
	if slices.ContainsFunc(summary.Warnings, isSerious) || firstSnapshot.MatchString(summary.Snapshot) {
		t.Errorf("the import reports %+v; want a snapshot that was taken under writes, and no warning", summary)
	}
	// The last transactions may be on only one server. They survive ZooKeeper's election only if that server takes part.
	i := slices.IndexFunc(apache, func(s *zktest.ApacheServer) bool { return s.DataDir == summary.DataDir })
	apache[0], apache[i] = apache[i], apache[0]
	apache[:len(apache)/2+1].Start(t)
	mntr := zktest.FourLetterWord(apache[0].Address, "mntr")
	for _, line := range []string{fmt.Sprintf("zk_znode_count\t%d\n", summary.Znodes), fmt.Sprintf("zk_ephemerals_count\t%d\n", summary.Ephemerals)} {
		if !strings.Contains(mntr, line) {
			t.Errorf("ZooKeeper's mntr lacks the line %q", line)
		}
	}
	want := inspectImport(t, ours, file, apache[0].Address, holder)
	apache.Kill()

	ours.Restore(t, file, "--wait=0")
	if diff := cmp.Diff(want, inspectImport(t, ours, file, ours.Members[0].ZooKeeper, holder)); diff != "" {
		t.Errorf("seed %d: the trees differ (-ZooKeeper +Lockkeeper):\n%s", seed, diff)
	}
}

// superLogin returns the request after which no ACL restricts a connection.
func superLogin() jute.Request {
	return jute.Request{Xid: jute.XidAuth, Operation: jute.Operation{Op: jute.OpAuth, Data: []byte("super:test")}, Scheme: "digest"}
}

func mustCall(t *testing.T, c *zktest.Conn, q jute.Request) jute.Reply {
	t.Helper()
	r, err := c.Call(q)
	if err != nil || r.Code != znode.OK {
		t.Fatalf("%v %s: %v, %v", q.Op, q.Path, r.Code, err)
	}
	return r
}

// createFixtures creates the kinds of znodes that scripts do not. It returns the connection of the session that
// owns /held.
func createFixtures(t *testing.T, address string) *zktest.Conn {
	t.Helper()
	c, err := zktest.Dial(address, timeout, jute.ConnectResponse{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	create := func(path, data string, flags int32) jute.Operation {
		return jute.Operation{Op: jute.OpCreate, Path: path, Data: []byte(data), ACL: znode.OpenACL, Flags: flags}
	}
	container := create("/container", "", jute.FlagContainer)
	container.Op = jute.OpCreateContainer
	ops := []jute.Operation{
		container, create("/container/größe", "ü", 0), create("/held", "", jute.FlagEphemeral), create("/ballast", "", 0),
		create(quotas+"/ballast", "", 0), create(quotas+"/ballast/zookeeper_limits", "count=5000,bytes=-1", 0), create(quotas+"/ballast/zookeeper_stats", "count=0,bytes=0", 0),
	}
	for range ballastZnodes {
		ops = append(ops, create("/ballast/", strings.Repeat("x", 500), jute.FlagSequential))
	}
	for _, r := range mustCall(t, c, jute.Request{Operation: jute.Operation{Op: jute.OpMulti}, Ops: ops}).Results {
		if r.Code != znode.OK {
			t.Fatalf("create the fixtures: %v", r.Code)
		}
	}
	return c
}

// killUnderLoad plays random scripts, and kills the servers in the middle of some.
func killUnderLoad(t *testing.T, apache zktest.Ensemble, seed uint64) {
	t.Helper()
	var started, ended atomic.Int64
	var writers sync.WaitGroup
	var kill sync.Once
	for i := range importWriters {
		writers.Go(func() {
			for {
				n := started.Add(1)
				_, err := play(apache[i%len(apache)].Address, fmt.Sprint("/s", n), generate(seed+uint64(n), scriptLength))
				if err != nil && ended.Load() < importScripts {
					t.Errorf("seed %d: %v", seed+uint64(n), err)
				}
				if err != nil || ended.Add(1) >= importScripts {
					kill.Do(apache.Kill)
					return
				}
			}
		})
	}
	writers.Wait()
}

// An importedZnode has all that clients can learn about a znode.
type importedZnode struct {
	Data []byte
	ACL  []znode.ACL
	Stat znode.Stat
	Next string // the name of its next sequential child
}

// inspectImport continues the holder's session on a server, verifies the snapshot, and returns the server's znodes.
func inspectImport(t *testing.T, ours *clustertest.Cluster, file, address string, holder *zktest.Conn) map[string]*importedZnode {
	t.Helper()
	c, err := zktest.Dial(address, timeout, holder.Session, holder.LastZxid)
	if err != nil {
		t.Fatalf("continue the session: %v", err)
	}
	defer c.Close()
	mustCall(t, c, superLogin())
	logins := filepath.Join(t.TempDir(), "logins")
	if err := os.WriteFile(logins, []byte("super:test\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	verify := []string{"import", "verify", file, "--zookeeper", address, "--digest-file", logins, "--timeout", "1m"}
	ours.MustRun(t, verify...)

	tree := readTree(t, c)
	for path, n := range tree {
		if n.Stat.Cversion != 0 {
			next := jute.Operation{Op: jute.OpCreate, Path: znode.Join(path, "next-"), ACL: znode.OpenACL, Flags: jute.FlagSequential}
			n.Next = mustCall(t, c, jute.Request{Operation: next}).Path
		}
	}
	// On ZooKeeper, the new znodes show that the snapshot is outdated. On Lockkeeper, they are the clients' own changes.
	isOurs := address == ours.Members[0].ZooKeeper
	if r := ours.Run(t, verify...); (r.Code == 0) != isOurs || !isOurs && !strings.Contains(r.Out, "is missing in the snapshot") {
		t.Errorf("import verify after changes on %s = %+v", address, r)
	}
	return tree
}

// readTree returns all znodes except /zookeeper/config, which the import leaves empty. It does not set Next.
func readTree(t *testing.T, c *zktest.Conn) map[string]*importedZnode {
	t.Helper()
	tree := map[string]*importedZnode{}
	for paths := []string{"/"}; len(paths) > 0; paths = paths[1:] {
		path := paths[0]
		if path == "/zookeeper/config" {
			continue
		}
		read := func(op jute.Op) jute.Reply {
			return mustCall(t, c, jute.Request{Operation: jute.Operation{Op: op, Path: path}})
		}
		data := read(jute.OpGetData)
		tree[path] = &importedZnode{Data: data.Data, ACL: read(jute.OpGetACL).ACL, Stat: data.Stat}
		if data.Stat.NumChildren > 0 {
			for _, name := range read(jute.OpGetChildren).Children {
				paths = append(paths, znode.Join(path, name))
			}
		}
	}
	return tree
}
