//go:build linux

package robustness

import (
	"context"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// cutPower stops the members at the same moment. Each loses the writes that it has not synced.
func (s *suite) cutPower(t *testing.T, members ...*clustertest.Member) (restart func()) {
	t.Helper()
	for _, m := range members {
		m.Pause(t)
	}
	for _, m := range members {
		s.disks[m].CutPower(t, m)
	}
	return func() { s.restartAfterCrash(t, members...) }
}

// flipBit restarts a member with one flipped bit. The member must show the right holders, or refuse with the remedy,
// which flipBit then applies.
func (s *suite) flipBit(t *testing.T, m *clustertest.Member, seed uint64) {
	t.Helper()
	m.Stop(t)
	s.checkEqualData(t)
	flip := clustertest.FlipBit(t, rand.New(rand.NewPCG(seed, 0)), m.DataDir)
	logged := len(m.Log(t))
	m.Restart(t)
	ready := false
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	decided := clustertest.PollEvery(ctx, pauseAfterError, func() bool {
		r, err := s.cluster.Readiness(ctx, m)
		ready = err == nil && r.StatusCode == http.StatusOK
		return ready || strings.Contains(m.Log(t)[logged:], "run 'lockkeeper member remove")
	})
	if ready {
		s.report.logf(t, "%s serves after %s", m.Name, flip)
		s.witnesses.checkHolders(t, m)
		return
	}
	if !decided {
		s.report.violation(t, "after %s, %s neither serves nor names the remedy:\n%.1500s", flip, m.Name, m.Log(t)[logged:])
	}
	s.report.logf(t, "%s is replaced after %s", m.Name, flip)
	s.remove(t, m)
	s.logChecked[m] = len(m.Log(t))
	m.Restart(t)
}

// checkStallIsReported checks that the probes and "lockkeeper doctor" name a member whose disk has long been frozen.
func (s *suite) checkStallIsReported(t *testing.T, m *clustertest.Member) {
	t.Helper()
	if r, err := s.cluster.Readiness(t.Context(), m); err != nil || r.Reason != "stalled" {
		s.report.violation(t, "/readyz of the frozen %s = %+v, %v; want the reason stalled", m.Name, r, err)
	}
	if stalled := s.cluster.Metric(t, m, "lockkeeper_server_stalled"); stalled != 1 {
		s.report.violation(t, "lockkeeper_server_stalled of the frozen %s = %v; want 1", m.Name, stalled)
	}
	finding := regexp.MustCompile(`"check":\s*"progress",\s*"member":\s*"` + m.Name + `"`)
	if doctor := s.cluster.Run(t, "doctor", "--json"); !finding.MatchString(doctor.Out) {
		s.report.violation(t, "doctor does not name the frozen %s: %s%s", m.Name, doctor.Out, doctor.Err)
	}
}

// transferLag is a number of raft entries after which a follower needs the leader's database. The leader keeps 2,000
// entries, and drops older ones after every 100.
const transferLag = 2200

// logKeptAfterTransfer exceeds the 30 s for which a leader drops no entries after it has sent its database.
const logKeptAfterTransfer = 33 * time.Second

// pauseTransfer makes a follower miss so many changes that it needs the leader's database, and pauses it while that arrives.
func (s *suite) pauseTransfer(t *testing.T, m *clustertest.Member, namespace *clustertest.Namespace) {
	t.Helper()
	m.Kill(t)
	leader := s.cluster.WaitLeader(t)
	committed := func() float64 { return s.cluster.Metric(t, leader, "etcd_server_proposals_committed_total") }
	stop, target, begun := s.startWriter(t), committed()+transferLag, time.Now()
	clustertest.EventuallyEvery(t, time.Second, 5*clustertest.WaitTimeout, m.Name+" lags", func() bool {
		return committed() > target && time.Since(begun) > logKeptAfterTransfer // the previous fault may have had a transfer
	})
	stop()
	receives := func() bool { // etcd renames the file when it is complete
		files, _ := filepath.Glob(filepath.Join(m.DataDir, "member", "snap", "tmp*")) // the pattern is valid
		return len(files) > 0
	}
	defer s.network.SlowDown(t, namespace, "10mbit", 100*time.Millisecond)()
	s.restartAfterCrash(t, m)
	clustertest.Eventually(t, clustertest.WaitTimeout, m.Name+" receives the database", receives)
	m.Pause(t)
	m.WaitPaused(t)
	if !receives() {
		t.Fatalf("%s has received the whole database before its pause", m.Name)
	}
	s.report.logf(t, "%s is paused while it receives the database", m.Name)
}

// startWriter overwrites a value again and again until stop is called. That fills raft's log and the database.
func (s *suite) startWriter(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		client := s.clients.restClient()
		defer client.Close()
		value := fields{"filling": strings.Repeat("x", 4<<10)}
		for {
			err := client.Do(ctx, http.MethodPut, "/v1/data/filling", value, 0, &struct{}{})
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				s.report.violation(nil, "a member rejects a write: %v", err)
				return
			}
		}
	})
	return func() {
		cancel()
		writer.Wait()
	}
}
