package lock_test

import (
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestListPagesThroughLocks(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	names := []string{"a", "a/b", "a/c", "ab", "b/1", "b/2", "b/3", "c"}
	for _, name := range names {
		acquire(t, m, lock.Request{Name: name, Owner: name})
	}
	enqueue(t, m, lock.Request{Name: "b/2"})
	if n := m.Locks.Len(); n != len(names) {
		t.Errorf("Len = %d", n)
	}
	for _, c := range []struct {
		prefix string
		limit  int
		want   []string
	}{
		{"", 100, names},
		{"", 3, names},
		{"", 1, names},
		{"a", 2, names[:4]},
		{"a/", 1, names[1:3]},
		{"b/", 2, names[4:7]},
		{"b/2", 1, names[5:6]},
		{"z", 5, nil},
	} {
		var got []string
		after := ""
		for {
			p, err := m.Locks.List(patient(t), c.prefix, after, c.limit, lock.Read{Linearizable: true})
			if err != nil || len(p.Locks) > c.limit || p.Revision == 0 {
				t.Fatalf("List(%q, %q, %d) = %+v, %v", c.prefix, after, c.limit, p, err)
			}
			for _, q := range p.Locks {
				got = append(got, q.Name)
				want := 1
				if q.Name == "b/2" {
					want = 2
				}
				if q.Total != want || len(q.Contenders) != 1 || q.Contenders[0].Owner != q.Name {
					t.Errorf("lock %+v", q)
				}
			}
			if after = p.Next; after == "" {
				break
			}
		}
		if len(got) != len(c.want) {
			t.Errorf("List(%q) by %d = %q; want %q", c.prefix, c.limit, got, c.want)
			continue
		}
		for i := range got {
			if got[i] != c.want[i] {
				t.Errorf("List(%q) by %d = %q; want %q", c.prefix, c.limit, got, c.want)
				break
			}
		}
	}
	// The queue is cut to the limit, and Total counts all contenders.
	q, err := m.Locks.Queue(patient(t), "b/2", 1, lock.Read{})
	if err != nil || len(q.Contenders) != 1 || q.Total != 2 {
		t.Errorf("queue %+v, %v", q, err)
	}
	// After a restart the list is built from the tree.
	m.Restart()
	if n := m.Locks.Len(); n != len(names) {
		t.Errorf("%d locks after a restart", n)
	}
}

// TestExpectedWaitFollowsHoldTimes checks that there is no estimate before the first hold has ended, and
// that waits further back in the queue are estimated as longer.
func TestExpectedWaitCountsReadersAsOneTurn(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	h := acquire(t, m, lock.Request{Name: "x"})
	release(t, m, lock.Release{Name: "x", Session: h.Session, Token: h.Token})
	for range 10 {
		acquire(t, m, lock.Request{Name: "x", Mode: lock.ModeRead})
	}
	_, tried := m.Locks.Acquire(patient(t), lock.Request{Name: "x"}, 0)
	_, waited := m.Locks.Acquire(patient(t), lock.Request{Name: "x"}, time.Millisecond)
	want := enqueue(t, m, lock.Request{Name: "x"}).ExpectedWait
	for _, err := range []error{tried, waited} {
		if e, ok := errors.AsType[*lock.HeldError](err); !ok || e.ExpectedWait != want || want == 0 {
			t.Errorf("acquire behind ten readers: %#v; want an expected wait of %v, as for a waiter", err, want)
		}
	}
}

func TestExpectedWaitFollowsHoldTimes(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	h := acquire(t, m, lock.Request{Name: "x"})
	first := enqueue(t, m, lock.Request{Name: "x"})
	if first.ExpectedWait != 0 || first.Position != 1 {
		t.Errorf("before the first hold has ended: %+v", first)
	}
	release(t, m, lock.Release{Name: "x", Session: h.Session, Token: h.Token})
	second := enqueue(t, m, lock.Request{Name: "x"})
	third := enqueue(t, m, lock.Request{Name: "x"})
	if second.ExpectedWait <= 0 || third.ExpectedWait < second.ExpectedWait || third.Position != 2 {
		t.Errorf("expected waits %v and %v", second.ExpectedWait, third.ExpectedWait)
	}
	q := queue(t, m, "x")
	for i, c := range q.Contenders {
		if (c.ExpectedWait > 0) != (i > 0) || c.Position != i {
			t.Errorf("contender %d has expected wait %v and position %d", i, c.ExpectedWait, c.Position)
		}
	}
	if d := m.Locks.ExpectedWait(third.Ticket); d != q.Contenders[2].ExpectedWait {
		t.Errorf("ExpectedWait = %v; want %v", d, q.Contenders[2].ExpectedWait)
	}
	_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "x"}, 0)
	if e, ok := errors.AsType[*lock.HeldError](err); !ok || e.ExpectedWait < q.Contenders[2].ExpectedWait {
		t.Errorf("acquire without a wait: %v", err)
	}
}

func TestQueueCountsReadersThatHoldTheLock(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	for _, want := range []struct {
		mode    lock.Mode
		holding int
	}{{lock.ModeRead, 1}, {lock.ModeRead, 2}, {lock.ModeWrite, 2}, {lock.ModeRead, 2}} {
		enqueue(t, m, lock.Request{Name: "x", Mode: want.mode})
		if q := queue(t, m, "x"); q.Holding != want.holding {
			t.Errorf("%d of %d contenders hold the lock; want %d", q.Holding, q.Total, want.holding)
		}
	}
}
