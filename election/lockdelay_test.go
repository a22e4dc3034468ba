package election_test

import (
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A requestLog receives the requests to hand over.
type requestLog chan election.HandOverRequest

func (l requestLog) HandOverRequested(r election.HandOverRequest) { l <- r }

func TestOnlyAnExpiryStartsTheLockDelayOfATerm(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	must := func(_ lock.ReleaseResult, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	delayed := func(value string) lock.Request {
		r := candidate("e", session(t, m), value, 0)
		r.LockDelay = time.Minute
		return r
	}
	wantLeader := func(value string) {
		t.Helper()
		if c := candidates(t, m, "e")[0]; c.State != lock.Held || c.Value != value {
			t.Fatalf("the first candidate is %+v; want the leader %s", c, value)
		}
	}
	a, b := lead(t, m, delayed("a")), enqueue(t, m, delayed("b"))
	enqueue(t, m, delayed("c"))
	must(m.Locks.Release(patient(t), lock.Release{Name: "e", Session: a.Session}))
	wantLeader("b")

	// The delay survives a hand-over, which recreates the znode, and a new value.
	expiring := delayed("d")
	expiring.Session, expiring.TTL = 0, 5*time.Second
	d := enqueue(t, m, expiring)
	must(m.Elections.HandOver(patient(t), election.HandOver{Name: "e", Session: b.Session, Candidate: d.Token}))
	must(m.Elections.Proclaim(patient(t), election.Proclamation{Name: "e", Session: d.Session, Value: "new"}))
	wantLeader("new")
	o, err := m.Elections.Observe("e")
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	for seen := next(t, o); seen.State != election.NoLeader; seen = next(t, o) {
		if seen.Leader.Value == "c" {
			t.Fatal("the next candidate leads without a delay")
		}
	}

	requests := make(requestLog, 8)
	m.Elections.AddSubscriber(requests)
	urgent := enqueue(t, m, candidate("e", session(t, m), "urgent", election.MaxPriority))
	if _, err := m.Elections.Campaign(patient(t), delayed("try"), 0); !errors.Is(err, lock.ErrHeld) {
		t.Errorf("a campaign during the delay: %v; want ErrHeld", err)
	}
	former := candidates(t, m, "e")[0]
	skip := election.HandOver{Name: "e", Session: urgent.Session, Token: former.Token, Candidate: urgent.Token}
	_, err = m.Elections.HandOver(patient(t), skip)
	if err == nil || former.State != lock.Delayed || len(requests) > 0 {
		t.Fatalf("during the delay of %+v: %d requests to hand over, and a hand-over returns %v", former, len(requests), err)
	}

	must(m.Locks.Release(patient(t), lock.Release{Name: "e", Force: true, Token: former.Token}))
	wantLeader("c")
	if r := <-requests; r.Candidate.Token != urgent.Token {
		t.Errorf("the request after the delay is %+v; want one for %d", r, urgent.Token)
	}
}
