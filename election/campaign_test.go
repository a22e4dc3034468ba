package election_test

import (
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// znodeData returns the data of a znode as text.
func znodeData(m *membertest.Member, path string) (data string) {
	m.Store.View(func(t *znode.Tree, _ int64) {
		if n, ok := t.Get(path); ok {
			data = string(n.Data())
		}
	})
	return data
}

// A candidate's value is the same for readers over this package and, where possible, in the znode's raw data.
func TestValueIsReadAsItWasWritten(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	for _, test := range []struct {
		name     string
		request  lock.Request
		priority int64
		value    string
		raw      bool // the znode's data are the bare value
	}{
		{name: "only a value", value: "10.0.0.1:80", raw: true},
		{name: "no value"},
		{name: "a value that is JSON", value: `{"id":"a"}`},
		{name: "with a priority", value: "a", priority: 7},
		{name: "with an owner", request: lock.Request{Owner: "ann"}, value: "a"},
		{name: "with a reason", request: lock.Request{Reason: "why"}, value: "a"},
		{name: "a value that is not ASCII", value: "größer\n\"", raw: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := test.request
			r.Name, r.Session, r.Protocol = "values", session(t, m), "rest"
			r.Candidacy = &lock.Candidacy{Value: test.value, Priority: test.priority}
			h := lead(t, m, r)
			got := candidates(t, m, "values")[0]
			if got.Value != test.value || got.Priority != test.priority || got.Owner != test.request.Owner || got.Reason != test.request.Reason {
				t.Errorf("candidate = %+v", got)
			}
			if raw := znodeData(m, h.Znode); (raw == test.value) != test.raw && test.value != "" {
				t.Errorf("the znode's data are %q", raw)
			}
			if _, err := m.Elections.Proclaim(patient(t), election.Proclamation{Name: "values", Session: r.Session, Token: h.Token, Value: "next"}); err != nil {
				t.Fatalf("proclaim: %v", err)
			}
			got = candidates(t, m, "values")[0]
			if got.Value != "next" || got.Token != h.Token || got.Priority != test.priority || got.Owner != test.request.Owner {
				t.Errorf("after the proclamation: candidate = %+v", got)
			}
			if raw := znodeData(m, h.Znode); test.raw && raw != "next" {
				t.Errorf("after the proclamation: the znode's data are %q", raw)
			}
			if _, err := m.Locks.Release(patient(t), lock.Release{Name: "values", Session: r.Session, Token: h.Token}); err != nil {
				t.Fatalf("resign: %v", err)
			}
		})
	}
}

func TestOnlyTheLeaderProclaims(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	a, b := session(t, m), session(t, m)
	first := lead(t, m, candidate("n", a, "a", 0))
	second := enqueue(t, m, candidate("n", b, "b", 0))
	proclaim := func(s lease.ID, token lock.Token) error {
		_, err := m.Elections.Proclaim(patient(t), election.Proclamation{Name: "n", Session: s, Token: token, Value: "x"})
		return err
	}
	for _, test := range []struct {
		name  string
		s     lease.ID
		token lock.Token
	}{
		{"a waiting candidate", b, second.Token},
		{"a waiting candidate without a token", b, 0},
		{"another session with the leader's token", b, first.Token},
		{"the leader with another candidate's token", a, second.Token},
		{"the leader with an unknown token", a, first.Token + 1_000_000},
	} {
		t.Run(test.name, func(t *testing.T) {
			if err := proclaim(test.s, test.token); !errors.Is(err, lock.ErrNotHeld) {
				t.Errorf("error = %v; want ErrNotHeld", err)
			}
		})
	}
	membertest.CheckInputError(t, proclaim(0, first.Token), "session")
	if err := proclaim(a, 0); err != nil {
		t.Errorf("the leader without a token: %v", err)
	}
	if _, err := m.Locks.Release(patient(t), lock.Release{Name: "n", Force: true, Reason: "test"}); err != nil {
		t.Fatal(err)
	}
	if err := proclaim(a, first.Token); !errors.Is(err, lock.ErrHoldLost) {
		t.Errorf("after a forced release: %v", err)
	}
	if got := candidates(t, m, "n"); len(got) != 1 || got[0].Value != "b" {
		t.Errorf("candidates = %+v; want b", got)
	}
}

func TestCampaignRejectsBadRequests(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := session(t, m)
	for _, test := range []struct {
		field  string
		change func(r *lock.Request)
	}{
		{"priority", func(r *lock.Request) { r.Candidacy.Priority = -1 }},
		{"priority", func(r *lock.Request) { r.Candidacy.Priority = election.MaxPriority + 1 }},
		{"compat", func(r *lock.Request) { r.Compat = "some" }},
		{"value", func(r *lock.Request) { r.Candidacy.Value = "\xff" }},
		{"mode", func(r *lock.Request) { r.Mode = lock.ModeRead }},
		{"lock_delay", func(r *lock.Request) { r.LockDelay = time.Hour }},
		{"lock_delay", func(r *lock.Request) { r.LockDelay, r.Compat = time.Second, lock.CompatLatch }},
		{"name", func(r *lock.Request) { r.Name = "/a" }},
	} {
		r := candidate("n", s, "v", 0)
		test.change(&r)
		_, err := m.Elections.Campaign(patient(t), r, 0)
		membertest.CheckInputError(t, err, test.field)
	}
	_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "n", Session: s, Compat: lock.CompatLatch}, 0)
	membertest.CheckInputError(t, err, "compat")
}
