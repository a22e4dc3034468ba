//go:build linux

package sidecar

import (
	"context"
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

const (
	election  = "orders/leader"
	tolerance = 2 * time.Second // for a slow machine and the service's own margin
)

// A testbed is a cluster of three members with two sidecars that campaign in one election, and a watch that
// observes both.
type testbed struct {
	ttl      time.Duration
	cluster  *clustertest.Cluster
	network  *clustertest.Network
	client   *clustertest.Client
	sidecars []*sidecar
	watch    *leaderWatch
}

// grace returns the default grace of the sidecars.
func (x *testbed) grace() time.Duration { return x.ttl / 3 }

// A scenario is a failure that happens in a testbed.
type scenario struct {
	name string
	run  func(*testbed, *testing.T)
}

// After every failure, the sidecars never both report to lead, tokens only grow, and there is soon a leader
// again.
func TestNeverTwoLeadersAfterAFailure(t *testing.T) {
	t.Parallel()
	runScenarios(t, minTTL,
		scenario{"the application is killed", (*testbed).appKilled},
		scenario{"the application is restarted", (*testbed).appRestarted},
		scenario{"the sidecar is killed", (*testbed).sidecarKilled},
		scenario{"the sidecar is stopped and continues", (*testbed).sidecarStopped},
		scenario{"the sidecar is disconnected and reconnected", (*testbed).sidecarCut},
	)
}

// The leading sidecar keeps its token when a member dies, whichever member that is.
func TestLeaderKeepsItsTermWhenAMemberDies(t *testing.T) {
	t.Parallel()
	runScenarios(t, longTTL,
		scenario{"a follower is killed", func(x *testbed, t *testing.T) { x.memberKilled(t, x.cluster.Others(x.cluster.WaitLeader(t))[0]) }},
		scenario{"the leading member is killed", func(x *testbed, t *testing.T) { x.memberKilled(t, x.cluster.WaitLeader(t)) }},
		scenario{"the sidecar's member is killed", (*testbed).streamKilled},
	)
}

// runScenarios starts a testbed and runs the scenarios in it, one after the other.
func runScenarios(t *testing.T, ttl time.Duration, scenarios ...scenario) {
	network := clustertest.NewNetwork(t, 5)
	x := &testbed{ttl: ttl, network: network, cluster: clustertest.Start(t, 3, clustertest.Options{Network: network})}
	x.client = x.cluster.Client(clustertest.ClientOptions{AttemptTimeout: 5 * time.Second})
	t.Cleanup(x.client.Close)
	for i, name := range []string{"a", "b"} {
		x.sidecars = append(x.sidecars, newSidecar(t, x.cluster, network.Members[3+i], name, ttl))
	}
	x.watch = startWatch(t, x.sidecars...)
	for _, s := range scenarios {
		if !t.Run(s.name, func(t *testing.T) { s.run(x, t) }) {
			return // the next scenario would start from an unknown state
		}
	}
}

// waitForLeader waits until both sidecars campaign and one of them leads, and returns that observation.
func (x *testbed) waitForLeader(t *testing.T) observation {
	t.Helper()
	clustertest.Eventually(t, clustertest.WaitTimeout, "both sidecars campaign", func() bool {
		q, err := x.client.Queue(t.Context(), election)
		return err == nil && q.Contenders == 2
	})
	return x.watch.leader(t, time.Now())
}

// checkFailover waits for the next leader. It fails the test if that is the old leader, or if the time
// without a leader is longer than within.
func (x *testbed) checkFailover(t *testing.T, before observation, within time.Duration) observation {
	t.Helper()
	next, gap := x.watch.next(t, before)
	if next.by == before.by {
		t.Errorf("%s leads again; want the other sidecar", next.by.name)
	}
	x.checkGap(t, gap, within)
	return next
}

func (x *testbed) checkGap(t *testing.T, gap, within time.Duration) {
	t.Helper()
	t.Logf("no leader for %v", gap.Round(time.Millisecond))
	if gap > within {
		t.Errorf("no leader for %v; want at most %v", gap, within)
	}
}

func (x *testbed) appKilled(t *testing.T) {
	old := x.waitForLeader(t)
	kill(t, old.by.app)
	next := x.checkFailover(t, old, x.grace()+tolerance)
	old.by.startApp(t)
	if again := x.waitForLeader(t); again.token != next.token {
		t.Errorf("after the restart the leader's token is %d; want %d, that of the other sidecar", again.token, next.token)
	}
}

func (x *testbed) appRestarted(t *testing.T) {
	old := x.waitForLeader(t)
	kill(t, old.by.app)
	old.by.startApp(t)
	_, gap := x.watch.next(t, old)
	x.checkGap(t, gap, x.grace()+tolerance)
}

func (x *testbed) sidecarKilled(t *testing.T) {
	old := x.waitForLeader(t)
	kill(t, old.by.process)
	x.checkFailover(t, old, x.ttl+x.grace()+tolerance)
	old.by.start(t)
}

func (x *testbed) sidecarStopped(t *testing.T) {
	old := x.waitForLeader(t)
	old.by.signal(t, syscall.SIGSTOP)
	x.checkFailover(t, old, x.ttl+x.grace()+tolerance)
	old.by.signal(t, syscall.SIGCONT) // it now answers the requests that were sent while it was stopped
	x.waitForLeader(t)
}

func (x *testbed) sidecarCut(t *testing.T) {
	old := x.waitForLeader(t)
	x.network.Disconnect(t, old.by.namespace)
	x.checkFailover(t, old, x.ttl+x.grace()+tolerance)
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	var answer map[string]any
	if status, err := old.by.ask(ctx, http.MethodGet, "/leader", "", &answer); err != nil || status != http.StatusServiceUnavailable {
		t.Errorf("%s is disconnected, but /leader = %d, %v", old.by.name, status, err)
	}
	x.network.Reconnect(t, old.by.namespace)
	x.waitForLeader(t)
}

// memberKilled kills a member and checks that the leading sidecar keeps its term.
func (x *testbed) memberKilled(t *testing.T, m *clustertest.Member) {
	old, at := x.waitForLeader(t), time.Now()
	m.Kill(t)
	x.cluster.WaitLeader(t, m)
	clustertest.Sleep(t, x.ttl+x.grace()) // long enough for a session without keepalives to expire
	now := x.watch.leader(t, time.Now())
	x.checkGap(t, x.watch.longestGap(at), tolerance)
	if now.token != old.token {
		t.Errorf("the leader's token is %d; want %d", now.token, old.token)
	}
	m.Restart(t)
	x.cluster.WaitReady(t, m)
}

// streamKilled kills the member that the leading sidecar is connected to. The sidecar must keep a lock that a
// request has acquired, and a waiting request must continue at another member.
func (x *testbed) streamKilled(t *testing.T) {
	s := x.waitForLeader(t).by
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	var hold struct{ Token int64 }
	if status, err := s.ask(ctx, http.MethodPost, "/v1/locks/orders/42/acquire", "", &hold); err != nil || status != http.StatusOK {
		t.Fatalf("acquire = %d, %v", status, err)
	}
	before := s.state(t)
	m := x.cluster.Member(before.Member)
	if m == nil {
		t.Fatalf("%s is connected to the unknown member %q", s.name, before.Member)
	}
	// A second request waits for a lock at that member.
	other, err := x.client.Acquire(ctx, "orders/43", clustertest.Acquire{TTL: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	waited := make(chan error, 1)
	go func() { // ends when the request is answered
		var got struct{ Token int64 }
		status, err := s.ask(ctx, http.MethodPost, "/v1/locks/orders/43/acquire", `{"wait":"30s"}`, &got)
		if err == nil && (status != http.StatusOK || got.Token <= other.Token) {
			err = fmt.Errorf("acquire = %d with token %d", status, got.Token)
		}
		waited <- err
	}()
	clustertest.Eventually(t, clustertest.WaitTimeout, "the request waits", func() bool {
		q, err := x.client.Queue(ctx, "orders/43")
		return err == nil && q.Contenders == 2
	})
	x.memberKilled(t, m)
	now := s.state(t)
	if now.Session != before.Session || len(now.Holds) != 1 || now.Holds[0].Token != hold.Token || now.Holds[0].State != "held" {
		t.Errorf("state of %s = %+v; before the failure it was %+v", s.name, now, before)
	}
	q, err := x.client.Queue(ctx, "orders/42")
	if err != nil || q.Holder == nil || q.Holder.Token != hold.Token {
		t.Errorf("holder of orders/42 = %+v, %v; want token %d", q.Holder, err, hold.Token)
	}
	if _, err := x.client.Release(ctx, "orders/43", other.Session, other.Token); err != nil {
		t.Fatal(err)
	}
	if err := <-waited; err != nil {
		t.Errorf("the request that waited at the killed member: %v", err)
	}
}
