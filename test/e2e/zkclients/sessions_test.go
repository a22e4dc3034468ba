//go:build linux

package zkclients

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/zktest"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// TestSessionsOutliveMembers kills and restarts members, and checks that the clients keep their sessions.
func TestSessionsOutliveMembers(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	owners := connectOwners(t, cluster, 10*time.Second)
	t.Run("101 the leader is killed", func(t *testing.T) {
		leader := cluster.WaitLeader(t)
		leader.Kill(t)
		clustertest.Sleep(t, 12*time.Second) // a session without keepalives would expire
		for _, owner := range owners {
			owner.checkAlive(t)
		}
		leader.Restart(t)
		cluster.WaitLeader(t)
	})
	t.Run("102 every member is restarted", func(t *testing.T) {
		for _, m := range cluster.Members {
			cluster.WaitReady(t, cluster.Members...)
			m.Stop(t)
			m.Restart(t)
			for _, owner := range owners {
				owner.checkAlive(t)
			}
		}
	})
}

// A member closes a connection at the earliest when a keepalive has been unconfirmed for a third of the
// session timeout. A change of leader within maxLeaderChange takes less, so it must not end connections.
const (
	shortSession      = 12 * time.Second
	maxLeaderChange   = shortSession * 2 / 7
	leaderChangeTries = 5 // to get a change as short as that
)

// TestLeaderChangeKeepsConnectionsOpen kills the leader while clients with sessions of 12 s are connected to
// the other members, ping and own ephemerals. No connection may end.
func TestLeaderChangeKeepsConnectionsOpen(t *testing.T) {
	t.Parallel()
	cluster := clustertest.Start(t, 3, clustertest.Options{})
	for try := range leaderChangeTries {
		leader := cluster.WaitLeader(t)
		others := cluster.Others(leader)
		owners := connectShortSessions(t, others, fmt.Sprintf("/try-%d", try))
		probe := dial(t, others[0])
		path := fmt.Sprintf("/probe-%d", try)
		if _, err := probe.Create(path, nil, 0, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
		clustertest.Sleep(t, shortSession*3/8) // long enough for pings

		start := time.Now()
		leader.Kill(t)
		if _, err := probe.Set(path, nil, -1); err != nil {
			t.Fatalf("a set during the change of leader: %v", err)
		}
		took := time.Since(start)
		clustertest.Sleep(t, shortSession+time.Second) // a session without keepalives would expire

		t.Logf("the change of leader took %v", took)
		disconnected := false
		for _, owner := range owners {
			disconnected = owner.disconnected() || disconnected
			owner.checkAlive(t)
		}
		if took <= maxLeaderChange {
			if disconnected {
				t.Errorf("a change of leader of %v has ended a client's connection", took)
			}
			return
		}
		leader.Restart(t)
		cluster.WaitReady(t, leader)
	}
	t.Errorf("no change of leader in %v or less in %d tries", maxLeaderChange, leaderChangeTries)
}

// TestSessionIDsOverRestarts opens sessions between restarts of all members. No two sessions may have the
// same id, neither those that continue after a restart nor those that were closed before it. It shows
// statement 105.
func TestSessionIDsOverRestarts(t *testing.T) {
	t.Parallel()
	const rounds, sessions = 4, 40 // sessions for each member and round
	for _, members := range []int{1, 3} {
		t.Run(fmt.Sprintf("members=%d", members), func(t *testing.T) {
			cluster := clustertest.Start(t, members, clustertest.Options{})
			seen := map[int64]string{}
			for round := range rounds {
				for _, m := range cluster.Members {
					for i := range sessions {
						c, err := zktest.Dial(m.ZooKeeper, 10*time.Second, jute.ConnectResponse{}, 0)
						if err != nil {
							t.Fatal(err)
						}
						t.Cleanup(func() { _ = c.Close() }) // may fail, because the member was killed
						id, description := c.Session.SessionID, fmt.Sprintf("session %d of %s in round %d", i, m.Name, round)
						if id <= 0 {
							t.Errorf("%s has the id %#x", description, id)
						}
						if first, exists := seen[id]; exists {
							t.Errorf("%s has the id of %s: %#x", description, first, id)
						}
						seen[id] = description
						if i%2 == 0 {
							closeSession(t, c)
						}
					}
				}
				cluster.KillAll(t)
				for _, m := range cluster.Members {
					m.Restart(t)
				}
				cluster.WaitReady(t, cluster.Members...)
			}
		})
	}
}

// closeSession closes a connection's session.
func closeSession(t *testing.T, c *zktest.Conn) {
	t.Helper()
	r, err := c.Call(jute.Request{Operation: jute.Operation{Op: jute.OpCloseSession}})
	if err != nil || r.Code != znode.OK {
		t.Fatalf("close a session: %v, %v", r.Code, err)
	}
}

// An ephemeralOwner is a client that owns an ephemeral. Its events show whether its session has ever expired.
type ephemeralOwner struct {
	*zk.Conn
	path    string
	events  <-chan zk.Event
	session int64
}

// connectOwners connects one client to each member. Each client knows all members.
func connectOwners(t *testing.T, cluster *clustertest.Cluster, timeout time.Duration) (list []*ephemeralOwner) {
	t.Helper()
	all := strings.Split(connectString(cluster), ",")
	for i := range all {
		addresses := append([]string{all[i]}, all...)
		provider := &roundRobin{addresses: addresses}
		c, events, err := zk.Connect(all, timeout, zk.WithLogger(quietLog{}), zk.WithHostProvider(provider))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		o := &ephemeralOwner{Conn: c, path: fmt.Sprintf("/owner-%d", i), events: events}
		if _, err := c.Create(o.path, nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
		o.session = c.SessionID()
		list = append(list, o)
	}
	return list
}

// connectShortSessions connects eight clients with short sessions to the members in turn. Each owns an
// ephemeral.
func connectShortSessions(t *testing.T, members []*clustertest.Member, dir string) (list []*ephemeralOwner) {
	t.Helper()
	for i := range 8 {
		c, events, err := zk.Connect([]string{members[i%len(members)].ZooKeeper}, shortSession, zk.WithLogger(quietLog{}))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		o := &ephemeralOwner{Conn: c, path: fmt.Sprintf("%s-owner-%d", dir, i), events: events}
		if _, err := c.Create(o.path, nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
			t.Fatal(err)
		}
		o.session = c.SessionID()
		list = append(list, o)
	}
	return list
}

// checkAlive fails the test if the client's session has ever expired or its ephemeral is missing.
func (o *ephemeralOwner) checkAlive(t *testing.T) {
	t.Helper()
	clustertest.Eventually(t, waitTimeout, "the client has read "+o.path, func() bool {
		_, s, err := o.Exists(o.path)
		switch {
		case errors.Is(err, zk.ErrNoNode) || errors.Is(err, zk.ErrSessionExpired):
			t.Fatalf("read %s: %v", o.path, err)
		case err == nil && s.EphemeralOwner != o.session:
			t.Fatalf("%s belongs to session %#x; want %#x", o.path, s.EphemeralOwner, o.session)
		}
		return err == nil
	})
	for {
		select {
		case e := <-o.events:
			if e.State == zk.StateExpired {
				t.Fatalf("the session of %s has expired", o.path)
			}
			continue
		default:
		}
		break
	}
}

// disconnected reports whether the connection has ended since the last call.
func (o *ephemeralOwner) disconnected() (yes bool) {
	for {
		select {
		case e := <-o.events:
			yes = yes || e.State == zk.StateDisconnected
		default:
			return yes
		}
	}
}

// A roundRobin is a zk.HostProvider that returns the addresses in order, again and again.
type roundRobin struct {
	addresses []string
	next      int
}

// Init is part of zk.HostProvider.
func (p *roundRobin) Init([]string) error { return nil }

// Len is part of zk.HostProvider.
func (p *roundRobin) Len() int { return len(p.addresses) }

// Next is part of zk.HostProvider. If retryStart is true, the client waits a second before it connects.
func (p *roundRobin) Next() (server string, retryStart bool) {
	server = p.addresses[p.next%len(p.addresses)]
	p.next++
	return server, p.next > 1
}

// Connected is part of zk.HostProvider.
func (p *roundRobin) Connected() {}
