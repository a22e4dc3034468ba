package store_test

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/quorum"
	"github.com/lockkeeper/lockkeeper/store/record"
)

// The late founder has five seconds to register.
func TestTimedNewClusterBeginsInTheNewestFormat(t *testing.T) {
	t.Parallel()
	formats := startWithLateFollower(t, func(q *quorum.Member, _ *quorumtest.LogBuffer) bool {
		return q.Revision() >= 3 // the other two have registered
	})
	if slices.ContainsFunc(formats, func(f record.Format) bool { return f != record.NewestFormat }) {
		t.Errorf("the leaders served in the formats %v; want only %d", formats, record.NewestFormat)
	}
}

func TestNewClusterStartsWithoutAFounder(t *testing.T) {
	t.Parallel()
	formats := startWithLateFollower(t, func(_ *quorum.Member, log *quorumtest.LogBuffer) bool {
		return strings.Contains(log.String(), "serving as leader")
	})
	if formats[0] != record.Format2 {
		t.Errorf("the leaders served in the formats %v; want 2 first, which every founder reads", formats)
	}
}

// startWithLateFollower starts three members. One follower opens its store, and so registers, only when mayOpen returns true.
// The result has the storage format of each takeover until all members show the newest.
func startWithLateFollower(t *testing.T, mayOpen func(*quorum.Member, *quorumtest.LogBuffer) bool) (formats []record.Format) {
	t.Helper()
	var log quorumtest.LogBuffer
	var chosen atomic.Bool
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		c.Store.Logger = slog.New(slog.NewTextHandler(&log, nil))
		c.BeforeStore = func(q *quorum.Member) {
			if !q.IsLeader() && chosen.CompareAndSwap(false, true) {
				quorumtest.Eventually(t, "the late follower's turn", func() bool { return mayOpen(q, &log) })
			}
		}
	})
	takeover := regexp.MustCompile(`serving as leader.* format=(\d)`)
	quorumtest.Eventually(t, "a takeover in the newest format", func() bool {
		formats = nil
		for _, found := range takeover.FindAllStringSubmatch(log.String(), -1) {
			formats = append(formats, record.Format(found[1][0]-'0'))
		}
		return slices.Contains(formats, record.NewestFormat)
	})
	membertest.CheckSameTrees(t, members...)
	return formats
}

// restoreThree returns three closed members with restored data.
func restoreThree(t *testing.T) []*membertest.Member {
	t.Helper()
	var configs []quorum.Config
	members := membertest.Start(t, 3, func(c *membertest.Config) { configs = append(configs, c.Quorum) })
	restoreAll(t, members, configs)
	return members
}

func TestRestoredClusterServesInFormat3WithoutItsLastMember(t *testing.T) {
	t.Parallel()
	members := restoreThree(t)
	began := time.Now()
	membertest.RestartAll(t, members[:2])
	for _, m := range members[:2] {
		quorumtest.Eventually(t, "the member accepts clients", m.Store.CaughtUp)
		if !m.Store.SupportsAttempts() {
			t.Errorf("%s accepts clients before the cluster uses format 3", m.Name())
		}
	}
	if waited := time.Since(began); waited < 5*time.Second {
		t.Errorf("the leader has waited %v for the last member's registration; want five seconds", waited)
	}
	mustDo(t, members[0], create("/a"))
	members[2].Restart()
	membertest.CheckSameTrees(t, members...)
}

func TestRestoredClusterKeepsTheFormatOfARegisteredMember(t *testing.T) {
	t.Parallel()
	for version, reads := range map[string]record.Format{"0.1.0": 0, "0.2.0": record.Format2} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			members := restoreThree(t)
			restartBesideOldMember(t, members[:2], members[2], reads)
			s := members[0].Store
			quorumtest.Eventually(t, "the member accepts clients", s.CaughtUp)
			if s.SupportsAttempts() || s.SupportsAccounts() != (reads == record.Format2) {
				t.Errorf("accounts: %t, attempts: %t; want the format that %s reads", s.SupportsAccounts(), s.SupportsAttempts(), version)
			}
		})
	}
}

// restartBesideOldMember restarts members. Before their stores open, it registers old as a member that reads this format.
func restartBesideOldMember(t *testing.T, members []*membertest.Member, old *membertest.Member, reads record.Format) {
	t.Helper()
	register := func(q *quorum.Member) {
		all := q.Members()
		id := all[slices.IndexFunc(all, func(m quorum.MemberInfo) bool { return m.Name == old.Name() })].ID
		op := quorum.Op{Key: record.RegistrationKey(id), Value: record.AppendRegistration(nil, record.Registration{Format: reads})}
		quorumtest.Eventually(t, "the old member's registration", func() bool {
			_, err := q.Txn(t.Context(), quorum.Txn{Ops: []quorum.Op{op}})
			return err == nil
		})
	}
	var wg sync.WaitGroup
	for _, m := range members {
		wg.Go(func() { m.Restart(func(c *membertest.Config) { c.BeforeStore = register }) })
	}
	wg.Wait()
}
