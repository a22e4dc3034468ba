//go:build linux

package faults

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// These members run and send heartbeats, so raft finds no fault with them.

// A ward is a cluster of three members in network namespaces.
type ward struct {
	*clustertest.Cluster
	network   *clustertest.Network
	leader    *clustertest.Member
	followers []*clustertest.Member
}

func startWard(t *testing.T, network *clustertest.Network, o clustertest.Options) *ward {
	t.Helper()
	o.Network = network
	w := &ward{Cluster: clustertest.Start(t, 3, o), network: network}
	w.leader = w.WaitLeader(t)
	w.followers = w.Others(w.leader)
	return w
}

func (w *ward) namespace(m *clustertest.Member) *clustertest.Namespace {
	return w.network.Members[slices.Index(w.Members, m)]
}

// clientOf returns a client that repeats its requests at the given members.
func clientOf(t *testing.T, c *clustertest.Cluster, members ...*clustertest.Member) *clustertest.Client {
	var o clustertest.ClientOptions
	for _, m := range members {
		o.Endpoints = append(o.Endpoints, m.URL())
	}
	client := c.Client(o)
	t.Cleanup(client.Close)
	return client
}

// acquireLarge acquires a lock with a request that needs several full packets between the members.
func acquireLarge(ctx context.Context, client *clustertest.Client, name string) (clustertest.Hold, error) {
	return client.Acquire(ctx, name+strings.Repeat("/"+strings.Repeat("n", 100), 5), clustertest.Acquire{
		TTL: time.Hour, Owner: strings.Repeat("o", 200), Reason: strings.Repeat("r", 1000),
	})
}

func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func limited(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func awaitLog(t *testing.T, m *clustertest.Member, text string) {
	t.Helper()
	clustertest.Eventually(t, poll.Timeout, m.Name+" logs "+text, func() bool { return strings.Contains(m.Log(t), text) })
}

// checkDoctor fails the test unless "doctor" finds a problem, prints all parts, and advises no restore.
func (w *ward) checkDoctor(t *testing.T, parts ...string) {
	t.Helper()
	result := w.Run(t, "doctor", "--timeout", "1m")
	text := strings.Join(strings.Fields(result.Out), " ")
	missing := slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
	if result.Code == 0 || missing || strings.Contains(text, "restore a snapshot") {
		t.Errorf("doctor exits with %d; want a problem with %q, and no restore:\n%s%s", result.Code, parts, result.Out, result.Err)
	}
}

// The follower is paused meanwhile, so it has its first keepalive before it can notice anything by itself.
func TestFollowerWithoutTheLogHidesNoLossAndNoGrant(t *testing.T) {
	runParallel(t, lightLoad)
	w := startWard(t, clustertest.NewNetwork(t, 3), clustertest.Options{})
	ctx, sick, sound := limited(t), w.followers[0], clientOf(t, w.Cluster, w.leader, w.followers[1])
	hold := must(clientOf(t, w.Cluster, sick).Acquire(ctx, "a", clustertest.Acquire{TTL: time.Hour}))(t)
	granted := make(chan error, 1)
	go func() {
		_, err := clientOf(t, w.Cluster, sick, w.leader).Acquire(ctx, "a", clustertest.Acquire{TTL: time.Hour, Wait: 30 * time.Minute})
		granted <- err
	}()
	clustertest.Eventually(t, poll.Timeout, "the waiter waits", func() bool { return w.Metric(t, sick, "lockkeeper_http_waiting") == 1 })
	clustertest.Eventually(t, poll.Timeout, "it is in the queue", func() bool { return must(sound.Queue(ctx, "a"))(t).Contenders == 2 })

	heal := w.network.LoseLargePackets(t, w.namespace(sick))
	sick.Pause(t)
	sick.WaitPaused(t)
	must(acquireLarge(ctx, sound, "large"))(t)
	must(sound.Request(ctx, http.MethodPost, "/v1/locks/a/release", map[string]any{"force": true, "token": hold.Token}, 0))(t)
	clustertest.Sleep(t, 3500*time.Millisecond) // the stall limit
	sick.Resume(t)

	once := w.Client(clustertest.ClientOptions{Endpoints: []string{sick.URL()}, NoRetry: true, AttemptTimeout: time.Second})
	defer once.Close()
	clustertest.Eventually(t, poll.Timeout, "the member turns clients away", func() bool {
		_, err := once.KeepAlive(ctx, "a", hold.Session)
		if err == nil {
			t.Fatal("the member confirms a hold that was released by force")
		}
		return strings.Contains(err.Error(), "does not get the leader's log")
	})
	if err := <-granted; err != nil {
		t.Errorf("the waiter: %v", err)
	}
	awaitLog(t, sick, "check its network for a slow link or lost large packets")
	w.checkDoctor(t, "ready "+sick.Name+" problem", "large packets to it are lost")

	heal()
	w.WaitReady(t, sick)
	must(clientOf(t, w.Cluster, sick).Acquire(ctx, "b", clustertest.Acquire{}))(t)
}

func TestLeaderThatLosesLargePacketsIsVotedOut(t *testing.T) {
	runParallel(t, lightLoad)
	for name, writers := range map[string]func(w *ward) []*clustertest.Member{
		"its entries are lost":        func(w *ward) []*clustertest.Member { return []*clustertest.Member{w.leader} },
		"forwarded requests are lost": func(w *ward) []*clustertest.Member { return w.followers },
	} {
		t.Run(name, func(t *testing.T) {
			w := startWard(t, clustertest.NewNetwork(t, 3), clustertest.Options{})
			ctx, sound := limited(t), clientOf(t, w.Cluster, w.followers...)
			hold := must(sound.Acquire(ctx, "a", clustertest.Acquire{TTL: time.Hour}))(t)
			w.network.LoseLargePackets(t, w.namespace(w.leader))
			began, done := time.Now(), make(chan error, 2)
			for _, m := range writers(w) {
				client := clientOf(t, w.Cluster, append([]*clustertest.Member{m}, w.followers...)...)
				go func() {
					_, err := acquireLarge(ctx, client, m.Name)
					done <- err
				}()
			}
			w.WaitLeader(t, w.leader)
			t.Logf("another member leads after %v", time.Since(began))
			for range writers(w) {
				if err := <-done; err != nil {
					t.Error(err)
				}
			}
			must(sound.KeepAlive(ctx, "a", hold.Session))(t)
			awaitLog(t, w.leader, "turns its clients away")
			w.checkDoctor(t, "ready "+w.leader.Name+" problem", "large packets to it are lost")
		})
	}
}

// A lost packet blocks a connection until the follower replaces it. The followers' connections need not be blocked at the same time.
func TestNewConnectionDoesNotSaveALeaderThatLosesLargePackets(t *testing.T) {
	runParallel(t, lightLoad)
	w := startWard(t, clustertest.NewNetwork(t, 3), clustertest.Options{})
	w.network.LoseLargePackets(t, w.namespace(w.leader))
	votedOut := func() bool { return w.Metric(t, w.leader, "etcd_server_is_leader") == 0 }
	turn := 0
	clustertest.Eventually(t, poll.Timeout, "another member leads", func() bool {
		turn++
		m := w.followers[turn%2]
		w.WaitReady(t, m)
		logged := len(m.Log(t))
		heal := w.namespace(w.leader).Filter(t, "type filter hook input priority 0", "ip saddr "+w.namespace(m).Address+" tcp dport 2379 drop")
		clustertest.Eventually(t, poll.Timeout, m.Name+" gives up its connection", func() bool {
			return votedOut() || strings.Contains(m.Log(t)[logged:], "connection to the leader is silent")
		})
		heal()
		return votedOut()
	})
	must(clientOf(t, w.Cluster, w.followers...).Acquire(limited(t), "a", clustertest.Acquire{}))(t)
}

// Only one follower's connection is blocked, and the leader commits all that it gets. So only probes show the loss to the others.
func TestOneBlockedFollowerIsEnoughToVoteOutALeaderThatLosesLargePackets(t *testing.T) {
	runParallel(t, lightLoad)
	for name, o := range map[string]clustertest.Options{"without TLS": {}, "with TLS": {Protected: true}} {
		t.Run(name, func(t *testing.T) {
			w := startWard(t, clustertest.NewNetwork(t, 3), o)
			ctx, blocked := limited(t), w.followers[0]
			for _, m := range w.followers { // their connections are open
				must(clientOf(t, w.Cluster, m).Acquire(ctx, m.Name, clustertest.Acquire{TTL: time.Hour}))(t)
			}
			clustertest.Sleep(t, 2500*time.Millisecond) // so are those of the members' pings, which begin a second after the start
			w.network.LoseLargePackets(t, w.namespace(w.leader))
			w.namespace(w.leader).Filter(t, "type filter hook input priority 0", "ip saddr "+w.namespace(blocked).Address+" tcp dport 2379 drop")
			w.WaitLeader(t, w.leader)
			must(acquireLarge(ctx, clientOf(t, w.Cluster, blocked), "large"))(t)
			awaitLog(t, w.leader, "turns its clients away")
		})
	}
}

// With this election timeout, a follower replaces its blocked connection long before the stall limit, and gets an answer again.
func TestNewConnectionDoesNotHideThatTheLeaderLosesLargePackets(t *testing.T) {
	runParallel(t, lightLoad)
	const election = 4 * time.Second
	flags := []string{"--election", election.String(), "--heartbeat", "200ms"}
	w := startWard(t, clustertest.NewNetwork(t, 3), clustertest.Options{Flags: flags})
	blocked := w.followers[0]
	w.network.LoseLargePackets(t, w.namespace(w.leader))
	heal := w.namespace(w.leader).Filter(t, "type filter hook input priority 0", "ip saddr "+w.namespace(blocked).Address+" tcp dport 2379 drop")
	awaitLog(t, blocked, "connection to the leader is silent")
	heal()
	w.WaitLeader(t, w.leader)
	must(acquireLarge(limited(t), clientOf(t, w.Cluster, blocked), "large"))(t)
	// Any other follower would wait for four election timeouts.
	clustertest.Eventually(t, 3*election, "the former leader turns its clients away", func() bool {
		return strings.Contains(w.leader.Log(t), "turns its clients away")
	})
}

func TestLeaderThatServesOnlyItsOwnClientsIsVotedOut(t *testing.T) {
	runParallel(t, lightLoad)
	w := startWard(t, clustertest.NewNetwork(t, 3), clustertest.Options{})
	ctx, own := limited(t), clientOf(t, w.Cluster, w.leader)
	w.namespace(w.leader).Filter(t, "type filter hook input priority 0", "tcp dport 2379 drop")
	clustertest.Eventually(t, poll.Timeout, "another member leads", func() bool {
		must(own.Acquire(ctx, clustertest.RequestID(), clustertest.Acquire{}))(t)
		return w.Metric(t, w.leader, "etcd_server_is_leader") == 0
	})
	must(clientOf(t, w.Cluster, w.followers...).Acquire(ctx, "a", clustertest.Acquire{}))(t)
}

// The leader needs the vote of that follower if the other one fails.
func TestFollowerThatAloneCannotReachTheLeaderKeepsVoting(t *testing.T) {
	runParallel(t, lightLoad)
	w := startWard(t, clustertest.NewNetwork(t, 3), clustertest.Options{})
	alone := w.followers[0]
	w.namespace(w.leader).Filter(t, "type filter hook input priority 0", "ip saddr "+w.namespace(alone).Address+" tcp dport 2379 drop")
	awaitLog(t, alone, "leader does not answer, cannot forward requests") // later than it finds the leader stalled
	if log := alone.Log(t); strings.Contains(log, "ignoring a leader") {
		t.Errorf("the follower has ignored a sound leader:\n%s", log)
	}
}

func TestLeaderWithASlowDiskHandsOverUnlessAllAreSlow(t *testing.T) {
	runParallel(t, lightLoad)
	t.Run("with the default election timeout", func(t *testing.T) { checkSlowDisks(t, 400*time.Millisecond) })
	t.Run("with very slow disks", func(t *testing.T) { // the flags make raft itself keep the leader
		checkSlowDisks(t, 900*time.Millisecond, "--election", "2s", "--heartbeat", "200ms")
	})
}

func checkSlowDisks(t *testing.T, fsync time.Duration, flags ...string) {
	c := clustertest.Start(t, 3, clustertest.Options{Flags: flags})
	leader, ctx := c.WaitLeader(t), limited(t)
	followers, client := c.Others(leader), clientOf(t, c, leader)
	write := func() { must(client.Acquire(ctx, clustertest.RequestID(), clustertest.Acquire{TTL: time.Hour}))(t) }
	hold := must(client.Acquire(ctx, "a", clustertest.Acquire{TTL: time.Hour}))(t)
	granted := make(chan error, 1)
	go func() {
		once := c.Client(clustertest.ClientOptions{Endpoints: []string{followers[0].URL()}, NoRetry: true})
		defer once.Close()
		_, err := once.Acquire(ctx, "a", clustertest.Acquire{TTL: time.Hour, Wait: 30 * time.Minute})
		granted <- err
	}()
	clustertest.Eventually(t, poll.Timeout, "the waiter waits", func() bool { return must(client.Queue(ctx, "a"))(t).Contenders == 2 })
	epoch := must(c.Status(ctx, leader))(t).Epoch
	var disconnected atomic.Bool
	zooKeeper := connectGoZooKeeper(t, leader.ZooKeeper, time.Minute, func(e zk.Event) {
		if e.State == zk.StateDisconnected {
			disconnected.Store(true)
		}
	})
	must(zooKeeper.Sync("/"))(t)
	repair := leader.DelayFsync(t, fsync)
	followers[0].DelayFsync(t, fsync)
	speedUp := followers[1].DelayFsync(t, fsync)
	for n, began := 0, time.Now(); n < 5 || time.Since(began) < 5*time.Second; n++ { // a leader searches for a successor after 3 s
		write()
	}
	must(client.Release(ctx, "a", hold.Session, hold.Token))(t)
	if err := <-granted; err != nil {
		t.Errorf("while all disks are slow, the waiter at a follower gets: %v", err)
	}
	if now := must(c.Status(ctx, leader))(t); now.Epoch != epoch {
		t.Fatalf("while all disks are slow, %s has taken over from %s", now.Leader, leader.Name)
	}
	if disconnected.Load() {
		t.Error("while all disks are slow, the leader has disconnected a ZooKeeper client")
	}

	stream, _, err := openRawSession(ctx, leader, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = stream.conn.Close() }()
	speedUp()
	const handOver = "handing over leadership, because this member's disk is slow"
	clustertest.Eventually(t, poll.Timeout, "the leader hands over", func() bool {
		write()
		return strings.Contains(leader.Log(t), handOver)
	})
	c.WaitLeaderIs(t, followers[1])
	checkStreamsAreSentAway(t, leader, stream)
	clustertest.Eventually(t, poll.Timeout, "the former leader disconnects its ZooKeeper client", disconnected.Load)
	if len(flags) > 0 { // a leader with such a disk gets no longer wait after a hand-over
		return
	}
	awaitReadyz(t, c, leader, "slow_disk")
	awaitLog(t, leader, "reason=slow_disk")

	// On a busy machine, keepalives can be late, which rightly ends the longer wait.
	clustertest.Eventually(t, poll.Timeout, "the next hand-over needs more than 5 s of slowness", func() bool {
		repair()
		awaitReadyz(t, c, leader, "")
		if c.Run(t, "member", "move-leader", leader.Name).Code != 0 {
			return false
		}
		write()
		handOvers, before := strings.Count(leader.Log(t), handOver), must(c.Status(ctx, leader))(t)
		repair = leader.DelayFsync(t, fsync)
		for began := time.Now(); time.Since(began) < 5*time.Second; {
			write()
		}
		led := before.Leader == leader.Name && must(c.Status(ctx, leader))(t).Epoch == before.Epoch // a follower never hands over
		return led && strings.Count(leader.Log(t), handOver) == handOvers
	})
}

// awaitReadyz waits until a member is ready, and gives this reason.
func awaitReadyz(t *testing.T, c *clustertest.Cluster, m *clustertest.Member, reason string) {
	t.Helper()
	clustertest.Eventually(t, poll.Timeout, m.Name+" is ready with the reason "+reason, func() bool {
		r, err := c.Readiness(t.Context(), m)
		return err == nil && r.StatusCode == http.StatusOK && r.Reason == reason
	})
}

// A change of leader restarts all TTLs, and a broken stream can end a command.
func TestHiccupOfTheLeadersDiskChangesNothing(t *testing.T) {
	runParallel(t, lightLoad)
	c := clustertest.Start(t, 3, clustertest.Options{Flags: []string{"--election", "2s", "--heartbeat", "200ms"}})
	ctx := limited(t)
	clustertest.Eventually(t, poll.Timeout, "a hiccup is shorter than 3 s", func() bool { // a busy machine can prolong it
		leader := c.WaitLeader(t)
		client, logged := clientOf(t, c, leader), len(leader.Log(t))
		hiccup, end := context.WithCancel(ctx)
		defer end()
		var writer sync.WaitGroup
		writer.Go(func() {
			for hiccup.Err() == nil {
				_, _ = client.Acquire(ctx, clustertest.RequestID(), clustertest.Acquire{})
			}
		})
		began := time.Now()
		repair := leader.DelayFsync(t, 400*time.Millisecond)
		clustertest.Sleep(t, 1800*time.Millisecond)
		repair()
		end()
		writer.Wait()
		if time.Since(began) > 2700*time.Millisecond {
			return false
		}
		clustertest.Sleep(t, 2*time.Second) // the idle leader must not count this time
		if log := leader.Log(t)[logged:]; strings.Contains(log, "handing over leadership") || strings.Contains(log, "slow_disk") {
			t.Errorf("the leader has handed over, or sent its clients away:\n%s", log)
		}
		return true
	})
}

// checkStreamsAreSentAway checks that a member breaks an open stream, and gives other members a second to win a new one.
func checkStreamsAreSentAway(t *testing.T, m *clustertest.Member, open *rawStream) {
	t.Helper()
	if err := open.waitClosed(); err != nil {
		t.Errorf("the stream at the former leader: %v", err)
	}
	clustertest.Eventually(t, poll.Timeout, "the former leader accepts a stream again", func() bool {
		began := time.Now()
		again, err := dialRawStream(t.Context(), m)
		if err != nil && strings.Contains(err.Error(), "503 Service Unavailable") { // while its clients move
			return false
		} else if err != nil {
			t.Fatal(err)
		}
		_ = again.conn.Close()
		if took := time.Since(began); took < time.Second {
			t.Errorf("the former leader has accepted a stream after %v", took)
		}
		return true
	})
}

func TestDoctorReportsABlockedPeerPort(t *testing.T) {
	runParallel(t, lightLoad)
	w := startWard(t, clustertest.NewNetwork(t, 3), clustertest.Options{})
	sick := w.followers[0]
	w.namespace(sick).Filter(t, "type filter hook input priority 0", "tcp dport 2380 drop")
	w.checkDoctor(t, sick.Name+" runs, but its peer listener does not answer")
}
