package stream_test

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/httpapi/stream"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A slowCluster has a follower that can be isolated. The leader then still commits its requests, but the follower does
// not learn of that.
type slowCluster struct {
	t                *testing.T
	follower, leader *membertest.Member
}

func startSlowCluster(t *testing.T) slowCluster {
	// An isolated member forwards requests only while it knows the leader, that is, for one election timeout.
	members := membertest.Start(t, 3, func(c *membertest.Config) { c.Quorum.Election = 5 * time.Second })
	return slowCluster{t, membertest.WaitFollower(t, members...), membertest.WaitLeader(t, members...)}
}

// awaitQueue waits until the leader's tree shows n contenders for a lock.
func (c slowCluster) awaitQueue(name string, n int) {
	c.t.Helper()
	eventually(c.t, func() bool {
		q, err := c.leader.Locks.Queue(c.t.Context(), name, 1, lock.Read{})
		return err == nil && q.Total == n
	})
}

func TestRequestsThatEndDuringTheirCommitAreWithdrawn(t *testing.T) {
	t.Parallel()
	c := startSlowCluster(t)
	_, url := serve(t, c.follower, stream.Limits{RequestTimeout: time.Hour})
	_, impatientURL := serve(t, c.follower, stream.Limits{RequestTimeout: 2 * time.Second})
	p, s := dialWithSession(t, url)
	gone, goneSession := dialWithSession(t, url)
	impatient, impatientSession := dialWithSession(t, impatientURL)
	hold := p.mustOK(wire.Frame{Kind: wire.Acquire, Session: s, Name: "released"})

	membertest.Isolate(c.follower)
	acquireID, acquire := p.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: "cancelled", WaitMS: -1})
	enqueueID, enqueue := p.send(wire.Frame{Kind: wire.Enqueue, Session: s, Name: "enqueued", RequestID: "r"})
	releaseID, release := p.send(wire.Frame{Kind: wire.Release, Session: s, Name: "released", Token: hold.Token})
	gone.send(wire.Frame{Kind: wire.Acquire, Session: goneSession, Name: "gone"})
	_, late := impatient.send(wire.Frame{Kind: wire.Acquire, Session: impatientSession, Name: "late", WaitMS: -1})
	names := []string{"cancelled", "enqueued", "gone", "late"}
	for _, name := range names {
		c.awaitQueue(name, 1)
	}
	c.awaitQueue("released", 0)

	gone.close()
	for _, id := range []uint64{acquireID, enqueueID, releaseID} {
		p.send(wire.Frame{Kind: wire.Cancel, Target: id})
	}
	for what, want := range map[string]struct {
		answer <-chan wire.Frame
		code   string
	}{
		"cancelled acquire": {acquire, wire.CodeCancelled},
		"cancelled enqueue": {enqueue, wire.CodeCancelled},
		"cancelled release": {release, wire.CodeUncertain},
		"late acquire":      {late, wire.CodeUncertain},
	} {
		if f := p.await(want.answer); f.Code != want.code {
			t.Errorf("%s: code %q, %s; want %s", what, f.Code, f.Message, want.code)
		}
	}
	membertest.Heal(c.follower)
	for _, name := range names {
		c.awaitQueue(name, 0)
	}
}

// The test is not parallel, because it counts all goroutines.
func TestAcquiresOfFreeLocksNeedNoGoroutine(t *testing.T) {
	const n = 800
	c := startSlowCluster(t)
	var inFlight atomic.Int64
	_, url := serveConfig(t, c.follower, func(cfg *stream.Config) {
		cfg.InFlight, cfg.Limits.RequestTimeout = stream.Slots{Count: &inFlight, Limit: 2 * n}, time.Hour
	})
	p, s := dialWithSession(t, url)
	membertest.Isolate(c.follower)
	before := runtime.NumGoroutine()
	answers := make([]<-chan wire.Frame, n)
	for i := range answers {
		_, answers[i] = p.send(wire.Frame{Kind: wire.Acquire, Session: s, Name: fmt.Sprint("n/", i), WaitMS: -1})
	}
	eventually(t, func() bool { return inFlight.Load() == n })
	if more := runtime.NumGoroutine() - before; more > n/4 {
		t.Errorf("%d requests in progress have %d goroutines", n, more)
	}
	membertest.Heal(c.follower)
	for _, answer := range answers {
		if f := p.await(answer); f.State != wire.Held || f.Token == 0 {
			t.Fatalf("answer %+v; want a hold", f)
		}
	}
}

func TestAFloodLeavesOtherStreamsTheirPartAndAllKeepAlives(t *testing.T) {
	t.Parallel()
	const limit, ordinary = 16, 14 // an eighth is for releases
	c := startSlowCluster(t)
	var inFlight atomic.Int64
	_, url := serveConfig(t, c.follower, func(cfg *stream.Config) {
		cfg.InFlight = stream.Slots{Count: &inFlight, Limit: limit}
		cfg.Limits = stream.Limits{MaxInFlight: limit, RequestTimeout: time.Hour}
	})
	flood, floodSession := dialWithSession(t, url)
	other, otherSession := dialWithSession(t, url)
	var admitted []<-chan wire.Frame
	fill := func(p *testClient, n int, f wire.Frame) { // the member admits n such requests, and no more
		t.Helper()
		for range n {
			f.Name = fmt.Sprint("n/", len(admitted))
			_, answer := p.send(f)
			admitted = append(admitted, answer)
		}
		p.mustFail(f, wire.CodeTooManyRequests)
	}

	membertest.Isolate(c.follower)
	fill(flood, ordinary, wire.Frame{Kind: wire.Acquire, Session: floodSession})
	fill(flood, limit-ordinary, wire.Frame{Kind: wire.Release, Session: floodSession})
	fill(flood, 4, wire.Frame{Kind: wire.Touch})
	fill(other, ordinary/2, wire.Frame{Kind: wire.Acquire, Session: otherSession})
	fill(other, 4, wire.Frame{Kind: wire.Touch})
	membertest.Heal(c.follower)
	for i, answer := range admitted {
		if f := flood.await(answer); f.Code == wire.CodeTooManyRequests {
			t.Errorf("request %d was rejected: %s", i, f.Message)
		}
	}
	eventually(t, func() bool { return inFlight.Load() == 0 })
}
