package election_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A candidateState is a candidate in the model.
type candidateState struct {
	Token    lock.Token
	Session  lease.ID
	Value    string
	Priority int64
	compat   lock.Compat
	ticket   string
}

// TestElectionsMatchModel makes random campaigns, resignations, hand-overs and proclamations, and closes random sessions,
// at three members. After each step it compares the candidates and the requests to hand over with a list in
// memory.
func TestElectionsMatchModel(t *testing.T) {
	members := membertest.Start(t, 3)
	runs := 0
	rapid.Check(t, func(r *rapid.T) {
		runs++
		m := &model{t: t, r: r, members: members, name: fmt.Sprintf("model/%d", runs)}
		for range 3 {
			m.sessions = append(m.sessions, session(t, members[0]))
		}
		for range rapid.IntRange(1, 25).Draw(r, "steps") {
			m.step()
			m.compare()
		}
	})
}

type model struct {
	t        *testing.T
	r        *rapid.T
	members  []*membertest.Member
	name     string
	sessions []lease.ID
	queue    []candidateState // the leader first
	last     lock.Token       // of the latest term
	counter  int
}

func (m *model) member() *membertest.Member {
	return rapid.SampledFrom(m.members).Draw(m.r, "member")
}

// drawPosition draws a position in the queue; ok is false if the queue is empty.
func (m *model) drawPosition(label string) (i int, ok bool) {
	if len(m.queue) == 0 {
		return 0, false
	}
	return rapid.IntRange(0, len(m.queue)-1).Draw(m.r, label), true
}

func (m *model) step() {
	at := m.member()
	switch rapid.IntRange(0, 9).Draw(m.r, "step") {
	case 0, 1, 2:
		m.campaign(at)
	case 3, 4, 5:
		m.handOver(at)
	case 6:
		m.proclaim(at)
	case 7, 8:
		if i, ok := m.drawPosition("resigning"); ok {
			p := m.queue[i]
			if _, err := at.Locks.Leave(patient(m.t), p.ticket); err != nil {
				m.r.Fatalf("resign with the ticket of %+v: %v", p, err)
			}
			m.queue = slices.Delete(m.queue, i, i+1)
		}
	default:
		i := rapid.IntRange(0, len(m.sessions)-1).Draw(m.r, "closed session")
		if _, err := at.Sessions.Close(patient(m.t), m.sessions[i], znode.Owner{}); err != nil {
			m.r.Fatalf("close a session: %v", err)
		}
		m.queue = slices.DeleteFunc(m.queue, func(p candidateState) bool { return p.Session == m.sessions[i] })
		m.sessions[i] = session(m.t, at)
	}
}

func (m *model) campaign(at *membertest.Member) {
	m.counter++
	r := candidate(m.name, rapid.SampledFrom(m.sessions).Draw(m.r, "session"), fmt.Sprintf("v%d", m.counter), rapid.Int64Range(0, 2).Draw(m.r, "priority"))
	r.Compat = rapid.SampledFrom([]lock.Compat{lock.CompatCurator, lock.CompatCurator, lock.CompatAll, lock.CompatLatch}).Draw(m.r, "compat")
	h, err := at.Elections.Enqueue(patient(m.t), r)
	if err != nil || (h.State == lock.Held) != (len(m.queue) == 0) || h.Position != len(m.queue) {
		m.r.Fatalf("campaign with %d candidates ahead = %+v, %v", len(m.queue), h, err)
	}
	m.queue = append(m.queue, candidateState{h.Token, r.Session, r.Candidacy.Value, r.Candidacy.Priority, r.Compat, h.Ticket})
}

func (m *model) handOver(at *membertest.Member) {
	i, ok := m.drawPosition("from")
	if !ok {
		return
	}
	j, _ := m.drawPosition("to")
	if i != 0 && rapid.IntRange(0, 3).Draw(m.r, "from the leader") != 0 { // only the leader may hand over, so most steps choose it
		i = 0
	}
	from, to := m.queue[i], m.queue[j]
	done, err := at.Elections.HandOver(patient(m.t), election.HandOver{Name: m.name, Session: from.Session, Token: from.Token, Candidate: to.Token})
	switch {
	case i != 0:
		if !errors.Is(err, lock.ErrNotHeld) {
			if _, input := errors.AsType[*lease.InputError](err); !input || i != j {
				m.r.Fatalf("a hand-over by the candidate at position %d = %v", i, err)
			}
		}
	case j == 0:
		membertest.CheckInputError(m.t, err, "candidate")
	default:
		if err != nil || done.Token <= from.Token || done.Token <= to.Token {
			m.r.Fatalf("a hand-over to the candidate at position %d = %+v, %v", j, done, err)
		}
		to.Token = done.Token
		m.queue = append([]candidateState{to}, slices.Delete(m.queue, j, j+1)[1:]...)
		m.readTokens(at)
	}
}

// readTokens updates the model with the waiting candidates' new tokens. A hand-over gives them greater
// ones, which still grow with the position.
func (m *model) readTokens(at *membertest.Member) {
	got := candidates(m.t, at, m.name)
	if len(got) != len(m.queue) {
		m.r.Fatalf("%d candidates; want %d", len(got), len(m.queue))
	}
	for i := 1; i < len(got); i++ {
		if got[i].Token <= got[i-1].Token || got[i].Token <= m.queue[i].Token {
			m.r.Fatalf("position %d has token %d, the position before it %d; the old token was %d", i, got[i].Token, got[i-1].Token, m.queue[i].Token)
		}
		m.queue[i].Token = got[i].Token
	}
}

func (m *model) proclaim(at *membertest.Member) {
	i, ok := m.drawPosition("proclaiming")
	if !ok {
		return
	}
	m.counter++
	value := fmt.Sprintf("p%d", m.counter)
	_, err := at.Elections.Proclaim(patient(m.t), election.Proclamation{Name: m.name, Session: m.queue[i].Session, Token: m.queue[i].Token, Value: value})
	switch {
	case i == 0 && err == nil:
		m.queue[0].Value = value
	case i == 0 || !errors.Is(err, lock.ErrNotHeld):
		m.r.Fatalf("a proclamation by the candidate at position %d = %v", i, err)
	}
}

func (m *model) compare() {
	at := m.member()
	var list []candidateState
	for _, c := range candidates(m.t, at, m.name) {
		list = append(list, candidateState{Token: c.Token, Session: c.Session, Value: c.Value, Priority: c.Priority})
	}
	same := cmp.Comparer(func(a, b candidateState) bool {
		return a.Token == b.Token && a.Session == b.Session && a.Value == b.Value && a.Priority == b.Priority
	})
	if diff := cmp.Diff(m.queue, list, same); diff != "" && len(list)+len(m.queue) > 0 {
		m.r.Fatalf("candidates in the model (-) and at %s (+):\n%s", at.Name(), diff)
	}
	if len(m.queue) == 0 {
		return
	}
	leader := m.queue[0]
	if leader.Token < m.last {
		m.r.Fatalf("the term with token %d follows the one with token %d; want a greater token", leader.Token, m.last)
	}
	m.last = leader.Token
	var want lock.Token
	best := leader.Priority
	for _, p := range m.queue[1:] {
		if p.Priority > best {
			best, want = p.Priority, p.Token
		}
	}
	var got lock.Token
	for _, r := range at.Elections.HandOverRequests(leader.Session, 100) {
		if r.Token == leader.Token {
			got = r.Candidate.Token
		}
	}
	if got != want {
		m.r.Fatalf("%s asks the leader to hand over to %d; want %d in %+v", at.Name(), got, want, m.queue)
	}
}
