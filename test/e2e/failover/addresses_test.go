//go:build linux

package failover

import (
	"os/exec"
	"sync"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// moveAll restarts the members with other addresses, as Kubernetes does with pods. The followers swap theirs, by way of a
// new one. The leader comes last, so that its successor has just moved.
func moveAll(r *row) {
	leader := r.cluster.WaitLeader(r.t)
	followers := r.cluster.Others(leader)
	first, second := r.address(followers[0]), r.address(followers[1])
	var running sync.WaitGroup
	r.hiccup(&running, leader, hiccupTime)
	r.move(followers[0], "10.77.0.11")
	running.Wait()
	r.move(followers[1], first)
	r.move(followers[0], second)
	r.move(leader, "10.77.0.12")
	clustertest.Sleep(r.t, keepAliveInterval) // the clients close the spare connections of their parallel attempts
	r.checkConnections(leader)
	r.day.connections = r.connections()
}

// move restarts a member with another address. Packets to its old address are lost until another member gets that.
func (r *row) move(m *clustertest.Member, to string) {
	machine := r.machineOf(m)
	r.log.add(byTest, "%s moves from %s to %s", m.Name, machine.Address, to)
	m.Stop(r.t)
	r.checkGrants(r.cluster.Others(m)...)
	r.checkLeader(m)

	r.runIn(machine, "ip", "address", "delete", machine.Address+"/24", "dev", "eth0")
	r.runIn(machine, "ip", "address", "add", to+"/24", "dev", "eth0")
	for _, ns := range append([]*clustertest.Namespace{r.network.Hub}, r.network.Members...) {
		r.runIn(ns, "ip", "neighbor", "flush", "to", to) // a container runtime announces the address
	}
	machine.Address = to
	r.names.Set(r.t, m.Host, to)
	r.setSharedName()
	r.route()

	m.AddFlags("--http-listen", to+":7070", "--zookeeper-listen", to+":2181", "--client-listen", to+":2379", "--peer-listen", to+":2380")
	m.Restart(r.t)
	r.cluster.WaitReady(r.t, m)
	r.checkGrants(m)
	r.checkLeader(nil)
	r.checkConnections(m)
}

// checkGrants checks that each of the members grants a free lock in time.
func (r *row) checkGrants(members ...*clustertest.Member) {
	for _, m := range members {
		client, begun := r.cluster.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}}), time.Now()
		ctx, cancel := r.within(longestWatch)
		_, err := client.Acquire(ctx, "free/"+clustertest.RequestID(), clustertest.Acquire{})
		cancel()
		client.Close()
		r.require(err)
		if took := time.Since(begun); took > ordinaryDelay {
			r.t.Errorf("%s has granted a free lock after %v; want at most %v", m.Name, took, ordinaryDelay)
		}
	}
}

// address returns a member's current IP address.
func (r *row) address(m *clustertest.Member) string { return r.machineOf(m).Address }

// memberAt returns the member that has an IP address now, or nil.
func (r *row) memberAt(address string) *clustertest.Member {
	for _, m := range r.cluster.Members {
		if r.address(m) == address {
			return m
		}
	}
	return nil
}

// runIn runs a command in a namespace, and returns its output.
func (r *row) runIn(ns *clustertest.Namespace, command ...string) string {
	command = append(ns.Exec(), command...)
	output, err := exec.CommandContext(r.t.Context(), command[0], command[1:]...).CombinedOutput()
	if err != nil {
		r.t.Fatalf("%v: %v: %s", command, err, output)
	}
	return string(output)
}
