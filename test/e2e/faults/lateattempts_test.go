//go:build linux

package faults

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestAttemptsInAnyOrder lets the attempts of requests arrive late, and at members that are cut off or stop.
func TestAttemptsInAnyOrder(t *testing.T) {
	runParallel(t, lightLoad)
	network := clustertest.NewNetwork(t, 3)
	// With this election timeout, a member that is cut off accepts requests for a while.
	cluster := clustertest.Start(t, 3, clustertest.Options{Network: network, Flags: []string{"--election", "3s", "--request-timeout", "3s"}})
	for _, tt := range []struct {
		name string
		run  func(*scene, *testing.T)
	}{
		{"a late attempt at a member that is cut off leaves the hold", func(s *scene, t *testing.T) { s.testLateAttempt(t, true) }},
		{"a late attempt at a member that stops leaves the hold", func(s *scene, t *testing.T) { s.testLateAttempt(t, false) }},
		{"the SDK keeps its hold when its first member returns", (*scene).testFirstMemberReturns},
		{"a member that is cut off does not refuse a holder", (*scene).testWaitEndsWhileCutOff},
		{"a numbered attempt after the release is rejected", (*scene).testAttemptAfterRelease},
		{"abandoned attempts after the release hold nothing", (*scene).testAbandonedAttemptsAfterRelease},
		{"a request id can be used again after the release", (*scene).testRequestIDIsUsedAgain},
		{"concurrent releases of a reentrant hold all count", (*scene).testConcurrentReleases},
		{"a release at a member that lags takes effect", (*scene).testReleaseAtLaggingMember},
		{"a request for several locks leaves all queues at once", (*scene).testMultiLockLeavesAtOnce},
		{"a repeated request for several locks causes no deadlock", (*scene).testRepeatedMultiLock},
		{"rounds of a double barrier do not mix", (*scene).testDoubleBarrierRounds},
		{"concurrent requests do not exceed max_queue", (*scene).testMaxQueue},
	} {
		cluster.WaitReady(t, cluster.Members...)
		leader := cluster.WaitLeader(t)
		s := &scene{cluster: cluster, network: network, a: cluster.Others(leader)[0], b: cluster.Others(leader)[1]}
		s.rest = cluster.Client(clustertest.ClientOptions{Endpoints: []string{s.b.URL(), leader.URL()}})
		t.Run(tt.name, func(t *testing.T) { tt.run(s, t) })
		s.rest.Close()
		network.Reconnect(t, s.namespace(s.a))
	}
}

// arrival is how long a test gives an attempt to arrive if nothing shows that it has. On a slow machine, the test then
// checks another order.
const arrival = 500 * time.Millisecond

// testLateAttempt lets first attempts wait at a after their repetitions at b. Then a is cut off and their callers go, or
// a stops. Its clean-up comes after the repetitions have returned the holds.
func (s *scene) testLateAttempt(t *testing.T, cutOff bool) {
	requests := s.newRequests(t, "plain")
	attached, err := s.dialSDK(t, s.cluster.Dial).OpenSession(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range slices.DeleteFunc(s.newRequests(t, "generation"), acquireRequest.oneShot) {
		r.body["session"], r.body["generation"] = attached.ID().String(), s.generation(t, attached.ID().String())
		requests = append(requests, r)
	}
	unblock := s.block(t, requests...)
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	var repetitions, late []*call
	for i, r := range requests {
		r.body["wait"] = "2m"
		repetitions = append(repetitions, send(t.Context(), s.rest, r.acquire, r.body))
		s.waitQueued(t, r.resource(), 1, repetitions[i])
		late = append(late, send(ctx, s.atA(t, false), r.acquire, r.body))
	}
	clustertest.Sleep(t, arrival)
	if cutOff {
		s.cut(t)
		leave()
	} else {
		s.a.Signal(t, syscall.SIGTERM)
	}
	for _, c := range late {
		<-c.done
	}
	unblock()
	for _, c := range repetitions {
		<-c.done
	}
	if cutOff {
		s.heal(t)
	} else {
		if err := s.a.WaitExit(t); err != nil {
			t.Error(err)
		}
		s.a.Restart(t)
	}
	for i, c := range repetitions {
		if c.err != nil {
			t.Errorf("%s: %v", requests[i].names, c.err)
			continue
		}
		s.checkHeld(t, requests[i].names, c.hold)
	}
}

// A detour connects a client to one member at a time, whatever address the client dials.
type detour struct {
	scene *scene

	mu    sync.Mutex
	to    *clustertest.Member // nil: none
	conns []net.Conn
}

func (d *detour) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.to == nil {
		return nil, errors.New("the test refuses connections")
	}
	conn, err := d.scene.namespace(d.to).Dial(ctx, network, d.to.HTTP)
	if err == nil {
		d.conns = append(d.conns, conn)
	}
	return conn, err
}

// move closes the client's connections, and leads new ones to another member.
func (d *detour) move(to *clustertest.Member) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, conn := range d.conns {
		conn.Close()
	}
	d.to, d.conns = to, nil
}

// testFirstMemberReturns cuts off the member at which the SDK waits for a permit. The SDK repeats its request twice at
// b, and gets the permit before the first member cleans up.
func (s *scene) testFirstMemberReturns(t *testing.T) {
	r := acquireRequest{names: []string{"returns"}, body: fields{"limit": 1}}
	unblock := s.block(t, r)
	d := &detour{scene: s, to: s.a}
	client := s.dialSDK(t, d.dial)
	acquire := &call{done: make(chan struct{})}
	go func() {
		defer close(acquire.done)
		var h *sdk.Hold
		if h, acquire.err = client.Semaphore(r.names[0]).Acquire(t.Context(), 1); acquire.err == nil {
			acquire.hold = clustertest.Hold{Session: h.Session().ID().String(), Token: int64(h.Token())}
		}
	}()
	s.waitQueued(t, r.resource(), 1, acquire)
	s.cut(t)
	session := client.Session().ID().String()
	for range 2 {
		d.move(nil)
		clustertest.Sleep(t, arrival) // of the member's clean-up
		before := s.generation(t, session)
		d.move(s.b)
		clustertest.Eventually(t, clustertest.WaitTimeout, "the session has moved", func() bool { return s.generation(t, session) > before })
		clustertest.Sleep(t, arrival)
	}
	unblock()
	h, err := acquire.wait()
	if err != nil {
		t.Fatal(err)
	}
	s.heal(t)
	s.checkHeld(t, r.names, h)
}

// testWaitEndsWhileCutOff grants requests while their member is cut off, and lets their waits end there.
func (s *scene) testWaitEndsWhileCutOff(t *testing.T) {
	requests := s.newRequests(t, "waits")
	unblock := s.block(t, requests...)
	var calls []*call
	for _, r := range requests {
		calls = append(calls, send(t.Context(), s.atA(t, false), r.acquire, with(r.body, fields{"wait": "2s"})))
	}
	for i, r := range requests {
		s.waitQueued(t, r.resource(), 1, calls[i])
	}
	s.cut(t)
	unblock()
	holds := map[int]clustertest.Hold{}
	for i, r := range requests {
		h, err := calls[i].wait()
		switch code := clustertest.ErrorCode(err); {
		case err == nil:
			holds[i] = h
		case code == "uncertain", code == "unavailable":
			holds[i] = s.post(t, r.acquire, r.body)
		case !s.free(t, r.resource()):
			t.Errorf("%s is held after this answer: %v", r.names, err)
		}
	}
	s.heal(t)
	for i, h := range holds {
		s.checkHeld(t, requests[i].names, h)
	}
}

// sessionRequests returns the requests of newRequests that have a session, and an enqueue. A late attempt of a request
// without a session opens a new one.
func (s *scene) sessionRequests(t *testing.T, variant string) []acquireRequest {
	t.Helper()
	enqueue := s.newRequests(t, variant+"-enqueue")[0]
	enqueue.acquire = strings.TrimSuffix(enqueue.acquire, "acquire") + "enqueue"
	return append(slices.DeleteFunc(s.newRequests(t, variant), acquireRequest.oneShot), enqueue)
}

func (s *scene) testAttemptAfterRelease(t *testing.T) {
	for _, selector := range []string{"token", "request_id"} {
		for _, r := range s.sessionRequests(t, selector) {
			h := s.post(t, r.acquire, with(r.body, fields{"attempt": 2}))
			s.release(t, r, h, fields{selector: with(r.body, fields{"token": h.Token})[selector]})
			_, err := send(t.Context(), s.atA(t, true), r.acquire, with(r.body, fields{"attempt": 1})).wait()
			if clustertest.ErrorCode(err) != "request_ended" || !s.free(t, r.resource()) {
				t.Errorf("%s: the late attempt returns %v; want request_ended and no holder", r.names, err)
			}
		}
	}
}

// testAbandonedAttemptsAfterRelease sends two attempts without a number to a member that is cut off, and gives them up.
// They reach the leader after the release of a third one.
func (s *scene) testAbandonedAttemptsAfterRelease(t *testing.T) {
	requests := s.sessionRequests(t, "abandoned")
	s.cut(t)
	for range 2 {
		ctx := withTimeout(t, arrival)
		for _, r := range requests {
			send(ctx, s.atA(t, false), r.acquire, r.body)
		}
		<-ctx.Done()
	}
	for _, r := range requests {
		s.release(t, r, s.post(t, r.acquire, r.body), fields{"request_id": r.body["request_id"]})
	}
	s.network.Reconnect(t, s.namespace(s.a))
	s.catchUp(t)
	clustertest.Eventually(t, clustertest.WaitTimeout, "all locks are free", func() bool {
		return !slices.ContainsFunc(requests, func(r acquireRequest) bool { return !s.free(t, r.resource()) })
	})
}

func (s *scene) testRequestIDIsUsedAgain(t *testing.T) {
	for _, r := range s.newRequests(t, "again") {
		var last int64
		for range 3 {
			s.post(t, r.acquire, r.body)
			h := s.post(t, r.acquire, r.body)
			if h.Token <= last {
				t.Errorf("%s: token %d follows %d", r.names, h.Token, last)
			}
			s.checkHeld(t, r.names, h)
			last = h.Token
			for range 2 { // the second release finds nothing
				s.release(t, r, h, fields{"request_id": r.body["request_id"]})
			}
		}
	}
}
