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

	"github.com/lockkeeper/lockkeeper/internal/testkit/buildtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/childtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clienttest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
)

// A workload is a set of clients with their checks.
type workload string

const (
	allProtocols workload = "protocols" // clients of every protocol share two locks, also across restores and upgrades
	allRecipes   workload = "recipes"   // workers use every recipe through bad proxies, with TLS and accounts
)

// A suite is a cluster with its clients and checks.
type suite struct {
	workload workload
	seed     uint64
	full     bool // with all clients and faults
	report   *report
	network  *clustertest.Network
	cluster  *clustertest.Cluster
	locks    []*sharedLock  // only for allProtocols
	workers  workerSettings // only for allRecipes
	proxies  *proxies       // only for allRecipes
	clients  *clients       // of the current round

	command      string   // path of this version's binary
	release      string   // path of the release's binary
	clockBinary  string   // path of a binary whose wall clock the file clockFile changes; m3 runs it
	clockFile    *os.File // see clockOverlay
	curator      []string // command lines of the clients in other languages
	kazoo        []string
	outdated     []*clustertest.Member // members that run the release
	snapshot     string                // path of the latest snapshot
	snapshots    int
	ruleBinary   string   // path of a binary without one rule; empty: all rules are in force
	ruleSettings []string // environment variables for it
}

// newSuite builds all programs and starts three members. With full, members have disks of their own.
func newSuite(t *testing.T, w workload, seed uint64, full bool) *suite {
	t.Helper()
	s := &suite{workload: w, seed: seed, full: full, report: newReport(seed)}
	if full && w == allProtocols {
		s.release = buildtest.Release(t).Binary
		s.clockBinary, s.clockFile = buildClockBinary(t)
		s.curator, s.kazoo = childtest.Java(t, "testdata/CuratorCounter.java"), kazooCommand(t)
	}
	s.start(t)
	return s
}

// start starts the members.
func (s *suite) start(t *testing.T) {
	t.Helper()
	s.command = clustertest.Binary(t)
	s.network = clustertest.NewNetwork(t, 3)
	o := clustertest.Options{Network: s.network, Binary: s.ruleBinary, Env: s.ruleSettings, Protected: s.workload == allRecipes}
	if s.full {
		o.DataDir = t.TempDir()
		for _, name := range []string{"m1", "m2", "m3"} {
			clustertest.MountImage(t, filepath.Join(o.DataDir, name), "700M")
		}
		o.Flags = append(o.Flags, "--min-free-disk", "100MiB")
	}
	if s.clockFile != nil {
		o.Env = append(o.Env, clockVariable+"="+s.clockFile.Name())
	}
	s.cluster = clustertest.Start(t, 3, o)
	if s.workload == allRecipes {
		s.prepareWorkers(t)
		return
	}
	for _, name := range []string{"a", "b"} {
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

// run runs rounds until the duration has passed or a check has found a violation.
func (s *suite) run(t *testing.T, duration time.Duration) {
	t.Helper()
	t.Cleanup(func() { s.report.finish(t, s) }) // also if a fault cannot be injected or healed
	s.report.begun = time.Now()
	end := s.report.begun.Add(duration)
	for number := 0; time.Now().Before(end) && !s.report.failed(); number++ {
		r := planRound(s.workload, s.seed, number, s.full)
		s.report.logf(t, "round %d", number)
		if s.snapshot != "" {
			s.restore(t, r.Upgrade)
		}
		s.clients = s.startClients(t, number)
		for _, step := range r.Steps {
			if !time.Now().Before(end) || s.report.failed() {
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

// restore replaces the cluster by a new one from the latest snapshot. With release, its members run the release.
func (s *suite) restore(t *testing.T, release bool) {
	t.Helper()
	s.report.logf(t, "restore the snapshot")
	s.cluster.KillAll(t)
	s.outdated = nil
	var founders []string
	for _, m := range s.cluster.Members {
		clearDirectory(t, m.DataDir)
		founders = append(founders, m.Name+"=http://"+m.Peer)
	}
	for _, m := range s.cluster.Members {
		s.cluster.MustRun(t, "snapshot", "restore", s.snapshot, "--name", m.Name, "--data-dir", m.DataDir,
			"--client-listen", m.Client, "--peer-listen", m.Peer, "--initial-cluster", strings.Join(founders, ","), "--insecure-client-listen")
		if m.SetBinary(s.binary(m)); release {
			m.SetBinary(s.release)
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

// checkEqualData checks that no member has found a difference between its database and another one. Members compare them
// once a minute.
func (s *suite) checkEqualData(t *testing.T) {
	t.Helper()
	for _, m := range s.cluster.Members {
		if log := m.Log(t); strings.Contains(log, "members have different data") || strings.Contains(log, "data differ") {
			s.report.violation(t, "%s has found that the members' data differ", m.Name)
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
	if s.proxies != nil {
		s.proxies.aim(t, slices.Index(s.cluster.Members, targets[x.Faults[0].Target]))
	}
	s.report.disturb(true)
	defer s.report.disturb(false)
	s.report.logf(t, "%v (the leader is %s)", x, leader.Name)
	var heal []func()
	for _, f := range x.Faults {
		s.report.count(string(f.Kind))
		heal = append(heal, s.inject(t, f, targets[f.Target]))
	}
	clustertest.Sleep(t, x.For)
	for _, end := range slices.Backward(heal) {
		end()
	}
	s.cluster.WaitReady(t, s.cluster.Members...)
	s.cluster.WaitLeader(t)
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
