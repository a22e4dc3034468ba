//go:build linux

package operations

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// TestSlowLinkGivesOneNotice delays the connections of the other members to one member. The leader must report that
// --election is too short for them. Then the member's clients get no answers. The leader must report this member, and not
// each of the sessions.
func TestSlowLinkGivesOneNotice(t *testing.T) {
	t.Parallel()
	isSlow := watchMachine(t)
	members := []*clustertest.Member{clustertest.NewMember(t, "m1"), clustertest.NewMember(t, "m2"), clustertest.NewMember(t, "m3")}
	slow := members[2]
	peer, forwarded, clients := relaytest.Start(t, slow.Peer), relaytest.Start(t, slow.Client), relaytest.Start(t, slow.HTTP)
	slow.AddFlags("--advertise-peer", peer.Address, "--advertise-client", forwarded.Address)
	founders := fmt.Sprintf("m1=http://%s,m2=http://%s,m3=http://%s", members[0].Peer, members[1].Peer, peer.Address)
	for _, m := range members {
		m.AddFlags("--initial-cluster", founders)
		m.Restart(t)
	}
	c := clustertest.NewCluster(members...)
	c.WaitReady(t, members...)

	const delay = 80 * time.Millisecond // a round trip then takes more than a tenth of the default of --election
	peer.SetDelay(delay)
	forwarded.SetDelay(delay)
	clustertest.EventuallyEvery(t, slowPoll, clustertest.WaitTimeout, "the leader reports a slow connection to "+slow.Name, func() bool {
		if c.Leader(t.Context()) == slow { // its own connections to the others have no delay
			c.Run(t, "member", "move-leader", members[0].Name) // if this fails, the next call tries it again
		}
		list := lasting(t, c, "election_timeout")
		found := slices.ContainsFunc(list, func(n clustertest.Notice) bool { return n.Member == slow.Name })
		return found && (len(list) == 1 || isSlow()) // on a busy machine, the other connections are really slow, too
	})
	peer.SetDelay(0)
	forwarded.SetDelay(0)

	// A new leader reports no sessions at first, so an election can make further attempts necessary.
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	for !silenceClients(ctx, t, c, slow, clients) {
		if ctx.Err() != nil {
			t.Fatalf("there was no time with a single notice for the silent clients of %s", slow.Name)
		}
	}
}

// silenceClients opens sessions at a member through a link, and then stops the link until the sessions have expired. It
// reports whether the member's notice was the only one about late keepalives at some time.
func silenceClients(ctx context.Context, t *testing.T, c *clustertest.Cluster, m *clustertest.Member, l *relaytest.Relay) bool {
	t.Helper()
	const ttl = 9 * time.Second
	for i := range 30 {
		// Each client seems to run on a host of its own. Otherwise there would be one notice about their host.
		owner := fmt.Sprintf("ann@host%d:1", i)
		client, err := sdk.Dial(ctx, []string{"http://" + l.Address}, sdk.WithTTL(ttl), sdk.WithOwner(owner))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = client.Close(context.Background()) }() // the session may have expired
		if _, err := client.Mutex(fmt.Sprint("held/", i)).Lock(ctx); err != nil {
			t.Fatal(err)
		}
	}
	clustertest.Sleep(t, ttl*3/2) // only sessions that have outlived their TTL can be late
	l.SetDelay(time.Hour)
	defer l.SetDelay(0) // before the clients are closed
	ctx, cancel := context.WithTimeout(ctx, 2*ttl)
	defer cancel()
	return clustertest.PollEvery(ctx, slowPoll, func() bool {
		list := lasting(t, c, "keepalive_late")
		return len(list) == 1 && list[0].Member == m.Name && list[0].Session == ""
	})
}

// lasting returns the notices of a kind that have not ended, as the leader reports them. It returns none if there is no
// leader.
func lasting(t *testing.T, c *clustertest.Cluster, kind string) []clustertest.Notice {
	t.Helper()
	leader := c.Leader(t.Context())
	if leader == nil {
		return nil
	}
	return slices.DeleteFunc(c.Notices(t, leader), func(n clustertest.Notice) bool { return n.Kind != kind || !n.Ended.IsZero() })
}
