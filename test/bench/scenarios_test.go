package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/skiptest"
)

// TestMain lets scenarios start the test binary as their child process.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == "-child" || os.Args[1] == "-"+delayedFlag) {
		main()
		return
	}
	m.Run()
}

// runScaledScenario runs one round of some scenarios, and returns the report.
func runScaledScenario(t *testing.T, name, scale string, flags ...string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("it starts servers")
	}
	dir := t.TempDir()
	if fs := fileSystem(dir); fs == "tmpfs" || fs == "ramfs" {
		skiptest.Skip(t, "the temporary directory is on %s; set TMPDIR to a directory on a real disk", fs)
	}
	var out, log bytes.Buffer
	flags = append(flags, "-run", name, "-rounds", "1", "-scale", scale, "-dir", dir, "-lockkeeper", os.Getenv("LK_TEST_PROGRAM"))
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // a scenario that hangs fails with its log
	defer cancel()
	if err := run(ctx, flags, os.Stdin, &out, &log); err != nil {
		t.Fatalf("run: %v\n%s%s", err, out.String(), log.String())
	}
	return out.String()
}

func TestMembersWithFlagsRunTheBinary(t *testing.T) {
	b := &bench{profile: "profiles"}
	if !b.profilesMembers([]childConfig{{}}) {
		t.Error("a member without flags writes no profile")
	}
	if b.profilesMembers([]childConfig{{Args: []string{"--deadlocks", "off"}}}) {
		t.Error("a child process would ignore the member's flags")
	}
}

func TestOverloadReportsTheFloodAndTheBystanders(t *testing.T) {
	for _, name := range []string{"stream-3", "rest-1", "zookeeper-1"} {
		t.Run(name, func(t *testing.T) {
			report := runScaledScenario(t, "overload", "0.02", "-floods", name)
			checkRatio(t, report, "overload, "+name+": cycles", "the peak load")
			checkFigures(t, report, `locks lost: \d of 9 by the clients' reports, \d in the cluster`)
			checkFigures(t, report, "p99 of the slowest protocol's bystanders: #")
		})
	}
}

func TestIdleReportsCPUAndTraffic(t *testing.T) {
	report := runScaledScenario(t, "idle", "0.05", "-others", otherBinary(t))
	checkFigures(t, report, `idle: CPU without holders \| #% \| #% \S+, no holder \| #`)
	checkFigures(t, report, "Lockkeeper, no holder #% # GB")
	checkFigures(t, report, `idle: traffic with the holders \| # GB \| # GB etcd \| #`)
	checkFigures(t, report, `idle: CPU of a sidecar with --app-pid-file \| #% \| [\d.]+% with --app-always`)
}

func TestTLSRates(t *testing.T) {
	report := runScaledScenario(t, "tls", "0.3")
	checkRatio(t, report, "tls, locks: cycles", "without TLS")
	checkRatio(t, report, "tls, hot: hand-overs", "without TLS")
}

func TestMemoryReportsBothLayoutsOfSessions(t *testing.T) {
	report := runScaledScenario(t, "memory", "0.01")
	checkFigures(t, report, "a session for each worker # MiB # MiB # MiB")
	checkFigures(t, report, "a session for each hold # MiB # MiB # MiB")
}

func TestFootprintReportsMemoryAndDisk(t *testing.T) {
	report := runScaledScenario(t, "footprint", "0.01")
	after := checkFigures(t, report, "after the cycles # MiB # MiB # MiB")
	highest := checkFigures(t, report, "highest # MiB # MiB # MiB")
	for i := range after {
		if after[i] > highest[i] {
			t.Errorf("the last figures %v exceed the highest, %v", after, highest)
		}
	}
	checkFigures(t, report, "start after SIGKILL: #")
}

func TestComparisonsWithRedisHaveEqualConnections(t *testing.T) {
	skiptest.RequirePrograms(t, "redis-server")
	report := runScaledScenario(t, "locks,hot", "0.02")
	checkRatio(t, report, "locks: cycles", "Redis with redsync, "+oneConnection)
	checkRatio(t, report, "locks, "+ownConnections+": cycles", "Redis with redsync")
	checkRatio(t, report, "locks, "+noWait+": cycles", "etcd's concurrency.Mutex")
	checkRatio(t, report, "hot: hand-overs", "Redis with redsync, "+fastRetry)
}

// otherBinary returns a second path of the lockkeeper binary.
func otherBinary(t *testing.T) string {
	t.Helper()
	b := &bench{dir: t.TempDir(), binary: os.Getenv("LK_TEST_PROGRAM")}
	if err := b.buildBinary(t.Context()); err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(t.TempDir(), "other")
	if err := os.Symlink(b.binary, other); err != nil {
		t.Fatal(err)
	}
	return other
}

func TestBuildsComparesBinaries(t *testing.T) {
	report := runScaledScenario(t, "builds", "0.02", "-others", otherBinary(t))
	if n := strings.Count(report, "divided by those of other"); n != 4 {
		t.Errorf("the report has %d comparisons; want 4:\n%s", n, report)
	}
}

func TestHoldersReportsTheMembersCPU(t *testing.T) {
	report := runScaledScenario(t, "holders", "0.02")
	if !strings.Contains(report, "holders: 200 idle sessions") || !strings.Contains(report, "% of a core on average") {
		t.Errorf("the report has no CPU time for 200 holders:\n%s", report)
	}
}

func TestLargeReportsThePauseOfAnotherClient(t *testing.T) {
	report := runScaledScenario(t, "large", "0.01")
	checkFigures(t, report, "the close of a session with 1,024 locks took #")
	checkFigures(t, report, "the longest cycle of another client meanwhile: #")
}

func TestScalingReportsEachRowForBothSizes(t *testing.T) {
	report := runScaledScenario(t, "scaling", "0.01")
	for _, c := range scalingCases {
		for _, row := range c.rows {
			checkFigures(t, report, row+` \d\S* \d\S* \S+\n`)
		}
	}
}

func TestSearchReportsItsTimeAndTheAcquiresBesideIt(t *testing.T) {
	report := runScaledScenario(t, "search", "0.01")
	if f := checkFigures(t, report, "search by owner # # #"); f[1] > f[2] {
		t.Errorf("the median search is longer than the longest:\n%s", report)
	}
	checkFigures(t, report, `longest acquire: \S+ beside the searches, \S+ without them`)
}

func TestStorageReportsPausesAndRecovery(t *testing.T) {
	report := runScaledScenario(t, "storage", "0.1")
	checkFigures(t, report, `checkpoint of 10,240 changed znodes: \[#.*; during it: \[#`)
	checkFigures(t, report, "ready again after #")
}

// requireJava prepares a test whose scenario runs Java programs.
func requireJava(t *testing.T) {
	t.Helper()
	skiptest.RequirePrograms(t, "java", "javac")
	if _, err := classPath(); err != nil {
		skiptest.Skip(t, "%v", err)
	}
	t.Setenv("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC") // saves CPU time; the figures do not matter
}

func TestZKLocksIsComparedWithApacheZooKeeper(t *testing.T) {
	requireJava(t)
	report := runScaledScenario(t, "zk-locks", "0.05")
	checkRatio(t, report, "zk-locks: cycles", "Apache ZooKeeper")
}
