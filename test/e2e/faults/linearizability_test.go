//go:build linux

package faults

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/history"
)

// checkTimeout limits the check of each history.
const checkTimeout = 30 * time.Second

// semaphoreLimit is the number of permits of the workload's semaphore.
const semaphoreLimit = 4

// A workload has two mutexes, a read-write lock, a semaphore and an election in one cluster, with their
// histories.
type workload struct {
	cluster        *clustertest.Cluster
	mutexA, mutexB target
	rwMutex        target
	semaphore      target
	election       target
}

// A target is a lock, semaphore or election with its history.
type target struct {
	*history.History
	queue func(ctx context.Context, c *sdk.Client, name string) ([]sdk.Contender, error) // returns holders and waiters
}

func newWorkload(c *clustertest.Cluster) *workload {
	lockQueue := func(ctx context.Context, c *sdk.Client, name string) ([]sdk.Contender, error) {
		q, err := c.Queue(ctx, name)
		return q.Contenders, err
	}
	semaphoreQueue := func(ctx context.Context, c *sdk.Client, name string) ([]sdk.Contender, error) {
		v, err := c.Semaphore(name).View(ctx)
		return append(v.Holders, v.Waiters...), err
	}
	electionQueue := func(ctx context.Context, c *sdk.Client, name string) ([]sdk.Contender, error) {
		q, err := c.Election(name).Candidates(ctx)
		return q.Contenders, err
	}
	return &workload{
		cluster: c,
		mutexA:  target{history.New("histories/a", 0), lockQueue}, mutexB: target{history.New("histories/b", 0), lockQueue},
		rwMutex:   target{history.New("histories/modes", 0), lockQueue},
		semaphore: target{history.New("histories/pool", semaphoreLimit), semaphoreQueue},
		election:  target{history.New("histories/term", 0), electionQueue},
	}
}

func (s *workload) targets() []target {
	return []target{s.mutexA, s.mutexB, s.rwMutex, s.semaphore, s.election}
}

// TestHistoriesAreLinearizableWhileProcessesDie runs clients that use two mutexes, a read-write lock, a
// semaphore and an election on three members. Twice it kills a holder and a waiter of each kind, the leading
// process of "lockkeeper elect", a follower and the leader of the quorum. All histories must be linearizable.
// A client that holds permits all the time must keep them, and the death of a member must not end the term of
// the leading process.
func TestHistoriesAreLinearizableWhileProcessesDie(t *testing.T) {
	runParallel(t, heavyLoad)
	c := clustertest.Start(t, 3, clustertest.Options{})
	s := newWorkload(c)
	e := startCandidates(t, c)
	clients := s.startClients(t)
	kept, err := clients.client.Semaphore("histories/kept", sdk.WithLimit(3)).Acquire(t.Context(), 2) // held until the end
	if err != nil {
		t.Fatal(err)
	}

	for round := range 2 {
		victims := s.startVictims(t, clients.client, round)
		before := e.waitTerm(t, 2*round)
		first := c.WaitLeader(t)
		second := c.Others(first)[round]
		if round == 1 { // kill the follower first
			first, second = second, first
		}
		victims.kill(t)
		killedValue := e.killLeader(t, before)
		killed := time.Now()
		s.killMember(t, first)
		victims.waitExpired(t)
		after := e.waitTerm(t, 2*round+1)
		t.Logf("killed the leading process %s with token %d and the victims; after %v their sessions had expired and term %d had begun", killedValue, before, time.Since(killed), after)
		s.killMember(t, second)
		e.checkLatestTerm(t, after)
		if round == 0 { // begin the next round with another term
			e.resignLeader(t, after)
		}
		s.waitProgress(t)
	}

	clients.end(t)
	if state := kept.State(); state != sdk.Held {
		t.Errorf("the permits held until the end are %v: %v", state, kept.Err())
	}
	if err := kept.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
	e.stop(t)
	s.check(t, clients.client)
}

// killMember kills a member, waits for a leader and restarts the member.
func (s *workload) killMember(t *testing.T, m *clustertest.Member) {
	t.Helper()
	m.Kill(t)
	s.cluster.WaitLeader(t, m)
	m.Restart(t)
	s.cluster.WaitReady(t, m)
}

// waitProgress waits until each target has been granted ten more times.
func (s *workload) waitProgress(t *testing.T) {
	t.Helper()
	const more = 10
	for _, x := range s.targets() {
		before := x.Stats().Granted
		clustertest.Eventually(t, clustertest.WaitTimeout, x.Name()+" has been granted more times", func() bool { return x.Stats().Granted > before+more })
	}
}

// check fails the test if a history is not linearizable, has too few calls, or if a target still has holders
// or waiters.
func (s *workload) check(t *testing.T, client *sdk.Client) {
	t.Helper()
	var histories []*history.History
	for _, x := range s.targets() {
		histories = append(histories, x.History)
		n := x.Stats()
		t.Logf("%s: %+v", x.Name(), n)
		if n.Granted < 50 || n.Reads < 50 {
			t.Errorf("%s: %d grants and %d reads; want at least 50 of each", x.Name(), n.Granted, n.Reads)
		}
		if left, err := x.queue(t.Context(), client, x.Name()); err != nil || len(left) > 0 {
			t.Errorf("%s: there are still holders or waiters after all clients have stopped: %+v, %v", x.Name(), left, err)
		}
	}
	if s.election.Stats().HandOvers == 0 {
		t.Error("no leader handed over")
	}
	if s.mutexA.Stats().Unknown == 0 {
		t.Error("no call on the mutex was left without an answer")
	}
	start := time.Now()
	if err := history.Check(checkTimeout, histories...); err != nil {
		t.Error(err)
	}
	t.Logf("the check took %v", time.Since(start))
}

// randomClients are the running clients of a workload.
type randomClients struct {
	client *sdk.Client   // for the test's own reads
	stop   chan struct{} // closed to stop the clients
	wg     sync.WaitGroup
	errs   chan error
}

// startClients starts the clients of a workload. Stop them with [randomClients.end].
func (s *workload) startClients(t *testing.T) *randomClients {
	t.Helper()
	const ttl = 15 * time.Second // longer than any change of leader
	ctx := withTimeout(t, 4*clustertest.WaitTimeout)
	clients := &randomClients{client: dial(t, s.cluster.Endpoints(), sdk.WithTTL(ttl)), stop: make(chan struct{}), errs: make(chan error, 64)}
	number := 0
	add := func(kind string, n int, use func(ctx context.Context, x *randomClient) error) {
		for range n {
			endpoints := s.cluster.Endpoints()
			i := number % len(endpoints)
			number++
			x := &randomClient{name: fmt.Sprintf("%s%d", kind, number), endpoints: append(endpoints[i:], endpoints[:i]...)}
			x.client = dial(t, x.endpoints, sdk.WithTTL(ttl))
			clients.wg.Go(func() {
				if err := x.run(ctx, clients.stop, use); err != nil {
					clients.errs <- fmt.Errorf("%s: %w", x.name, err)
				}
			})
		}
	}
	add("mutex", 2, func(ctx context.Context, x *randomClient) error { return x.useMutex(ctx, s.mutexA) })
	add("two-mutexes", 2, func(ctx context.Context, x *randomClient) error { return x.useTwoMutexes(ctx, s.mutexA, s.mutexB) })
	add("no-retries", 2, func(ctx context.Context, x *randomClient) error { return x.useMutexWithoutRetries(ctx, s.mutexA) })
	add("rwmutex", 4, func(ctx context.Context, x *randomClient) error { return x.useRWMutex(ctx, s.rwMutex) })
	add("semaphore", 4, func(ctx context.Context, x *randomClient) error { return x.useSemaphore(ctx, s.semaphore) })
	add("candidate", 4, func(ctx context.Context, x *randomClient) error { return x.campaign(ctx, s.election) })
	for _, y := range s.targets() {
		add("reader", 1, func(ctx context.Context, x *randomClient) error {
			sleep(ctx, 50*time.Millisecond)
			_, err := x.readHolders(ctx, y)
			return err
		})
	}
	return clients
}

// end stops the clients and waits for them. Their errors fail the test.
func (r *randomClients) end(t *testing.T) {
	t.Helper()
	close(r.stop)
	r.wg.Wait() // their context has a timeout
	close(r.errs)
	for err := range r.errs {
		t.Error(err)
	}
}
