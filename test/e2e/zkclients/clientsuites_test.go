//go:build linux

package zkclients

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// A suite is a program that tests one ZooKeeper client library without other clients:
// testdata/java/Suite.java, testdata/python/suite.py or testdata/suite.c.

// suiteTimeout limits the time that testdata/suite.c takes.
const suiteTimeout = 4 * time.Minute

// TestCurator runs Curator's suite. It shows statements 6, 111, 115 and 121 of
// zkapi/STATEMENTS.md.
func TestCurator(t *testing.T) {
	t.Parallel()
	runSuite(t, clustertest.Start(t, 3, clustertest.Options{}), curator("suite"))
}

// TestKazoo runs kazoo's suite.
func TestKazoo(t *testing.T) {
	t.Parallel()
	runSuite(t, clustertest.Start(t, 3, clustertest.Options{}), kazoo("suite"))
}

// TestSuitesOverTLS runs the suites of Curator and kazoo with TLS. Each gets a process of its own, because TLS is a
// setting of the whole process.
func TestSuitesOverTLS(t *testing.T) {
	t.Parallel()
	for name, command := range map[string]func(t *testing.T, ca string) []string{
		"Curator": func(t *testing.T, ca string) []string {
			return javaCommand(compileCuratorPrograms(t)+nettyClasses, "-Dzookeeper.client.secure=true",
				"-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty", "-Dzookeeper.ssl.trustStore.location="+ca, "Peers")
		},
		"kazoo": func(t *testing.T, ca string) []string { return append(kazooCommand(t), ca) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := clustertest.Start(t, 3, clustertest.Options{Protected: true, Flags: []string{"--anonymous", "operator"}})
			ca := filepath.Join(t.TempDir(), "ca.pem") // Java takes the file's format from its name
			if err := os.Symlink(cluster.Admin.CA, ca); err != nil {
				t.Fatal(err)
			}
			process := &clientProcess{command: func(t *testing.T) []string { return command(t, ca) }}
			t.Cleanup(process.close)
			runSuite(t, cluster, zkRecipe{process, "suite"})
		})
	}
}

// TestC compiles and runs the suite of the C client.
func TestC(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/usr/include/zookeeper/zookeeper.h"); err != nil {
		skiptest.SkipMissing(t, "ZooKeeper's C client (libzookeeper-mt-dev)")
	}
	skiptest.RequirePrograms(t, "gcc")
	suite := filepath.Join(t.TempDir(), "suite")
	if out, err := exec.CommandContext(t.Context(), "gcc", "-O1", "-o", suite, "testdata/suite.c", "-lzookeeper_mt").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	ctx, cancel := context.WithTimeout(t.Context(), suiteTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, suite, connectString(cluster))
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr // read after Wait
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	reportChecks(t, cluster, func() (string, bool) {
		more := lines.Scan()
		return lines.Text(), more
	})
	if err := errors.Join(lines.Err(), cmd.Wait()); err != nil || t.Failed() {
		t.Errorf("the suite's error is %v, and its standard error:\n%s", err, &stderr)
	}
}

// runSuite runs the suite of Curator or kazoo with the cluster. See [reportChecks].
func runSuite(t *testing.T, c *clustertest.Cluster, recipe zkRecipe) {
	t.Helper()
	suite := startClient(t, c, recipe)
	reportChecks(t, c, func() (string, bool) {
		line, err := suite.receive(3 * waitTimeout) // a check may wait for several events before it reports
		if err != nil && err != io.EOF {
			t.Error(err)
		}
		return line, err == nil
	})
}

// reportChecks reads the lines that a suite prints, until next returns false. Each check has a line, "ok
// NAME" or "FAIL NAME: REASON", and becomes a subtest. After "kill ADDRESS", reportChecks kills the member at
// that address. It ignores other lines.
func reportChecks(t *testing.T, c *clustertest.Cluster, next func() (line string, more bool)) {
	t.Helper()
	checks := 0
	for {
		line, more := next()
		if !more {
			break
		}
		verb, rest, _ := strings.Cut(line, " ")
		switch verb {
		case "kill":
			killMember(t, c, rest)
		case "ok", "FAIL":
			checks++
			t.Run(strings.SplitN(rest, ":", 2)[0], func(t *testing.T) {
				if verb == "FAIL" {
					t.Error(rest)
				}
			})
		}
	}
	if checks == 0 {
		t.Error("the suite reported no checks")
	}
}

// killMember kills the member that serves ZooKeeper clients at the address.
func killMember(t *testing.T, c *clustertest.Cluster, address string) {
	t.Helper()
	i := slices.IndexFunc(c.Members, func(m *clustertest.Member) bool { return m.ZooKeeper == address })
	if i < 0 {
		t.Errorf("no member is at %q", address)
		return
	}
	c.Members[i].Kill(t)
}
