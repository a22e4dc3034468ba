package quorum_test

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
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

func TestQuestionsAboutTheLeaderShareAProbe(t *testing.T) {
	t.Parallel()
	const questions = 10
	var probes atomic.Int64
	configs := quorumtest.Configs(t, 3)
	for i := range configs {
		cfg := &configs[i]
		cfg.Election = 2 * time.Second
		cfg.AdvertisePeerURL = startPeerProxy(t, cfg.PeerURL, func(r *http.Request) {
			if r.Header.Get("Padding") != "" { // a large request is lost
				probes.Add(1)
				awaitHangUp(r)
			}
		})
		cfg.InitialCluster[cfg.Name] = cfg.AdvertisePeerURL
	}
	members := quorumtest.StartAll(t, configs...)
	quorumtest.WaitReady(t, members...)
	quorumtest.Eventually(t, "one probe confirms the suspicion in each question", func() bool { // a late question needs its own
		leader, asker := quorumtest.WaitLeader(t, members...), members[0]
		if asker == leader {
			asker = members[1]
		}
		probes.Store(0)
		var confirmed atomic.Int64
		var asking sync.WaitGroup
		for range questions {
			asking.Go(func() { confirmed.Add(quorum.CountSuspicions(t.Context(), asker, leader.ID())) })
		}
		asking.Wait()
		return confirmed.Load() == questions && probes.Load() == 1
	})
}

// awaitHangUp waits until the sender gives up a request. The server notices that only after the end of the body.
func awaitHangUp(r *http.Request) {
	io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}
