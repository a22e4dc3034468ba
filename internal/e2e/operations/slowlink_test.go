//go:build linux

package operations

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/testkit/clustertest"
	"github.com/lockkeeper/lockkeeper/sdk"
)

// TestSlowLinkGivesOneNotice delays the connections of the other members to one member. The leader must report that
// --election is too short for them. Then the member's clients get no answers. The leader must report this member, and not
// each of the sessions.
func TestSlowLinkGivesOneNotice(t *testing.T) {
	t.Parallel()
	isSlow := watchMachine(t)
	members := []*clustertest.Member{clustertest.NewMember(t, "m1"), clustertest.NewMember(t, "m2"), clustertest.NewMember(t, "m3")}
	slow := members[2]
	peer, forwarded, clients := startLink(t, slow.Peer), startLink(t, slow.Client), startLink(t, slow.HTTP)
	slow.AddFlags("--advertise-peer", peer.address, "--advertise-client", forwarded.address)
	founders := fmt.Sprintf("m1=http://%s,m2=http://%s,m3=http://%s", members[0].Peer, members[1].Peer, peer.address)
	for _, m := range members {
		m.AddFlags("--initial-cluster", founders)
		m.Restart(t)
	}
	c := clustertest.NewCluster(members...)
	c.WaitReady(t, members...)

	const delay = 80 * time.Millisecond // a round trip then takes more than a tenth of the default of --election
	peer.delay.Store(int64(delay))
	forwarded.delay.Store(int64(delay))
	clustertest.EventuallyEvery(t, slowPoll, clustertest.WaitTimeout, "the leader reports a slow connection to "+slow.Name, func() bool {
		if c.Leader(t.Context()) == slow { // its own connections to the others have no delay
			c.Run(t, "member", "move-leader", members[0].Name) // if this fails, the next call tries it again
		}
		list := lasting(t, c, "election_timeout")
		found := slices.ContainsFunc(list, func(n clustertest.Notice) bool { return n.Member == slow.Name })
		return found && (len(list) == 1 || isSlow()) // on a busy machine, the other connections are really slow, too
	})
	peer.delay.Store(0)
	forwarded.delay.Store(0)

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
func silenceClients(ctx context.Context, t *testing.T, c *clustertest.Cluster, m *clustertest.Member, l *link) bool {
	t.Helper()
	const ttl = 9 * time.Second
	for i := range 30 {
		// Each client seems to run on a host of its own. Otherwise there would be one notice about their host.
		owner := fmt.Sprintf("ann@host%d:1", i)
		client, err := sdk.Dial(ctx, []string{"http://" + l.address}, sdk.WithTTL(ttl), sdk.WithOwner(owner))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = client.Close(context.Background()) }() // the session may have expired
		if _, err := client.Mutex(fmt.Sprint("held/", i)).Lock(ctx); err != nil {
			t.Fatal(err)
		}
	}
	clustertest.Sleep(t, ttl*3/2) // only sessions that have outlived their TTL can be late
	l.delay.Store(int64(time.Hour))
	defer l.delay.Store(0) // before the clients are closed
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

// A link forwards TCP connections to a member, and holds back each piece of data for some time.
type link struct {
	address string // host:port where it listens
	delay   atomic.Int64
}

// startLink starts a link to an address without a delay. It ends with the test.
func startLink(t *testing.T, target string) *link {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &link{address: listener.Addr().String()}
	ctx, cancel := context.WithCancel(context.Background()) // the clients still need the link during the cleanup
	var wg sync.WaitGroup
	t.Cleanup(func() {
		cancel()
		listener.Close()
		wg.Wait()
	})
	wg.Go(func() {
		for {
			from, err := listener.Accept()
			if err != nil {
				if !errors.Is(err, net.ErrClosed) {
					t.Errorf("accept a connection to %s: %v", target, err)
				}
				return
			}
			wg.Go(func() { l.connect(ctx, t.Context(), from, target) })
		}
	})
	return l
}

// connect forwards a connection in both directions until both have ended or ctx ends. There is no delay after the end of
// slow.
func (l *link) connect(ctx, slow context.Context, from net.Conn, target string) {
	defer from.Close()
	to, err := (&net.Dialer{}).DialContext(ctx, "tcp", target)
	if err != nil {
		return // the member does not listen yet
	}
	defer to.Close()
	defer context.AfterFunc(ctx, func() { from.Close(); to.Close() })()
	var wg sync.WaitGroup
	wg.Go(func() { l.forward(slow, to, from) })
	wg.Go(func() { l.forward(slow, from, to) })
	wg.Wait()
}

// forward forwards one direction, including its end.
func (l *link) forward(slow context.Context, to, from net.Conn) {
	buffer := make([]byte, 256<<10)
	for {
		n, err := from.Read(buffer)
		arrived := time.Now()
		clustertest.Poll(slow, func() bool { return time.Since(arrived) >= time.Duration(l.delay.Load()) })
		if _, writeErr := to.Write(buffer[:n]); writeErr != nil || err != nil {
			if end, ok := to.(interface{ CloseWrite() error }); ok && errors.Is(err, io.EOF) {
				_ = end.CloseWrite() // fails if the connection is broken
				return
			}
			to.Close()
			from.Close()
			return
		}
	}
}
