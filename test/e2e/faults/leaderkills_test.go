//go:build linux

package faults

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/history"
)

// TestLeaderKillsNeverGiveALockTwoHolders kills the leader of three members ten times, while eight clients
// use four locks. No lock may have two holders, tokens must grow, no acquire may be applied twice, and the
// histories must be linearizable. The surviving members must hold requests back during a change of leader and
// not reject them.
func TestLeaderKillsNeverGiveALockTwoHolders(t *testing.T) {
	runParallel(t, heavyLoad)
	const (
		kills   = 10
		clients = 8
		apart   = 2 * time.Second // from a healthy cluster to the next kill
		ttl     = 10 * time.Second
	)
	c := clustertest.Start(t, 3, clustertest.Options{})
	monitors := make([]*lockMonitor, 4)
	for i := range monitors {
		monitors[i] = newLockMonitor(fmt.Sprintf("kills/%d", i))
	}
	ctx, cancel := context.WithCancel(t.Context())
	stop := make(chan struct{})
	var slow throttle
	slow.on.Store(true)
	workers := make([]*worker, clients)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	for i := range workers {
		endpoints := c.Endpoints()
		w := &worker{
			client:   c.Client(clustertest.ClientOptions{Endpoints: append(endpoints[i%3:], endpoints[:i%3]...)}),
			monitors: monitors, first: i, ttl: ttl, throttle: &slow, done: make(chan struct{}),
		}
		workers[i] = w
		wg.Go(func() {
			w.run(ctx, stop)
			for _, err := range w.errs {
				t.Error(err)
			}
		})
	}

	var slowest time.Duration
	for i := range kills {
		clustertest.Sleep(t, apart)
		slow.on.Store(false)
		waitHolds(t, monitors, 10)
		leader := c.WaitLeader(t)
		t.Logf("kill %d: the leader is %s", i+1, leader.Name)
		leader.Kill(t)
		killed := time.Now()
		c.WaitLeader(t)
		slowest = max(slowest, time.Since(killed))
		waitHolds(t, monitors, 5)
		slow.on.Store(true)
		leader.Restart(t)
		c.WaitReady(t, leader)
	}
	clustertest.Sleep(t, apart)
	close(stop)
	if !clustertest.Poll(withTimeout(t, clustertest.WaitTimeout), func() bool { return allDone(workers) }) {
		t.Error("the clients have not stopped")
		cancel()
	}
	wg.Wait()

	reader := c.Client(clustertest.ClientOptions{})
	defer reader.Close()
	var longest, between time.Duration
	var broken, answers int
	for _, w := range workers {
		seen := w.client.Stats()
		longest, broken = max(longest, seen.Longest), broken+seen.Broken
		for _, n := range seen.Answers {
			answers += n
		}
		for _, f := range seen.Failed {
			if m := c.Member(f.Endpoint); m.WasReady(f.Sent, f.Got) {
				t.Errorf("%s was ready all the time and answered %d %s to %s after %v", m.Name, f.Status, f.Code, f.Request, f.Got.Sub(f.Sent))
			}
		}
		w.client.Close()
	}
	var holds int64
	var histories []*history.History
	for _, l := range monitors {
		histories = append(histories, l.history)
		l.check(t)
		holds += l.holds
		between = max(between, l.longest)
		q, err := reader.Queue(t.Context(), l.name)
		if err != nil {
			t.Fatal(err)
		}
		if q.Contenders != 0 {
			t.Errorf("%s still has %d holders and waiters after all clients have stopped: %+v", l.name, q.Contenders, q.All())
		}
	}
	if err := history.Check(checkTimeout, histories...); err != nil {
		t.Error(err)
	}
	t.Logf("%d holds, %d answers, %d broken attempts. Longest request %v, longest time between two grants of a lock %v, slowest change of leader %v",
		holds, answers, broken, longest, between, slowest)
}

// waitHolds waits until each lock has been granted n more times.
func waitHolds(t *testing.T, monitors []*lockMonitor, n int) {
	t.Helper()
	want := map[*lockMonitor]int64{}
	for _, l := range monitors {
		want[l] = l.counter.Load() + int64(n)
	}
	for _, l := range monitors {
		clustertest.Eventually(t, clustertest.WaitTimeout, l.name+" has been granted more times", func() bool { return t.Failed() || l.counter.Load() >= want[l] })
	}
}

// A worker acquires and releases the locks in turn.
type worker struct {
	client   *clustertest.Client
	monitors []*lockMonitor
	first    int // index of its first lock
	ttl      time.Duration
	throttle *throttle
	acquires int // number of acquires so far

	errs []string
	done chan struct{} // closed when run returns
}

func allDone(workers []*worker) bool {
	for _, w := range workers {
		select {
		case <-w.done:
		default:
			return false
		}
	}
	return true
}

// run uses the locks until stop is closed, ctx ends or an error occurs. It closes its session at the end.
func (w *worker) run(ctx context.Context, stop <-chan struct{}) {
	defer close(w.done)
	s, err := clustertest.StartSession(ctx, w.client, w.ttl)
	if err != nil {
		w.addError("open a session: %v", err)
		return
	}
	defer func() {
		if err := s.Close(ctx); err != nil {
			w.addError("close the session: %v", err)
		}
	}()
	for i := w.first; ; i++ {
		select {
		case <-stop:
			return
		default:
		}
		if err := w.cycle(ctx, s, w.monitors[i%len(w.monitors)]); err != nil {
			w.addError("%v", err)
			return
		}
		w.throttle.pause(ctx, 150*time.Millisecond)
	}
}

// cycle acquires one lock, works and releases it.
func (w *worker) cycle(ctx context.Context, s *clustertest.Session, l *lockMonitor) error {
	w.acquires++
	owner := fmt.Sprint(w.first, "-", w.acquires)
	acquire := l.history.Acquire(history.Claim{Owner: owner})
	h, err := w.client.Acquire(ctx, l.name, clustertest.Acquire{Session: s.ID, Owner: owner, Wait: 20 * time.Second})
	if clustertest.ErrorCode(err) == "lock_held" {
		acquire.TimedOut()
		return nil
	}
	if err != nil {
		return fmt.Errorf("acquire %s: %w", l.name, err)
	}
	acquire.Granted(h.Token)
	if !l.granted(s, h.Token) {
		return fmt.Errorf("session %s got the lock after its own deadline: %v", s.ID, s.Err())
	}
	l.incrementCounter()
	if err := checkQueue(ctx, w.client, l, s.ID); err != nil {
		w.addError("%v", err)
	}
	l.released(s)
	end := l.history.Release(owner)
	if _, err := w.client.Release(ctx, l.name, s.ID, h.Token); err != nil {
		return fmt.Errorf("release %s: %w", l.name, err)
	}
	end.Done()
	return nil
}

// checkQueue reads a queue and returns an error if a session is in it more than once, or if the holder's
// session is missing.
func checkQueue(ctx context.Context, client *clustertest.Client, l *lockMonitor, session string) error {
	read := l.history.ReadHolders()
	q, err := client.Queue(ctx, l.name)
	if err != nil {
		return fmt.Errorf("read the queue of %s: %w", l.name, err)
	}
	var holders []history.Holder
	seen := map[string]int{}
	for _, x := range q.All() {
		if x.State == "held" {
			holders = append(holders, history.Holder{Owner: x.Owner, Token: x.Token})
		}
		if seen[x.Session]++; seen[x.Session] > 1 {
			return fmt.Errorf("%s: session %s is in the queue %d times: an acquire was applied twice", l.name, x.Session, seen[x.Session])
		}
	}
	read.Holders(holders...)
	if seen[session] == 0 {
		return fmt.Errorf("%s: the holder's session %s is not in the queue: %+v", l.name, session, q)
	}
	return nil
}

// addError records an error. It keeps the first ten.
func (w *worker) addError(format string, args ...any) {
	if len(w.errs) < 10 {
		w.errs = append(w.errs, fmt.Sprintf(format, args...))
	}
}

// A lockMonitor checks one lock as its clients see it: who holds the lock by the clients' own deadlines,
// which tokens they got, and a counter that only the lock protects. It is safe for concurrent use.
type lockMonitor struct {
	name    string
	history *history.History

	counter atomic.Int64 // the holder reads and writes it in two steps

	mu      sync.Mutex
	holder  *clustertest.Session // the session that holds the lock as far as its client knows, or nil
	token   int64                // the highest so far
	holds   int64                // number of grants
	errs    []string
	longest time.Duration // between two grants
	last    time.Time
}

func newLockMonitor(name string) *lockMonitor {
	return &lockMonitor{name: name, history: history.New(name, 0)}
}

// granted records that s got the lock. It returns false if the answer came after the session's own deadline,
// so that the client must not use the lock.
func (l *lockMonitor) granted(s *clustertest.Session, token int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if !now.Before(s.Deadline()) {
		return false
	}
	if l.holder != nil && now.Before(l.holder.Deadline()) {
		l.errs = append(l.errs, fmt.Sprintf("%s: session %s got the lock while session %s holds it for another %v", l.name, s.ID, l.holder.ID, l.holder.Deadline().Sub(now)))
	}
	if token <= l.token {
		l.errs = append(l.errs, fmt.Sprintf("%s: token %d was given after %d", l.name, token, l.token))
	}
	if !l.last.IsZero() {
		l.longest = max(l.longest, now.Sub(l.last))
	}
	l.holder, l.token, l.last = s, token, now
	l.holds++
	return true
}

// incrementCounter is the work that the lock protects. It pauses between reading and writing, so that a
// second holder would interfere.
func (l *lockMonitor) incrementCounter() {
	n := l.counter.Load()
	for range 10 {
		runtime.Gosched()
	}
	l.counter.Store(n + 1)
}

// released records that s is about to release the lock. From now on the client does not use the lock, even if
// the request fails.
func (l *lockMonitor) released(s *clustertest.Session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holder == s {
		l.holder = nil
	}
}

// check fails the test with the first ten errors, and if the counter misses an increment.
func (l *lockMonitor) check(t *testing.T) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, f := range l.errs {
		if i == 10 {
			t.Errorf("… and %d more", len(l.errs)-i)
			break
		}
		t.Error(f)
	}
	if n := l.counter.Load(); n != l.holds {
		t.Errorf("%s: the counter is %d after %d holds: two clients worked at the same time", l.name, n, l.holds)
	}
}
