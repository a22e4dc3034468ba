package store_test

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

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
