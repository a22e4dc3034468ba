package znode

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestSessionChecks(t *testing.T) {
	owner := func(member uint64, generation int64) Owner { return Owner{member, generation} }
	open := func(id SessionID) Op { return Op{Kind: OpOpenSession, Session: Session{ID: id}} }
	end := func(id SessionID) Op { return Op{Kind: OpCloseSession, Session: Session{ID: id}} }
	move := func(id SessionID) Op { return Op{Kind: OpAttachSession, Session: Session{ID: id, Owner: owner(9, 9)}} }
	tests := []struct {
		name string
		req  Request
		full bool
		want Code
	}{
		{name: "owner", req: Request{Session: 1, Owner: owner(1, 1), Ops: []Op{create("/x")}}, want: OK},
		{name: "no owner", req: Request{Session: 1, Ops: []Op{create("/x")}}, want: OK},
		{name: "6 earlier generation", req: Request{Session: 1, Owner: owner(1, 0), Ops: []Op{create("/x")}}, want: ErrSessionMoved},
		{name: "another member", req: Request{Session: 1, Owner: owner(2, 1), Ops: []Op{check("/", -1)}}, want: ErrSessionMoved},
		{name: "another member, no operations", req: Request{Session: 1, Owner: owner(2, 1)}, want: ErrSessionMoved},
		{name: "100 unknown session", req: Request{Session: 8, Ops: []Op{create("/x")}}, want: ErrSessionExpired},
		{name: "unknown session, no operations", req: Request{Session: 8}, want: ErrSessionExpired},
		{name: "open", req: Request{Ops: []Op{open(5)}}, want: OK},
		{name: "open as the request's session", req: Request{Session: 5, Owner: owner(4, 4), Ops: []Op{open(5)}}, want: OK},
		{name: "open in another session", req: Request{Session: 1, Ops: []Op{open(5)}}, want: ErrBadArguments},
		{name: "open two", req: Request{Ops: []Op{open(5), open(6)}}, want: ErrBadArguments},
		{name: "open without an id", req: Request{Ops: []Op{open(0)}}, want: ErrBadArguments},
		{name: "open with a negative id", req: Request{Ops: []Op{open(-5)}}, want: ErrBadArguments},
		{name: "open with a negative TTL", req: Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: 5, TTL: -1}}}}, want: ErrBadArguments},
		{name: "move to a negative TTL", req: Request{Ops: []Op{{Kind: OpAttachSession, Session: Session{ID: 1, TTL: -1, Owner: owner(9, 9)}}}}, want: ErrBadArguments},
		{name: "open an open session", req: Request{Ops: []Op{open(1)}}, want: ErrSessionExists},
		{name: "open when full", req: Request{Ops: []Op{open(5)}}, full: true, want: ErrFull},
		{name: "use before open", req: Request{Session: 5, Ops: []Op{ephemeral("/x"), open(5)}}, want: ErrSessionExpired},
		{name: "move", req: Request{Ops: []Op{move(1)}}, want: OK},
		{name: "move when full", req: Request{Ops: []Op{move(1)}}, full: true, want: OK},
		{name: "move an unknown session", req: Request{Ops: []Op{move(8)}}, want: ErrSessionExpired},
		{name: "move over an earlier connection", req: Request{Session: 1, Owner: owner(1, 0), Ops: []Op{move(1)}}, want: ErrSessionMoved},
		{name: "use after a move away", req: Request{Session: 1, Owner: owner(1, 1), Ops: []Op{move(1), create("/x")}}, want: ErrSessionMoved},
		{name: "close by id", req: Request{Ops: []Op{end(1)}}, want: OK},
		{name: "close the request's session", req: Request{Session: 1, Ops: []Op{end(0)}}, want: OK},
		{name: "close without a session", req: Request{Ops: []Op{end(0)}}, want: ErrBadArguments},
		{name: "close an unknown session", req: Request{Ops: []Op{end(8)}}, want: ErrSessionExpired},
		{name: "close over an earlier connection", req: Request{Session: 1, Owner: owner(1, 0), Ops: []Op{end(0)}}, want: ErrSessionMoved},
		{name: "close beside other operations", req: Request{Session: 1, Ops: []Op{create("/x"), end(0)}}, want: ErrBadArguments},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			w.batch.Full = test.full
			if code, _ := w.do(test.req); code != test.want {
				t.Errorf("%+v = %v; want %v", test.req, code, test.want)
			}
		})
	}
}

func TestSessionOpensMovesAndExpires(t *testing.T) {
	w := newTestTree(t)
	labels := map[string]string{"host": "a"}
	opened := w.must(Op{Kind: OpOpenSession, Session: Session{ID: 4, TTL: time.Second, Labels: labels, Opened: 1, Czxid: 1}}).Session
	want := Session{ID: 4, TTL: time.Second, Labels: labels, Opened: w.now, Czxid: w.zxid}
	if diff := cmp.Diff(want, opened); diff != "" {
		t.Errorf("opened (-want +got):\n%s", diff)
	}
	want.Owner = Owner{2, 3}
	moved := w.must(Op{Kind: OpAttachSession, Session: Session{ID: 4, Owner: Owner{2, 3}}}).Session
	if diff := cmp.Diff(want, moved); diff != "" {
		t.Errorf("moved (-want +got):\n%s", diff)
	}
	late := &Request{Session: 4, Ops: []Op{{Kind: OpAttachSession, Session: Session{ID: 4, Owner: Owner{1, 3}, TTL: time.Hour}}}}
	if code, _ := w.do(*late); code != ErrSessionMoved {
		t.Errorf("a late move = %v; want %v", code, ErrSessionMoved)
	}
	want.TTL, want.Owner = time.Minute, Owner{2, 4}
	moved = w.must(Op{Kind: OpAttachSession, Session: Session{ID: 4, Owner: Owner{2, 4}, TTL: time.Minute}}).Session
	if diff := cmp.Diff(want, moved); diff != "" {
		t.Errorf("14 moved with a TTL (-want +got):\n%s", diff)
	}
	if s, ok := w.batch.Session(4); !ok || s.TTL != time.Minute {
		t.Errorf("batch's session = %+v, %v", s, ok)
	}
	if !w.batch.Expire(4, w.zxid+1, w.now) || w.batch.Expire(4, w.zxid+2, w.now) {
		t.Error("Expire did not close the session exactly once")
	}
	if _, ok := w.batch.Session(4); ok {
		t.Error("the batch still has the session that it closed")
	}
	if c := w.batch.Changes()[0]; !c.Expired || c.Session != 4 || c.Request != (RequestID{}) || !c.Last {
		t.Errorf("change of an expired session = %+v", c)
	}
	w.commit(t)
	if w.tree.NumSessions() != 0 || len(w.sessions) != 0 {
		t.Errorf("after the close: %d sessions, keys %v", w.tree.NumSessions(), w.sessions)
	}
}

func TestSessionRaisesItsTTL(t *testing.T) {
	const ttl = 15 * time.Second
	none, first, second := Owner{}, Owner{2, 3}, Owner{2, 4}
	for _, test := range []struct {
		name          string
		owner         Owner // of the session
		over, request Owner // the connection that the request came over, and the one that it names
		ttl           time.Duration
		want          Code
	}{
		{"a longer TTL", first, first, first, 2 * ttl, OK},
		{"a longer TTL without a connection", none, none, none, 2 * ttl, OK},
		{"the same TTL", first, first, first, ttl, ErrSessionMoved},
		{"a shorter TTL", first, first, first, ttl / 2, ErrSessionMoved},
		{"a shorter TTL without a connection", none, none, none, ttl / 2, ErrSessionMoved},
		{"no TTL", first, first, first, 0, ErrSessionMoved},
		{"over an earlier connection", second, first, first, 2 * ttl, ErrSessionMoved},
		{"for an earlier connection", second, second, first, 2 * ttl, ErrSessionMoved},
		{"another stream of the member has attached the session at the same time", first, none, first, 2 * ttl, ErrSessionMoved},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newTestTree(t)
			want := w.must(Op{Kind: OpOpenSession, Session: Session{ID: 4, TTL: ttl, Owner: test.owner, Labels: map[string]string{"host": "a"}}}).Session
			code, _ := w.do(Request{Session: 4, Owner: test.over, Ops: []Op{{
				Kind: OpAttachSession, Session: Session{ID: 4, Owner: test.request, TTL: test.ttl},
			}}})
			if code != test.want {
				t.Errorf("%v; want %v", code, test.want)
			}
			if code == OK {
				want.TTL = test.ttl
			}
			w.commit(t)
			if now, _ := w.tree.Session(4); !cmp.Equal(&want, now) {
				t.Errorf("the session is %+v; want %+v", now, want)
			}
		})
	}
}

func TestCloseDeletesEphemerals(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	w.must(create("/p"))
	w.mustAs(1, ephemeral("/p/old"), ephemeral("/p/gone"), ephemeral("/p/passed"))
	w.mustAs(2, ephemeral("/p/other"))
	// All of this is in one batch. The close must delete /p/new, but not /p/passed of the other
	// session.
	w.evaluate(&Request{Session: 1, Ops: []Op{ephemeral("/p/new"), remove("/p/gone"), remove("/p/passed")}})
	w.evaluate(&Request{Session: 2, Ops: []Op{ephemeral("/p/passed")}})
	from := len(w.batch.Changes())
	zxid := w.zxid + 1
	w.evaluate(&Request{Session: 1, Ops: []Op{{Kind: OpCloseSession}}})
	if code := w.evaluate(&Request{Session: 1, Ops: []Op{create("/late")}}); code != ErrSessionExpired {
		t.Errorf("100 create after the close = %v; want %v", code, ErrSessionExpired)
	}
	type entry struct {
		Kind ChangeKind
		Path string
		Aux  bool
		Zxid int64
	}
	var got []entry
	for _, c := range w.batch.Changes()[from:] {
		if c.Kind != Rejected {
			got = append(got, entry{c.Kind, c.Path, c.SideEffect, c.Zxid})
		}
	}
	want := []entry{{Deleted, "/p/old", true, zxid}, {Deleted, "/p/new", true, zxid}, {SessionClosed, "", false, zxid}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("99 changes of the close (-want +got):\n%s", diff)
	}
	w.commit(t)
	w.compare(t)
	n, _ := w.tree.Get("/p")
	if diff := cmp.Diff([]string{"other", "passed"}, n.ChildNames()); diff != "" {
		t.Errorf("remaining children (-want +got):\n%s", diff)
	}
	if got := slices.Collect(w.tree.Ephemerals(2)); !cmp.Equal(got, []string{"/p/other", "/p/passed"}) {
		t.Errorf("ephemerals of the other session = %v", got)
	}
}

func TestCloseDeletesTwentyThousandEphemerals(t *testing.T) {
	r := newReplica()
	r.evaluate(&Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: 1}}, create("/p")}})
	for i := range 20000 {
		r.evaluate(&Request{Session: 1, Ops: []Op{ephemeral(fmt.Sprintf("/p/%05d", i))}})
		if i == 10000 {
			r.commit(t)
		}
	}
	if code := r.evaluate(&Request{Session: 1, Ops: []Op{{Kind: OpCloseSession}}}); code != OK {
		t.Fatalf("104 close = %v", code)
	}
	r.commit(t)
	if r.tree.EphemeralCount() != 0 || r.tree.Len() != 5 {
		t.Errorf("104 after the close: %d ephemerals, %d znodes", r.tree.EphemeralCount(), r.tree.Len())
	}
}

// From the first batch on, nothing that the session requests succeeds. No batch deletes more than CloseLimit
// ephemerals.
func TestSessionWithManyEphemeralsClosesInSeveralBatches(t *testing.T) {
	const closeLimit, many = 4, 10
	for _, expires := range []bool{false, true} {
		t.Run(fmt.Sprintf("expires %v", expires), func(t *testing.T) {
			w := newTestTree(t)
			w.batch.CloseLimit = closeLimit
			w.open(1)
			w.open(2)
			for i := range many {
				w.must(create(fmt.Sprintf("/%d", i)))
				for id := range SessionID(2) {
					lock := ephemeral(fmt.Sprintf("/%d/_c_%08d-0000-4000-8000-000000000000-lock-", i, id))
					lock.Sequential, lock.LockDelay = true, 1000
					w.mustAs(1+id, lock)
				}
			}
			w.mustAs(1, ephemeral("/e"))
			next := func() (changes []Change) {
				t.Helper()
				if !w.batch.Expire(1, w.zxid+1, w.now) {
					t.Fatal("the session was deleted too early")
				}
				w.zxid++
				changes = append(changes, w.batch.Changes()...)
				w.commit(t)
				w.compare(t)
				return changes
			}
			if expires {
				next()
			} else {
				w.mustAs(1, Op{Kind: OpCloseSession})
			}
			if _, ok := w.tree.Session(1); ok || w.tree.NumEphemerals(1) != many+1 {
				t.Fatalf("after the first batch: session open: %v; %d ephemerals", ok, w.tree.NumEphemerals(1))
			}
			owner := Owner{Member: 1, Generation: 99}
			for _, op := range []Op{
				create("/late"), ephemeral("/late"), {Kind: OpCloseSession}, {Kind: OpAttachSession, Session: Session{ID: 1, Owner: owner}}, check("/", -1),
			} {
				w.mustReject(ErrSessionExpired, Request{Session: 1, Ops: []Op{op}})
			}
			w.mustReject(ErrSessionExists, Request{Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: 1}}}})

			batches, deleted := 0, 0
			for w.tree.NumSessions() == 2 {
				batches++
				inBatch := 0
				for _, c := range next() {
					if c.Kind == Deleted || c.Kind == DelayStarted {
						inBatch++
					}
					if c.Expired != expires {
						t.Errorf("change %d of %q: expired: %v", c.Kind, c.Path, c.Expired)
					}
					if delayed := expires && c.Path != "/e"; c.Kind != SessionClosed && (c.Kind == DelayStarted) != delayed {
						t.Errorf("%q: change %d; want a lock-delay: %v", c.Path, c.Kind, delayed)
					}
				}
				if deleted += inBatch; inBatch > closeLimit {
					t.Errorf("one batch deletes %d ephemerals; want at most %d", inBatch, closeLimit)
				}
			}
			if deleted != many+1 || batches != 3 {
				t.Errorf("%d ephemerals deleted in %d batches; want %d in 3", deleted, batches, many+1)
			}
			if w.batch.Expire(1, w.zxid+1, w.now) {
				t.Error("a deleted session has expired")
			}
		})
	}
}

// The second batch must not delete the ephemerals that the first one has deleted and the tree still shows.
func TestCloseContinuesBeforeTheTreeShowsThePreviousBatch(t *testing.T) {
	w := newTestTree(t)
	w.batch.CloseLimit = 2
	w.open(1)
	for i := range 5 {
		w.mustAs(1, ephemeral(fmt.Sprintf("/%d", i)))
	}
	w.mustAs(1, Op{Kind: OpCloseSession})
	first, second := w.batch, NewBatch(w.tree)
	second.CloseLimit = 2
	first.Expire(1, w.zxid+1, w.now)
	second.SetPrevious(first)
	second.Expire(1, w.zxid+2, w.now)
	var got []string
	for _, b := range []*Batch{first, second} {
		for _, c := range b.Changes() {
			got = append(got, c.Path)
		}
	}
	if fmt.Sprint(got) != "[/0 /1 /2 /3]" {
		t.Errorf("two batches delete %v; want 4 different ephemerals", got)
	}
}

func TestExpiredWaiterStartsNoLockDelay(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	w.mustAs(1, enqueue(1, Attempt{}))
	waits := enqueue(2, Attempt{})
	waits.LockDelay = 1000
	waiter := w.mustAs(2, waits)
	w.batch.Expire(2, w.zxid+1, w.now)
	w.commit(t)
	if w.exists(waiter.Path) {
		t.Error("the waiter stays in the queue")
	}
}

func TestClosingSessionIsNeitherAttachedNorGrantedPermits(t *testing.T) {
	w := newTestTree(t)
	w.batch.CloseLimit = 1
	w.open(1)
	w.open(2)
	w.mustAs(1, permits(idOf(1), 1, 1))
	waiter := w.mustAs(2, permits(idOf(2), 1, 1))
	w.mustAs(2, Op{Kind: OpCloseSession})
	attach := Op{Kind: OpAttachSession, Session: Session{ID: 2, Owner: Owner{Member: 1, Generation: 9}, TTL: 1}}
	w.mustReject(ErrSessionExpired, Request{Ops: []Op{attach}})
	w.mustAs(1, releasePermits(idOf(1)))
	if !w.exists(waiter.Path) {
		t.Error("the waiter has got a permit")
	}
}

func TestOneShotSessionClosesWithItsLastZnode(t *testing.T) {
	oneShot := Session{OneShot: true}
	for name, release := range map[string]func(hold Result) []Op{
		"a close that names the hold": func(hold Result) []Op {
			return []Op{{Kind: OpCloseSession, Path: hold.Path, Czxid: hold.Stat.Czxid}}
		},
		"a deletion": func(hold Result) []Op {
			return []Op{{Kind: OpDelete, Path: hold.Path, Version: -1, Session: oneShot}}
		},
		"a deletion, and then a close": func(hold Result) []Op {
			return []Op{remove(hold.Path), {Kind: OpCloseSession, Session: oneShot}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestTree(t)
			w.must(Op{Kind: OpOpenSession, Session: Session{ID: 1, OneShot: true}})
			w.open(2)
			// end reports whether the session is still open.
			end := func(id SessionID, hold Result) bool {
				for _, op := range release(hold) {
					w.mustAs(id, op)
				}
				if w.exists(hold.Path) {
					t.Errorf("%s still exists", hold.Path)
				}
				_, open := w.tree.Session(id)
				return open
			}
			first, last := w.mustAs(1, enqueue(1, Attempt{})), w.mustAs(1, permits(idOf(2), 2, 2))
			if !end(1, first) || !w.exists(last.Path) {
				t.Fatal("the release of the first hold has ended the second")
			}
			if end(1, last) {
				t.Error("the one-shot session outlives its last hold")
			}
			if !end(2, w.mustAs(2, enqueue(3, Attempt{}))) {
				t.Error("an ordinary session is closed with its last hold")
			}
		})
	}
}

func TestCloseForAHoldKeepsAHoldOfItsBatch(t *testing.T) {
	w := newTestTree(t)
	w.must(Op{Kind: OpOpenSession, Session: Session{ID: 1, OneShot: true}})
	hold := w.mustAs(1, enqueue(1, numbered(1)))
	w.evaluate(&Request{Session: 1, Ops: []Op{ephemeral("/other")}})
	release := Op{Kind: OpCloseSession, Path: hold.Path, Czxid: hold.Stat.Czxid, Attempt: Attempt{Key: someKey}}
	w.mustAs(1, release)
	if w.exists(hold.Path) || !w.exists("/other") {
		t.Errorf("the released hold exists: %t, the other one: %t", w.exists(hold.Path), w.exists("/other"))
	}
	w.mustReject(ErrNoNode, Request{Session: 1, Ops: []Op{release}})
	w.mustReject(ErrRequestEnded, Request{Session: 1, Ops: []Op{enqueue(1, numbered(2))}})
}
