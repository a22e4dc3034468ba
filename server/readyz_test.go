package server_test

import (
	"net"
	"slices"
	"testing"

	"github.com/lockkeeper/lockkeeper/server"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// Raft works between the two members, but their advertised client addresses lead to listeners that never answer. So the
// follower has a quorum, but cannot forward requests.
func TestFollowerOfASilentLeaderIsNotReady(t *testing.T) {
	t.Parallel()
	a, b := memberConfig(t, "a"), memberConfig(t, "b")
	for _, cfg := range []server.Config{a, b} {
		silent, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = silent.Close() })
		cfg.AdvertiseClient = silent.Addr().String()
		cfg.InitialCluster = map[string]string{"a": a.AdvertisePeerURL(), "b": b.AdvertisePeerURL()}
		runMember(t, cfg)
	}
	quorumtest.Eventually(t, "the leader is ready, and the follower reports leader_unreachable", func() bool {
		states := []string{readiness(a), readiness(b)}
		return slices.Contains(states, "ready") && slices.Contains(states, "leader_unreachable")
	})
}
