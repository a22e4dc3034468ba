//go:build linux

package zkclients

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// goZooKeeperModule is the module whose own tests [TestGoZooKeeperItself] runs.
const goZooKeeperModule = "github.com/go-zookeeper/zk"

// goZooKeeperSkipped has the module's tests that must skip themselves, with the reason.
var goZooKeeperSkipped = map[string]string{
	"TestIntegration_IncrementalReconfig": "it needs ZooKeeper's dynamic reconfiguration, which members reject",
	"TestIntegration_Reconfig":            "it needs ZooKeeper's dynamic reconfiguration, which members reject",
}

// goZooKeeperLongTest creates 10,000 znodes one after the other. It takes a third of the total time.
const goZooKeeperLongTest = "TestIntegration_Children"

// goZooKeeperAbsentTest deletes 1,000 znodes while its other client is disconnected. On a slow machine, that takes
// longer than the 15 s that the client requests for its session. So this test's member grants a longer timeout.
const goZooKeeperAbsentTest = "TestIntegration_SetWatchers"

// goZooKeeperGroups is the number of processes that run the other tests side by side.
const goZooKeeperGroups = 3

// goZooKeeperRacyTest kills the server of its connection and sends a create at once. If the client has not
// noticed the end of the connection by then, the create is lost whatever the servers do. The test may be
// repeated after that failure only.
const (
	goZooKeeperRacyTest = "TestIntegration_DNSHostProviderReconnect"
	racyTestFailure     = "Create returned error: zk: connection closed"
	racyTestTries       = 4
)

// TestGoZooKeeperItself runs go-zookeeper's own tests. testdata/zkServer.sh starts a member where they would
// start a ZooKeeper server.
func TestGoZooKeeperItself(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute) // goZooKeeperLongTest takes six on a busy machine
	defer cancel()
	program := filepath.Join(dir, "zk.test")
	if out, err := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", program, goZooKeeperModule).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	scripts, err := filepath.Abs("testdata")
	if err != nil {
		t.Fatal(err)
	}
	binary := clustertest.Binary(t)
	// The tests choose their servers' ports without checking that they are free, so each process has its own
	// network. The parameter network is the command line that runs a program in one; nil uses the machine's.
	runTests := func(network []string, args ...string) (string, error) {
		args = append(append(network, program, "-test.v"), args...)
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		// A time-out must also end the members that the tests have started. They keep the output open.
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "LOCKKEEPER="+binary, "ZOOKEEPER_BIN_PATH="+scripts)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	var out string
	if os.Geteuid() == 0 { // root may create networks
		list, err := runTests(nil, "-test.list", "^Test")
		if err != nil {
			t.Fatalf("%v\n%s", err, list)
		}
		groups := make([][]string, goZooKeeperGroups)
		for i, name := range strings.Fields(list) {
			if name != goZooKeeperLongTest && name != goZooKeeperRacyTest && name != goZooKeeperAbsentTest {
				groups[i%len(groups)] = append(groups[i%len(groups)], name)
			}
		}
		groups = append(groups, []string{goZooKeeperLongTest}, []string{goZooKeeperAbsentTest})
		outputs := make(chan string, len(groups))
		for _, names := range groups {
			network := clustertest.NewNetwork(t, 0).Hub.Exec()
			if names[0] == goZooKeeperAbsentTest {
				network = append(network, "env", "LOCKKEEPER_ZOOKEEPER_MIN_SESSION_TIMEOUT=2m", "LOCKKEEPER_ZOOKEEPER_MAX_SESSION_TIMEOUT=2m")
			}
			go func() {
				out, err := runTests(network, "-test.run", "^("+strings.Join(names, "|")+")$")
				outputs <- fmt.Sprintln(out, err)
			}()
		}
		for range groups {
			out += <-outputs
		}
	} else {
		out, _ = runTests(nil, "-test.skip", "^"+goZooKeeperRacyTest+"$") // the outcomes below say what has failed
	}
	outcomes := regexp.MustCompile(`(?m)^--- (PASS|FAIL|SKIP): (\w+) \((.*)\)`).FindAllStringSubmatch(out, -1)
	if len(outcomes) < 40 {
		t.Errorf("only %d tests have run; want at least 40", len(outcomes))
	}
	passed := map[string]string{} // the time that each test took
	for _, outcome := range outcomes {
		switch reason := goZooKeeperSkipped[outcome[2]]; {
		case outcome[1] == "PASS" && reason == "":
			passed[outcome[2]] = outcome[3]
		case outcome[1] == "FAIL":
			t.Errorf("%s fails", outcome[2])
		case reason == "" || outcome[1] == "PASS":
			t.Errorf("%s: %s; the reason to skip it in goZooKeeperSkipped: %q", outcome[2], outcome[1], reason)
		}
	}
	if t.Failed() {
		lines := strings.Split(out, "\n")
		t.Log(strings.Join(lines[max(0, len(lines)-200):], "\n"))
		return
	}
	for try := 1; ; try++ {
		out, err := runTests(nil, "-test.run", "^"+goZooKeeperRacyTest+"$")
		if err == nil && strings.Contains(out, "--- PASS: "+goZooKeeperRacyTest) {
			passed[goZooKeeperRacyTest] = fmt.Sprint("in try ", try)
			break
		}
		if try == racyTestTries || !strings.Contains(out, racyTestFailure) {
			t.Fatalf("%s, try %d: %v\n%s", goZooKeeperRacyTest, try, err, out[max(0, len(out)-5000):])
		}
	}
	for _, name := range []string{goZooKeeperLongTest, goZooKeeperAbsentTest} {
		if passed[name] == "" {
			t.Errorf("%s has not run", name)
		}
	}
	t.Logf("passed: %v", passed)
}
