package barrier_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestParticipantsEnterAndLeaveTogether(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	const name = "start"
	var entered []barrier.ParticipantState
	var results []chan enterResult
	for i, m := range members[:2] {
		waits, done := enter(t, m, barrier.Entry{Name: name, Count: 3, Owner: m.Name(), Session: session(t, m)}, forever)
		membertest.Receive(t, "the wait of Enter", waits)
		results = append(results, done)
		if d := doubleBarrier(t, members[2], name); d.Open || d.Total != i+1 || d.Count != 3 {
			t.Fatalf("with %d of 3 participants: %+v", i+1, d)
		}
	}
	last, err := members[2].Barriers.Enter(patient(t), barrier.Entry{Name: name, Count: 3, ID: "the-last"}, 0)
	if err != nil || !last.Open || !last.OneShot || last.ID != "the-last" || last.Participants != 3 || last.Deadline.IsZero() {
		t.Fatalf("the last participant: %+v, %v", last, err)
	}
	for _, c := range results {
		e := membertest.Receive(t, "the entry of the others", c)
		if e.err != nil || !e.state.Open || e.state.Count != 3 {
			t.Fatalf("another participant: %+v", e)
		}
		entered = append(entered, e.state)
	}
	entered = append(entered, last)
	if d := doubleBarrier(t, members[0], name); !d.Open || d.Total != 3 {
		t.Errorf("after all have entered: %+v", d)
	}

	// Leave returns only after the last participant has left.
	left := make(chan barrier.ParticipantState, 3)
	for i, p := range entered[:2] {
		waits := make(chan struct{})
		go func() {
			q, err := members[i].Barriers.Leave(patient(t), barrier.Exit{Name: name, ID: p.ID, Session: p.Session, OnWait: func() { close(waits) }}, forever)
			if err != nil {
				t.Error(err)
			}
			left <- q
		}()
		membertest.Receive(t, "the wait of Leave", waits)
	}
	select {
	case p := <-left:
		t.Fatalf("Leave returned before the last participant left: %+v", p)
	default:
	}
	q, err := members[2].Barriers.Leave(patient(t), barrier.Exit{Name: name, ID: last.ID, Session: last.Session}, forever)
	if err != nil || q.Participants != 0 || !q.OneShot {
		t.Fatalf("Leave of the last participant: %+v, %v", q, err)
	}
	for range 2 {
		if p := membertest.Receive(t, "Leave of the others", left); p.Participants != 0 {
			t.Errorf("Leave of another participant: %+v", p)
		}
	}
	if d := doubleBarrier(t, members[0], name); d.Open || d.Total != 0 {
		t.Errorf("after all have left: %+v", d)
	}
	if _, _, ok := members[2].Sessions.GetLocal(last.Session); ok {
		t.Error("the one-shot session is still open after its participant has left")
	}
	// The request can be repeated at another member.
	q, err = members[0].Barriers.Leave(patient(t), barrier.Exit{Name: name, ID: last.ID, Session: last.Session}, forever)
	if err != nil || !q.Repeated {
		t.Errorf("the repeated Leave: %+v, %v", q, err)
	}
}

func TestEnterWithdrawsWhenItsTimeRunsOut(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	id := session(t, m)
	for _, wait := range []time.Duration{0, 20 * time.Millisecond} {
		_, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 2, Session: id}, wait)
		e, ok := errors.AsType[*barrier.ClosedError](err)
		if !ok || e.Count != 2 || e.Participants != 1 || e.Name != "b" {
			t.Errorf("Enter with a wait of %v: %v", wait, err)
		}
		if d := doubleBarrier(t, m, "b"); d.Total != 0 || d.Open {
			t.Errorf("after a wait of %v: %+v; want no participants", wait, d)
		}
	}
	ctx, cancel := context.WithCancelCause(patient(t))
	waits, done := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := m.Barriers.Enter(ctx, barrier.Entry{Name: "b", Count: 2, OnWait: func() { close(waits) }}, forever)
		done <- err
	}()
	membertest.Receive(t, "the wait of Enter", waits)
	cause := errors.New("enough")
	cancel(cause)
	is(t, "Enter after its context has ended", membertest.Receive(t, "its result", done), cause)
	awaitParticipants(t, m, "b", 0)
	quorumtest.Eventually(t, "the end of the one-shot session", func() bool {
		n := 0
		m.Store.View(func(t *znode.Tree, _ int64) { n = t.NumSessions() })
		return n == 1
	})
}

func TestEnterIsRepeatableAtAnyMember(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	r := barrier.Entry{Name: "b", Count: 2, ID: "me", TTL: time.Minute}
	waits, first := enter(t, members[0], r, forever)
	membertest.Receive(t, "the wait of Enter", waits)
	waits, second := enter(t, members[1], r, forever)
	membertest.Receive(t, "the wait of the repeated Enter", waits)
	if d := doubleBarrier(t, members[2], "b"); d.Total != 1 {
		t.Fatalf("after a repeated Enter: %+v; want one participant", d)
	}
	if _, err := members[2].Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 2}, 0); err != nil {
		t.Fatal(err)
	}
	a, b := membertest.Receive(t, "the first Enter", first), membertest.Receive(t, "the repeated Enter", second)
	if a.err != nil || b.err != nil || a.state.Session != b.state.Session || a.state.Repeated || !b.state.Repeated {
		t.Errorf("the first Enter: %+v; the repeated one: %+v", a, b)
	}
	// When the first request is cancelled, it must not withdraw the participant of the repeated one.
	ctx, cancel := context.WithCancel(patient(t))
	r = barrier.Entry{Name: "c", Count: 2, ID: "me", Session: session(t, members[0])}
	waits = make(chan struct{})
	done := make(chan error, 1)
	go func() {
		r := r
		r.OnWait = func() { close(waits) }
		_, err := members[0].Barriers.Enter(ctx, r, forever)
		done <- err
	}()
	membertest.Receive(t, "the wait of Enter", waits)
	waits, second = enter(t, members[1], r, forever)
	membertest.Receive(t, "the wait of the repeated Enter", waits)
	cancel()
	is(t, "the cancelled Enter", membertest.Receive(t, "its result", done), context.Canceled)
	if _, err := members[2].Barriers.Enter(patient(t), barrier.Entry{Name: "c", Count: 2}, 0); err != nil {
		t.Fatal(err)
	}
	if b := membertest.Receive(t, "the repeated Enter", second); b.err != nil {
		t.Error(b.err)
	}
}

func TestDoubleBarrierRejectsBadRequests(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	id, other := session(t, m), session(t, m)
	ok := barrier.Entry{Name: "b", Count: 2, Session: id, ID: "one"}
	waits, done := enter(t, m, ok, forever)
	membertest.Receive(t, "the wait of Enter", waits)
	for name, tt := range map[string]struct {
		change func(*barrier.Entry)
		field  string
	}{
		"no count":                   {func(e *barrier.Entry) { e.Count = 0 }, "count"},
		"a negative count":           {func(e *barrier.Entry) { e.Count = -1 }, "count"},
		"a count above the limit":    {func(e *barrier.Entry) { e.Count = barrier.DefaultMaxParticipants + 1 }, "count"},
		"no name":                    {func(e *barrier.Entry) { e.Name = "" }, "name"},
		"the id ready":               {func(e *barrier.Entry) { e.ID = "ready" }, "id"},
		"an id with a slash":         {func(e *barrier.Entry) { e.ID = "a/b" }, "id"},
		"an id like a lock's waiter": {func(e *barrier.Entry) { e.ID = "x-lock-0000000001" }, "id"},
		"the id of another session":  {func(e *barrier.Entry) { e.Session = other }, "id"},
		"an owner that is not UTF-8": {func(e *barrier.Entry) { e.Owner = "\xff" }, "owner"},
		"an id that is too long":     {func(e *barrier.Entry) { e.ID = string(make([]byte, 200)) }, "id"},
		"a negative TTL":             {func(e *barrier.Entry) { e.Session, e.ID, e.TTL = 0, "", -1 }, "ttl"},
		"the id ..":                  {func(e *barrier.Entry) { e.ID = ".." }, "id"},
	} {
		t.Run(name, func(t *testing.T) {
			e := ok
			tt.change(&e)
			_, err := m.Barriers.Enter(patient(t), e, 0)
			membertest.CheckInputError(t, err, tt.field)
		})
	}
	_, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 3, Session: other}, 0)
	if e, ok := errors.AsType[*barrier.CountError](err); !ok || e.Others != 2 || e.Count != 3 {
		t.Errorf("Enter with another count: %v", err)
	}
	_, err = m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 2, Session: 99}, 0)
	is(t, "Enter with an unknown session", err, lease.ErrLost)
	_, err = m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 2, Session: other, Generation: 7}, 0)
	is(t, "Enter with a wrong generation", err, znode.ErrSessionMoved)
	_, err = m.Barriers.Leave(patient(t), barrier.Exit{Name: "b", ID: "one", Session: other}, 0)
	membertest.CheckInputError(t, err, "id")
	_, err = m.Barriers.Leave(patient(t), barrier.Exit{Name: "b", Session: other}, 0)
	membertest.CheckInputError(t, err, "id")
	_, err = m.Barriers.Leave(patient(t), barrier.Exit{Name: "b", ID: "one"}, 0)
	membertest.CheckInputError(t, err, "session")
	_, err = m.Barriers.Leave(patient(t), barrier.Exit{Name: "b", ID: "two", Session: 99}, 0)
	is(t, "Leave with an unknown session", err, lease.ErrLost)
	if p, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "b", Count: 2, Session: other}, 0); err != nil || !p.Open {
		t.Errorf("Enter after all bad requests: %+v, %v", p, err)
	}
	if e := membertest.Receive(t, "the first participant", done); e.err != nil {
		t.Error(e.err)
	}
}

// The leader reads a participant's count from the data that this package writes.
func TestLeaderKnowsTheCountsOfParticipants(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	waits, done := enter(t, m, barrier.Entry{Name: "b", Count: 3, Owner: "ann", Protocol: "rest"}, forever)
	membertest.Receive(t, "the wait of Enter", waits)
	id := session(t, m)
	join := func(name string, count int32) (opened bool) {
		results := asZooKeeperClient(t, m, id,
			znode.Op{Kind: znode.OpCreate, Path: "/b/" + name, ACL: znode.OpenACL, Node: znode.Ephemeral},
			znode.Op{Kind: znode.OpBarrierReady, Path: "/b/ready", Version: count, ACL: znode.OpenACL})
		return results[1].Path != ""
	}
	if join("second", 2) {
		t.Fatal("two participants have opened the barrier for 2, but one of them waits for 3")
	}
	if !join("third", 3) {
		t.Fatal("three participants have not opened the barrier for 3")
	}
	if e := membertest.Receive(t, "the entry", done); e.err != nil {
		t.Error(e.err)
	}
}

// The limit also applies to participants that enter after the barrier has opened.
func TestNumberOfParticipantsIsLimited(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Barrier.MaxParticipants = 2 })
	entry := func(id string) barrier.Entry {
		return barrier.Entry{Name: "full", Count: 2, Session: session(t, m), ID: id}
	}
	waits, done := enter(t, m, entry("one"), forever)
	membertest.Receive(t, "the wait of Enter", waits)
	if _, err := m.Barriers.Enter(patient(t), entry("two"), forever); err != nil {
		t.Fatal(err)
	}
	if e := membertest.Receive(t, "the entry of the first participant", done); e.err != nil {
		t.Fatal(e.err)
	}
	_, err := m.Barriers.Enter(patient(t), entry("three"), 0)
	is(t, "a third participant", err, barrier.ErrTooManyParticipants)
}

func TestParticipantLeavesWhenItsSessionEnds(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	dying, living := session(t, m), session(t, m)

	// The session ends while its participant waits to enter. Enter returns an error, and the participant
	// does not count.
	waits, done := enter(t, m, barrier.Entry{Name: "b", Count: 2, Session: dying}, forever)
	membertest.Receive(t, "the wait of Enter", waits)
	if _, err := m.Sessions.Close(ctx, dying, znode.Owner{}); err != nil {
		t.Fatal(err)
	}
	is(t, "Enter after its session has ended", membertest.Receive(t, "its result", done).err, lease.ErrLost)
	_, err := m.Barriers.Enter(ctx, barrier.Entry{Name: "b", Count: 2, Session: living}, 0)
	is(t, "Enter of a participant that is now alone", err, barrier.ErrClosed)

	// The session ends after its participant has entered. The other participant does not wait for it.
	dying = session(t, m)
	_, first := enter(t, m, barrier.Entry{Name: "b", Count: 2, Session: dying}, forever)
	awaitParticipants(t, m, "b", 1)
	p, err := m.Barriers.Enter(ctx, barrier.Entry{Name: "b", Count: 2, Session: living}, 0)
	if err != nil {
		t.Fatal(err)
	}
	if e := membertest.Receive(t, "the first participant", first); e.err != nil {
		t.Fatal(e.err)
	}
	waits = make(chan struct{})
	left := make(chan error, 1)
	go func() {
		_, err := m.Barriers.Leave(ctx, barrier.Exit{Name: "b", ID: p.ID, Session: living, OnWait: func() { close(waits) }}, forever)
		left <- err
	}()
	membertest.Receive(t, "the wait of Leave", waits)
	if _, err := m.Sessions.Close(ctx, dying, znode.Owner{}); err != nil {
		t.Fatal(err)
	}
	if err := membertest.Receive(t, "Leave of the other participant", left); err != nil {
		t.Fatal(err)
	}
	if d := doubleBarrier(t, m, "b"); d.Open || d.Total != 0 {
		t.Errorf("after all have left: %+v", d)
	}

	// All sessions end after their participants have entered. The next round must find a closed barrier.
	dying = session(t, m)
	if _, err := m.Barriers.Enter(ctx, barrier.Entry{Name: "b", Count: 1, Session: dying}, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Sessions.Close(ctx, dying, znode.Owner{}); err != nil {
		t.Fatal(err)
	}
	if d := doubleBarrier(t, m, "b"); !d.Open || d.Total != 0 {
		t.Errorf("after all sessions have ended: %+v", d)
	}
	_, err = m.Barriers.Enter(ctx, barrier.Entry{Name: "b", Count: 2, Session: living}, 0)
	is(t, "the first participant of the next round", err, barrier.ErrClosed)
}

// The test makes the same znodes as Curator and kazoo do.
func TestDoubleBarrierWithZooKeeperClients(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx := patient(t)
	zkSession, ours := session(t, m), session(t, m)
	child := func(name string) znode.Op {
		return znode.Op{Kind: znode.OpCreate, Path: "/d/" + name, Data: []byte("10.0.0.7"), ACL: znode.OpenACL, Node: znode.Ephemeral, Parents: true}
	}
	ready := znode.Op{Kind: znode.OpCreate, Path: "/d/ready", ACL: znode.OpenACL}
	remove := func(name string) znode.Op { return znode.Op{Kind: znode.OpDelete, Path: "/d/" + name, Version: -1} }

	// A ZooKeeper client is the last to enter. It deletes "ready" when it leaves, as kazoo does.
	waits, done := enter(t, m, barrier.Entry{Name: "d", Count: 2, ID: "ours", Session: ours}, forever)
	membertest.Receive(t, "the wait of Enter", waits)
	asZooKeeperClient(t, m, zkSession, child("theirs"))
	asZooKeeperClient(t, m, zkSession, ready, remove("ready"))
	if e := membertest.Receive(t, "our Enter", done); e.err != nil {
		t.Fatal(e.err)
	}
	left := make(chan error, 1)
	waits = make(chan struct{})
	go func() {
		_, err := m.Barriers.Leave(ctx, barrier.Exit{Name: "d", ID: "ours", Session: ours, OnWait: func() { close(waits) }}, forever)
		left <- err
	}()
	membertest.Receive(t, "the wait of Leave", waits)
	// Our participant has the lowest name, so it stays until it is the last one.
	if d := doubleBarrier(t, m, "d"); d.Total != 2 {
		t.Errorf("while our Leave waits: %+v; want 2 participants", d)
	}
	asZooKeeperClient(t, m, zkSession, remove("theirs"))
	if err := membertest.Receive(t, "our Leave", left); err != nil {
		t.Error(err)
	}

	// Our participant is the last to enter.
	asZooKeeperClient(t, m, zkSession, child("a"))
	if p, err := m.Barriers.Enter(ctx, barrier.Entry{Name: "d", Count: 2, ID: "b", Session: ours}, 0); err != nil || p.Participants != 2 {
		t.Fatalf("our Enter: %+v, %v", p, err)
	}
	if d := doubleBarrier(t, m, "d"); !d.Open || d.Participants[0].Owner != "10.0.0.7" || d.Participants[0].Protocol != "zookeeper" {
		t.Errorf("after our Enter: %+v", d)
	}
	// Our participant does not have the lowest name, so it leaves at once.
	p, err := m.Barriers.Leave(ctx, barrier.Exit{Name: "d", ID: "b", Session: ours}, 10*time.Millisecond)
	if err != nil || p.Participants != 1 {
		t.Errorf("our Leave: %+v, %v", p, err)
	}
}

// A kazoo client opens the barrier and deletes "ready" just before the time of our Enter runs out.
func TestEnterFindsThatTheBarrierWasOpened(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	zkSession, ours := session(t, m), session(t, m)
	for i := range 10 { // Enter can notice either event first
		name := fmt.Sprint("d", i)
		ready := "/" + name + "/ready"
		_, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: name, Count: 2, Session: ours, OnWait: func() {
			asZooKeeperClient(t, m, zkSession, znode.Op{Kind: znode.OpCreate, Path: ready, ACL: znode.OpenACL}, znode.Op{Kind: znode.OpDelete, Path: ready, Version: -1})
		}}, time.Nanosecond)
		if err != nil {
			t.Errorf("Enter: %v", err)
		}
	}
}

func TestOneShotSessionEndsWhenItsParticipantIsDeleted(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	waits, done := enter(t, m, barrier.Entry{Name: "b", Count: 2, TTL: time.Hour}, forever)
	membertest.Receive(t, "the wait of Enter", waits)
	p := doubleBarrier(t, m, "b").Participants[0]
	asZooKeeperClient(t, m, session(t, m), znode.Op{Kind: znode.OpDelete, Path: "/b/" + p.ID, Version: -1})
	is(t, "Enter after its participant was deleted", membertest.Receive(t, "its result", done).err, barrier.ErrClosed)
	quorumtest.Eventually(t, "the end of the one-shot session", func() bool {
		_, _, ok := m.Sessions.GetLocal(p.Session)
		return !ok
	})
}

// TestParticipantLeavesABarrierWhoseACLForbidsDeletes lets the time of a participant run out below a znode of a
// ZooKeeper client.
func TestParticipantLeavesABarrierWhoseACLForbidsDeletes(t *testing.T) {
	t.Parallel()
	m := membertest.Start(t, 1)[0]
	membertest.SubmitAsZooKeeper(t, m, 0, znode.Op{
		Kind: znode.OpCreate, Path: "/protected",
		ACL: []znode.ACL{{Perms: znode.PermRead | znode.PermCreate, Scheme: "world", ID: "anyone"}},
	})
	_, err := m.Barriers.Enter(patient(t), barrier.Entry{Name: "protected", Session: session(t, m), Count: 2}, time.Millisecond)
	is(t, "Enter", err, barrier.ErrClosed)
	awaitParticipants(t, m, "protected", 0)
}
