//go:build linux

package faults

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
)

// TestPausedLeaderAnswersCorrectlyAfterItResumes pauses the leader for longer than the sessions' TTL while it
// handles requests. After the pause, each request must have been applied at most once, the member's answers
// must be true, and none of the 300 sessions that are kept alive at the other members may be lost.
func TestPausedLeaderAnswersCorrectlyAfterItResumes(t *testing.T) {
	const (
		ttl      = 10 * time.Second // on a busy machine, the keepalives of 300 clients take some seconds
		pause    = ttl + 3*time.Second
		sessions = 300
		requests = 400 // to the leader, before and during its pause
		before   = 300 // those sent before the pause; at least a third of them are answered before it
	)
	c := clustertest.Start(t, 3, clustertest.Options{})
	leader := c.WaitLeader(t)
	var others []string
	for _, m := range c.Others(leader) {
		others = append(others, m.URL())
	}
	healthy := c.Client(clustertest.ClientOptions{Endpoints: others})
	defer healthy.Close()
	// This client uses only the leader and never retries.
	direct := c.Client(clustertest.ClientOptions{Endpoints: []string{leader.URL()}, NoRetry: true, AttemptTimeout: 30 * time.Second})
	defer direct.Close()
	ctx := t.Context()

	live := make([]*clustertest.Session, sessions)
	forEach(t, sessions, 32, func(_ context.Context, i int) (err error) {
		live[i], err = clustertest.StartSession(ctx, healthy, ttl)
		return err
	})
	owners := make([]clustertest.SessionInfo, requests)
	forEach(t, requests, 16, func(ctx context.Context, i int) (err error) {
		owners[i], err = healthy.OpenSession(ctx, time.Hour) // they get no keepalives
		return err
	})

	// Pause the leader while it handles requests, and send the last ones during the pause.
	type outcome struct {
		hold clustertest.Hold
		err  error
		took time.Duration
	}
	outcomes := make([]outcome, requests)
	requestIDs := make([]string, requests)
	var answered atomic.Int64
	var wg sync.WaitGroup
	send := func(i int) {
		requestIDs[i] = clustertest.RequestID()
		wg.Go(func() {
			start := time.Now()
			h, err := direct.Acquire(ctx, fmt.Sprintf("pause/%d", i), clustertest.Acquire{Session: owners[i].Session, RequestID: requestIDs[i]})
			outcomes[i] = outcome{h, err, time.Since(start)}
			answered.Add(1)
		})
	}
	for i := range before {
		send(i)
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "the leader has answered a third of the requests", func() bool { return answered.Load() >= before/3 })
	leader.Pause(t)
	answeredBefore := answered.Load()
	for i := before; i < requests; i++ {
		send(i)
	}
	paused := time.Now()
	successor := c.WaitLeader(t, leader)
	t.Logf("%s replaced %s as the leader after %v", successor.Name, leader.Name, time.Since(paused))

	// Meanwhile, another client acquires a lock from the new leader.
	rival, err := healthy.Acquire(ctx, "pause/rival", clustertest.Acquire{TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	clustertest.Sleep(t, pause-time.Since(paused))
	leader.Resume(t)
	resumed := time.Now()

	// From now on the resumed member must know that the rival has the lock. It may break a connection that it did not
	// serve in time, and turn clients away until it has the successor's log. Its first answer about the lock counts.
	isAnswer := func(err error) bool {
		return err == nil || !slices.Contains([]string{"", "unavailable", "uncertain"}, clustertest.ErrorCode(err))
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "the resumed member answers an acquire", func() bool {
		_, err = direct.Acquire(ctx, "pause/rival", clustertest.Acquire{Session: owners[0].Session})
		return isAnswer(err)
	})
	if code := clustertest.ErrorCode(err); code != "lock_held" {
		t.Errorf("the resumed member answered %v to an acquire of the rival's lock; want lock_held", err)
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, "the resumed member answers a read", func() bool {
		q, err := direct.Queue(ctx, "pause/rival")
		if isAnswer(err) && (err != nil || q.Holder == nil || q.Holder.Token != rival.Token) {
			t.Errorf("the resumed member returned the queue %+v, %v; want a holder with token %d", q, err, rival.Token)
		}
		return isAnswer(err)
	})
	wg.Wait()

	granted, uncertain, broken := 0, 0, 0
	for i, o := range outcomes {
		name := fmt.Sprintf("pause/%d", i)
		// Send the request again to another member. Its answer shows whether the request was applied, and it
		// is applied only once.
		again, err := healthy.Acquire(ctx, name, clustertest.Acquire{Session: owners[i].Session, RequestID: requestIDs[i]})
		if err != nil {
			t.Fatalf("%s: send the request again: %v", name, err)
		}
		switch {
		case o.err == nil:
			granted++
			if !again.Repeated || again.Token != o.hold.Token {
				t.Errorf("%s: the paused member granted token %d; the repeated request got token %d, repeated %v", name, o.hold.Token, again.Token, again.Repeated)
			}
		case clustertest.ErrorCode(o.err) == "":
			broken++ // the member did not serve the connection in time
		default:
			uncertain++
			if code := clustertest.ErrorCode(o.err); code != "uncertain" && code != "unavailable" {
				t.Errorf("%s: the paused member answered %v after %v; want a grant, uncertain or unavailable", name, o.err, o.took)
			}
			if clustertest.ErrorCode(o.err) == "unavailable" && again.Repeated {
				t.Errorf("%s: the paused member answered unavailable, but the request was applied", name)
			}
		}
		q, err := healthy.Queue(ctx, name)
		if err != nil || q.Contenders != 1 || q.Holder == nil || q.Holder.Token != again.Token {
			t.Errorf("%s: %+v, %v; want only a holder with token %d", name, q, err, again.Token)
		}
	}
	clustertest.Eventually(t, clustertest.WaitTimeout, leader.Name+" is ready again", func() bool {
		r, err := c.Readiness(ctx, leader)
		return err == nil && r.StatusCode == 200
	})
	ready := time.Since(resumed)

	// By now, any session that the resumed member could wrongly close would be gone.
	clustertest.Sleep(t, ttl+expiryMargin)
	lost := 0
	for _, s := range live {
		if err := s.Err(); err != nil {
			lost++
			t.Logf("session %s is lost: %v", s.ID, err)
			continue
		}
		if err := s.Close(ctx); err != nil {
			t.Error(err)
		}
	}
	if lost > 0 {
		t.Errorf("%d of %d live sessions were lost", lost, sessions)
	}
	t.Logf("%d requests to the paused leader: %d answered before the pause; %d granted, %d uncertain, %d with a broken connection. It was ready %v after the pause. %d of %d sessions lost",
		requests, answeredBefore, granted, uncertain, broken, ready, lost, sessions)
}
