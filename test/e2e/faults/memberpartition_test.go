//go:build linux

package faults

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// partitionTTL is the TTL of the sessions whose keepalives the partition affects.
const partitionTTL = 3 * time.Second

// TestMajorityContinuesWhenAMemberIsCutOff isolates a follower, and then the leader, from the other two
// members. The majority must continue. The isolated member must answer no write and no keepalive, and report
// that it has no quorum. A session must survive if its client reaches the majority within its TTL, and expire
// otherwise. After the partition has healed, late writes through the isolated member must have changed
// nothing.
func TestMajorityContinuesWhenAMemberIsCutOff(t *testing.T) {
	runParallel(t, lightLoad)
	network := clustertest.NewNetwork(t, 3)
	c := clustertest.Start(t, 3, clustertest.Options{Network: network, Flags: []string{"--request-timeout", "4s"}})
	for _, role := range []string{"follower", "leader"} {
		t.Run(role, func(t *testing.T) {
			m := c.WaitLeader(t)
			if role == "follower" {
				m = c.Others(m)[0]
			}
			newPartition(t, c, network, m).run(t)
		})
	}
}

// A partition is a member that can be isolated, with clients on both sides.
type partition struct {
	cluster   *clustertest.Cluster
	network   *clustertest.Network
	member    *clustertest.Member
	namespace *clustertest.Namespace
	name      string

	inside  *clustertest.Client // next to the isolated member; never retries
	outside *clustertest.Client // uses only the other members

	isolated clustertest.Hold // its client uses the isolated member only
	moved    clustertest.Hold // its client moves to the majority
	next     clustertest.Hold // the next holder of the isolated client's lock
}

func newPartition(t *testing.T, c *clustertest.Cluster, network *clustertest.Network, m *clustertest.Member) *partition {
	x := &partition{cluster: c, network: network, member: m, name: t.Name() + "/"}
	var others []string
	for i, o := range c.Members {
		if o == m {
			x.namespace = network.Members[i]
		} else {
			others = append(others, o.URL())
		}
	}
	x.outside = c.Client(clustertest.ClientOptions{Endpoints: others, AttemptTimeout: 5 * time.Second})
	t.Cleanup(x.outside.Close)
	x.inside = clustertest.NewClient(clustertest.ClientOptions{Endpoints: []string{m.URL()}, Dial: x.namespace.Dial, NoRetry: true})
	t.Cleanup(x.inside.Close)
	return x
}

// run isolates the member, heals the partition, and checks both sides.
func (x *partition) run(t *testing.T) {
	ctx := t.Context()
	x.acquire(t, "isolated", &x.isolated)
	x.acquire(t, "moved", &x.moved)
	if _, err := x.inside.CheckFence(ctx, x.name+"fence", x.isolated.Token); err != nil {
		t.Fatal(err)
	}

	x.network.Disconnect(t, x.namespace)
	start := time.Now()
	first, err := x.outside.Acquire(ctx, x.name+"new", clustertest.Acquire{TTL: time.Hour})
	if err != nil {
		t.Fatalf("acquire a lock from the majority: %v", err)
	}
	t.Logf("the majority granted a lock %v after the cut", time.Since(start))
	if first.Token <= x.isolated.Token {
		t.Errorf("token %d was given after %d", first.Token, x.isolated.Token)
	}
	moved := clustertest.ContinueSession(ctx, x.outside, x.moved.Session, partitionTTL, x.moved.Sent)
	defer moved.StopKeepAlive()
	if _, err := x.outside.KeepSessionAlive(ctx, x.moved.Session); err != nil {
		t.Fatalf("move a session to the majority: %v", err)
	}

	passed := make(chan error, 1)
	go func() { passed <- x.waitForIsolatedLock(ctx, t) }() // ends at the latest when the acquire times out
	x.checkRejections(t)
	if err := <-passed; err != nil {
		t.Fatalf("acquire the lock of the isolated client: %v", err)
	}
	x.checkLateWrites(t)

	healed := time.Now()
	clustertest.Eventually(t, clustertest.WaitTimeout, x.member.Name+" is ready again", func() bool {
		r, err := x.cluster.Readiness(ctx, x.member)
		return err == nil && r.StatusCode == http.StatusOK
	})
	t.Logf("%s was ready %v after the late writes were answered", x.member.Name, time.Since(healed))
	x.checkAfterHeal(t, first)

	// By now, any session that the isolated member could wrongly close would be gone.
	clustertest.Sleep(t, partitionTTL+expiryMargin)
	if err := moved.Err(); err != nil {
		t.Errorf("the session that moved to the majority is lost: %v", err)
	}
	h, err := x.inside.Release(ctx, x.name+"moved", x.moved.Session, x.moved.Token)
	if err != nil || h.Repeated {
		t.Errorf("release its lock at the formerly isolated member: repeated %v, %v", h.Repeated, err)
	}
}

// acquire acquires a lock through the isolated member and stores the result in into.
func (x *partition) acquire(t *testing.T, name string, into *clustertest.Hold) {
	t.Helper()
	h, err := x.inside.Acquire(t.Context(), x.name+name, clustertest.Acquire{TTL: partitionTTL})
	if err != nil {
		t.Fatal(err)
	}
	*into = h
}

// waitForIsolatedLock waits at the majority for the isolated client's lock. It must pass on after the TTL,
// not before.
func (x *partition) waitForIsolatedLock(ctx context.Context, t *testing.T) (err error) {
	x.next, err = x.outside.Acquire(ctx, x.name+"isolated", clustertest.Acquire{TTL: time.Hour, Wait: 20 * time.Second})
	if err != nil {
		return err
	}
	since := time.Since(x.isolated.Sent)
	t.Logf("the isolated client's lock passed on %v after its last keepalive (TTL %v)", since, partitionTTL)
	if since < partitionTTL {
		t.Errorf("the lock passed on %v after a keepalive; the TTL is %v", since, partitionTTL)
	}
	if x.next.Token <= x.isolated.Token {
		t.Errorf("token %d was given after %d", x.next.Token, x.isolated.Token)
	}
	_, err = x.outside.CheckFence(ctx, x.name+"fence", x.next.Token)
	return err
}

// checkRejections checks that the isolated member answers 503 and reports that it has no quorum.
func (x *partition) checkRejections(t *testing.T) {
	t.Helper()
	ctx := t.Context()
	requests := map[string]func() error{
		"a keepalive": func() error { _, err := x.inside.KeepSessionAlive(ctx, x.isolated.Session); return err },
		"an acquire": func() error {
			_, err := x.inside.Acquire(ctx, x.name+"rejected", clustertest.Acquire{TTL: partitionTTL})
			return err
		},
		"a linearizable read": func() error { _, err := x.inside.Queue(ctx, x.name+"isolated"); return err },
	}
	var wg sync.WaitGroup
	for name, send := range requests { // concurrent, because each takes until the request timeout
		wg.Go(func() {
			start := time.Now()
			err := send()
			p, ok := errors.AsType[*clustertest.Problem](err)
			if !ok || p.Status != http.StatusServiceUnavailable || p.RetryAfter == "" {
				t.Errorf("%s at the isolated member: error = %v; want 503 with Retry-After", name, err)
				return
			}
			t.Logf("%s at the isolated member: %s after %v", name, p.Code, time.Since(start))
		})
	}
	wg.Wait()
	r, err := x.inside.Ready(ctx)
	if err != nil || r.StatusCode != http.StatusServiceUnavailable || r.Reason != "no_quorum" {
		t.Errorf("the readiness of the isolated member is %+v, %v; want 503 with reason no_quorum", r, err)
	}
}

// checkLateWrites sends writes of the former holder through the isolated member, and heals the partition
// before they are answered. They must have no effect.
func (x *partition) checkLateWrites(t *testing.T) {
	t.Helper()
	ctx := t.Context()
	answers := make(chan error, 2)
	go func() { // both goroutines end at the latest with the client's timeout
		_, err := x.inside.CheckFence(ctx, x.name+"fence", x.isolated.Token)
		answers <- err
	}()
	go func() {
		_, err := x.inside.Release(ctx, x.name+"isolated", x.isolated.Session, x.isolated.Token)
		answers <- err
	}()
	clustertest.Sleep(t, time.Second)
	x.network.Reconnect(t, x.namespace)
	for range 2 {
		err := <-answers
		switch code := clustertest.ErrorCode(err); code {
		case "stale_token", "session_lost", "hold_lost", "uncertain", "unavailable":
			t.Logf("a late write was answered with %s", code)
		default:
			t.Errorf("a late write was answered with %v; want a rejection or an unknown outcome", err)
		}
	}
}

// checkAfterHeal checks the state of all locks and the fence through the formerly isolated member.
func (x *partition) checkAfterHeal(t *testing.T, first clustertest.Hold) {
	t.Helper()
	ctx := t.Context()
	if f, err := x.inside.Fence(ctx, x.name+"fence"); err != nil || f.Highest != x.next.Token {
		t.Errorf("the fence's highest token is %d, %v; want %d", f.Highest, err, x.next.Token)
	}
	for name, token := range map[string]int64{"isolated": x.next.Token, "moved": x.moved.Token, "new": first.Token} {
		q, err := x.inside.Queue(ctx, x.name+name)
		if err != nil || q.Contenders != 1 || q.Holder == nil || q.Holder.Token != token {
			t.Errorf("the queue of %s is %+v, %v; want only the holder with token %d", name, q, err, token)
		}
	}
	if q, err := x.inside.Queue(ctx, x.name+"rejected"); err != nil || q.Contenders > 1 {
		t.Errorf("the queue of the rejected acquire is %+v, %v; want at most one entry", q, err)
	}
	if h, err := x.inside.Acquire(ctx, x.name+"after", clustertest.Acquire{TTL: partitionTTL}); err != nil || h.Token <= x.next.Token {
		t.Errorf("a lock acquired after the partition has token %d, %v; want more than %d", h.Token, err, x.next.Token)
	}
}
