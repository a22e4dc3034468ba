package znode

import (
	"slices"
	"strings"
	"testing"
)

func zooKeeperClient(account string) []Credential {
	return append(as(account), Credential{"ip", "192.0.2.1"})
}

// newLockTree returns a tree with the lock /a. Session 1 belongs to a REST client, and 2 and 3 to ZooKeeper clients.
func newLockTree(t *testing.T) testTree {
	w := newAccountTree(t)
	w.must(create("/a"), create("/a/used")) // the next number is 1
	for id, p := range map[SessionID]Protocol{1: REST, 2: ZooKeeper, 3: ZooKeeper} {
		w.must(Op{Kind: OpOpenSession, Session: Session{ID: id, Protocol: p}})
	}
	return w
}

// queueEntry returns the create of a child of /a. It is sequential unless the name ends with a number.
func queueEntry(name string) Op {
	op := ephemeral("/a/" + name)
	op.Sequential = strings.Trim(name[len(name)-1:], "0123456789") != ""
	return op
}

func TestChosenNumberNeedsAnOperator(t *testing.T) {
	for _, tt := range []struct {
		name      string
		session   SessionID // of the entries in queue
		queue     []string
		entry     string
		user      Code // the result for a user
		displaced int  // entries that an operator's create deletes
	}{
		{"the next number", 1, []string{"h-lock-"}, "x-lock-", OK, 0},
		{"any number for a free lock", 1, nil, "x-lock-0000000000", OK, 0},
		{"a name that is no entry", 1, []string{"h-lock-"}, "x-0000000000", OK, 0},
		{"a lower number", 1, []string{"h-lock-", "w-lock-"}, "x-lock-0000000000", ErrNoAuth, 1},
		{"a negative number", 1, []string{"h-lock-"}, "x-lock--", ErrNoAuth, 1},
		{"the holder's number and an earlier name", 1, []string{"h-lock-"}, "a-lock-0000000001", ErrNoAuth, 1},
		{"ahead of a waiter", 1, []string{"h-lock-", "w-lock-"}, "a-lock-0000000002", ErrNoAuth, 0},
		{"a writer ahead of readers", 1, []string{"r__READ__", "s__READ__", "w-lock-"}, "x-lock-0000000000", ErrNoAuth, 2},
		{"a writer between readers", 1, []string{"r__READ__", "s__READ__"}, "x-lock-0000000002", ErrNoAuth, 1},
		{"a reader ahead of readers", 1, []string{"r__READ__"}, "x__READ__0000000000", ErrNoAuth, 0},
		{"ahead of a ZooKeeper client", 3, []string{"h-lock-"}, "x-lock-0000000000", ErrNoAuth, 0},
		{"Curator's writer takes the read lock", 2, []string{"h__WRIT__"}, "x__READ__0000000001", OK, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newLockTree(t)
			var paths []string
			for _, name := range tt.queue {
				paths = append(paths, w.mustAs(tt.session, queueEntry(name)).Path)
			}
			code, _ := w.do(Request{Session: 2, Auth: zooKeeperClient("user"), Ops: []Op{queueEntry(tt.entry)}})
			if code != tt.user {
				t.Fatalf("as a user: %v; want %v", code, tt.user)
			}
			if code != OK {
				if code, _ := w.do(Request{Session: 2, Auth: zooKeeperClient("operator"), Ops: []Op{queueEntry(tt.entry)}}); code != OK {
					t.Fatalf("as an operator: %v", code)
				}
			}
			if gone := slices.DeleteFunc(paths, w.exists); len(gone) != tt.displaced {
				t.Errorf("deleted %v; want %d entries", gone, tt.displaced)
			}
		})
	}
}

func TestUserCannotChangeAnotherHold(t *testing.T) {
	w := newLockTree(t)
	op := queueEntry("_c_" + someID + "-lock-")
	op.KazooAlias, op.Protected, op.LockDelay = true, someID, 60_000
	holder := w.mustAs(1, op).Path
	w.mustReject(ErrNoAuth, Request{Session: 2, Auth: zooKeeperClient("user"), Ops: []Op{set(holder, "{}")}})
	w.batch.Expire(1, w.tree.Zxid()+1, 0)
	w.commit(t)
	alias := "/a/k" + strings.ReplaceAll(someID, "-", "") + "__lock__0000000002"
	w.mustReject(ErrNoAuth, Request{Session: 2, Auth: zooKeeperClient("user"), Ops: []Op{remove(alias)}}) // it would end the lock-delay
}

// The leader checks this again, because a member's accounts can be outdated, or its version old.
func TestOperatorNeedsTheNameToReleaseInAnotherSession(t *testing.T) {
	w := newAccountTree(t)
	w.must(create("/x"), create("/x/y"))
	w.do(Request{Auth: as("deep"), Ops: []Op{{Kind: OpOpenSession, Session: Session{ID: 1, Protocol: REST}}, ephemeral("/x/y/held")}})
	release := remove("/x/y/held")
	release.Own = true
	w.mustReject(ErrNoAuth, Request{Session: 1, Auth: as("operator"), Ops: []Op{release}})
}
