package lock_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// TestCompatAllCreatesTwoZnodes checks that a lock with CompatAll is one contender with two znodes, which
// are created and deleted together.
func TestCompatAllCreatesTwoZnodes(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	znodes := func() (n int) {
		m.Store.View(func(tree *znode.Tree, _ int64) { n = tree.EphemeralCount() })
		return n
	}
	h := acquire(t, m, lock.Request{Name: "compat", Compat: lock.CompatAll}) // in a one-shot session
	if n := znodes(); n != 2 {
		t.Errorf("%d znodes; want 2", n)
	}
	s := session(t, m)
	r := lock.Request{Name: "compat", Session: s, Compat: lock.CompatAll, RequestID: "r"}
	w, err := m.Locks.Enqueue(patient(t), r)
	if err != nil || w.Position != 1 {
		t.Fatalf("enqueue: %+v, %v", w, err)
	}
	if again, err := m.Locks.Enqueue(patient(t), r); err != nil || again.Token != w.Token || !again.Repeated {
		t.Errorf("repeated enqueue: %+v, %v", again, err)
	}
	if q := queue(t, m, "compat"); q.Total != 2 || len(q.Contenders) != 2 || q.Contenders[1].Token != w.Token {
		t.Errorf("the queue is %+v", q)
	}
	if _, err := m.Locks.Release(patient(t), lock.Release{Name: "compat", Session: h.Session}); err != nil {
		t.Fatal(err)
	}
	if got, err := m.Locks.Await(patient(t), w.Ticket, forever); err != nil || got.State != lock.Held {
		t.Errorf("await: %+v, %v", got, err)
	}
	if _, err := m.Locks.Leave(patient(t), w.Ticket); err != nil {
		t.Fatal(err)
	}
	if n := znodes(); n != 0 {
		t.Errorf("%d znodes are left", n)
	}
}

// TestCompatAllForSeveralLocks checks that each request creates or deletes both znodes of all its locks,
// or none.
func TestCompatAllForSeveralLocks(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	names := []string{"several/a", "several/b", "several/c"}
	wantZnodes := func(what string, want int) {
		t.Helper()
		quorumtest.Eventually(t, what, func() bool {
			n := 0
			m.Store.View(func(tree *znode.Tree, _ int64) { n = tree.EphemeralCount() })
			return n == want
		})
	}
	s := session(t, m)
	r := lock.Request{Session: s, Compat: lock.CompatAll, RequestID: "r"}
	holds, err := m.Locks.AcquireAll(patient(t), names, r, 0)
	if err != nil || len(holds) != 3 {
		t.Fatalf("acquire all: %+v, %v", holds, err)
	}
	wantZnodes("two znodes for each lock", 6)
	for i, h := range holds {
		q := queue(t, m, names[i])
		if h.State != lock.Held || h.Token != holds[0].Token || q.Total != 1 || q.Contenders[0].Token != h.Token {
			t.Errorf("hold %+v in the queue %+v", h, q)
		}
	}
	if again, err := m.Locks.AcquireAll(patient(t), names, r, 0); err != nil || !again[2].Repeated || again[2].Token != holds[2].Token {
		t.Errorf("repeated acquire: %+v, %v", again, err)
	}
	wantZnodes("no new znodes after a repeated request", 6)

	// Another request for some of them waits, and leaves no znode behind.
	for _, other := range []lease.ID{0, session(t, m)} {
		_, err = m.Locks.AcquireAll(patient(t), names[1:], lock.Request{Session: other, Compat: lock.CompatAll}, 50*time.Millisecond)
		is(t, "wait behind the holder", err, lock.ErrHeld)
		_, err = m.Locks.AcquireAll(patient(t), names[1:], lock.Request{Session: other, Compat: lock.CompatAll}, 0)
		is(t, "acquire without a wait", err, lock.ErrHeld)
		ctx, cancel := context.WithCancel(patient(t))
		got := make(chan error, 1)
		go func() {
			_, err := m.Locks.AcquireAll(ctx, names[1:], lock.Request{Session: other, Compat: lock.CompatAll}, forever)
			got <- err
		}()
		waitForQueueLength(t, m, "several/c", 2)
		cancel()
		is(t, "cancelled wait", membertest.Receive(t, "the end of the wait", got), context.Canceled)
		wantZnodes("no znodes of the cancelled request", 6)
	}

	// A forced release of one lock deletes both its znodes, and keeps the others.
	release(t, m, lock.Release{Name: names[1], Force: true, Token: holds[1].Token})
	wantZnodes("both znodes of the released lock are gone", 4)
	_, err = m.Locks.ReleaseAll(patient(t), names, lock.Release{Session: s, Token: holds[0].Token})
	is(t, "release of all after a forced release", err, lock.ErrHoldLost)
	wantZnodes("no znodes after the release", 0)

	// ReleaseAll releases all of them in one commit, and so does the end of a session.
	again, err := m.Locks.AcquireAll(patient(t), names, lock.Request{Session: s, Compat: lock.CompatAll}, 0)
	if err != nil {
		t.Fatal(err)
	}
	results, err := m.Locks.ReleaseAll(patient(t), names, lock.Release{Session: s, Token: again[0].Token})
	if err != nil || results[0].Revision != results[2].Revision {
		t.Errorf("released: %+v, %v", results, err)
	}
	wantZnodes("no znodes after the release", 0)
	if _, err := m.Locks.AcquireAll(patient(t), names, lock.Request{TTL: time.Minute, Compat: lock.CompatAll}, 0); err != nil {
		t.Fatal(err)
	}
	wantZnodes("two znodes for each lock of a one-shot session", 6)
}

// TestSeveralLocksExcludeKazoo checks that AcquireAll waits for a kazoo contender, and that a later kazoo
// contender finds one contender of Lockkeeper ahead in each lock's directory.
func TestSeveralLocksExcludeKazoo(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s, theirs := session(t, m), session(t, m)
	const kazoos = "/beside/b/0123456789abcdef0123456789abcdef__lock__"
	first := createZooKeeperContender(t, m, theirs, kazoos)
	got := make(chan error, 1)
	go func() {
		_, err := m.Locks.AcquireAll(patient(t), []string{"beside/a", "beside/b"}, lock.Request{Session: s, Compat: lock.CompatAll}, forever)
		got <- err
	}()
	waitForQueueLength(t, m, "beside/b", 2)
	later := createZooKeeperContender(t, m, theirs, kazoos)
	membertest.SubmitAsZooKeeper(t, m, theirs, znode.Op{Kind: znode.OpDelete, Path: first.Path, Version: -1})
	is(t, "acquire of both locks", membertest.Receive(t, "the locks", got), nil)
	m.Store.View(func(tree *znode.Tree, _ int64) {
		for dir, behind := range map[string]string{"/beside/a": "", "/beside/b": later.Path} {
			n, _ := tree.Get(dir)
			ahead := 0
			for child := range n.Children() { // kazoo compares the numbers of all names with its pattern
				if strings.Contains(child.Name(), "__lock__") && child.Path() != behind {
					ahead++
				}
			}
			if ahead != 1 {
				t.Errorf("kazoo sees %d znodes of Lockkeeper in %s; want 1", ahead, dir)
			}
		}
	})
}

func TestInvalidCompatIsRejected(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	wrong := func(r lock.Request) {
		t.Helper()
		_, err := m.Locks.Enqueue(patient(t), r)
		if e, ok := errors.AsType[*lease.InputError](err); !ok || e.Field != "compat" || e.Fix == "" {
			t.Errorf("%v; want an InputError for compat", err)
		}
	}
	s := session(t, m)
	wrong(lock.Request{Name: "bad", Session: s, Compat: "kazoo"})
	if _, err := m.Locks.Enqueue(patient(t), lock.Request{Name: "bad", Session: s, RequestID: "plain"}); err != nil {
		t.Fatal(err)
	}
	wrong(lock.Request{Name: "bad", Session: s, RequestID: "plain", Compat: lock.CompatAll})

	// An error in the name is not reported for compat.
	_, err := m.Locks.Enqueue(patient(t), lock.Request{Name: "deep" + strings.Repeat("/d", 70), Session: s, Compat: lock.CompatAll})
	if e, ok := errors.AsType[*lease.InputError](err); !ok || e.Field != "name" {
		t.Errorf("%v; want an InputError for name", err)
	}
}
