package lock_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/system/clock"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	acquiring "github.com/lockkeeper/lockkeeper/lock/acquire"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/poll"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A client that comes back after the withdrawal queues again only if its ticket is gone, and not lost.
func TestWithdrawalForAnAccountIsNoLoss(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	credentials := []znode.Credential{{Scheme: znode.AccountScheme, ID: "billing"}, {Scheme: znode.RoleScheme, ID: znode.User.String()}}
	ctx := access.WithClient(patient(t), &access.Client{Accounts: []string{"billing"}, Credentials: credentials})
	s, err := m.Sessions.Open(ctx, lease.Options{TTL: longTTL})
	if err != nil {
		t.Fatal(err)
	}
	h, err := m.Locks.Enqueue(ctx, lock.Request{Name: "a", Session: s.Session.ID, RequestID: "request"})
	if err != nil {
		t.Fatal(err)
	}
	m.Locks.WithdrawInBackground(lock.Release{Name: "a", Session: s.Session.ID, RequestID: "request"})
	quorumtest.Eventually(t, "the withdrawal", func() bool { return queue(t, m, "a").Total == 0 })
	_, err = m.Locks.Await(ctx, h.Ticket, 0)
	is(t, "Await", err, lock.ErrNoTicket)
}

// TestCancelledAcquireLeavesTheQueue cancels callers at every moment of an acquire. No contender may stay
// behind.
func TestCancelledAcquireLeavesTheQueue(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	holder := acquire(t, members[0], lock.Request{Name: "h", TTL: time.Minute})
	sessions := make([]lease.ID, 3)
	for i, m := range members {
		sessions[i] = session(t, m)
	}
	var wg sync.WaitGroup
	for i := range 200 {
		m := members[i%3]
		r := lock.Request{Name: "h"}
		switch i % 4 {
		case 0, 1:
			r.Session = sessions[i%3] // this session stays open, so a contender that is left behind would stay, too
		case 2:
			r.Session, r.RequestID = sessions[i%3], fmt.Sprint("r", i)
		}
		after := time.Duration(rand.Int64N(int64(6 * time.Millisecond)))
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), after)
			defer cancel()
			if h, err := m.Locks.Acquire(ctx, r, forever); err == nil {
				t.Errorf("acquired a held lock: %+v", h)
			}
		})
	}
	wg.Wait()
	for _, m := range members {
		waitForQueueLength(t, m, "h", 1)
	}
	release(t, members[1], lock.Release{Name: "h", Session: holder.Session})
	// A request can still arrive after the queue looked empty, and is withdrawn a moment later. A
	// contender that was never withdrawn would block these acquires.
	for i, m := range members {
		h, err := m.Locks.Acquire(patient(t), lock.Request{Name: "h", Session: sessions[i], Owner: "last"}, forever)
		if err != nil {
			t.Fatalf("a contender was left behind: %v", err)
		}
		release(t, m, lock.Release{Name: "h", Session: sessions[i], Token: h.Token})
	}
	for _, m := range members {
		waitForQueueLength(t, m, "h", 0)
	}
}

// TestWaiterLeavesAQueueWhoseACLForbidsDeletes abandons waiters below a znode of a ZooKeeper client.
func TestWaiterLeavesAQueueWhoseACLForbidsDeletes(t *testing.T) {
	t.Parallel()
	m := membertest.Start(t, 1)[0]
	membertest.SubmitAsZooKeeper(t, m, 0, znode.Op{
		Kind: znode.OpCreate, Path: "/protected",
		ACL: []znode.ACL{{Perms: znode.PermRead | znode.PermCreate, Scheme: "world", ID: "anyone"}},
	})
	acquire(t, m, lock.Request{Name: "protected"})
	r := lock.Request{Name: "protected", Session: session(t, m)}
	if _, err := m.Locks.Acquire(patient(t), r, time.Millisecond); !errors.Is(err, lock.ErrHeld) {
		t.Fatalf("acquire = %v", err)
	}
	waitForQueueLength(t, m, "protected", 1)
	ctx, cancel := context.WithCancel(t.Context())
	r.OnWait = func(string) { cancel() }
	if _, err := m.Locks.Acquire(ctx, r, forever); err == nil {
		t.Fatal("acquired a held lock")
	}
	waitForQueueLength(t, m, "protected", 1)
}

// TestCancelledAcquireLeavesTheQueueAfterAPartition cancels callers at a member without a quorum. The
// queue is empty when the member is connected again.
func TestCancelledAcquireLeavesTheQueueAfterAPartition(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader, m := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	s := session(t, m)
	holder := acquire(t, leader, lock.Request{Name: "cut", TTL: time.Minute})
	waiting, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	acquireInBackground := func(ctx context.Context, r lock.Request) {
		wg.Go(func() {
			if _, err := m.Locks.Acquire(ctx, r, forever); err == nil {
				t.Error("acquired a held lock")
			}
		})
	}
	acquireInBackground(waiting, lock.Request{Name: "cut", Session: s})
	acquireInBackground(waiting, lock.Request{Name: "cut"})
	waitForQueueLength(t, m, "cut", 3)
	membertest.Isolate(m)
	// These requests reach the leader over the stream, but their outcomes do not return.
	acquireInBackground(waiting, lock.Request{Name: "cut", Session: s})
	acquireInBackground(waiting, lock.Request{Name: "cut"})
	waitForQueueLength(t, leader, "cut", 5)
	cancel()
	wg.Wait()
	membertest.Heal(m)
	for _, m := range members {
		waitForQueueLength(t, m, "cut", 1)
	}
	release(t, leader, lock.Release{Name: "cut", Session: holder.Session})
}

// TestWaitersSurviveALogGap compacts the log past a member with waiters. A waiter that is in the tree
// continues to wait. A request in flight is uncertain, and leaves no contender.
func TestWaitersSurviveALogGap(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3, func(c *membertest.Config) {
		c.Quorum.CompactEvery, c.Quorum.KeepRevisions = 200*time.Millisecond, 10
	})
	leader, m := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	// The sessions get no keepalives, and on a slow machine the compaction takes longer than a usual TTL.
	opened, err := m.Sessions.Open(patient(t), lease.Options{TTL: lease.MaxTTL})
	if err != nil {
		t.Fatal(err)
	}
	s := opened.Session.ID
	holder := acquire(t, leader, lock.Request{Name: "gap", TTL: lease.MaxTTL})
	type answer struct {
		hold lock.Hold
		err  error
	}
	waiter, inFlight := make(chan answer, 1), make(chan answer, 1)
	ctx := membertest.Context(t, 5*quorumtest.WaitTimeout) // both wait during the whole test
	ask := func(to chan<- answer) {
		h, err := m.Locks.Acquire(ctx, lock.Request{Name: "gap", Session: s}, forever)
		to <- answer{h, err}
	}
	go ask(waiter)
	waitForQueueLength(t, m, "gap", 2)
	acquire(t, leader, lock.Request{Name: "freed", TTL: lease.MaxTTL})
	granted := make(chan error, 1)
	go func() {
		_, err := m.Locks.Acquire(ctx, lock.Request{Name: "freed", Session: s, ClientKeepsAlive: true}, forever)
		granted <- err
	}()
	waitForQueueLength(t, m, "freed", 2)
	sub, err := m.Locks.Subscribe("", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer sub.Close()
	membertest.Isolate(m)
	go ask(inFlight)
	waitForQueueLength(t, leader, "gap", 3)
	release(t, leader, lock.Release{Name: "freed", Force: true})
	membertest.ForceLogGap(t, leader)
	membertest.Heal(m)

	is(t, "acquire during the gap", (<-inFlight).err, store.ErrUncertain)
	is(t, "a wait that was granted during the gap", membertest.Receive(t, "that wait", granted), nil)
	for _, m := range members {
		waitForQueueLength(t, m, "gap", 2)
	}
	_, err = sub.Next(patient(t))
	is(t, "subscriber after the gap", err, lock.ErrSlowSubscriber)
	select {
	case a := <-waiter:
		t.Errorf("the waiter returned before the release: %+v, %v", a.hold, a.err)
	default:
	}
	release(t, leader, lock.Release{Name: "gap", Session: holder.Session})
	if a := <-waiter; a.err != nil || a.hold.State != lock.Held {
		t.Errorf("the waiter after the gap: %+v, %v", a.hold, a.err)
	}
	if m.Reloads() == 0 {
		t.Error("there was no gap")
	}
}

// TestWaiterKeepsItsPlaceWhenTheMemberStops ends waits by a member's shutdown. A waiter stays in the
// queue for a while, so that its client can repeat the request at another member. If the client does not,
// the waiter is removed before the member has closed.
func TestWaiterKeepsItsPlaceWhenTheMemberStops(t *testing.T) {
	m := membertest.StartOne(t)
	s := membertest.OpenSession(t, m)
	if _, err := m.Locks.Acquire(membertest.StepContext(t), lock.Request{Name: "a", Session: s}, 0); err != nil {
		t.Fatal(err)
	}
	stopping, stop := context.WithCancelCause(membertest.StepContext(t))
	ended := make(chan error, 4)
	requests := []lock.Request{
		{Name: "a", Session: membertest.OpenSession(t, m), RequestID: "back"},
		{Name: "a", Session: membertest.OpenSession(t, m), RequestID: "back", Reentrant: true},
		{Name: "a", Session: membertest.OpenSession(t, m), RequestID: "gone"},
		{Name: "a", Session: membertest.OpenSession(t, m)},
	}
	for i, r := range requests {
		go func() {
			_, err := m.Locks.Acquire(stopping, r, membertest.WaitForever)
			ended <- err
		}()
		waitForTokens(t, m, i+2)
	}
	before := waitForTokens(t, m, 5)
	start := time.Now()
	stop(store.ErrClosed)
	for range requests {
		membertest.CheckError(t, "the wait", <-ended, store.ErrClosed)
	}
	waitForTokens(t, m, 4) // the last request has no id and cannot be repeated
	for i, r := range requests[:2] {
		again, err := m.Locks.Enqueue(membertest.StepContext(t), r)
		if err != nil || !again.Repeated || again.Token != before[i+1] {
			t.Errorf("repeated: token %d, %v, %v; want token %d", again.Token, again.Repeated, err, before[i+1])
		}
	}
	m.Locks.Finish(membertest.StepContext(t))
	if left := waitForTokens(t, m, 3); !slices.Equal(left, before[:3]) {
		t.Errorf("tokens %v are left of %v; want the repeated requests", left, before)
	}
	if took := time.Since(start); took < time.Second {
		t.Errorf("the waiter was kept for only %v", took)
	}
}

// The shutdown ends the request while the tree applies its entry, so its outcome arrives during the drain.
func TestWaiterInFlightKeepsItsPlaceWhenTheMemberStops(t *testing.T) {
	t.Parallel()
	stopping, stop := context.WithCancelCause(patient(t))
	defer stop(nil)
	var armed atomic.Bool
	ended := make(chan struct{})
	m := membertest.StartOne(t, func(c *membertest.Config) {
		c.Observers = []store.Observer{store.ChangeFunc(func(*znode.Change) {
			if armed.Swap(false) {
				stop(store.ErrClosed)
				select {
				case <-ended:
				case <-time.After(500 * time.Millisecond): // now and then, a tick of the store waits for the tree, and Acquire for the tick
				}
			}
		})}
	})
	acquire(t, m, lock.Request{Name: "a"})
	request := lock.Request{Name: "a", Session: session(t, m), RequestID: "gone"}
	began := time.Now()
	armed.Store(true)
	_, err := m.Locks.Acquire(stopping, request, forever)
	close(ended)
	m.Locks.Finish(patient(t))
	is(t, "the wait", err, store.ErrClosed)
	if took := time.Since(began); took < time.Second {
		t.Errorf("the drain has ended after only %v", took)
	}
	if q := queue(t, m, "a"); q.Total != 1 {
		t.Errorf("after the drain, the queue has %d entries; want only the holder", q.Total)
	}
}

// A sidecar's waiter stays for longer, but also leaves before the member has closed.
func TestSidecarHasMoreTimeToRepeatWhenTheMemberStops(t *testing.T) {
	t.Parallel()
	m, stopped := stopWaitOfSidecar(t)
	m.Locks.Finish(membertest.StepContext(t))
	waitForTokens(t, m, 1)
	if took := time.Since(stopped); took < 4*time.Second {
		t.Errorf("the waiter was kept for only %v", took)
	}
}

func TestTimedWaiterLeavesWithinAShortDrainTimeout(t *testing.T) {
	m, _ := stopWaitOfSidecar(t)
	drain, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if m.Locks.Finish(drain); drain.Err() != nil {
		t.Error("the drain has ended before the waiter was removed")
	}
	waitForTokens(t, m, 1)
}

// A member that closes without a drain acts as if it had crashed: the client may be about to repeat its request.
func TestForcedStopLeavesAKeptWaiterInItsQueue(t *testing.T) {
	t.Parallel()
	m, stopped := stopWaitOfSidecar(t)
	m.Locks.Close()
	kept := time.Since(stopped) < 5*time.Second // on a very slow machine, the waiter's time was over before Close
	if err := m.Store.Barrier(patient(t)); err != nil {
		t.Fatal(err)
	}
	if q := queue(t, m, "a"); kept && q.Total != 2 {
		t.Errorf("the queue has %d entries; want the holder and the waiter", q.Total)
	}
}

// stopWaitOfSidecar lets a sidecar wait for lock a, and ends the wait as a shutdown does.
func stopWaitOfSidecar(t *testing.T) (m *membertest.Member, stopped time.Time) {
	t.Helper()
	m = membertest.StartOne(t)
	if _, err := m.Locks.Acquire(membertest.StepContext(t), lock.Request{Name: "a", Session: membertest.OpenSession(t, m)}, 0); err != nil {
		t.Fatal(err)
	}
	stopping, stop := context.WithCancelCause(acquiring.WithRoute(membertest.StepContext(t), acquiring.Sidecar))
	request, ended := lock.Request{Name: "a", Session: membertest.OpenSession(t, m), RequestID: "gone"}, make(chan error, 1)
	go func() {
		_, err := m.Locks.Acquire(stopping, request, membertest.WaitForever)
		ended <- err
	}()
	waitForTokens(t, m, 2)
	stopped = time.Now()
	stop(store.ErrClosed)
	membertest.CheckError(t, "the wait", <-ended, store.ErrClosed)
	return m, stopped
}

// waitForTokens waits until the queue of lock a has n contenders, and returns their tokens.
func waitForTokens(t *testing.T, m *membertest.Member, n int) (tokens []lock.Token) {
	t.Helper()
	quorumtest.Eventually(t, "the queue", func() bool {
		q, err := m.Locks.Queue(membertest.StepContext(t), "a", 10, lock.Read{})
		if err != nil {
			t.Fatal(err)
		}
		tokens = nil
		for _, x := range q.Contenders {
			tokens = append(tokens, x.Token)
		}
		return len(tokens) == n
	})
	return tokens
}

// After the member's shutdown has ended a wait, the client releases its waiter and joins the queue again with the
// same request id. The cleanup after the first request must not remove the second waiter.
func TestCleanupLeavesALaterWaiter(t *testing.T) {
	m := membertest.StartOne(t)
	acquire(t, m, lock.Request{Name: "a", Session: session(t, m)})
	r := lock.Request{Name: "a", Session: session(t, m), RequestID: "again"}
	stopping, stop := context.WithCancelCause(patient(t))
	r.OnWait = func(string) { stop(store.ErrClosed) }
	_, err := m.Locks.Acquire(stopping, r, forever)
	is(t, "the wait", err, store.ErrClosed)
	release(t, m, lock.Release{Name: "a", Session: r.Session, RequestID: r.RequestID})
	second := enqueue(t, m, r)
	m.Locks.Finish(patient(t))
	if tokens := waitForTokens(t, m, 2); tokens[1] != second.Token {
		t.Errorf("tokens %v in the queue; want %d as the second", tokens, second.Token)
	}
}

// A member is cut off with an acquire in flight. The client repeats the request at another member and gets the
// lock. When the first request arrives at last, its cleanup must not release that hold.
func TestLateRequestLeavesTheHoldOfItsRepetition(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	first := membertest.WaitLeader(t, members...)
	others := slices.DeleteFunc(slices.Clone(members), func(m *membertest.Member) bool { return m == first })
	requests := []lock.Request{{Name: "plain", RequestID: "q"}, {Name: "reentrant", RequestID: "q", Reentrant: true}}
	opened, err := first.Sessions.Open(patient(t), lease.Options{TTL: lease.MaxTTL})
	if err != nil {
		t.Fatal(err)
	}
	permit := lock.PermitRequest{Request: lock.Request{Name: "permits", Session: opened.Session.ID, RequestID: "q"}, Limit: 1}
	ctx, giveUp := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	membertest.Isolate(first)
	errs := make([]error, len(requests)+1)
	wg.Go(func() { _, errs[len(requests)] = first.Locks.AcquirePermits(ctx, permit, 0) })
	for i := range requests {
		requests[i].Session = opened.Session.ID
		wg.Go(func() { _, errs[i] = first.Locks.Acquire(ctx, requests[i], 0) })
	}
	second := membertest.WaitLeader(t, others...)
	giveUp()
	wg.Wait()
	for _, err := range errs {
		is(t, "the first request", err, store.ErrUncertain)
	}
	if _, err := second.Locks.AcquirePermits(patient(t), permit, 0); err != nil {
		t.Fatal(err)
	}
	for _, r := range requests {
		if h := acquire(t, second, r); h.Repeated {
			t.Fatalf("%s: the first request was applied without a majority", r.Name)
		}
	}
	membertest.Heal(first)
	quorumtest.Eventually(t, "the outcome of the first requests", func() bool { return first.Store.Barrier(patient(t)) == nil })
	first.Locks.Finish(patient(t))
	for _, r := range requests {
		_, err := second.Locks.Acquire(patient(t), lock.Request{Name: r.Name}, 0)
		is(t, "an acquire of "+r.Name+" by another client", err, lock.ErrHeld)
	}
	_, err = second.Locks.AcquirePermits(patient(t), lock.PermitRequest{Request: lock.Request{Name: permit.Name}}, 0)
	is(t, "a request for the permit by another client", err, lock.ErrNoPermits)
}

func TestSlowMemberGivesClientsMoreTimeToAttachUnlessTheirSessionsCouldExpire(t *testing.T) {
	t.Parallel()
	const grace = 4 * time.Second
	m := membertest.WaitFollower(t, membertest.Start(t, 3)...)
	var sessions []lease.ID
	for i, ttl := range []time.Duration{time.Hour, 4*grace - time.Second} {
		sessions = append(sessions, acquire(t, m, lock.Request{Name: fmt.Sprint(i), TTL: ttl}).Session)
	}
	membertest.Isolate(m)
	quorumtest.Eventually(t, "the tree is old", func() bool { return clock.Boot()-m.Store.SyncedAt() > time.Second })
	began := time.Now()
	heal := time.AfterFunc(grace/10, func() { membertest.Heal(m) })
	defer heal.Stop()
	short := make(chan bool, 1)
	go func() { short <- m.Locks.AwaitSessions(membertest.StepContext(t), grace, sessions) }()
	if !m.Locks.AwaitSessions(membertest.StepContext(t), grace, sessions[:1]) || time.Since(began) < 2*grace {
		t.Errorf("clients had %v to attach; want at least %v", time.Since(began), 2*grace)
	}
	if len(short) == 0 || !<-short {
		t.Error("a client with a short TTL has got more time too")
	}
}

func TestTimeToAttachBeginsAgainWithANewLeader(t *testing.T) {
	t.Parallel()
	const grace = 200 * time.Millisecond
	members := membertest.Start(t, 3)
	m := members[0]
	var tookOver time.Time
	changeLeader := sync.OnceFunc(func() {
		epoch := m.Store.Epoch()
		quorumtest.Eventually(t, "a new leader takes over", func() bool {
			membertest.MoveLeader(t.Context(), members)
			return poll.Until(membertest.Context(t, 5*time.Second), 10*time.Millisecond, func() bool { return m.Store.Epoch() > epoch })
		})
		<-membertest.Context(t, grace).Done() // now the first grace is over
		tookOver = time.Now()
	})
	if !m.Locks.AwaitSessions(membertest.OnWait(patient(t), changeLeader), grace, nil) || time.Since(tookOver) < grace {
		t.Errorf("clients had %v to attach at the new leader; want at least %v", time.Since(tookOver), grace)
	}
}
