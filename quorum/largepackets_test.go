package quorum_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/relaytest"
)

// A TLS handshake has large packets, and here it takes longer than half a second.
func TestDistantMemberLosesNoLargePackets(t *testing.T) {
	t.Parallel()
	configs, files := quorumtest.Configs(t, 3), certificate(t)
	relay := relaytest.Start(t, strings.TrimPrefix(configs[1].PeerURL, "http://"))
	for i := range configs {
		cfg := &configs[i]
		cfg.PeerTLS, cfg.PeerURL = files, strings.Replace(cfg.PeerURL, "http:", "https:", 1)
		cfg.InitialCluster[cfg.Name] = cfg.PeerURL
	}
	configs[1].AdvertisePeerURL = "https://" + relay.Address
	configs[1].InitialCluster[configs[1].Name] = configs[1].AdvertisePeerURL
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	asker, distant := members[0], members[1].ID()

	relay.SetDelay(150 * time.Millisecond)
	quorumtest.Eventually(t, "the distant member answers", func() bool { return asker.CheckPeerLink(t.Context(), distant) == nil })
	for range 3 {
		if asker.LosesLargePackets(t.Context(), distant) {
			t.Fatal("a member that answers late counts as one that loses large packets")
		}
	}
}
