//go:build linux

package faults

import (
	"context"
	"net/http"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// These parts of TestAttemptsInAnyOrder check that the leader decides in one commit what a request adds or removes.

// newMultiLock returns the request of newRequests that has several names.
func (s *scene) newMultiLock(t *testing.T, variant string) acquireRequest {
	t.Helper()
	requests := s.newRequests(t, variant)
	return requests[len(requests)-1]
}

func (s *scene) testMultiLockLeavesAtOnce(t *testing.T) {
	r := s.newMultiLock(t, "leaves")
	s.block(t, r, acquireRequest{names: r.names[1:]})
	if _, err := send(t.Context(), s.rest, r.acquire, with(r.body, fields{"wait": "100ms"})).wait(); clustertest.ErrorCode(err) != "lock_held" {
		t.Fatalf("got %v; want lock_held", err)
	}
	var revisions []int64
	for _, name := range r.names {
		var history struct{ Events []struct{ Revision int64 } }
		clustertest.Eventually(t, clustertest.WaitTimeout, "the history has a grant, a wait and its end", func() bool {
			return s.rest.Do(t.Context(), http.MethodGet, "/v1/history/"+name, nil, 0, &history) == nil && len(history.Events) >= 3
		})
		revisions = append(revisions, history.Events[0].Revision)
	}
	if revisions[0] != revisions[1] {
		t.Errorf("the request has left its queues at the revisions %v; want one commit", revisions)
	}
}

// testRepeatedMultiLock repeats a request that has lost its place in one of two queues, after another request has
// joined both.
func (s *scene) testRepeatedMultiLock(t *testing.T) {
	r := s.newMultiLock(t, "repeated")
	r.body["wait"] = "2m"
	unblock := s.block(t, r, acquireRequest{names: r.names[1:]})
	second := "locks/" + r.names[1]
	s.waitQueued(t, second, 1, send(t.Context(), s.atA(t, false), r.acquire, r.body))
	s.cut(t)                                                                                                              // so a does not remove the other waiter
	_, _ = send(t.Context(), s.rest, second+"/release", fields{"force": true, "request_id": r.body["request_id"]}).wait() // a repetition finds nothing
	other := send(t.Context(), s.rest, r.acquire, with(r.body, fields{"session": s.openSession(t)}))
	s.waitQueued(t, second, 1, other)
	repetition := send(t.Context(), s.rest, r.acquire, r.body)
	s.waitQueued(t, second, 2, repetition)
	if repetition.ended() { // after request_ended, the client must release what is left
		s.release(t, r, clustertest.Hold{Session: r.body["session"].(string)}, fields{"request_id": r.body["request_id"]})
	}
	unblock()
	if _, err := other.wait(); err != nil {
		t.Fatalf("the other request: %v", err)
	}
	s.release(t, r, other.hold, fields{"token": other.hold.Token})
	if _, err := repetition.wait(); err != nil && clustertest.ErrorCode(err) != "request_ended" {
		t.Errorf("the repetition: %v; want the locks or request_ended", err)
	}
}

func (s *scene) testDoubleBarrierRounds(t *testing.T) {
	const enter, leave = "double-barriers/rounds/enter", "double-barriers/rounds/leave"
	ann, bob := fields{"session": s.openSession(t), "id": "ann"}, fields{"session": s.openSession(t), "id": "bob"}
	entry := func(who fields, round string, attempt int) fields {
		return with(who, fields{"count": 2, "request_id": round, "attempt": attempt})
	}
	both := func(path string, ofAnn, ofBob fields) (annToken, bobToken fields) {
		first := send(t.Context(), s.rest, path, with(ofAnn, fields{"wait": "2m"}))
		second := s.post(t, path, with(ofBob, fields{"wait": "2m"}))
		if _, err := first.wait(); err != nil {
			t.Fatal(err)
		}
		return with(ann, fields{"token": first.hold.Token}), with(bob, fields{"token": second.Token})
	}
	annLeaves, bobLeaves := both(enter, entry(ann, "first", 2), entry(bob, "first", 1))
	both(leave, annLeaves, bobLeaves)

	if _, err := send(t.Context(), s.atA(t, true), enter, entry(ann, "first", 1)).wait(); clustertest.ErrorCode(err) != "request_ended" {
		t.Errorf("a late enter returns %v; want request_ended", err)
	}
	if _, err := send(t.Context(), s.rest, enter, entry(bob, "alone", 1)).wait(); clustertest.ErrorCode(err) != "barrier_closed" {
		t.Errorf("bob enters alone after a late enter of ann, and gets %v; want barrier_closed", err)
	}

	annLeaves, _ = both(enter, entry(ann, "second", 1), entry(bob, "second", 1))
	_, _ = send(t.Context(), s.atA(t, true), leave, bobLeaves).wait() // nobody reads the answer to a late attempt
	if h := s.post(t, leave, annLeaves); h.Status != http.StatusAccepted {
		t.Errorf("ann leaves after a late leave of bob, and gets %d; want 202, because bob has not left", h.Status)
	}
}

func (s *scene) testMaxQueue(t *testing.T) {
	var clients []*clustertest.Client
	for _, m := range s.cluster.Members {
		c := s.cluster.Client(clustertest.ClientOptions{Endpoints: []string{m.URL()}, NoRetry: true})
		defer c.Close()
		clients = append(clients, c)
	}
	for _, tt := range []struct {
		resource string
		body     fields
		waiters  int
	}{
		{"locks/max-queue", fields{}, 4},
		{"semaphores/max-waiters", fields{"limit": 1}, 5}, // its holder does not count
	} {
		forEach(t, 200, 200, func(ctx context.Context, i int) error {
			body := with(tt.body, fields{"max_queue": 5, "ttl": sceneTTL.String(), "request_id": clustertest.RequestID()})
			for {
				_, err := send(ctx, clients[i%len(clients)], tt.resource+"/enqueue", body).wait()
				switch clustertest.ErrorCode(err) {
				case "too_many_waiters":
					return nil
				case "uncertain", "unavailable":
				default:
					return err
				}
			}
		})
		if holders, waiters := s.queue(t, tt.resource); holders != 1 || waiters != tt.waiters {
			t.Errorf("%s has %d holders and %d waiters; want 1 and %d", tt.resource, holders, waiters, tt.waiters)
		}
	}
}

// reenter acquires a reentrant lock once more.
func (s *scene) reenter(t *testing.T, name, session string) clustertest.Hold {
	t.Helper()
	return s.post(t, "locks/"+name+"/acquire", fields{"session": session, "owner": "ann", "reentrant": true, "request_id": clustertest.RequestID()})
}

func (s *scene) testConcurrentReleases(t *testing.T) {
	session := s.openSession(t)
	for range 10 {
		var h clustertest.Hold
		for range 4 {
			h = s.reenter(t, "threads", session)
		}
		forEach(t, 4, 4, func(context.Context, int) error {
			s.release(t, acquireRequest{release: "locks/threads/release"}, h, fields{"token": h.Token})
			return nil
		})
		if !s.free(t, "locks/threads") {
			t.Fatal("the lock is held after four acquires and four releases")
		}
	}
}

// testReleaseAtLaggingMember sends releases to a member whose tree has earlier holds of the same locks.
func (s *scene) testReleaseAtLaggingMember(t *testing.T) {
	session := s.openSession(t)
	acquire := func(name string) clustertest.Hold {
		return s.post(t, "locks/"+name+"/acquire", fields{"session": session, "request_id": clustertest.RequestID()})
	}
	outer, old := s.reenter(t, "ticket", session), []clustertest.Hold{acquire("plain"), acquire("forced")}
	s.cut(t)
	inner := s.reenter(t, "ticket", session)
	for _, h := range old {
		s.release(t, acquireRequest{release: "locks/" + h.Name + "/release"}, h, fields{"token": h.Token})
		acquire(h.Name)
	}
	lagging := s.atA(t, true)
	var wg sync.WaitGroup
	// The answers do not matter: after "uncertain", a repetition can find nothing.
	wg.Go(func() { _, _ = lagging.Request(t.Context(), http.MethodDelete, "/v1/tickets/"+inner.Ticket, nil, 0) })
	wg.Go(func() { _, _ = send(t.Context(), lagging, "locks/plain/release", fields{"session": session}).wait() })
	wg.Go(func() { _, _ = send(t.Context(), lagging, "locks/forced/release", fields{"force": true}).wait() })
	clustertest.Sleep(t, arrival)
	s.network.Reconnect(t, s.namespace(s.a))
	wg.Wait()
	if _, err := s.rest.Request(t.Context(), http.MethodDelete, "/v1/tickets/"+outer.Ticket, nil, 0); err != nil {
		t.Error(err)
	}
	for _, name := range []string{"ticket", "plain", "forced"} {
		if !s.free(t, "locks/"+name) {
			t.Errorf("%s is held after its release was answered", name)
		}
	}
}
