package store_test

import (
	"net/url"
	"slices"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

func TestSilentConnectionToTheLeaderIsReplaced(t *testing.T) {
	t.Parallel()
	var relays []*relaytest.Relay
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		u, err := url.Parse(c.Quorum.ClientURL)
		if err != nil {
			t.Fatal(err)
		}
		r := relaytest.Start(t, u.Host)
		relays = append(relays, r)
		c.Quorum.AdvertiseClientURL = "http://" + r.Address
	})
	follower := membertest.WaitFollower(t, members...)
	mustDo(t, follower, create("/silent"))

	for _, r := range relays {
		r.SilenceCurrent()
	}
	mustDo(t, follower, set("/silent", "over a new connection"))
	quorumtest.Eventually(t, "the leader answers", func() bool { return !follower.Store.LeaderSilent() })

	for _, r := range relays {
		r.SilenceAll()
	}
	quorumtest.Eventually(t, "a follower reports a silent leader", func() bool {
		// On a slow machine, the first follower may have become the leader.
		return slices.ContainsFunc(members, func(m *membertest.Member) bool { return m.Store.LeaderSilent() })
	})
	for _, r := range relays {
		r.Heal()
	}
	mustDo(t, follower, set("/silent", "healed"))
}
