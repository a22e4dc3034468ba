package lock_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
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
	checkDeadlockCounts(t, r, 1, 0)
}

// The threads of three programs take turns at one lock, and others at a read-write lock. A search for each waiter would
// reach its limit, and be counted. A true deadlock through the busy lock is reported once.
func TestThreadsThatTakeTurnsAreNoDeadlock(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) {
		c.Lock.Deadlocks, c.Lock.DeadlockSearch, c.Lock.DeadlockReportAfter = lock.DeadlockReport, 40, 5*time.Millisecond
	})
	r := prometheus.NewPedanticRegistry()
	m.Locks.Register(r)
	events, err := m.Locks.Subscribe("", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer events.Close()
	ctx, cancel := context.WithCancel(patient(t))
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer cancel()
	queued := map[string]int{}
	join := func(request lock.Request) {
		waiting.Go(func() { _, _ = m.Locks.Acquire(ctx, request, forever) }) // until the test ends
		queued[request.Name]++
		waitForQueueLength(t, m, request.Name, queued[request.Name])
	}
	programs, others := []lease.ID{session(t, m), session(t, m), session(t, m)}, []lease.ID{session(t, m), session(t, m)}
	for _, mode := range []lock.Mode{lock.ModeRead, lock.ModeWrite} {
		for _, program := range others {
			join(lock.Request{Name: "read-write", Session: program, Mode: mode})
		}
	}
	for i := range 60 {
		join(lock.Request{Name: "hot", Session: programs[i%len(programs)]})
	}
	if d, err := m.Locks.Deadlocks(ctx, 10, lock.Read{}); err != nil || d.Total != 1 || d.Cycles[0].Links[0].Waits.Name != "read-write" {
		t.Errorf("deadlocks = %+v, %v; want only that of the readers that also want to write", d, err)
	}

	join(lock.Request{Name: "other", Session: programs[2]})
	join(lock.Request{Name: "other", Session: programs[0]})
	for {
		e, err := events.Next(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if e.Kind == lock.EventDeadlock {
			if e.Name != "other" || !strings.Contains(e.Reason, `"hot"`) {
				t.Errorf("event %+v; want the cycle of other and hot", e)
			}
			break
		}
	}
	for i := range 20 {
		join(lock.Request{Name: "hot", Session: programs[i%len(programs)]})
	}
	checkDeadlockCounts(t, r, 1, 0)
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
	checkDeadlockCounts(t, r, 0, 1)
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

// A request for several locks has one search. Neither a queue beyond the limit nor the session's own hold hides a cycle from it.
func TestRequestForSeveralLocksHasOneSearch(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.DeadlockSearch, c.Lock.DeadlockReportAfter = 10, time.Millisecond })
	r := prometheus.NewPedanticRegistry()
	m.Locks.Register(r)
	a, b := session(t, m), session(t, m)
	acquire(t, m, lock.Request{Name: "own", Session: a})
	acquire(t, m, lock.Request{Name: "x", Session: a})
	acquire(t, m, lock.Request{Name: "y", Session: b})
	enqueue(t, m, lock.Request{Name: "x", Session: b})
	for range 11 {
		enqueue(t, m, lock.Request{Name: "long/1"})
		enqueue(t, m, lock.Request{Name: "long/2"})
	}
	_, err := m.Locks.AcquireAll(patient(t), []string{"long/1", "long/2"}, lock.Request{Session: a}, 100*time.Millisecond)
	is(t, "a request for the long queues", err, lock.ErrHeld)
	checkDeadlockCounts(t, r, 0, 1)

	_, err = m.Locks.AcquireAll(patient(t), []string{"long/1", "own", "y"}, lock.Request{Session: a}, forever)
	if e, ok := errors.AsType[*lock.DeadlockError](err); !ok || e.Name != "y" || len(e.Cycle) != 2 {
		t.Errorf("a request that closes a cycle with its last lock: %v; want the deadlock at y", err)
	}
}

// A search that waits for its turn delays neither the apply loop nor the waits that need no search.
func TestQueuedSearchDelaysNoOtherRequest(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	a, b := session(t, m), session(t, m)
	acquire(t, m, lock.Request{Name: "x", Session: a})
	acquire(t, m, lock.Request{Name: "y", Session: b})
	enqueue(t, m, lock.Request{Name: "x", Session: b})
	unblock := sync.OnceFunc(m.Locks.BlockSearches())
	defer unblock()
	answer := make(chan error, 1)
	go func() {
		_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "y", Session: a}, forever)
		answer <- err
	}()
	waitForQueueLength(t, m, "y", 2)
	for range 3 {
		enqueue(t, m, lock.Request{Name: "unrelated"})
	}
	if len(answer) > 0 {
		t.Error("the search has not waited for its turn")
	}
	unblock()
	is(t, "the request that closes the cycle", <-answer, lock.ErrDeadlock)
}

func checkDeadlockCounts(t *testing.T, r prometheus.Gatherer, reported, unknown int) {
	t.Helper()
	counted := fmt.Sprintf(`# HELP lockkeeper_lock_deadlocks_total Deadlocks that this member found: it rejected a request (refused) or let it wait (reported). unknown: a search stopped at its limit without a result.
# TYPE lockkeeper_lock_deadlocks_total counter
lockkeeper_lock_deadlocks_total{action="refused"} 0
lockkeeper_lock_deadlocks_total{action="reported"} %d
lockkeeper_lock_deadlocks_total{action="unknown"} %d
`, reported, unknown)
	if err := testutil.GatherAndCompare(r, strings.NewReader(counted), "lockkeeper_lock_deadlocks_total"); err != nil {
		t.Error(err)
	}
}
