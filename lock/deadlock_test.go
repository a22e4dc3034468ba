package lock_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// TestOneRequestOfACycleIsRejected closes cycles of two and three actors at once, each at another member.
// Exactly one request is rejected. When its session releases its lock, all others continue.
func TestOneRequestOfACycleIsRejected(t *testing.T) {
	members := membertest.Start(t, 3)
	for round := range 12 {
		n := 2 + round%2
		name := func(i int) string { return fmt.Sprintf("ring/%d/%d", round, i%n) }
		sessions := make([]lease.ID, n)
		holds := make([]lock.Hold, n)
		for i := range n {
			sessions[i] = session(t, members[i])
			holds[i] = acquire(t, members[i], lock.Request{Name: name(i), Session: sessions[i], Owner: "o"})
		}
		answers := make([]error, n)
		var wg sync.WaitGroup
		for i := range n {
			m := members[i]
			wg.Go(func() {
				h, err := m.Locks.Acquire(patient(t), lock.Request{Name: name(i + 1), Session: sessions[i], Owner: "o"}, forever)
				answers[i] = err
				if err == nil {
					release(t, m, lock.Release{Name: h.Name, Session: sessions[i], Token: h.Token})
				}
				release(t, m, lock.Release{Name: name(i), Session: sessions[i], Token: holds[i].Token})
			})
		}
		wg.Wait()
		rejected := 0
		for i, err := range answers {
			e, ok := errors.AsType[*lock.DeadlockError](err)
			switch {
			case err == nil:
			case !ok || !errors.Is(err, lock.ErrDeadlock) || e.Name != name(i+1) || len(e.Cycle) != n:
				t.Errorf("round %d: request %d: %v", round, i, err)
			default:
				rejected++
				for k, link := range e.Cycle {
					actor := (i + k) % n
					if link.Session != sessions[actor] || link.Owner != "o" || link.Holds.Name != name(actor) || link.Holds.Token != holds[actor].Token ||
						link.Holds.State != lock.Held || link.Holds.Since.IsZero() || link.Waits.Name != name(actor+1) || link.Waits.State != lock.Waiting || link.Waits.Since.IsZero() {
						t.Errorf("round %d: link %d is %+v", round, k, link)
					}
				}
			}
		}
		if rejected != 1 {
			t.Errorf("round %d: %d of %d requests rejected: %v", round, rejected, n, answers)
		}
	}
}

// TestDeadlockModes checks that a request in mode report continues to wait and its cycle is reported,
// that a member in mode off does not check, and that a cycle is listed in every mode.
func TestDeadlockModes(t *testing.T) {
	for _, tt := range []struct {
		member, request   lock.DeadlockMode
		refused, reported bool
	}{
		{"", "", true, true},
		{lock.DeadlockReport, "", false, true},
		{lock.DeadlockReport, lock.DeadlockRefuse, true, true},
		{lock.DeadlockRefuse, lock.DeadlockReport, false, true},
		{lock.DeadlockOff, lock.DeadlockRefuse, false, false},
	} {
		t.Run(fmt.Sprintf("%s %s", tt.member, tt.request), func(t *testing.T) {
			m := membertest.StartOne(t, func(c *membertest.Config) {
				c.Lock.Deadlocks, c.Lock.DeadlockReportAfter = tt.member, 20*time.Millisecond
				if tt.refused {
					c.Lock.DeadlockReportAfter = time.Hour // otherwise the first request can report the cycle before the second is refused
				}
			})
			events, err := m.Locks.Subscribe("", nil)
			if err != nil {
				t.Fatal(err)
			}
			defer events.Close()
			a, b := session(t, m), session(t, m)
			x := acquire(t, m, lock.Request{Name: "x", Session: a})
			acquire(t, m, lock.Request{Name: "y", Session: b})
			wait := make(chan error, 2)
			go func() {
				_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "y", Session: a, Deadlock: tt.request}, forever)
				wait <- err
			}()
			waitForQueueLength(t, m, "y", 2)
			go func() {
				_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "x", Session: b, Deadlock: tt.request}, forever)
				wait <- err
			}()
			if !tt.refused {
				quorumtest.Eventually(t, "the cycle is listed", func() bool {
					d, err := m.Locks.Deadlocks(patient(t), 10, lock.Read{Linearizable: true})
					return err == nil && d.Total == 1 && len(d.Cycles) == 1 && d.Cycles[0].Actors == 2 && len(d.Cycles[0].Links) == 2 && !d.Cycles[0].Since.IsZero() && d.Limit == 0
				})
			}
			for tt.reported {
				e, err := events.Next(patient(t))
				if err != nil {
					t.Fatal(err)
				}
				if e.Kind != lock.EventDeadlock {
					continue
				}
				if want := map[bool]string{true: "refused", false: "reported"}[tt.refused]; e.Cause != want || e.Reason == "" || tt.refused && e.Name != "x" {
					t.Errorf("event %+v", e)
				}
				break
			}
			if tt.refused {
				is(t, "request that closes the cycle", <-wait, lock.ErrDeadlock)
				waitForQueueLength(t, m, "x", 1)
			}
			release(t, m, lock.Release{Name: "x", Session: a, Token: x.Token})
			if !tt.refused {
				if err := <-wait; err != nil {
					t.Errorf("other request after a release: %v", err)
				}
			}
			for _, id := range []lease.ID{a, b} {
				if _, err := m.Sessions.Close(patient(t), id, lease.Session{}.Owner); err != nil {
					t.Error(err)
				}
			}
			<-wait
		})
	}
}

// TestZooKeeperClientClosesACycle closes a cycle in two ways. If a ZooKeeper client's wait is the newest,
// the member reports the cycle to the Lockkeeper client that waits in it. If a ZooKeeper client chooses a
// sequence number ahead of a Lockkeeper waiter, that waiter's wait is the newest and is rejected.
func TestZooKeeperClientClosesACycle(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.DeadlockReportAfter = 20 * time.Millisecond })
	for _, by := range []string{"wait", "number"} {
		t.Run(by, func(t *testing.T) {
			x, y := by+"/x", by+"/y"
			ours, theirs, third := session(t, m), session(t, m), session(t, m)
			createContender := func(id lease.ID, path string, sequential bool) {
				t.Helper()
				op := znode.Op{Kind: znode.OpCreate, Path: "/" + path, ACL: znode.OpenACL, Node: znode.Ephemeral, Sequential: sequential, Parents: true}
				if out, err := m.Store.Do(patient(t), &znode.Request{Session: id, Ops: []znode.Op{op}}); err != nil || out.Code != znode.OK {
					t.Fatalf("create %s: %v, %v", path, out.Code, err)
				}
			}
			events, err := m.Locks.Subscribe("", nil)
			if err != nil {
				t.Fatal(err)
			}
			defer events.Close()
			acquire(t, m, lock.Request{Name: x, Session: ours})
			if by == "wait" {
				createContender(theirs, y+"/x-lock-", true)
			} else {
				createContender(third, y+"/x-lock-0000000000", false)
				if _, err := m.Locks.Leave(patient(t), enqueue(t, m, lock.Request{Name: y}).Ticket); err != nil {
					t.Fatal(err)
				}
				createContender(theirs, x+"/x-lock-", true)
			}
			ctx, cancel := context.WithCancel(patient(t))
			defer cancel()
			waits := make(chan error, 1)
			go func() {
				_, err := m.Locks.Acquire(ctx, lock.Request{Name: y, Session: ours, Deadlock: lock.DeadlockRefuse}, forever)
				waits <- err
			}()
			waitForQueueLength(t, m, y, 2)
			if by == "wait" {
				createContender(theirs, x+"/x-lock-", true)
			} else {
				createContender(theirs, y+"/x-lock-0000000001", false)
			}
			for {
				e, err := events.Next(patient(t))
				if err != nil {
					t.Fatal(err)
				}
				if e.Kind != lock.EventDeadlock {
					continue
				}
				if want := map[string]string{"wait": "reported", "number": "refused"}[by]; e.Cause != want || e.Name != y || e.Session != ours {
					t.Errorf("event %+v; want cause %s", e, want)
				}
				break
			}
			if by == "number" {
				is(t, "wait of the Lockkeeper client", <-waits, lock.ErrDeadlock)
				return
			}
			if d, err := m.Locks.Deadlocks(patient(t), 10, lock.Read{Linearizable: true}); err != nil || d.Total != 1 {
				t.Errorf("listed: %+v, %v", d, err)
			}
			cancel()
			is(t, "wait of the Lockkeeper client", <-waits, context.Canceled)
		})
	}
}

// TestWaitsForPermitsCloseNoCycle checks that only the cycle between the locks y and z is reported. Session a
// waits for a permit behind b, and b also waits for the lock x of a. That is no deadlock: both get their
// permits when c releases all.
func TestWaitsForPermitsCloseNoCycle(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) {
		c.Lock.Deadlocks, c.Lock.DeadlockReportAfter = lock.DeadlockReport, 20*time.Millisecond
	})
	events, err := m.Locks.Subscribe("", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer events.Close()
	a, b, c := session(t, m), session(t, m), session(t, m)
	all := acquirePermits(t, m, permitRequest("pool", c, 4))
	wait := make(chan error, 4)
	acquireLock := func(name string, s lease.ID) {
		_, err := m.Locks.Acquire(patient(t), lock.Request{Name: name, Session: s}, forever)
		wait <- err
	}
	acquireLock("x", a)
	enqueuePermits(t, m, permitRequest("pool", b, 1))
	go acquireLock("x", b)
	waitForQueueLength(t, m, "x", 2)
	go func() {
		_, err := m.Locks.AcquirePermits(patient(t), permitRequest("pool", a, 1), forever)
		wait <- err
	}()
	waitForPermitWaiters(t, m, "pool", 2)

	d, e := session(t, m), session(t, m)
	acquireLock("y", d)
	acquireLock("z", e)
	for range 3 {
		is(t, "acquire of a free lock", <-wait, nil)
	}
	go acquireLock("z", d)
	waitForQueueLength(t, m, "z", 2)
	go acquireLock("y", e)
	for reported := false; !reported; {
		event, err := events.Next(patient(t))
		if err != nil {
			t.Fatal(err)
		}
		if reported = event.Kind == lock.EventDeadlock; reported && event.Name != "y" && event.Name != "z" {
			t.Errorf("event %+v; want the cycle of y and z", event)
		}
	}
	if _, err := m.Locks.ReleasePermits(patient(t), lock.Release{Name: "pool", Session: c, Token: all.Token}); err != nil {
		t.Fatal(err)
	}
	is(t, "the permits", <-wait, nil)
	release(t, m, lock.Release{Name: "x", Session: a})
	release(t, m, lock.Release{Name: "y", Session: d})
	is(t, "one wait", <-wait, nil)
	is(t, "another wait", <-wait, nil)
	release(t, m, lock.Release{Name: "z", Session: e})
	is(t, "the last wait", <-wait, nil)
}

// TestWaitsWithoutACycle checks that waits in one order, different owners in one session, and abandoned
// waits close no cycle.
func TestWaitsWithoutACycle(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.DeadlockReportAfter = 20 * time.Millisecond })
	a, b := session(t, m), session(t, m)
	acquire(t, m, lock.Request{Name: "x", Session: a, Owner: "one"})
	y := acquire(t, m, lock.Request{Name: "y", Session: b, Owner: "two"})
	enqueue(t, m, lock.Request{Name: "x", Session: b, Owner: "two"})
	// The session is the same, but the owner is another one.
	h := enqueue(t, m, lock.Request{Name: "y", Session: a, Owner: "three"})
	if d, err := m.Locks.Deadlocks(patient(t), 10, lock.Read{}); err != nil || d.Total != 0 || d.Revision == 0 {
		t.Errorf("deadlocks %+v, %v", d, err)
	}
	if _, err := m.Locks.Enqueue(patient(t), lock.Request{Name: "y", Session: a, Owner: "one"}); !errors.Is(err, lock.ErrDeadlock) {
		t.Errorf("enqueue that closes a cycle: %v", err)
	}
	waitForQueueLength(t, m, "y", 2)
	if _, err := m.Locks.Acquire(patient(t), lock.Request{Name: "y", Session: a, Owner: "one"}, 0); !errors.Is(err, lock.ErrHeld) {
		t.Errorf("acquire without a wait: %v", err)
	}
	if _, err := m.Locks.Acquire(patient(t), lock.Request{Name: "x", Session: a, Owner: "one"}, forever); !errors.Is(err, lock.ErrDeadlock) {
		t.Errorf("wait for the actor's own hold: %v", err)
	}
	release(t, m, lock.Release{Name: "y", Session: b, Token: y.Token})
	if again, err := m.Locks.Await(patient(t), h.Ticket, forever); err != nil || again.State != lock.Held {
		t.Errorf("ticket of the other owner: %+v, %v", again, err)
	}
	// Readers share the lock and wait only for exclusive contenders.
	acquire(t, m, lock.Request{Name: "r", Session: a, Mode: lock.ModeRead})
	if h := enqueue(t, m, lock.Request{Name: "r", Session: b, Mode: lock.ModeRead}); h.State != lock.Held {
		t.Errorf("second reader: %+v", h)
	}
	if _, err := m.Locks.Acquire(patient(t), lock.Request{Name: "r", Session: a, Mode: lock.ModeWrite}, forever); !errors.Is(err, lock.ErrDeadlock) {
		t.Errorf("reader that wants to write: %v", err)
	}
}

// TestPermitHoldersAreNotBlockers lets a chain of waits return to a holder of permits. That is no
// deadlock, because another holder can release its permits, and the waiter then gets those.
func TestPermitHoldersAreNotBlockers(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ann, bob, carol := session(t, m), session(t, m), session(t, m)
	acquirePermits(t, m, permitRequest("ring", bob, 2))
	other := acquirePermits(t, m, permitRequest("ring", carol, 2))
	x := acquire(t, m, lock.Request{Name: "ring/x", Session: ann, Owner: "ann"})
	wait := make(chan error, 2)
	go func() { // ann waits for bob or carol
		_, err := m.Locks.AcquirePermits(patient(t), permitRequest("ring", ann, 1), forever)
		wait <- err
	}()
	waitForPermitWaiters(t, m, "ring", 1)
	go func() { // bob waits for ann
		_, err := m.Locks.Acquire(patient(t), lock.Request{Name: "ring/x", Session: bob, Owner: "bob", Deadlock: lock.DeadlockRefuse}, forever)
		wait <- err
	}()
	waitForQueueLength(t, m, "ring/x", 2)
	d, err := m.Locks.Deadlocks(patient(t), 10, lock.Read{Linearizable: true})
	if err != nil || d.Total != 0 {
		t.Errorf("deadlocks %+v, %v; want none", d, err)
	}
	chain, err := m.Locks.Blockers(patient(t), "ring/x", bob, "", lock.Read{Linearizable: true})
	if err != nil || chain.Cycle || len(chain.Links) != 2 || chain.Links[1].Owner != "ann" || chain.Links[1].Waits.Name != "" {
		t.Errorf("chain of bob: %+v, %v; want bob and ann, and no wait of ann", chain, err)
	}
	if _, err := m.Locks.ReleasePermits(patient(t), lock.Release{Name: "ring", Session: carol, Token: other.Token}); err != nil {
		t.Fatal(err)
	}
	is(t, "ann's permit", <-wait, nil)
	release(t, m, lock.Release{Name: "ring/x", Session: ann, Token: x.Token})
	is(t, "bob's lock", <-wait, nil)
}

// TestReaderCannotUpgrade checks that a reader that also wants to write is rejected after a while,
// because it waits for itself.
func TestReaderCannotUpgrade(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := session(t, m)
	r := lock.Request{Name: "up", Session: s, Owner: "me", Mode: lock.ModeRead}
	acquire(t, m, r)
	r.Mode = lock.ModeWrite
	start := time.Now()
	_, err := m.Locks.Acquire(patient(t), r, forever)
	if !errors.Is(err, lock.ErrDeadlock) {
		t.Fatalf("reader that wants to write: %v", err)
	}
	if took := time.Since(start); took < lock.DefaultDeadlockReportAfter {
		t.Errorf("rejected after %v; want at least %v", took, lock.DefaultDeadlockReportAfter)
	}
	waitForQueueLength(t, m, "up", 1)
	if w := enqueue(t, m, r); w.State != lock.Waiting { // a request behind its own hold gets a ticket
		t.Errorf("enqueue behind its own hold: %+v", w)
	}
	r.Owner = "another"
	w := enqueue(t, m, r) // another thread of the same program waits for its turn
	if w.State != lock.Waiting {
		t.Errorf("enqueue by another owner: %+v", w)
	}
}

// The request waits for another session first, and only then for itself.
func TestRequestForSeveralLocksThatBlocksItselfIsRefused(t *testing.T) {
	t.Parallel()
	const after = 10 * time.Millisecond
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.DeadlockReportAfter = after })
	own, other := session(t, m), session(t, m)
	first := acquire(t, m, lock.Request{Name: "1", Session: other})
	acquire(t, m, lock.Request{Name: "2", Session: own})
	answer := make(chan error, 1)
	go func() {
		_, err := m.Locks.AcquireAll(patient(t), []string{"1", "2"}, lock.Request{Session: own}, forever)
		answer <- err
	}()
	waitForQueueLength(t, m, "1", 2)
	<-membertest.Context(t, 10*after).Done()
	release(t, m, lock.Release{Name: "1", Session: other, Token: first.Token})
	is(t, "the request", <-answer, lock.ErrDeadlock)
}

// Other waits of the same actors neither hide a deadlock, nor appear in its report.
func TestDeadlockIsReportedBesideOtherWaitsOfItsActors(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) {
		c.Lock.Deadlocks, c.Lock.DeadlockReportAfter = lock.DeadlockReport, 5*time.Millisecond
	})
	a, b, c := session(t, m), session(t, m), session(t, m)
	for _, r := range []lock.Request{
		{Name: "z"},
		{Name: "x", Session: a},
		{Name: "y", Session: b},
		{Name: "x", Session: b},
	} {
		enqueue(t, m, r)
	}
	inCycle := enqueue(t, m, lock.Request{Name: "y", Session: a})
	enqueue(t, m, lock.Request{Name: "r", Session: a, Mode: lock.ModeRead})
	enqueue(t, m, lock.Request{Name: "r", Session: c, Mode: lock.ModeWrite})
	enqueue(t, m, lock.Request{Name: "r", Session: a, Mode: lock.ModeWrite})
	outside := enqueue(t, m, lock.Request{Name: "z", Session: a})
	events, err := m.Locks.Subscribe("", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer events.Close()
	ctx, cancel := context.WithCancel(patient(t))
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer cancel()
	for _, h := range []lock.Hold{outside, inCycle} {
		waiting.Go(func() { _, _ = m.Locks.Await(ctx, h.Ticket, forever) }) // until the test ends
	}
	if e, err := events.Next(ctx); err != nil || e.Kind != lock.EventDeadlock || e.Name != "y" {
		t.Errorf("event %+v, %v; want the deadlock of y", e, err)
	}
}
