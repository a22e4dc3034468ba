//go:build linux

package faults

import (
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
)

// The names are not in /etc/hosts, so no lookup succeeds any more.
func TestRunningMembersNeedNoNameServer(t *testing.T) {
	runParallel(t, lightLoad)
	network := clustertest.NewNetwork(t, 3)
	names := network.UseNames(t, clustertest.NameOptions{Servers: 1})
	w := startWard(t, network, clustertest.Options{})
	clustertest.Eventually(t, poll.Timeout, "doctor finds no problem", func() bool { return w.Run(t, "doctor").Code == 0 })
	names.SilenceFirst()

	if result := w.Run(t, "doctor", "--timeout", "1m"); strings.Count(result.Out, "reaches all 3 voters") != 3 {
		t.Errorf("doctor:\n%s%s", result.Out, result.Err)
	}
	leader := w.WaitLeader(t)
	leader.Stop(t)
	if !strings.Contains(leader.Log(t), "leadership transferred") {
		t.Error("the leader has stopped without a hand-over")
	}
	for _, m := range w.Others(leader) {
		must(clientOf(t, w.Cluster, m).Acquire(limited(t), m.Name, clustertest.Acquire{}))(t)
	}
}

// The certificates list none of the members' addresses, and the outage is so long that the members close all connections.
func TestMembersWithTLSReconnectWithoutANameServer(t *testing.T) {
	runParallel(t, lightLoad)
	network, certs := clustertest.NewNetwork(t, 3), t.TempDir()
	names := network.UseNames(t, clustertest.NameOptions{Servers: 1})
	for _, name := range []string{"m1", "m2", "m3"} {
		clustertest.NewCluster().MustRun(t, "cert", "create", certs, "--member", name+"="+name+"."+clustertest.Domain)
	}
	w := startWard(t, network, clustertest.Options{Certs: certs})
	clustertest.Eventually(t, poll.Timeout, "each member has reached the others", func() bool {
		return strings.Count(w.Run(t, "doctor").Out, "reaches all 3 voters") == 3
	})
	names.SilenceFirst()
	w.cutOffFor(t, 7*time.Second, w.Members)
	for _, m := range w.Members {
		must(clientOf(t, w.Cluster, m).Acquire(limited(t), m.Name, clustertest.Acquire{}))(t)
	}
}

// A lookup then takes 5 s, and etcd gives up a connection after 2 s.
func TestMemberReturnsWhileTheFirstNameServerIsDown(t *testing.T) {
	runParallel(t, lightLoad)
	network := clustertest.NewNetwork(t, 3)
	names := network.UseNames(t, clustertest.NameOptions{Servers: 2})
	w := startWard(t, network, clustertest.Options{})
	names.SilenceFirst()
	w.leader.Kill(t)
	w.leader.Restart(t)
	w.WaitReady(t, w.Members...)
	must(clientOf(t, w.Cluster, w.leader).Acquire(limited(t), "a", clustertest.Acquire{}))(t)
}

// The firewall of the former leader forgets the connections that were open while it led.
func TestFollowersReuseNoConnectionToAFormerLeader(t *testing.T) {
	runParallel(t, lightLoad)
	w := startWard(t, clustertest.NewNetwork(t, 3), clustertest.Options{})
	ctx, client := limited(t), clientOf(t, w.Cluster, w.followers[0])
	ns := w.namespace(w.leader)
	unmark := ns.Filter(t, "type filter hook input priority -1", "tcp dport 2379 ct mark set 7")
	must(client.Acquire(ctx, "a", clustertest.Acquire{TTL: time.Hour}))(t)
	moveLeader := func(to *clustertest.Member) {
		clustertest.Eventually(t, poll.Timeout, to.Name+" leads", func() bool { return w.Run(t, "member", "move-leader", to.Name).Code == 0 })
		must(client.Acquire(ctx, to.Name, clustertest.Acquire{TTL: time.Hour}))(t)
	}
	moveLeader(w.followers[1])
	ns.Filter(t, "type filter hook input priority 0", "ct mark 7 drop")
	unmark()
	moveLeader(w.leader)
	if log := w.followers[0].Log(t); strings.Contains(log, "connection to the leader is silent") || strings.Contains(log, "ignoring a leader") {
		t.Errorf("the follower has waited for a dead connection:\n%s", log)
	}
}
