package lock_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/lifetime"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// nextMillisecond returns when the clock shows another millisecond, so that changes before and after it have
// different times.
func nextMillisecond() {
	for start := time.Now().UnixMilli(); time.Now().UnixMilli() == start; {
		time.Sleep(100 * time.Microsecond)
	}
}

func TestLongestComparesWaitsHoldsAndQueues(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	holder := session(t, m)
	// More locks than one View examines. Their names come first.
	for i := range 11 {
		var names []string
		for j := range 100 {
			names = append(names, fmt.Sprintf("many/%04d", 100*i+j))
		}
		if _, err := m.Locks.AcquireAll(patient(t), names, lock.Request{Session: holder}, 0); err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range []lock.Request{
		{Name: "z/first", Owner: "a"},
		{Name: "z/first", Owner: "b"},
		{Name: "y/readers", Mode: lock.ModeRead}, // the first two hold it together
		{Name: "y/readers", Mode: lock.ModeRead},
		{Name: "y/readers", Mode: lock.ModeWrite, Owner: "writer"},
		{Name: "y/readers", Mode: lock.ModeRead},
		{Name: "x/election", Compat: lock.CompatLatch, Candidacy: &lock.Candidacy{Value: "1"}},
		{Name: "x/election", Compat: lock.CompatLatch, Candidacy: &lock.Candidacy{Value: "2"}},
		{Name: "x/election", Compat: lock.CompatLatch, Candidacy: &lock.Candidacy{Value: "3"}},
		{Name: "x/election", Compat: lock.CompatLatch, Candidacy: &lock.Candidacy{Value: "4"}},
	} {
		nextMillisecond()
		enqueue(t, m, r)
	}
	longest := func(order lock.Order, prefix string, limit int, mayRead func(string) bool) []lock.Summary {
		t.Helper()
		list, revision, err := m.Locks.Longest(patient(t), order, prefix, limit, mayRead, lock.Read{Linearizable: true})
		if err != nil || revision == 0 {
			t.Fatalf("Longest(%s) = revision %d, %v", order, revision, err)
		}
		return list
	}
	for _, tc := range []struct {
		order   lock.Order
		prefix  string
		limit   int
		mayRead func(string) bool
		want    string
	}{
		{lock.LongestWait, "", 10, nil, "z/first y/readers"},
		{lock.LongestWait, "", 1, nil, "z/first"},
		{lock.LongestWait, "y/", 2, nil, "y/readers"},
		{lock.LongestQueue, "", 10, nil, "x/election y/readers z/first"},
		{lock.LongestQueue, "", 1, nil, "x/election"},
		{lock.LongestHold, "", 2, nil, "many/0000 many/0001"},
		{lock.LongestHold, "", 2, func(name string) bool { return !strings.HasPrefix(name, "many/") }, "z/first y/readers"},
		{lock.LongestHold, "none", 2, nil, ""},
	} {
		var names []string
		for _, s := range longest(tc.order, tc.prefix, tc.limit, tc.mayRead) {
			names = append(names, s.Name)
		}
		if got := strings.Join(names, " "); got != tc.want {
			t.Errorf("Longest(%s, %q, %d) = %s; want %s", tc.order, tc.prefix, tc.limit, got, tc.want)
		}
	}
	list := longest(lock.LongestWait, "", 10, nil)
	first, readers, election := list[0], list[1], longest(lock.LongestQueue, "x/", 1, nil)[0]
	if w := first.FirstWaiter; first.Total != 2 || first.Contenders[0].Owner != "a" || w.Owner != "b" || w.State != lock.Waiting || w.Position != 1 {
		t.Errorf("z/first = %+v", first)
	}
	if w := readers.FirstWaiter; readers.Holding != 2 || readers.Total != 4 || len(readers.Contenders) != 1 || w.Owner != "writer" || w.Position != 2 {
		t.Errorf("y/readers = %+v", readers)
	}
	if !strings.Contains(election.Contenders[0].Znode, "-latch-") {
		t.Errorf("x/election = %+v; want the path of a candidate", election)
	}
	if held := longest(lock.LongestHold, "many/", 1000, nil); len(held) != 1000 || held[0].FirstWaiter.Token != 0 {
		t.Errorf("%d locks; the first is %+v", len(held), held[0])
	}
}

func TestLongestWaitsAndHoldsLeaveOutStandbys(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	requests := []lock.Request{
		{Name: "election/value", Candidacy: &lock.Candidacy{Value: "a1"}},
		{Name: "election/priority", Candidacy: &lock.Candidacy{Priority: 1}},
		{Name: "election/owner", Owner: "ann", Protocol: "rest", Candidacy: &lock.Candidacy{}},
		{Name: "election/latch", Compat: lock.CompatLatch, Candidacy: &lock.Candidacy{}},
		{Name: "gate", Metadata: lifetime.Application()},
		{Name: "stuck", Metadata: map[string]string{"lifetime": "request"}},
	}
	for _, r := range requests {
		enqueue(t, m, r)
		enqueue(t, m, r)
	}
	for _, order := range []lock.Order{lock.LongestWait, lock.LongestHold} {
		list, _, err := m.Locks.Longest(patient(t), order, "", 1, nil, lock.Read{})
		if err != nil || len(list) != 1 || list[0].Name != "stuck" {
			t.Errorf("Longest(%s) = %+v, %v; want the lock stuck", order, list, err)
		}
	}
	if list, _, err := m.Locks.Longest(patient(t), lock.LongestQueue, "", 10, nil, lock.Read{}); err != nil || len(list) != len(requests) {
		t.Errorf("the longest queues are %+v, %v; want all %d", list, err, len(requests))
	}
}

// During the lock-delay, no session holds the lock, but its waiters continue to wait.
func TestLongestHoldLeavesOutTheLockDelay(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	earlier := acquire(t, m, lock.Request{Name: "delayed"})
	release(t, m, lock.Release{Name: "delayed", Session: earlier.Session, Token: earlier.Token})
	s := session(t, m)
	acquire(t, m, lock.Request{Name: "delayed", Session: s, LockDelay: time.Minute})
	enqueue(t, m, lock.Request{Name: "delayed"})
	expireSoon(t, m, s)
	quorumtest.Eventually(t, "the lock-delay has started", func() bool { return queue(t, m, "delayed").Contenders[0].State == lock.Delayed })
	if d := queue(t, m, "delayed").Contenders[1].ExpectedWait; d != 0 {
		t.Errorf("the expected wait is %v; want none, because the hold times do not include the lock-delay", d)
	}
	for order, want := range map[lock.Order]int{lock.LongestHold: 0, lock.LongestWait: 1, lock.LongestQueue: 1} {
		if list, _, err := m.Locks.Longest(patient(t), order, "", 10, nil, lock.Read{}); err != nil || len(list) != want {
			t.Errorf("Longest(%s) = %+v, %v; want %d locks", order, list, err, want)
		}
	}
}
