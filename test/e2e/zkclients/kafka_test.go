//go:build linux

package zkclients

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
)

const (
	kafkaRoot           = "/kafka" // the brokers' chroot
	kafkaSessionTimeout = 10 * time.Second
	kafkaStepTimeout    = 3 * time.Minute // for one step of a broker or its clients
)

// TestKafka runs a cluster of two Kafka brokers that keeps its state in Lockkeeper. It shows statement 122. A
// broker that is paused for longer than its session timeout registers again with a larger epoch, by which the
// other broker distinguishes its registrations. The brokers keep their sessions when a member is killed.
func TestKafka(t *testing.T) {
	t.Parallel()
	path := compileRecords(t)
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	brokers := []*broker{startBroker(t, path, cluster, 1), startBroker(t, path, cluster, 2)}
	both := brokers[0].address + "," + brokers[1].address
	records := startRecordsProcess(t, path)
	c := dial(t, cluster.Members[0])
	var epochs, sessions [2]int64
	for i, b := range brokers {
		epochs[i], sessions[i] = b.waitRegistered(t, c, 0)
	}

	t.Run("two brokers are one cluster", func(t *testing.T) {
		records.writeAndRead(t, both, "orders", 2, 0)
	})

	t.Run("a controller whose session expires registers again with a larger epoch", func(t *testing.T) {
		first := controller(t, c)
		if first != 1 && first != 2 {
			t.Fatalf("the controller is broker %d; want 1 or 2", first)
		}
		stopped, other := brokers[first-1], brokers[2-first]
		stopped.signal(t, syscall.SIGSTOP)
		defer stopped.signal(t, syscall.SIGCONT) // after a failure, too: the next subtest needs both brokers
		clustertest.Eventually(t, kafkaStepTimeout, "the other broker is the controller", func() bool { return controller(t, c) == other.id })
		if exists, _, err := c.Exists(fmt.Sprintf("%s/brokers/ids/%d", kafkaRoot, stopped.id)); exists || err != nil {
			t.Errorf("the paused broker is still registered: %v, %v", exists, err)
		}
		records.writeAndRead(t, other.address, "orders", 1, 100)

		stopped.signal(t, syscall.SIGCONT)
		i := first - 1
		epoch, session := stopped.waitRegistered(t, c, epochs[i])
		if epoch <= epochs[i] || session == sessions[i] {
			t.Errorf("the broker returns with epoch %d and session %#x; before, it had %d and %#x", epoch, session, epochs[i], sessions[i])
		}
		epochs[i], sessions[i] = epoch, session
		records.writeAndRead(t, both, "orders", 2, 200)
		if got := controller(t, c); got != other.id {
			t.Errorf("the controller is broker %d; want %d", got, other.id)
		}
	})

	t.Run("brokers keep their sessions when a member is killed", func(t *testing.T) {
		leader := cluster.WaitLeader(t)
		leader.Kill(t)
		c := dial(t, cluster.Others(leader)[0])
		clustertest.Sleep(t, kafkaSessionTimeout+2*time.Second) // a session without keepalives would expire
		for i, b := range brokers {
			if epoch, session := b.waitRegistered(t, c, 0); epoch != epochs[i] || session != sessions[i] {
				t.Errorf("broker %d has epoch %d and session %#x; before, it had %d and %#x", b.id, epoch, session, epochs[i], sessions[i])
			}
		}
		records.writeAndRead(t, both, "payments", 2, 0)
		records.writeAndRead(t, both, "orders", 2, 300)
	})
}

// mavenClassPath returns the class path of a project in testdata.
func mavenClassPath(t *testing.T, project string) string {
	t.Helper()
	pom, err := os.ReadFile(filepath.Join("testdata", project, "pom.xml"))
	if err != nil {
		t.Fatal(err)
	}
	return zktest.MavenClassPath(t, project, pom)
}

// compileRecords compiles testdata/kafka/Records.java. It returns the class path of Kafka and the program.
func compileRecords(t *testing.T) (path string) {
	t.Helper()
	skiptest.RequirePrograms(t, "java", "javac", "mvn")
	return compileJava(t, mavenClassPath(t, "kafka"), "testdata/kafka/Records.java")
}

// kafkaCommand returns the command that runs a main class with Kafka's class path.
func kafkaCommand(path string, args ...string) *exec.Cmd {
	args = appendArgs(javaCommand(path, "-Dlog4j.configuration=file:testdata/kafka/log4j.properties"), args...)
	// Do not use the test's context: it would kill the process before the cleanup can wait for it.
	cmd := exec.CommandContext(context.Background(), args[0], args[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// A broker is a process of Kafka.
type broker struct {
	id      int
	address string
	log     string // the path of its log file
	process *os.Process
}

// startBroker starts a broker that knows all members. The broker is killed when the test ends.
func startBroker(t *testing.T, path string, c *clustertest.Cluster, id int) *broker {
	t.Helper()
	dir := t.TempDir()
	b := &broker{id: id, address: fmt.Sprintf("127.0.0.1:%d", freeport.Ports(t, 1)[0]), log: filepath.Join(dir, "log")}
	settings := filepath.Join(dir, "server.properties")
	text := fmt.Sprintf("broker.id=%d\nlisteners=PLAINTEXT://%s\nlog.dirs=%s\nzookeeper.connect=%s%s\n"+
		"zookeeper.session.timeout.ms=%d\nzookeeper.connection.timeout.ms=%d\n"+
		"auto.create.topics.enable=false\noffsets.topic.num.partitions=1\noffsets.topic.replication.factor=2\n"+
		"group.initial.rebalance.delay.ms=0\nlog.cleaner.enable=false\nnum.io.threads=2\nnum.network.threads=2\n",
		id, b.address, filepath.Join(dir, "records"), connectString(c), kafkaRoot, kafkaSessionTimeout.Milliseconds(), kafkaStepTimeout.Milliseconds())
	if err := os.WriteFile(settings, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(b.log)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd := kafkaCommand(path, "kafka.Kafka", settings)
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	b.process = cmd.Process
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // returns an error because the process was killed
		if t.Failed() {
			content, _ := os.ReadFile(b.log)
			t.Logf("the end of the log of broker %d:\n%s", id, content[max(0, len(content)-8000):])
		}
	})
	return b
}

// signal sends the broker a signal: SIGSTOP pauses it, SIGCONT resumes it.
func (b *broker) signal(t *testing.T, s syscall.Signal) {
	t.Helper()
	if err := b.process.Signal(s); err != nil {
		t.Fatal(err)
	}
}

// waitRegistered waits until the broker has registered itself at a zxid above after, and uses that zxid as
// its epoch. It returns the epoch and the session that owns the registration.
func (b *broker) waitRegistered(t *testing.T, c *zk.Conn, after int64) (epoch, session int64) {
	t.Helper()
	clustertest.Eventually(t, kafkaStepTimeout, fmt.Sprintf("broker %d has registered itself", b.id), func() bool {
		data, s, err := c.Get(fmt.Sprintf("%s/brokers/ids/%d", kafkaRoot, b.id))
		if err != nil || s.Czxid <= after {
			return false
		}
		if s.EphemeralOwner == 0 || !bytes.Contains(data, []byte("PLAINTEXT://"+b.address)) {
			t.Fatalf("broker %d is registered as %s, %+v", b.id, data, s)
		}
		epoch, session = s.Czxid, s.EphemeralOwner
		return true
	})
	clustertest.Eventually(t, kafkaStepTimeout, fmt.Sprintf("broker %d has logged epoch %d", b.id, epoch), func() bool {
		return b.loggedEpoch(t) == epoch
	})
	return epoch, session
}

// loggedEpoch returns the last epoch in the broker's log, or 0 if there is none.
func (b *broker) loggedEpoch(t *testing.T) int64 {
	t.Helper()
	log, err := os.ReadFile(b.log)
	if err != nil {
		t.Fatal(err)
	}
	matches := registeredPattern.FindAllSubmatch(log, -1)
	if len(matches) == 0 {
		return 0
	}
	n, _ := strconv.ParseInt(string(matches[len(matches)-1][1]), 10, 64)
	return n
}

// registeredPattern matches the line that a broker logs when it has registered itself.
var registeredPattern = regexp.MustCompile(`Registered broker \d+ at path \S+ with addresses: .*, czxid \(broker epoch\): (\d+)`)

// controller returns the id of the broker that is the controller, or 0 if there is none.
func controller(t *testing.T, c *zk.Conn) int {
	t.Helper()
	data, _, err := c.Get(kafkaRoot + "/controller")
	if errors.Is(err, zk.ErrNoNode) {
		return 0
	}
	var state struct{ BrokerID int }
	if err := errors.Join(err, json.Unmarshal(data, &state)); err != nil {
		t.Fatalf("read the controller %s: %v", data, err)
	}
	return state.BrokerID
}

// A recordsProcess is a running testdata/kafka/Records.java, which uses Kafka's clients.
type recordsProcess struct {
	in  io.Writer
	out *bufio.Reader
}

// startRecordsProcess starts the program. It is killed when the test ends.
func startRecordsProcess(t *testing.T, path string) *recordsProcess {
	t.Helper()
	cmd := kafkaCommand(path, "Records")
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // returns an error because the process was killed
	})
	return &recordsProcess{in, bufio.NewReader(out)}
}

// writeAndRead waits until each partition of the topic has inSync replicas in sync. Then it writes 100
// records and reads all, including those that existed before. The program has its own timeout.
func (r *recordsProcess) writeAndRead(t *testing.T, brokers, topic string, inSync, existing int) {
	t.Helper()
	if _, err := fmt.Fprintln(r.in, brokers, topic, inSync, existing); err != nil {
		t.Fatal(err)
	}
	answer, err := r.out.ReadString('\n')
	if want := fmt.Sprintf("%d records\n", existing+100); err != nil || answer != want {
		t.Fatalf("write to and read from %s: %v, %q; want %q", topic, err, answer, want)
	}
}
