package znode

import (
	"slices"
	"testing"
)

const someKey = 77

// numbered returns attempt n of the request someKey.
func numbered(n int32) Attempt { return Attempt{ID: uint64(n), Key: someKey, Number: n} }

func withUse(op Op, a Attempt) Op {
	op.Attempt = a
	return op
}

// enqueue returns the create of request i at the lock /l.
func enqueue(i int, a Attempt) Op {
	op := ephemeral("/l/_c_" + idOf(i) + "-lock-")
	op.Sequential, op.Parents, op.Protected, op.Attempt = true, true, idOf(i), a
	return op
}

func withdrawal(entry Result, a Attempt, timeUp bool) Op {
	return Op{Kind: OpWithdraw, Path: entry.Path, Czxid: entry.Stat.Czxid, Version: -1, Attempt: a, TimeUp: timeUp}
}

// A member chooses an operation from its tree, which can be old. So the leader checks each condition again.
func TestLeaderChecksTheConditionsOfAnOperation(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	w.open(2)
	holder, waiter := w.mustAs(1, enqueue(1, numbered(1))), w.mustAs(1, enqueue(2, numbered(1)))
	writes := enqueue(3, Attempt{})
	writes.Path = "/l/_c_" + idOf(3) + "-__WRIT__"
	writer := w.mustAs(1, writes)
	writes.Path, writes.Protected = "/l/_c_"+idOf(6)+"-__READ__", idOf(6)
	reader := w.mustAs(1, writes)
	permit := w.mustAs(1, permits(idOf(4), 1, 1))
	w.mustAs(1, ephemeral("/participant"), Op{Kind: OpFence, Path: "f", Czxid: 9})
	full, crowded := enqueue(5, Attempt{}), ephemeral("/second")
	full.Limit, crowded.Limit = 4, 1
	path, token, stale := holder.Path, holder.Stat.Czxid, holder.Stat.Czxid-1
	for _, tt := range []struct {
		name    string
		session SessionID
		op      Op
		want    Code
	}{
		{"a withdrawal needs the token", 1, Op{Kind: OpWithdraw, Path: path, Czxid: stale, Version: -1, Attempt: numbered(1)}, ErrNoNode},
		{"a withdrawal needs the session", 2, withdrawal(holder, numbered(1), false), ErrNotOwner},
		{"a withdrawal needs the version", 1, versioned(withdrawal(holder, numbered(1), false), 5), ErrBadVersion},
		{"a holder does not wait", 1, Op{Kind: OpCheckWaiting, Path: path, Czxid: token}, ErrNoNode},
		{"a reader behind a writer waits", 1, Op{Kind: OpCheckWaiting, Path: reader.Path, Czxid: reader.Stat.Czxid}, OK},
		{"a waiter is known by its token", 1, Op{Kind: OpCheckWaiting, Path: waiter.Path, Czxid: stale}, ErrNoNode},
		{"a write needs the token", 1, Op{Kind: OpSetData, Path: path, Czxid: stale, Version: -1}, ErrNoNode},
		{"a write of an own znode needs the session", 2, Op{Kind: OpSetData, Path: path, Own: true, Version: -1}, ErrNotOwner},
		{"a close for a hold needs the token", 1, Op{Kind: OpCloseSession, Path: path, Czxid: stale}, ErrNoNode},
		{"a waiter cannot downgrade", 1, Op{Kind: OpDowngrade, Path: writer.Path}, ErrNotHolder},
		{
			"a release of permits needs the token", 1,
			Op{Kind: OpReleasePermits, Path: "/s", Protected: idOf(4), Czxid: permit.Stat.Czxid - 1, Version: -1},
			ErrNoNode,
		},
		{"a fence that was raised since stays", 1, Op{Kind: OpDeleteFence, Path: "f", Czxid: 8}, ErrStaleToken},
		{"a full queue takes no waiter", 1, full, ErrAtLimit},
		{"a full barrier takes no participant", 1, crowded, ErrAtLimit},
		{"a full cluster opens no session", 0, Op{Kind: OpOpenSession, Session: Session{ID: 3}, Limit: 2}, ErrAtLimit},
	} {
		if code, _ := w.do(Request{Session: tt.session, Ops: []Op{tt.op}}); code != tt.want {
			t.Fatalf("%s: got %v; want %v", tt.name, code, tt.want)
		}
	}
}

func TestTimeOutLeavesThePlaceOfALaterAttempt(t *testing.T) {
	ticket := Attempt{ID: 99, Key: someKey, Number: 1, Ticket: true}
	for name, tt := range map[string]struct {
		other    Attempt
		repeated int // further copies of the attempt that times out
		want     Code
	}{
		"an earlier attempt leaves with it":       {numbered(1), 0, OK},
		"a later attempt stays":                   {numbered(3), 0, ErrInUse},
		"an enqueue stays":                        {ticket, 0, ErrInUse},
		"an enqueue that has become a mark stays": {ticket, MaxAttempts, ErrInUse},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			entry := w.mustAs(1, enqueue(1, tt.other))
			for i := range tt.repeated {
				w.mustAs(1, enqueue(1, Attempt{ID: uint64(10 + i), Key: someKey, Number: 2}))
			}
			w.mustAs(1, enqueue(1, numbered(2)))
			code, _ := w.do(Request{Session: 1, Ops: []Op{withdrawal(entry, numbered(2), true)}})
			if code != tt.want || w.exists(entry.Path) != (code != OK) {
				t.Errorf("got %v, and the znode exists: %v; want %v", code, w.exists(entry.Path), tt.want)
			}
		})
	}
}

func TestRepeatedRequestEndsWithItsZnode(t *testing.T) {
	second, reentrant := numbered(2), Attempt{ID: 2, Key: someKey, Number: 2, Reentrant: true}
	for name, tt := range map[string]struct {
		run   func(w testTree)
		ended bool
	}{
		"a release": {func(w testTree) { w.mustAs(1, remove(w.mustAs(1, enqueue(1, second)).Path)) }, true},
		"the release of a reentrant acquire": {func(w testTree) {
			w.mustAs(1, withUse(set(w.mustAs(1, enqueue(1, reentrant)).Path, ""), Attempt{Key: someKey, Reentrant: true}))
		}, true},
		"the deletion of a further permit": {func(w testTree) {
			w.mustAs(1, withUse(permits(idOf(1), 2, 2), second))
			w.must(remove("/s/leases/" + leaseName(idOf(1), 1)))
		}, true},
		"the release of permits that had to wait": {func(w testTree) {
			w.mustAs(1, permits(idOf(2), 1, 1))
			w.mustAs(1, withUse(permits(idOf(1), 1, 1), second))
			w.mustAs(1, releasePermits(idOf(2)))
			w.mustAs(1, releasePermits(idOf(1)))
		}, true},
		"a displacement": {func(w testTree) {
			w.must(openAs(2, ZooKeeper), create("/l"), create("/l/first"))
			w.mustAs(1, enqueue(1, second))
			w.mustAs(2, ephemeral("/l/x-lock-0000000000"))
		}, true},
		"a time-out":                 {func(w testTree) { w.mustAs(1, withdrawal(w.mustAs(1, enqueue(1, second)), second, true)) }, true},
		"not a caller that has gone": {func(w testTree) { w.mustAs(1, withdrawal(w.mustAs(1, enqueue(1, second)), second, false)) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestTree(t)
			w.open(1)
			tt.run(w)
			if s, _ := w.tree.Session(1); slices.Contains(s.Ended, someKey) != tt.ended {
				t.Errorf("the ended requests are %v; want that they include this one: %v", s.Ended, tt.ended)
			}
		})
	}
}

func TestLateAttemptOfAnEndedRequestIsRejected(t *testing.T) {
	w := newTestTree(t)
	w.open(1)
	shared := w.mustAs(1, enqueue(1, Attempt{ID: 9, Key: someKey + 1, Reentrant: true}))
	w.mustAs(1, Op{Kind: OpEndRequest, Path: "/l", Protected: idOf(2), Attempt: numbered(2)})
	for _, op := range []Op{enqueue(2, Attempt{}), enqueue(1, Attempt{}), set(shared.Path, "again"), permits(idOf(2), 1, 1)} {
		w.mustReject(ErrRequestEnded, Request{Session: 1, Ops: []Op{withUse(op, numbered(1))}})
	}

	// A try for several locks must not be refused while it has one of them.
	other := acquire("/other", idOf(3))[1]
	w.mustAs(1, withUse(other, Attempt{ID: 1}))
	try := Op{Kind: OpCheckFree, Path: "/l", Protected: idOf(3)}
	w.mustReject(ErrRequestEnded, Request{Session: 1, Ops: []Op{try, withUse(other, Attempt{ID: 2})}})
}
