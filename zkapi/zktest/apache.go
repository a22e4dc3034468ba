package zktest

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/freeport"
	"github.com/lockkeeper/lockkeeper/internal/testkit/poll"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

const (
	jarDir    = "/usr/share/java/"
	mainClass = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
	ioTimeout = 60 * time.Second // for the start of a server, and for each reply
)

// SuperDigest configures the servers' super user. A client authenticates as that user with "super:test".
const SuperDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="

// JavaFlags returns flags that lower the CPU time of a short-lived JVM: it uses only the quick compiler and the
// simplest garbage collector, and does not verify the bytecode of the classes that it loads.
func JavaFlags() []string {
	return []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"}
}

// Apache starts a standalone Apache ZooKeeper, or an ensemble of n servers. It returns the servers' client
// addresses once all of them open sessions. The servers are killed when the test ends.
func Apache(tb testing.TB, n int) []string {
	tb.Helper()
	path := classPath(tb)
	skiptest.RequirePrograms(tb, "java")
	ports := freeport.Ports(tb, 3*n)
	ensemble := ""
	for i := range n {
		if n > 1 {
			ensemble += fmt.Sprintf("server.%d=127.0.0.1:%d:%d\n", i+1, ports[3*i+1], ports[3*i+2])
		}
	}
	var addresses []string
	for i := range n {
		addresses = append(addresses, startApache(tb, path, i+1, ports[3*i], ensemble))
	}
	for _, address := range addresses {
		waitServing(tb, address)
	}
	return addresses
}

func classPath(tb testing.TB) string {
	list, err := filepath.Glob(jarDir + "*.jar")
	server, _ := filepath.Glob(jarDir + "zookeeper-3*.jar")
	if err != nil || len(server) == 0 {
		skiptest.SkipMissing(tb, "Apache ZooKeeper (zookeeper)")
	}
	return strings.Join(list, ":")
}

// startApache starts one server and returns its client address. path is the class path. ensemble has the lines
// of the configuration that list all servers; it is empty for a standalone server.
func startApache(tb testing.TB, path string, id, port int, ensemble string) (address string) {
	tb.Helper()
	dir := tb.TempDir()
	text := fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\nmaxClientCnxns=0\nadmin.enableServer=false\n"+
		"4lw.commands.whitelist=*\nextendedTypesEnabled=true\ndataDir=%s\nclientPort=%d\nclientPortAddress=127.0.0.1\n%s", dir, port, ensemble)
	config := filepath.Join(dir, "zoo.cfg")
	for name, content := range map[string]string{config: text, filepath.Join(dir, "myid"): fmt.Sprintln(id)} {
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			tb.Fatal(err)
		}
	}
	var out quorumtest.LogBuffer
	// The server does not sync to disk, because no test simulates a power failure.
	cmd := exec.Command("java", append(JavaFlags(), "-Dzookeeper.forceSync=no", "-Dzookeeper.DigestAuthenticationProvider.superDigest="+SuperDigest,
		"-Dznode.container.checkIntervalMs=3600000", "-Dzookeeper.extendedTypesEnabled=true", "-Dzookeeper.enforceQuota=true",
		"-cp", path, mainClass, config)...)
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // reports that the process was killed
		if tb.Failed() {
			tail := out.String()
			tb.Logf("the end of Apache ZooKeeper's log: %s", tail[max(0, len(tail)-2000):])
		}
	})
	// A client that connects during the start can prevent the server from ever serving. ZKAuditProvider logs at
	// the end of the start.
	waitFor(tb, "Apache ZooKeeper has started", func() bool { return strings.Contains(out.String(), "ZKAuditProvider") })
	return fmt.Sprintf("127.0.0.1:%d", port)
}

// waitServing waits until a server opens sessions.
func waitServing(tb testing.TB, address string) {
	tb.Helper()
	waitFor(tb, "Apache ZooKeeper opens a session at "+address, func() bool {
		c, err := Dial(address, 10*time.Second, jute.ConnectResponse{}, 0)
		if err != nil {
			return false
		}
		_ = c.Close()
		return true
	})
}

func waitFor(tb testing.TB, condition string, done func() bool) {
	tb.Helper()
	poll.Require(tb, 100*time.Millisecond, ioTimeout, condition, done)
}

// FourLetterWord sends a four-letter word and returns the answer, or "" if there is none.
func FourLetterWord(address, word string) string {
	nc, err := net.Dial("tcp", address)
	if err != nil {
		return ""
	}
	defer nc.Close()
	_ = nc.SetDeadline(time.Now().Add(ioTimeout))
	if _, err := nc.Write([]byte(word)); err != nil {
		return ""
	}
	text, _ := io.ReadAll(nc)
	return string(text)
}

// IsFollower reports whether a server is a follower.
func IsFollower(address string) bool {
	return strings.Contains(FourLetterWord(address, "srvr"), "Mode: follower")
}
