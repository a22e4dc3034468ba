package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/skiptest"
)

// TestMain lets scenarios start the test binary as their child process.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "-child" {
		main()
		return
	}
	m.Run()
}

// runScenario runs a scenario at a tenth of its size and returns the report.
func runScenario(t *testing.T, name string) string {
	t.Helper()
	return runScaledScenario(t, name, "0.1")
}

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
	if err := run(t.Context(), flags, os.Stdin, &out, &log); err != nil {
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

func TestMultiReportsItsGoal(t *testing.T) {
	report := runScenario(t, "multi")
	checkGoal(t, report, "multi: time of a cycle", "one lock")
}

func TestOverloadReportsItsGoals(t *testing.T) {
	report := runScaledScenario(t, "overload", "0.02", "-floods", "stream-3,rest-1,zookeeper-1")
	for _, name := range []string{"stream-3", "rest-1", "zookeeper-1"} {
		checkGoal(t, report, "overload, "+name+": locks lost", "of 9")
		checkGoal(t, report, "overload, "+name+": p99 of the slowest bystanders", "")
		checkGoal(t, report, "overload, "+name+": cycles", "the peak load")
	}
}

func TestFootprintReportsItsGoals(t *testing.T) {
	report := runScaledScenario(t, "footprint", "0.01")
	checkGoal(t, report, "footprint: memory", "highest")
	checkGoal(t, report, "footprint: disk", "highest")
}

func TestComparisonsWithRedisHaveEqualConnections(t *testing.T) {
	skiptest.RequirePrograms(t, "redis-server")
	report := runScaledScenario(t, "locks,hot", "0.02")
	checkGoal(t, report, "locks: cycles", "redsync, "+oneConnection)
	checkGoal(t, report, "locks, "+ownConnections+": cycles", "Redis with redsync")
	checkGoal(t, report, "locks, "+noWait+": cycles", "etcd")
	checkGoal(t, report, "hot: hand-overs", "redsync, "+fastRetry)
}

func TestRatioIsTheMedianOfTheRounds(t *testing.T) {
	rounds := func(ops ...int) *series {
		s := &series{}
		for _, n := range ops {
			s.rounds = append(s.rounds, result{ops: n, wall: time.Second})
		}
		return s
	}
	// The ratio of the two medians would be 3.
	got := ratiosOf(rounds(100, 300, 400), rounds(100, 50, 200), perSecond).String()
	if want := "2.00 (quartiles 1.50 to 4.00, all rounds 1.00 to 6.00)"; got != want {
		t.Errorf("ratios = %s; want %s", got, want)
	}
}

func TestBuildsComparesBinaries(t *testing.T) {
	b := &bench{dir: t.TempDir(), binary: os.Getenv("LK_TEST_PROGRAM")}
	if err := b.buildBinary(t.Context()); err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(t.TempDir(), "other")
	if err := os.Symlink(b.binary, other); err != nil {
		t.Fatal(err)
	}
	report := runScaledScenario(t, "builds", "0.02", "-others", other)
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

func TestLargeReportsItsGoal(t *testing.T) {
	report := runScaledScenario(t, "large", "0.01")
	checkGoal(t, report, "large: longest cycle of another client", "locks closes")
}

func TestSearchReportsItsGoals(t *testing.T) {
	report := runScaledScenario(t, "search", "0.01")
	checkGoal(t, report, "search: longest search by owner", "locks")
	checkGoal(t, report, "search: delay of the longest acquire", "without searches")
}

func TestStorageReportsItsGoals(t *testing.T) {
	report := runScenario(t, "storage")
	checkGoal(t, report, "recovery after SIGKILL at full load", "")
	if !strings.Contains(report, "longest pause during a checkpoint") {
		t.Errorf("the report has no pause:\n%s", report)
	}
}

func TestSidecarReportsItsGoals(t *testing.T) {
	report := runScaledScenario(t, "sidecar", "0.02")
	checkGoal(t, report, "sidecar: memory", "anonymous")
	checkGoal(t, report, "sidecar: CPU", "of a core")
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

func TestRecipesReportTheirGoals(t *testing.T) {
	requireJava(t)
	report := runScaledScenario(t, "recipes", "0.02")
	checkGoal(t, report, "recipes, read: cycles", "Curator's read and Apache ZooKeeper")
	checkGoal(t, report, "recipes, semaphore: cycles", "Curator's semaphore and Apache ZooKeeper")
	checkGoal(t, report, "recipes, election: terms", "Apache ZooKeeper")
	checkGoal(t, report, "recipes, elections: terms", "Apache ZooKeeper")
}

// checkGoal checks that the report's Markdown table has the goal with its baseline and a result.
func checkGoal(t *testing.T, report, goal, baseline string) {
	t.Helper()
	for line := range strings.Lines(report) {
		if strings.HasPrefix(line, "| "+goal+" |") && strings.Contains(line, baseline) && (strings.Contains(line, "MET") || strings.Contains(line, "MISSED")) {
			return
		}
	}
	t.Errorf("the report has no goal %q with the baseline %q:\n%s", goal, baseline, report)
}
