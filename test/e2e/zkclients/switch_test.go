//go:build linux

package zkclients

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

// switchTimeout is the longest session timeout on both sides of a switch. It is enough for a busy machine.
const switchTimeout = 3 * time.Minute

// prepareSwitch starts Apache ZooKeeper, and returns it with members that have the same addresses for clients.
func prepareSwitch(t *testing.T, n int, classPath string) (zktest.Ensemble, *clustertest.Cluster) {
	t.Helper()
	apache := zktest.NewEnsemble(t, n)
	var members []*clustertest.Member
	for i, s := range apache {
		m := clustertest.NewMember(t, fmt.Sprint("m", i+1), "--zookeeper-max-session-timeout", switchTimeout.String())
		members = append(members, m)
		s.Address, s.ClassPath = m.ZooKeeper, classPath
		s.Settings, s.Properties = fmt.Sprintf("maxSessionTimeout=%d\n", switchTimeout.Milliseconds()), []string{"zookeeper.snapCount=60"}
	}
	apache.Start(t)
	return apache, clustertest.NewCluster(members...)
}

// switchOver follows docs/cluster/migration.md, while the clients continue to work.
func switchOver(t *testing.T, apache zktest.Ensemble, c *clustertest.Cluster) {
	t.Helper()
	apache.Kill()
	file := filepath.Join(t.TempDir(), "locks.snapshot")
	c.MustRun(t, append([]string{"import", "zookeeper", "--out", file}, apache.ImportArgs()...)...)
	c.Restore(t, file, "--wait=0")
	c.MustRun(t, "import", "verify", file, "--zookeeper", c.Members[0].ZooKeeper, "--timeout", "1m")
}

// TestCuratorCountsAcrossTheSwitch replaces an ensemble of Apache ZooKeeper while eight programs increment a number
// under a lock. A program fails if its session is lost.
func TestCuratorCountsAcrossTheSwitch(t *testing.T) {
	t.Parallel()
	const programs = 8
	needCurator(t)
	path := compileJava(t, javaClassPath, "testdata/switch/Counter.java")
	apache, c := prepareSwitch(t, 3, "")
	conn, journal := dial(t, c.Members[0]), filepath.Join(t.TempDir(), "journal")
	_, err := conn.Create("/number", []byte("0"), 0, zk.WorldACL(zk.PermAll))
	if err := errors.Join(err, os.WriteFile(journal, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	conn.Close()
	var children []*childtest.Child
	for range programs {
		args := javaCommand(path, "Counter", connectString(c), fmt.Sprint(switchTimeout.Milliseconds()), journal)
		children = append(children, childtest.Start(t, exec.CommandContext(t.Context(), args[0], args[1:]...)))
	}
	clustertest.Eventually(t, waitTimeout, "all programs count on ZooKeeper", func() bool {
		count, before, _ := readJournal(t, journal)
		return len(before) == programs && count >= 50
	})
	switchOver(t, apache, c)
	clustertest.Eventually(t, waitTimeout, "all programs count on Lockkeeper", func() bool {
		_, _, after := readJournal(t, journal)
		return len(after) == programs
	})
	for _, child := range children {
		child.Send(t, "stop")
	}
	for _, child := range children {
		child.Wait(t)
	}
	count, before, after := readJournal(t, journal)
	if !maps.Equal(before, after) {
		t.Errorf("the sessions are %v before the switch, and %v after it", before, after)
	}
	conn = dial(t, c.Members[0])
	_, syncErr := conn.Sync("/number")
	if number, _, err := conn.Get("/number"); errors.Join(syncErr, err) != nil || string(number) != fmt.Sprint(count) {
		t.Errorf("the number is %s, %v after %d increments", number, errors.Join(syncErr, err), count)
	}
}

// readJournal checks that each increment in the journal of Counter.java has the next number and a greater token. It
// returns their count, and the sessions with tokens from ZooKeeper and from Lockkeeper.
func readJournal(t *testing.T, file string) (count int, before, after map[int64]bool) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, after = map[int64]bool{}, map[int64]bool{}
	var last int64
	for line := range strings.Lines(string(text)) {
		if !strings.HasSuffix(line, "\n") { // it is being written
			break
		}
		var number int
		var token, session int64
		count++
		if _, err := fmt.Sscan(line, &number, &token, &session); err != nil || number != count || token <= last {
			t.Fatalf("increment %d is %q, after the token %d: %v", count, line, last, err)
		}
		if last = token; token>>32 > 1024 {
			after[session] = true
		} else {
			before[session] = true
		}
	}
	return count, before, after
}

// TestKafkaKeepsItsDataAcrossTheSwitch replaces Apache ZooKeeper 3.9 under two running brokers.
func TestKafkaKeepsItsDataAcrossTheSwitch(t *testing.T) {
	t.Parallel()
	path := compileRecords(t)
	apache, c := prepareSwitch(t, 1, zktest.ClassPath39(t))
	brokers := []*broker{startBroker(t, path, c, 1), startBroker(t, path, c, 2)}
	both := brokers[0].address + "," + brokers[1].address
	records := startRecordsProcess(t, path)
	// describe returns the ids of the cluster and the topic, the topic's replicas, and the offsets of its first readers.
	describe := func() (text string) {
		conn := dial(t, c.Members[0])
		defer conn.Close()
		for _, name := range []string{"/cluster/id", "/brokers/topics/orders"} {
			data, stat, err := conn.Get(kafkaRoot + name)
			if err != nil {
				t.Fatal(err)
			}
			text += fmt.Sprintf("%s of zxid %#x, ", data, stat.Czxid)
		}
		_, err := fmt.Fprintln(records.in, both, "group-100-orders")
		offsets, readErr := records.out.ReadString('\n')
		if err = errors.Join(err, readErr); err != nil || offsets != "100 committed\n" {
			t.Fatalf("the group's offsets: %q, %v", offsets, err)
		}
		return text + offsets
	}
	conn := dial(t, c.Members[0])
	for _, b := range brokers {
		b.waitRegistered(t, conn, 0)
	}
	conn.Close()
	records.writeAndRead(t, both, "orders", 2, 0)
	before := describe()

	switchOver(t, apache, c)
	records.writeAndRead(t, both, "payments", 2, 0) // the controller creates this topic on Lockkeeper
	records.writeAndRead(t, both, "orders", 2, 100)
	if after := describe(); after != before {
		t.Errorf("before the switch: %safter it: %s", before, after)
	}
}
