//go:build linux

package faults

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const refusedMessage = "the leader's peer port refuses connections"

// TestKilledLeaderIsReplacedBeforeTheTimeout kills the leader fifty times, while its followers forward requests. Raft itself
// needs the election timeout. So does a split vote, which can follow if a follower gets no CPU during its turn.
func TestKilledLeaderIsReplacedBeforeTheTimeout(t *testing.T) {
	runParallel(t, heavyLoad)
	const kills, splitVotes, election = 50, 5, 3 * time.Second
	c := clustertest.Start(t, 3, clustertest.Options{Flags: []string{"--election", election.String()}})
	var pauses []time.Duration
	for range kills {
		leader := c.WaitLeader(t)
		for _, m := range c.Members {
			writeAt(t, c, m)
		}
		stop := keepWriting(t, c, c.Others(leader))
		killed := time.Now()
		leader.Kill(t)
		writeAt(t, c, c.Others(leader)[0])
		pauses = append(pauses, time.Since(killed))
		stop()
		leader.Restart(t)
		c.WaitReady(t, leader)
	}
	slices.Sort(pauses)
	t.Logf("pauses: %v", pauses)
	if pauses[kills-splitVotes-1] > election*9/10 {
		t.Errorf("the followers waited for the election timeout after more than %d kills", splitVotes)
	}
}

// TestMistakenFollowerChangesNoLeader has a firewall refuse one follower's connections to a leader that runs. When that
// leader is killed, the follower does not keep the other follower from electing a new one.
func TestMistakenFollowerChangesNoLeader(t *testing.T) {
	runParallel(t, lightLoad)
	c, network := startWithLeader(t)
	leader, mistaken, other := c.Members[0], c.Members[1], c.Members[2]
	epoch := writeAt(t, c, mistaken)
	heal := reject(t, network, 1, "tcp dport 2379", "tcp dport 2380 tcp flags syn")
	clustertest.Eventually(t, clustertest.WaitTimeout, "the follower asks for votes", func() bool {
		return strings.Contains(mistaken.Log(t), refusedMessage)
	})
	clustertest.Sleep(t, 500*time.Millisecond) // several turns
	writeAt(t, c, other)
	heal()
	if now := writeAt(t, c, mistaken); now != epoch {
		t.Fatalf("the epoch has changed from %d to %d", epoch, now)
	}
	leader.Kill(t)
	writeAt(t, c, mistaken)
	writeAt(t, c, other)
}

// TestResetsChangeNoLeader has a firewall reset the connections of both followers to the leader, also new ones once they are open.
func TestResetsChangeNoLeader(t *testing.T) {
	runParallel(t, lightLoad)
	c, network := startWithLeader(t)
	epoch := writeAt(t, c, c.Members[1])
	const data = "tcp flags & psh == psh"
	rules := []string{"tcp dport 2379 " + data, "tcp dport 2380 " + data}
	heals := []func(){reject(t, network, 1, rules...), reject(t, network, 2, rules...)}
	for _, m := range c.Members[1:] {
		client := c.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
		if _, err := client.OpenSession(withTimeout(t, 300*time.Millisecond), time.Hour); err == nil {
			t.Errorf("%s forwards requests in spite of the firewall", m.Name)
		}
		client.Close()
	}
	for _, heal := range heals {
		heal()
	}
	for _, m := range c.Members[1:] {
		if now := writeAt(t, c, m); now != epoch || strings.Contains(m.Log(t), refusedMessage) {
			t.Errorf("%s has asked for votes, or the epoch has changed from %d to %d", m.Name, epoch, now)
		}
	}
}

// startWithLeader starts three members in namespaces, of which the first leads. The election timeout outlasts a busy machine's pauses.
func startWithLeader(t *testing.T) (*clustertest.Cluster, *clustertest.Network) {
	t.Helper()
	network := clustertest.NewNetwork(t, 3)
	c := clustertest.Start(t, 3, clustertest.Options{Network: network, Flags: []string{"--election", "4s"}})
	c.MustRun(t, "member", "move-leader", c.Members[0].Name)
	c.WaitLeaderIs(t, c.Members[0])
	return c, network
}

// reject has the first member's firewall answer the matching packets from another member with a reset.
func reject(t *testing.T, network *clustertest.Network, from int, matches ...string) (heal func()) {
	t.Helper()
	var rules []string
	for _, match := range matches {
		rules = append(rules, fmt.Sprintf("ip saddr %s %s reject with tcp reset", network.Members[from].Address, match))
	}
	return network.Members[0].Filter(t, "type filter hook input priority 0", rules...)
}

// keepWriting returns when clients send requests to each of the members, without a pause and until stop is called.
func keepWriting(t *testing.T, c *clustertest.Cluster, members []*clustertest.Member) (stop func()) {
	const clientsEach = 8
	ctx, cancel := context.WithCancel(t.Context())
	var begun, ended sync.WaitGroup
	for _, m := range slices.Repeat(members, clientsEach) {
		begun.Add(1)
		ended.Go(func() {
			client := c.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
			defer client.Close()
			for once := sync.OnceFunc(begun.Done); ctx.Err() == nil; once() {
				_, _ = client.CheckFence(ctx, "load", time.Now().UnixMicro()) // a refusal is a write too
			}
		})
	}
	begun.Wait()
	return func() {
		cancel()
		ended.Wait()
	}
}

// writeAt opens a session at one member, and returns the epoch.
func writeAt(t *testing.T, c *clustertest.Cluster, m *clustertest.Member) (epoch int64) {
	t.Helper()
	client := c.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}})
	defer client.Close()
	if _, err := client.OpenSession(withTimeout(t, clustertest.WaitTimeout), time.Hour); err != nil {
		t.Fatalf("open a session at %s: %v", m.Name, err)
	}
	status, err := c.Status(t.Context(), m)
	if err != nil {
		t.Fatal(err)
	}
	return status.Epoch
}
