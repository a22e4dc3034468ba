package lock_test

import (
	"context"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/attempt"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// The tree can change between an attempt's decision and its answer.
func TestAnswerShowsOnlyWhatTheAttemptHasDecided(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	r := lock.Request{Name: "a", Session: session(t, m), RequestID: "request"}
	replaced := acquire(t, m, r)
	release(t, m, lock.Release{Name: r.Name, Session: r.Session, Token: replaced.Token})
	holder, waiter := acquire(t, m, r), enqueue(t, m, lock.Request{Name: r.Name})
	for _, tt := range []struct {
		name    string
		ticket  string
		decided attempt.State
		want    bool
	}{
		{"a holder is granted", holder.Ticket, attempt.Granted, true},
		{"a waiter waits", waiter.Ticket, attempt.Waiting, true},
		{"a waiter has got the lock since", holder.Ticket, attempt.Waiting, false},
		{"a waiter is not granted", waiter.Ticket, attempt.Granted, false},
		{"another attempt has begun the request again", replaced.Ticket, attempt.Granted, false},
	} {
		if ok, err := m.Locks.MayAnswer(tt.ticket, tt.decided); ok != tt.want || err != nil {
			t.Errorf("%s: the attempt may answer: %v, %v; want %v", tt.name, ok, err, tt.want)
		}
	}
}

// The first attempt opens the session with a TTL that no test outlasts. The short TTL of the second only sets the interval.
func TestWaitingRequestKeepsItsOneShotSessionAlive(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	acquire(t, m, lock.Request{Name: "a"})
	r := lock.Request{Name: "a", RequestID: "request"}
	id := enqueue(t, m, r).Session
	began, done := make(chan time.Duration, 1), make(chan error, 1)
	r.TTL, r.OnWait = lease.MinTTL, func(string) { began <- clock.Boot() }
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	go func() {
		_, err := m.Locks.Acquire(ctx, r, forever)
		done <- err
	}()
	due := membertest.Receive(t, "the wait", began) + lease.MinTTL/3
	quorumtest.Eventually(t, "the leader gets a keepalive during the wait", func() bool {
		now := clock.Boot()
		found, _ := m.Sessions.Liveness(ctx, []lease.ID{id}) // an error finds none
		l, ok := found[id]
		return ok && !l.Inherited && now-l.Silent > due
	})
	giveUp()
	is(t, "the acquire", <-done, context.Canceled)
}
