//go:build linux

package manual

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/relaytest"
)

// These faults make a program lose its lock.
var (
	holderIsCutOff     = fault{name: "the holder is cut off", play: cutHolder}
	sidecarIsCutOff    = fault{name: "the sidecar is cut off", play: cutHolder, expires: true} // the next keepalive fails
	keepaliveIsLate    = fault{name: "the holder is cut off after a slow keepalive", play: cutHolderAfterSlowKeepalive}
	memberIsCutOff     = fault{name: "its member is cut off from the others", play: cutMember(false)}
	keepalivesAreLost  = fault{name: "its member reaches the leader only by raft", play: cutMember(true)}
	priorityTakesOver  = fault{name: "a higher priority takes over near the deadline", play: handOverNearTheDeadline}
	javaSessionTimeout = []string{"--zookeeper-max-session-timeout", "15s"} // for a block that leaves it to the reader
)

// useRelay puts a relay between the run and its member, and starts the page's sidecar behind it.
func (s *stepRun) useRelay() *relaytest.Relay {
	address := s.memberAddress()
	relay := relaytest.Start(s.t, *address)
	*address = relay.Address
	if s.recipe.sidecar != nil {
		s.recipe.sidecar(s.run)
	}
	return relay
}

func cutHolder(s *stepRun) <-chan time.Time {
	relay := s.useRelay()
	s.startWorking()
	granted := s.contend(s.recipe.elects, 0)
	relay.SilenceAll()
	return granted
}

// cutHolderAfterSlowKeepalive delays the response to the last keepalive for nearly the recipes' timeout.
func cutHolderAfterSlowKeepalive(s *stepRun) <-chan time.Time {
	const keepaliveTimeout = 10 * time.Second
	relay, address := s.useRelay(), &s.endpoint
	if s.sidecar != "" {
		address = &s.sidecar
	}
	var due atomic.Bool
	var cut sync.Once
	newRESTProxy(s.run, address).change = func(action string, _ *http.Response) {
		if action == "keepalive" && due.Load() {
			cut.Do(func() {
				relay.SilenceAll()
				time.Sleep(nearly(keepaliveTimeout))
			})
		}
	}
	s.startWorking()
	granted := s.contend(s.recipe.elects, 0)
	due.Store(true)
	return granted
}

// cutMember cuts off the follower that a Java program uses. If raft still works, the follower continues to respond for a time,
// although no keepalive reaches the leader.
func cutMember(raftWorks bool) func(*stepRun) <-chan time.Time {
	return func(s *stepRun) <-chan time.Time {
		network := clustertest.NewNetwork(s.t, 3)
		cluster := clustertest.Start(s.t, 3, clustertest.Options{Network: network, Flags: javaSessionTimeout})
		leader := cluster.WaitLeader(s.t)
		follower := cluster.Others(leader)[0]
		s.client = cluster.Client(clustertest.ClientOptions{Endpoints: []string{leader.URL()}})
		s.t.Cleanup(s.client.Close)
		s.zooKeeper = relaytest.StartFunc(s.t, func(ctx context.Context) (net.Conn, error) {
			return cluster.Dial(ctx, "tcp", follower.ZooKeeper)
		}).Address
		s.startWorking()
		granted := s.contend(s.recipe.elects, 0)
		namespace := network.Members[slices.Index(cluster.Members, follower)]
		if raftWorks {
			_, port, err := net.SplitHostPort(leader.Client)
			s.must(err)
			namespace.Filter(s.t, "type filter hook input priority 0", "tcp sport "+port+" drop")
			namespace.Filter(s.t, "type filter hook output priority 0", "tcp dport "+port+" drop")
		} else {
			network.CutFromMembers(s.t, namespace)
		}
		return granted
	}
}

// handOverNearTheDeadline lets the last step begin when an outage has left the sidecar's session less time than a step.
// The outage then ends, and the sidecar finds a candidate with a higher priority.
func handOverNearTheDeadline(s *stepRun) <-chan time.Time {
	const outage = 11500 * time.Millisecond // the sidecar's default TTL survives 12 s
	relay := s.useRelay()
	s.startWorking()
	session := s.queue().Holder.Session
	relay.SetDelay(time.Hour)
	granted := s.contend(s.recipe.elects, 1)
	clustertest.Sleep(s.t, outage-2*stepInterval)
	s.busy.Store(true)
	clustertest.Sleep(s.t, 2*stepInterval)
	relay.SetDelay(0)
	handedOver := make(chan time.Time, 1)
	if at, ok := <-granted; ok {
		handedOver <- at
	}
	close(handedOver)
	if _, err := s.client.Session(s.t.Context(), session); err != nil {
		s.t.Errorf("the sidecar's session has not survived the outage, so it has handed nothing over: %v", err)
	}
	return handedOver
}
