package quorum_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A losingNode records the times of its campaigns, and wins none.
type losingNode struct {
	raft.Node
	campaigns []time.Time
}

func (*losingNode) ForgetLeader(context.Context) error { return nil }

func (*losingNode) Status() raft.Status {
	return raft.Status{BasicStatus: raft.BasicStatus{Applied: 1}}
}

func (n *losingNode) Campaign(context.Context) error {
	n.campaigns = append(n.campaigns, time.Now())
	return nil
}

// A round trip may take a heartbeat. If the next follower asks before the first one's question has arrived, they split the vote.
func TestFollowersCampaignAHeartbeatApart(t *testing.T) {
	t.Parallel()
	configs := quorumtest.Configs(t, 3)
	members, heartbeat := quorumtest.StartAll(t, configs...), configs[0].Heartbeat
	quorumtest.WaitReady(t, members...)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*heartbeat)
		defer cancel()
		var nodes [2]losingNode
		var followers sync.WaitGroup
		for i := range nodes {
			followers.Go(func() { quorum.CampaignWith(ctx, members[i], &nodes[i], members[2].ID()) })
		}
		followers.Wait()
		times := slices.Concat(nodes[0].campaigns, nodes[1].campaigns)
		slices.SortFunc(times, time.Time.Compare)
		if len(times) < 4 {
			t.Fatalf("the followers have campaigned %d times in ten heartbeats", len(times))
		}
		for i, next := range times[1:] {
			if gap := next.Sub(times[i]); gap != heartbeat {
				t.Errorf("campaign %d follows after %v; want %v", i+2, gap, heartbeat)
			}
		}
	})
}
