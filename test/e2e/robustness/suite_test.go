//go:build linux

package robustness

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/buildtest"
	"github.com/lockkeeper/lockkeeper/test/kit/childtest"
	"github.com/lockkeeper/lockkeeper/test/kit/clienttest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/drivertest"
)

// A workload is a set of clients with their checks.
type workload string

const (
	allProtocols workload = "protocols" // clients of every protocol share two locks, also across restores and upgrades
	allRecipes   workload = "recipes"   // workers use every recipe through bad proxies, with TLS and accounts
)

// A suite is a cluster with its clients and checks.
type suite struct {
	plan
	report     *report
	network    *clustertest.Network
	cluster    *clustertest.Cluster
	disks      map[*clustertest.Member]*clustertest.Disk // only with full
	locks      []*sharedLock                             // only for allProtocols
	workers    workerSettings                            // only for allRecipes
	proxies    *proxies                                  // only for allRecipes
	clients    *clients                                  // of the current round
	witnesses  *witnesses                                // of the current step, if its fault is one of sickKinds
	crashed    []*clustertest.Member                     // in the current step
	logChecked map[*clustertest.Member]int               // bytes of each log that checkEqualData skips

	command      string   // path of this version's binary
	clockBinary  string   // path of a binary whose wall clock the file clockFile changes; m3 runs it
	clockFile    *os.File // see clockOverlay
	curator      []string // command lines of the clients in other languages
	kazoo        []string
	java         []string
	from         release               // of the current round
	outdated     []*clustertest.Member // members that still run it
	snapshot     string                // path of the latest snapshot
	snapshots    int
	ruleBinary   string   // path of a binary without one rule; empty: all rules are in force
	ruleSettings []string // environment variables for it
}

// newSuite builds all programs and starts the members. With full, members have disks of their own.
func newSuite(t *testing.T, p plan) *suite {
	t.Helper()
	s := &suite{plan: p, report: newReport(p.seed)}
	if p.full && p.workload == allProtocols {
		for _, r := range releases {
			buildtest.ReleaseAt(t, r.commit) // before the run's time begins
		}
		s.clockBinary, s.clockFile = buildClockBinary(t)
		s.curator, s.kazoo = childtest.Java(t, "testdata/CuratorCounter.java"), kazooCommand(t)
		s.java = drivertest.Java(t, "testdata/LibraryCounter.java", drivertest.QuietJava...)
	}
	s.start(t)
	return s
}

// start starts the members.
func (s *suite) start(t *testing.T) {
	t.Helper()
	s.command = clustertest.Binary(t)
	s.network = clustertest.NewNetwork(t, s.members)
	o := clustertest.Options{Network: s.network, Binary: s.ruleBinary, Env: s.ruleSettings, Protected: s.workload == allRecipes}
	var disks []*clustertest.Disk
	if s.full {
		o.DataDir, o.LogPipes = t.TempDir(), true
		for i := range s.members {
			disks = append(disks, clustertest.MountImage(t, filepath.Join(o.DataDir, fmt.Sprint("m", i+1)), "700M"))
		}
		o.Flags = append(o.Flags, "--min-free-disk", "100MiB")
	}
	if s.clockFile != nil {
		o.Env = append(o.Env, clockVariable+"="+s.clockFile.Name())
	}
	s.cluster = clustertest.Start(t, s.members, o)
	s.disks, s.logChecked = map[*clustertest.Member]*clustertest.Disk{}, map[*clustertest.Member]int{}
	for i, d := range disks {
		s.disks[s.cluster.Members[i]] = d
	}
	if s.workload == allRecipes {
		s.prepareWorkers(t)
		return
	}
	for _, name := range []string{"a", "b", "java"} {
		s.locks = append(s.locks, &sharedLock{name: "robustness/" + name, counter: clienttest.OpenCounter(t, filepath.Join(t.TempDir(), name))})
	}
	if s.full {
		m := s.cluster.Members[2]
		m.Stop(t)
		m.SetBinary(s.clockBinary)
		m.Restart(t)
		s.cluster.WaitReady(t, m)
	}
}

// run runs rounds until the duration has passed and leastRounds are complete, or until a check has found a violation.
func (s *suite) run(t *testing.T, duration time.Duration, leastRounds int) {
	t.Helper()
	t.Cleanup(func() { s.report.finish(t, s) }) // also if a fault cannot be injected or healed
	s.report.begun = time.Now()
	end := s.report.begun.Add(duration)
	continues := func(round int) bool { return (round < leastRounds || time.Now().Before(end)) && !s.report.failed() }
	for number := 0; continues(number); number++ {
		r := s.round(number)
		if only := os.Getenv(faultsVariable); only != "" {
			r.Steps = slices.DeleteFunc(r.Steps, func(x step) bool { return !slices.Contains(strings.Split(only, ","), string(x.Faults[0].Kind)) })
		}
		s.report.logf(t, "round %d", number)
		if s.snapshot != "" {
			s.restore(t, r.From)
		}
		s.clients = s.startClients(t, number)
		for _, step := range r.Steps {
			if !continues(number) {
				break
			}
			s.runStep(t, step)
			s.clients.waitProgress(t)
			clustertest.Sleep(t, step.Rest)
		}
		s.clients.stop(t)
		s.checkCounters(t)
		s.checkEqualData(t)
		switch {
		case s.report.failed(): // holders can be left
		case s.workload == allRecipes:
			s.checkSessionsEnd(t)
		default:
			s.checkQueues(t)
		}
	}
}

// restore replaces the cluster by a new one from the latest snapshot. Its members run the release, unless that is zero.
func (s *suite) restore(t *testing.T, from release) {
	t.Helper()
	s.report.logf(t, "restore the snapshot")
	s.cluster.KillAll(t)
	s.from, s.outdated = from, nil
	var founders []string
	for _, m := range s.cluster.Members {
		clearDirectory(t, m.DataDir)
		founders = append(founders, m.Name+"=http://"+m.Peer)
	}
	for _, m := range s.cluster.Members {
		s.cluster.MustRun(t, "snapshot", "restore", s.snapshot, "--wait=0", "--name", m.Name, "--data-dir", m.DataDir,
			"--client-listen", m.Client, "--peer-listen", m.Peer, "--initial-cluster", strings.Join(founders, ","), "--insecure-client-listen")
		if m.SetBinary(s.binary(m)); from != (release{}) {
			m.SetBinary(buildtest.ReleaseAt(t, from.commit).Binary)
			s.outdated = append(s.outdated, m)
		}
		m.Restart(t)
	}
	s.cluster.WaitReady(t, s.cluster.Members...)
	s.cluster.WaitLeader(t)
	s.report.count("restore")
}

// binary returns the path of the binary that a member of this version runs.
func (s *suite) binary(m *clustertest.Member) string {
	switch {
	case s.ruleBinary != "":
		return s.ruleBinary
	case s.full && m == s.cluster.Members[2]:
		return s.clockBinary
	}
	return s.command
}

// clearDirectory deletes the files of a directory, but not the directory, on which a disk may be mounted.
func clearDirectory(t *testing.T, dir string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
			t.Fatal(err)
		}
	}
}

// checkCounters checks the counters after all clients have stopped.
func (s *suite) checkCounters(t *testing.T) {
	t.Helper()
	for _, l := range s.locks {
		l.check(t, s.report)
	}
}

// differenceMessages are parts of the messages with which a member reports that its data is wrong.
var differenceMessages = []string{
	"members have different data",
	"data differ",
	"cannot apply the log",
	"cannot load the tree",
	"a change that does not fit the tree",
	"a batch of the log is missing", // also in the error of a start
}

// checkEqualData checks that no member has found a difference between its database and another one, or between its tree
// and the log. Members compare their databases once a minute.
func (s *suite) checkEqualData(t *testing.T) {
	t.Helper()
	for _, m := range s.cluster.Members {
		for line := range strings.Lines(m.Log(t)[s.logChecked[m]:]) {
			if slices.ContainsFunc(differenceMessages, func(message string) bool { return strings.Contains(line, message) }) {
				s.report.violation(t, "%s reports wrong data: %s", m.Name, strings.TrimSpace(line))
				break
			}
		}
	}
}

// checkQueues checks that the locks have no holders and waiters after all clients have stopped.
func (s *suite) checkQueues(t *testing.T) {
	t.Helper()
	reader := s.cluster.Client(clustertest.ClientOptions{})
	defer reader.Close()
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	for _, l := range s.locks {
		var q clustertest.Queue
		var err error
		if !clustertest.Poll(ctx, func() bool {
			q, err = reader.Queue(ctx, l.name)
			return err == nil && q.Contenders == 0
		}) {
			s.report.violation(t, "%s has holders or waiters after all clients have stopped: %+v, %v", l.name, q.All(), err)
		}
	}
}

// runStep injects the faults of a step, ends them, and waits until all members are ready.
func (s *suite) runStep(t *testing.T, x step) {
	t.Helper()
	leader := s.cluster.WaitLeader(t)
	targets := append([]*clustertest.Member{leader}, s.cluster.Others(leader)...)
	if s.witnesses = nil; slices.Contains(sickKinds, x.Faults[0].Kind) {
		s.witnesses = s.startWitnesses(t)
	}
	if s.proxies != nil {
		s.proxies.aim(t, slices.Index(s.cluster.Members, targets[x.Faults[0].Target]))
	}
	s.report.disturb(true)
	defer s.report.disturb(false)
	s.report.logf(t, "%v (the leader is %s)", x, leader.Name)
	var heal []func()
	for _, f := range x.Faults {
		if f.Kind != upgradeMember { // counted by its release
			s.report.count(string(f.Kind))
		}
		heal = append(heal, s.inject(t, f, targets[f.Target]))
	}
	clustertest.Sleep(t, x.For)
	for _, end := range slices.Backward(heal) {
		end()
	}
	s.cluster.WaitReady(t, s.cluster.Members...)
	s.restartAgain(t)
	s.cluster.WaitLeader(t)
	if s.witnesses != nil {
		s.witnesses.finish(t, x)
	}
}

// save saves a snapshot, from which the next round begins.
func (s *suite) save(t *testing.T, dir string) {
	t.Helper()
	s.snapshots++
	path := filepath.Join(dir, fmt.Sprintf("%d.snapshot", s.snapshots))
	s.cluster.MustRun(t, "snapshot", "save", path)
	if s.snapshot != "" {
		if err := os.Remove(s.snapshot); err != nil {
			t.Error(err)
		}
	}
	s.snapshot = path
}
