package lock_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/lock"
)

// TestLongQueueNeedsNoCycleSearch has many waiters without other holds check for deadlocks repeatedly. A
// search among them would reach its limit and be counted. A deadlock between two other locks is still
// reported.
func TestLongQueueNeedsNoCycleSearch(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) {
		c.Lock.DeadlockSearch, c.Lock.DeadlockReportAfter = 10, 20*time.Millisecond
	})
	r := prometheus.NewPedanticRegistry()
	m.Locks.Register(r)
	ctx, cancel := context.WithCancel(patient(t))
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer cancel()
	wait := func(request lock.Request) {
		waiting.Go(func() { _, _ = m.Locks.Acquire(ctx, request, forever) }) // until the test ends
	}
	acquire(t, m, lock.Request{Name: "long"})
	const many = 60
	for range many {
		wait(lock.Request{Name: "long"})
	}
	waitForQueueLength(t, m, "long", 1+many)

	events, err := m.Locks.Subscribe("", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer events.Close()
	a, b := session(t, m), session(t, m)
	acquire(t, m, lock.Request{Name: "x", Session: a})
	acquire(t, m, lock.Request{Name: "y", Session: b})
	wait(lock.Request{Name: "y", Session: a, Deadlock: lock.DeadlockReport})
	wait(lock.Request{Name: "x", Session: b, Deadlock: lock.DeadlockReport})
	for {
		e, err := events.Next(patient(t))
		if err != nil {
			t.Fatal(err)
		}
		if e.Kind == lock.EventDeadlock {
			break
		}
	}
	const counted = `# HELP lockkeeper_lock_deadlocks_total Deadlocks that this member found: it rejected a request (refused) or let it wait (reported). unknown: a search stopped at its limit without a result.
# TYPE lockkeeper_lock_deadlocks_total counter
lockkeeper_lock_deadlocks_total{action="refused"} 0
lockkeeper_lock_deadlocks_total{action="reported"} 1
lockkeeper_lock_deadlocks_total{action="unknown"} 0
`
	if err := testutil.GatherAndCompare(r, strings.NewReader(counted), "lockkeeper_lock_deadlocks_total"); err != nil {
		t.Error(err)
	}
}

// TestCycleSearchStopsAtItsLimit checks that a search that reaches its limit reports no cycle and is
// counted. The list of deadlocks has a higher limit.
func TestCycleSearchStopsAtItsLimit(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.DeadlockSearch = 4 })
	r := prometheus.NewPedanticRegistry()
	m.Locks.Register(r)
	a, b := session(t, m), session(t, m)
	acquire(t, m, lock.Request{Name: "x", Session: a})
	for range 6 {
		enqueue(t, m, lock.Request{Name: "y"})
	}
	enqueue(t, m, lock.Request{Name: "y", Session: b})
	enqueue(t, m, lock.Request{Name: "x", Session: b})
	h := enqueue(t, m, lock.Request{Name: "y", Session: a, Deadlock: lock.DeadlockRefuse})
	if h.State != lock.Waiting {
		t.Errorf("enqueue after a search that reached its limit: %+v", h)
	}
	const counted = `# HELP lockkeeper_lock_deadlocks_total Deadlocks that this member found: it rejected a request (refused) or let it wait (reported). unknown: a search stopped at its limit without a result.
# TYPE lockkeeper_lock_deadlocks_total counter
lockkeeper_lock_deadlocks_total{action="refused"} 0
lockkeeper_lock_deadlocks_total{action="reported"} 0
lockkeeper_lock_deadlocks_total{action="unknown"} 1
`
	if err := testutil.GatherAndCompare(r, strings.NewReader(counted), "lockkeeper_lock_deadlocks_total"); err != nil {
		t.Error(err)
	}
	chain, err := m.Locks.Blockers(patient(t), "y", 0, h.Ticket, lock.Read{})
	if err != nil || len(chain.Links) == 0 || chain.Limit != 0 {
		t.Errorf("chain of a ticket far back in the queue: %+v, %v; want the whole chain", chain, err)
	}
	if chain, err = m.Locks.Blockers(patient(t), "y", b, "", lock.Read{}); err != nil || chain.Limit != 4 {
		t.Errorf("chain of a session far back in the queue: %+v, %v; want its limit", chain, err)
	}
	if d, err := m.Locks.Deadlocks(patient(t), 10, lock.Read{}); err != nil || d.Limit != 0 || d.Total != 1 {
		t.Errorf("list of deadlocks: %+v, %v; want the cycle", d, err)
	}
	for range 70 {
		enqueue(t, m, lock.Request{Name: "y"})
	}
	if d, err := m.Locks.Deadlocks(patient(t), 10, lock.Read{}); err != nil || d.Limit != 16*4 {
		t.Errorf("list of deadlocks among many waits: %+v, %v; want its limit", d, err)
	}
}
