//go:build linux

// Package spring tests a Spring job that runs on one of several replicas, and the code in docs/programs/java*.md.
package spring

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/examples/internal/exampletest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

func TestMain(m *testing.M) { clustertest.Main(m) }

// TestSpring installs the library as the manual says, once for all its subtests.
func TestSpring(t *testing.T) {
	skiptest.RequirePrograms(t, "java", "mvn")
	w := newWorkspace(t)
	install, err := manualCode("Recipe: work under a lock", "sh")
	must(t, err)
	w.maven(t, w.checkout, install)

	// The example is built first, so that the other builds run while its test waits for a session to expire.
	example := filepath.Join(w.checkout, "examples", "spring")
	bean, err := os.ReadFile("testdata/Reminders.java")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(example, "src/main/java/example/Reminders.java"), bean, 0o644))
	w.maven(t, example, "mvn -Pcheck verify")
	jar := filepath.Join(example, "target", "report.jar")
	t.Run("ZooKeeper's client has its security fixes", func(t *testing.T) { testZooKeeperRelease(t, jar) })
	t.Run("one replica runs each tick", func(t *testing.T) { testReplicas(t, jar) })
	t.Run("a job keeps its lock after SIGTERM", func(t *testing.T) { testShutdown(t, jar, false) })
	t.Run("a job keeps its lock after SIGTERM if a bean uses the scheduler", func(t *testing.T) { testShutdown(t, jar, true) })
	t.Run("a short job survives a rolling restart", func(t *testing.T) { testRestartInShortJob(t, jar) })
	t.Run("Spring Boot 3", func(t *testing.T) { testService(t, w, "4.0.10", "3.5.16", "7.2.1", "6.10.0") })
	t.Run("Spring Boot 4", func(t *testing.T) { testService(t, w) })
	t.Run("the manual's JUnit test passes", func(t *testing.T) { testManualJUnit(t, w) })
	t.Run("the manual's code does what it says", func(t *testing.T) { testManual(t, w) })
}

// testReplicas controls the job, so that no outcome depends on time. The replicas try it each second, but its
// lockAtLeastFor is an hour: a tick begins when the test ends that gap. A run lasts until the test supplies the
// orders through a named pipe.
func testReplicas(t *testing.T, jar string) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	s := &service{orders: filepath.Join(t.TempDir(), "orders")}
	must(t, syscall.Mkfifo(s.orders, 0o600))
	for i := range 3 {
		s.replicas = append(s.replicas, startJar(t, fmt.Sprint("replica ", i+1), "java", jar,
			"--lockkeeper.connect-string="+cluster.Members[0].ZooKeeper, "--lockkeeper.session-timeout=30s",
			"--report.cron=* * * * * *", "--report.gap=1h", "--report.orders="+s.orders,
			"--logging.level.net.javacrumbs.shedlock.core=debug")) // shows the skipped runs
	}
	nextTick := func() { cluster.MustRun(t, "once", "report", "--reset") }

	t.Log("After a run, lockAtLeastFor keeps all replicas from repeating it.")
	runner := s.nextRun(t)
	s.finishRun(t, runner, "reported 1 orders")
	s.wantSkips(t, nil)

	t.Log("During a run, the lock keeps the others from starting the next tick.")
	nextTick()
	runner = s.nextRun(t)
	nextTick()
	s.wantSkips(t, runner)
	s.finishRun(t, runner, "reported 1 orders")

	t.Log("The job learns of a forced release.")
	runner = s.nextRun(t)
	s.wantSkips(t, runner)
	cluster.MustRun(t, "release", "report", "--force", "--token", fmt.Sprint(s.token))
	runner.WaitFor(t, `Lost the hold of "report"`)
	s.finishRun(t, runner, "LockLostException")

	t.Log("After a crash during a run, another replica runs the next tick.")
	nextTick()
	s.nextRun(t).Kill(t)
	nextTick()
	s.finishRun(t, s.nextRun(t), "reported 1 orders")
	s.wantSkips(t, nil)
}

// testShutdown stops a replica in a job. With virtual threads, Spring does not wait for the job by default. Before Java 21,
// it ignores that setting and waits for one phase of its shutdown, which the test makes short.
func testShutdown(t *testing.T, jar string, usesScheduler bool) {
	t.Parallel()
	cluster := clustertest.Start(t, 1, clustertest.Options{})
	s := &service{orders: filepath.Join(t.TempDir(), "orders")}
	must(t, syscall.Mkfifo(s.orders, 0o600))
	s.replicas = append(s.replicas, startJar(t, "the replica", javaWithVirtualThreads(), jar,
		"--lockkeeper.connect-string="+cluster.Members[0].ZooKeeper, "--lockkeeper.session-timeout=40s",
		"--report.cron=* * * * * *", "--report.gap=1h", "--report.orders="+s.orders, fmt.Sprint("--reminders=", usesScheduler),
		"--spring.threads.virtual.enabled=true", "--spring.main.keep-alive=true", "--spring.lifecycle.timeout-per-shutdown-phase=1ms",
		"--logging.level.org.springframework.context.annotation.AnnotationConfigApplicationContext=debug"))
	runner := s.nextRun(t)
	runner.Terminate(t)
	runner.WaitFor(t, "Closing org.springframework")
	clustertest.Sleep(t, 2*time.Second) // a slow machine can hide an early release, but cannot fail the test
	if runner.Exited() {
		t.Fatal("the replica has exited during the job")
	}
	s.finishRun(t, runner, "reported 1 orders") // the job confirms its hold first
	runner.Wait(t)
}

// A service is the replicas of the example.
type service struct {
	replicas []*exampletest.Process
	orders   string  // the path of the named pipe
	expected []int64 // the tokens of the runs that nextRun has returned
	token    int64   // of the last of them
}

var startLine = regexp.MustCompile(`starting the report with token (\d+)\n`)

// unexpectedRuns returns the replicas of all runs that nextRun has not returned, by token.
func (s *service) unexpectedRuns(t *testing.T) map[int64]*exampletest.Process {
	t.Helper()
	runs := map[int64]*exampletest.Process{}
	for _, p := range s.replicas {
		for _, match := range startLine.FindAllStringSubmatch(p.Output(), -1) {
			token, err := strconv.ParseInt(match[1], 10, 64)
			must(t, err)
			if runs[token] != nil {
				t.Fatalf("two runs have the token %d", token)
			}
			runs[token] = p
		}
	}
	for _, token := range s.expected {
		delete(runs, token)
	}
	return runs
}

// nextRun waits until exactly one more run has started, with a greater token, and returns its replica.
func (s *service) nextRun(t *testing.T) (runner *exampletest.Process) {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, "a replica starts the job", func() bool { return len(s.unexpectedRuns(t)) > 0 })
	for token, p := range s.unexpectedRuns(t) {
		if runner != nil || token <= s.token {
			t.Fatalf("a run with the token %d follows that with %d; want one run, with a greater token", token, s.token)
		}
		runner, s.token = p, token
		s.expected = append(s.expected, token)
	}
	runner.WaitFor(t, fmt.Sprint("starting the report with token ", s.token))
	return runner
}

// finishRun lets the job read one order, and waits until it logs the outcome.
func (s *service) finishRun(t *testing.T, runner *exampletest.Process, outcome string) {
	t.Helper()
	var pipe *os.File
	clustertest.Eventually(t, clustertest.WaitTimeout, "the job opens the orders", func() bool {
		var err error
		pipe, err = os.OpenFile(s.orders, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		return err == nil
	})
	_, err := pipe.WriteString("orders/42\n")
	must(t, err)
	must(t, pipe.Close())
	runner.WaitFor(t, outcome)
}

// wantSkips waits until each living replica except the runner, which may be nil, has skipped the job twice, and
// so has begun an attempt after this call. No other run may start meanwhile.
func (s *service) wantSkips(t *testing.T, runner *exampletest.Process) {
	t.Helper()
	skips := func(p *exampletest.Process) int { return strings.Count(p.Output(), "Not executing 'report'") }
	wanted := map[*exampletest.Process]int{}
	for _, p := range s.replicas {
		if p != runner && !p.Exited() {
			wanted[p] = skips(p) + 2
		}
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "the replicas skip the job", func() bool {
		done := !slices.ContainsFunc(s.replicas, func(p *exampletest.Process) bool { return skips(p) < wanted[p] })
		if len(s.unexpectedRuns(t)) > 0 {
			t.Fatalf("a replica has started the job after the run with the token %d; want all to skip it", s.token)
		}
		return done
	})
}
