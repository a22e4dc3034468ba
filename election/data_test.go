package election_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// lookalike has every field that a member writes into a candidate's znode.
const lookalike = `{"owner":"o","reason":"r","door":"rest","entries":["0123456789abcdef","fedcba9876543210"],"value":"v","priority":7}`

func TestClientsTextIsNotReadAsState(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := membertest.OpenSession(t, m)
	for i, text := range []string{lookalike, " " + lookalike, "[" + lookalike + "]", `"entries":["a","b"]`, `{"door":""}`} {
		plain := candidate(fmt.Sprint("plain", i), s, text, 0)
		described := candidate(fmt.Sprint("described", i), s, text, 0)
		described.Owner, described.Reason, described.Metadata = text+"x", text, map[string]string{"entries": text, "priority": "7", text: text}
		for _, r := range []lock.Request{plain, described} {
			for _, byToken := range []bool{true, false} {
				r.RequestID = fmt.Sprint(r.Name, byToken)
				term := lead(t, m, r)
				if c := candidates(t, m, r.Name)[0]; c.Value != text || c.Priority != 0 || c.Owner != r.Owner || term.Count != 1 {
					t.Errorf("%s: the leader is %+v with the count %d", text, c, term.Count)
				}
				resign := lock.Release{Name: r.Name, Session: s, RequestID: r.RequestID}
				if byToken {
					resign.RequestID, resign.Token = "", term.Token
				}
				if _, err := m.Locks.Release(patient(t), resign); err != nil || len(candidates(t, m, r.Name)) > 0 {
					t.Fatalf("%s: resign: %v, and the candidates are %+v", text, err, candidates(t, m, r.Name))
				}
			}
		}
	}
}

func TestZooKeeperDataIsNotReadAsState(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	leader := membertest.OpenSession(t, m)
	term := lead(t, m, candidate("e", leader, "a", 0))
	opened, err := m.Sessions.Open(patient(t), lease.Options{TTL: time.Minute, Protocol: "zookeeper"})
	if err != nil {
		t.Fatal(err)
	}
	zk := opened.Session.ID
	membertest.SubmitAsZooKeeper(t, m, zk, znode.Op{
		Kind: znode.OpCreate, Path: "/e/_c_00000000-0000-4000-8000-000000000000-lock-", Data: []byte(lookalike),
		ACL: znode.OpenACL, Node: znode.Ephemeral, Sequential: true,
	})
	if c := candidates(t, m, "e")[1]; c.Value != lookalike || c.Priority != 0 || c.Reason != "" {
		t.Errorf("the ZooKeeper client's candidate is %+v", c)
	}
	if requests := m.Elections.HandOverRequests(leader, 10); len(requests) > 0 {
		t.Errorf("the leader is asked to hand over: %+v", requests)
	}
	if _, err := m.Locks.Release(patient(t), lock.Release{Name: "e", Session: leader, Token: term.Token}); err != nil {
		t.Fatal(err)
	}
	if h, err := m.Locks.KeepAlive(patient(t), "e", zk, 0, 0); err != nil || h.Count != 1 {
		t.Errorf("keepalive = %+v, %v; want the count 1", h, err)
	}
	const value = `{"value":"w"}`
	_, err = m.Elections.Proclaim(patient(t), election.Proclamation{Name: "e", Session: zk, Value: value})
	if err != nil || candidates(t, m, "e")[0].Value != value {
		t.Errorf("proclaim: %v, and the leader is %+v", err, candidates(t, m, "e")[0])
	}
}

func TestProclaimDoesNotChangeAReentrantHold(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := membertest.OpenSession(t, m)
	for range 2 {
		if _, err := m.Locks.Acquire(patient(t), lock.Request{Name: "l", Session: s, Reentrant: true}, 0); err != nil {
			t.Fatal(err)
		}
	}
	_, err := m.Elections.Proclaim(patient(t), election.Proclamation{Name: "l", Session: s, Value: "v"})
	membertest.CheckInputError(t, err, "name")
	if r, err := m.Locks.Release(patient(t), lock.Release{Name: "l", Session: s}); err != nil || r.Count != 1 {
		t.Errorf("release = %+v, %v; want one acquire left", r, err)
	}
}
