//go:build linux

package robustness

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/sdk"
	"github.com/lockkeeper/lockkeeper/test/kit/clienttest"
	"github.com/lockkeeper/lockkeeper/test/kit/clustertest"
	"github.com/lockkeeper/lockkeeper/test/kit/history"
)

// ttl is the TTL of the clients' sessions. Some faults last longer, so clients also lose their sessions.
const ttl = 8 * time.Second

// busyLocks is how many of the suite's locks all clients use. They are hardly ever free, so the Java library has one more,
// on which its tries can succeed.
const busyLocks = 2

// A sharedLock is a lock that clients of all protocols use, with the counter that it protects.
type sharedLock struct {
	name    string
	counter *clienttest.Counter
	checked int // number of entries that earlier rounds have checked

	mu      sync.Mutex
	counted map[string]int // number of counts in this round, by client
}

// add adds to the number of counts that a client has made.
func (l *sharedLock) add(client string, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counted == nil {
		l.counted = map[string]int{}
	}
	l.counted[client] += n
}

// check checks the entries since the last check. A client that was killed may have counted without a report.
func (l *sharedLock) check(t *testing.T, r *report) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	counts, err := l.counter.Counts(t, max(0, l.checked-1)) // with one earlier entry, for its token
	if err != nil {
		r.violation(t, "%s: %v", l.name, err)
	}
	r.pause(clienttest.LongestPause(counts))
	if l.checked > 0 && len(counts) > 0 {
		counts = counts[1:]
	}
	found := map[string]int{}
	for _, n := range counts {
		found[n.Client]++
	}
	for client, n := range l.counted {
		if found[client] < n {
			r.violation(t, "%s: %s has counted %d times, but the counter has only %d entries of it", l.name, client, n, found[client])
		}
	}
	l.checked, l.counted = l.counter.Len(t), nil
}

// A client uses the shared locks, or has another task, until it is stopped.
type client struct {
	name   string
	dial   clustertest.Dial
	cycles atomic.Int64 // how often it has completed its task
}

// clients are the running clients of a round.
type clients struct {
	suite    *suite
	prefix   string // of the locks that only this round has
	list     []*client
	programs []*program
	ctx      context.Context // limits calls; ends after the clients have been stopped
	cancel   context.CancelFunc
	stopping chan struct{} // closed when the clients should stop after their current cycle
	wg       sync.WaitGroup
	history  *history.History
	ledger   ledger
}

// startClients starts the clients of a round.
func (s *suite) startClients(t *testing.T, round int) *clients {
	t.Helper()
	// After a restore, sessions of the previous round may still have their locks. So each round has new ones.
	prefix := fmt.Sprintf("robustness/%d/", round)
	c := &clients{suite: s, prefix: prefix, stopping: make(chan struct{}), history: history.New(prefix+"history", 0)}
	c.ctx, c.cancel = context.WithCancel(t.Context())
	t.Cleanup(c.cancel)
	if s.workload == allRecipes {
		c.startWorkers(t)
	} else {
		c.startProtocols(t)
	}
	c.waitProgress(t)
	return c
}

// startProtocols starts the clients of the workload "protocols". Three of them are beside a member, and can reach only
// that one while it is cut off.
func (c *clients) startProtocols(t *testing.T) {
	t.Helper()
	s := c.suite
	hub, beside := s.network.Hub, s.network.Members
	c.start("sdk-1", hub, c.runSDK)
	c.start("sdk-2", beside[0], c.runSDK)
	c.start("sdk-3", beside[1], c.runSDK)
	c.start("rest-1", hub, c.runREST)
	c.start("rest-2", beside[2], c.runREST)
	c.start("command", hub, c.runCommand)
	for i := range 4 {
		c.start(fmt.Sprint("history-", i+1), hub, c.runHistory)
	}
	for i := range 2 {
		c.start(fmt.Sprint("silent-", i+1), hub, c.runSilent)
	}
	if s.full {
		c.startProgram(t, "curator", s.curator, s.locks[:busyLocks])
		c.startProgram(t, "kazoo", s.kazoo, s.locks[:busyLocks])
		c.startProgram(t, "java", s.java, s.locks)
	}
}

// start starts a client in this process. It runs until the clients are stopped.
func (c *clients) start(name string, from *clustertest.Namespace, run func(x *client)) {
	x := &client{name: name, dial: from.Dial}
	c.list = append(c.list, x)
	c.wg.Go(func() { run(x) })
}

// stopped reports whether the client should stop.
func (c *clients) stopped() bool {
	select {
	case <-c.stopping:
		return true
	case <-c.ctx.Done():
		return true
	default:
		return false
	}
}

// waitProgress waits until each client has completed its task again. A client that does not is a violation: it
// waits for ever.
func (c *clients) waitProgress(t *testing.T) {
	t.Helper()
	begun := time.Now()
	before := make([]int64, len(c.list))
	for i, x := range c.list {
		before[i] = x.cycles.Load()
	}
	ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
	defer cancel()
	for i, x := range c.list {
		if !clustertest.Poll(ctx, func() bool { return x.cycles.Load() > before[i] || c.suite.report.failed() }) {
			c.suite.report.violation(t, "%s has not completed its task in %v, although all members are ready", x.name, clustertest.WaitTimeout)
			return
		}
	}
	c.suite.report.progress(time.Since(begun))
}

// stop stops the clients. One that does not stop is a violation, too. After a violation, stop does not wait for calls.
func (c *clients) stop(t *testing.T) {
	t.Helper()
	close(c.stopping)
	interrupted := c.suite.report.failed()
	if interrupted {
		c.cancel()
	}
	for _, p := range c.programs {
		p.stop(t, interrupted)
	}
	done := make(chan struct{})
	go func() { // ends when the clients have stopped, at the latest after c.cancel
		c.wg.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(clustertest.WaitTimeout):
		c.suite.report.violation(t, "the clients have not stopped after %v", clustertest.WaitTimeout)
	}
	c.cancel()
	<-done
	for _, x := range c.list {
		c.suite.report.operations(x.name, x.cycles.Load())
	}
	if interrupted { // releases are missing in the history
		return
	}
	if err := checkHistory(c.history, time.Minute, t.ArtifactDir()); err != nil {
		c.suite.report.violation(t, "%v", err)
	}
}

func (c *clients) pickLock() *sharedLock { return c.suite.locks[rand.IntN(busyLocks)] }

// work counts several times under a lock. The function held returns an error if the client has lost the lock. Some
// holds are long, so that clients have locks when faults begin.
func (c *clients) work(x *client, l *sharedLock, token int64, held func() error) {
	times := 1 + rand.IntN(4)
	if rand.IntN(20) == 0 {
		times = 200
	}
	for range times {
		err := l.counter.Increment(x.name, token, held)
		if errors.Is(err, clienttest.ErrTwoHolders) {
			c.suite.report.violation(nil, "%s: %v", l.name, err)
		}
		if err != nil {
			return
		}
		l.add(x.name, 1)
		sleep(c.ctx, time.Duration(rand.IntN(20))*time.Millisecond)
	}
}

// pauseAfterError is how long a client waits after a failed call.
const pauseAfterError = 100 * time.Millisecond

// runSDK uses the locks with package sdk, and checks tokens with fences in the cluster.
func (c *clients) runSDK(x *client) {
	transport := &http.Transport{DialContext: x.dial}
	defer transport.CloseIdleConnections()
	var lockClient *sdk.Client
	for lockClient == nil && !c.stopped() {
		ctx, cancel := context.WithTimeout(c.ctx, 10*time.Second)
		lockClient, _ = sdk.Dial(ctx, c.suite.cluster.Endpoints(), sdk.WithTTL(ttl), sdk.WithHTTPClient(&http.Client{Transport: transport}))
		cancel()
	}
	if lockClient == nil {
		return
	}
	defer func() {
		ctx, cancel := context.WithTimeout(c.ctx, ttl)
		defer cancel()
		_ = lockClient.Close(ctx) // otherwise, the session expires
	}()
	for !c.stopped() {
		l := c.pickLock()
		hold, err := lockClient.Mutex(l.name, sdk.WithLockOwner(x.name)).Lock(c.ctx)
		if err != nil {
			sleep(c.ctx, pauseAfterError)
			continue
		}
		held := func() error { return checkDeadline(hold.Deadline(), hold.Err()) }
		c.work(x, l, int64(hold.Token()), held)
		err = lockClient.Fence(l.name).Check(hold.Context(), hold.Token())
		if errors.Is(err, sdk.ErrStaleToken) && held() == nil {
			c.suite.report.violation(nil, "%s: %s holds the lock with token %d, but the fence rejects it: %v", l.name, x.name, hold.Token(), err)
		}
		_ = hold.Unlock(c.ctx) // an error means that the hold is lost
		x.cycles.Add(1)
	}
}

// deadlineMargin is how long before the deadline of their session clients stop to use a lock. So they do not interfere
// with the next holder if a busy machine pauses them.
const deadlineMargin = 2 * time.Second

var errOverdue = errors.New("the session's deadline is near")

// checkDeadline returns an error if a hold is lost or its deadline is near.
func checkDeadline(deadline time.Time, err error) error {
	if err == nil && time.Until(deadline) < deadlineMargin {
		return errOverdue
	}
	return err
}

// runREST uses the locks over REST.
func (c *clients) runREST(x *client) {
	rest := clustertest.NewClient(clustertest.ClientOptions{Endpoints: c.suite.cluster.Endpoints(), Dial: x.dial, AttemptTimeout: 2 * time.Second})
	defer rest.Close()
	for !c.stopped() {
		session, err := clustertest.StartSession(c.ctx, rest, ttl)
		if err != nil {
			sleep(c.ctx, pauseAfterError)
			continue
		}
		held := func() error { return checkDeadline(session.Deadline(), session.Err()) }
		for held() == nil && !c.stopped() {
			l := c.pickLock()
			hold, err := rest.Acquire(c.ctx, l.name, clustertest.Acquire{Session: session.ID, Owner: x.name, Wait: 5 * time.Second})
			if clustertest.ErrorCode(err) == "lock_held" {
				continue
			}
			if err != nil {
				c.checkExpiry(x, session, err)
				sleep(c.ctx, pauseAfterError)
				continue
			}
			c.work(x, l, hold.Token, held)
			if _, err := rest.Release(c.ctx, l.name, session.ID, hold.Token); err != nil {
				break
			}
			x.cycles.Add(1)
		}
		c.checkExpiry(x, session, session.Err())
		ctx, cancel := context.WithTimeout(c.ctx, ttl)
		_ = session.Close(ctx) // otherwise, it expires
		cancel()
	}
}

// checkExpiry reports a violation if err means that the session has ended, but its TTL has not.
func (c *clients) checkExpiry(x *client, s *clustertest.Session, err error) {
	if left := time.Until(s.Deadline()); left > 0 && clustertest.ErrorCode(err) == "session_lost" {
		c.suite.report.violation(nil, "the session of %s ended %v before its TTL of %v", x.name, left, ttl)
	}
}

func sleep(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	<-ctx.Done()
}
