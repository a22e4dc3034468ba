package zktest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/freeport"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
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
func Apache(tb testing.TB, n int) (addresses []string) {
	tb.Helper()
	servers := NewEnsemble(tb, n)
	servers.Start(tb)
	for _, s := range servers {
		addresses = append(addresses, s.Address)
	}
	return addresses
}

// An ApacheServer is a server of Apache ZooKeeper. The exported fields may be changed before it starts.
type ApacheServer struct {
	Address    string   // for clients, on 127.0.0.1
	DataDir    string   // has the file myid
	LogDir     string   // its dataLogDir; empty: DataDir
	ClassPath  string   // empty: Debian's ZooKeeper 3.8
	Settings   string   // more lines of its configuration
	Properties []string // Java's system properties, such as "zookeeper.snapCount=100"

	id      int
	members string // the lines of the configuration that list all servers; empty: standalone
	cmd     *exec.Cmd
}

// An Ensemble is a list of servers, or one standalone server.
type Ensemble []*ApacheServer

// NewEnsemble returns n servers without starting them.
func NewEnsemble(tb testing.TB, n int) (e Ensemble) {
	tb.Helper()
	skiptest.RequirePrograms(tb, "java")
	ports := freeport.Ports(tb, 3*n)
	members := ""
	for i := range n {
		if n > 1 {
			members += fmt.Sprintf("server.%d=127.0.0.1:%d:%d\n", i+1, ports[3*i+1], ports[3*i+2])
		}
	}
	for i := range n {
		e = append(e, &ApacheServer{Address: fmt.Sprintf("127.0.0.1:%d", ports[3*i]), DataDir: tb.TempDir(), id: i + 1, members: members})
	}
	return e
}

// Start starts the servers, or starts them again with their data. It waits until all of them open sessions. They are
// killed when the test ends. Unless it is standalone, each server keeps one session, which sends pings.
func (e Ensemble) Start(tb testing.TB) {
	tb.Helper()
	for _, s := range e {
		s.start(tb)
	}
	for _, s := range e {
		c := openSession(tb, s.Address)
		if s.members == "" {
			_ = c.Close()
		} else {
			startPinging(tb, c)
		}
	}
}

// Kill sends SIGKILL to the running servers at the same time, and waits until they have exited.
func (e Ensemble) Kill() { e.Stop(syscall.SIGKILL) }

// Stop is like Kill, with another signal.
func (e Ensemble) Stop(signal os.Signal) {
	for _, s := range e {
		if s.cmd != nil {
			_ = s.cmd.Process.Signal(signal) // it may have exited
		}
	}
	for _, s := range e {
		if s.cmd != nil {
			_ = s.cmd.Wait() // reports that the process was killed
			s.cmd = nil
		}
	}
}

// ImportArgs returns the arguments of 'lockkeeper import zookeeper' that name the servers' directories.
func (e Ensemble) ImportArgs() (args []string) {
	for _, s := range e {
		if args = append(args, s.DataDir); s.LogDir != "" {
			args = append(args, "--data-log-dir", s.LogDir)
		}
	}
	return args
}

func debianClassPath(tb testing.TB) string {
	list, err := filepath.Glob(jarDir + "*.jar")
	server, _ := filepath.Glob(jarDir + "zookeeper-3*.jar")
	if err != nil || len(server) == 0 {
		skiptest.SkipMissing(tb, "Apache ZooKeeper (zookeeper)")
	}
	return strings.Join(list, ":")
}

func (s *ApacheServer) start(tb testing.TB) {
	tb.Helper()
	if s.ClassPath == "" {
		s.ClassPath = debianClassPath(tb)
	}
	text := fmt.Sprintf("tickTime=2000\ninitLimit=10\nsyncLimit=5\nmaxClientCnxns=0\nadmin.enableServer=false\n"+
		"4lw.commands.whitelist=*\nextendedTypesEnabled=true\ndataDir=%s\ndataLogDir=%s\nclientPort=%s\nclientPortAddress=127.0.0.1\n%s",
		s.DataDir, cmp.Or(s.LogDir, s.DataDir), strings.TrimPrefix(s.Address, "127.0.0.1:"), s.members+s.Settings)
	config := filepath.Join(s.DataDir, "zoo.cfg")
	for name, content := range map[string]string{config: text, filepath.Join(s.DataDir, "myid"): fmt.Sprintln(s.id)} {
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			tb.Fatal(err)
		}
	}
	var out quorumtest.LogBuffer
	// The server does not sync to disk, because no test simulates a power failure.
	args := append(JavaFlags(), "-Dzookeeper.forceSync=no", "-Dzookeeper.DigestAuthenticationProvider.superDigest="+SuperDigest,
		"-Dznode.container.checkIntervalMs=3600000", "-Dzookeeper.extendedTypesEnabled=true", "-Dzookeeper.enforceQuota=true")
	for _, property := range s.Properties {
		args = append(args, "-D"+property)
	}
	cmd := exec.CommandContext(context.Background(), "java", append(args, "-cp", s.ClassPath, mainClass, config)...) // the cleanup kills it
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	s.cmd = cmd
	tb.Cleanup(func() {
		Ensemble{s}.Kill()
		if tb.Failed() {
			tail := out.String()
			tb.Logf("the end of Apache ZooKeeper's log: %s", tail[max(0, len(tail)-2000):])
		}
	})
	// A client that connects during the start can prevent the server from ever serving. ZKAuditProvider logs at
	// the end of the start. Version 3.4 does not have it, and begins an election then.
	started := "ZKAuditProvider"
	if strings.Contains(s.ClassPath, "zookeeper-3.4.") {
		started = "LOOKING"
	}
	waitFor(tb, "Apache ZooKeeper has started", func() bool { return strings.Contains(out.String(), started) })
}

// openSession waits until a server opens a session.
func openSession(tb testing.TB, address string) (c *Conn) {
	tb.Helper()
	waitFor(tb, "Apache ZooKeeper opens a session at "+address, func() bool {
		var err error
		c, err = Dial(address, 10*time.Second, jute.ConnectResponse{}, 0)
		return err == nil
	})
	return c
}

// startPinging pings a server until the connection breaks or the test ends. In an ensemble, some versions, such as
// 3.6.3 and 3.8.0, can leave a request in their queue until another one arrives (ZOOKEEPER-4537), and the tests' own
// clients send no pings. It reads no replies, because a ping can be left in the queue too.
func startPinging(tb testing.TB, c *Conn) {
	ended := make(chan struct{}) // not tb.Context: a shared server outlives the test that has started it
	var pinging sync.WaitGroup
	tb.Cleanup(func() {
		close(ended)
		_ = c.Close()
		pinging.Wait()
	})
	_ = c.nc.SetDeadline(time.Time{})
	ping := jute.Request{Xid: jute.XidPing, Operation: jute.Operation{Op: jute.OpPing}}
	pinging.Go(func() {
		for {
			select {
			case <-ended:
				return
			case <-time.After(time.Second):
			}
			if _, err := c.nc.Write(ping.Append(nil)); err != nil {
				return
			}
		}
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
