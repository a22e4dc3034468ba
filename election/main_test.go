package election_test

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMain(m *testing.M) {
	membertest.UseFewerRapidChecks()
	goleak.VerifyTestMain(m, quorumtest.IgnoreEtcd()...)
}

// Short names for helpers that every test uses.
var (
	patient = membertest.StepContext
	session = membertest.OpenSession
)

// forever is a wait without a time limit.
const forever = membertest.WaitForever

func candidate(name string, s lease.ID, value string, priority int64) lock.Request {
	return lock.Request{Name: name, Session: s, Candidacy: &lock.Candidacy{Value: value, Priority: priority}}
}

// lead campaigns in an election without candidates, and so becomes the leader.
func lead(t testing.TB, m *membertest.Member, r lock.Request) lock.Hold {
	t.Helper()
	h, err := m.Elections.Campaign(patient(t), r, 0)
	if err != nil || h.State != lock.Held {
		t.Fatalf("campaign for %q at %s = %+v, %v", r.Name, m.Name(), h, err)
	}
	return h
}

// enqueue adds a candidate that has to wait.
func enqueue(t testing.TB, m *membertest.Member, r lock.Request) lock.Hold {
	t.Helper()
	h, err := m.Elections.Enqueue(patient(t), r)
	if err != nil || h.State != lock.Waiting {
		t.Fatalf("enqueue for %q at %s = %+v, %v", r.Name, m.Name(), h, err)
	}
	return h
}

func candidates(t testing.TB, m *membertest.Member, name string) []lock.Contender {
	t.Helper()
	q, err := m.Elections.Candidates(patient(t), name, 100, lock.Read{Linearizable: true})
	if err != nil {
		t.Fatalf("list the candidates of %q at %s: %v", name, m.Name(), err)
	}
	return q.Contenders
}

// awaitTicket waits in the background until the candidate with the ticket leads.
func awaitTicket(t testing.TB, m *membertest.Member, ticket string) <-chan lock.Hold {
	t.Helper()
	led := make(chan lock.Hold, 1)
	ctx := patient(t)
	go func() {
		h, err := m.Locks.Await(ctx, ticket, forever)
		if err != nil {
			t.Errorf("await at %s: %v", m.Name(), err)
		}
		led <- h
	}()
	return led
}

// next returns the observer's next observation.
func next(t testing.TB, o *election.Observer) election.Observation {
	t.Helper()
	now, err := o.Next(patient(t))
	if err != nil {
		t.Fatalf("observe: %v", err)
	}
	return now
}
