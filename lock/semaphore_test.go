package lock_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// permitRequest returns a request for n permits of a semaphore with limit 4.
func permitRequest(name string, s lease.ID, n int) lock.PermitRequest {
	return lock.PermitRequest{Request: lock.Request{Name: name, Session: s}, Permits: n, Limit: 4}
}

// acquirePermits acquires permits that must be free.
func acquirePermits(t testing.TB, m *membertest.Member, r lock.PermitRequest) lock.Hold {
	t.Helper()
	h, err := m.Locks.AcquirePermits(patient(t), r, 0)
	if err != nil || h.State != lock.Held || h.Token <= 0 || h.Name != r.Name || h.Permits != max(1, r.Permits) {
		t.Fatalf("acquire permits of %q at %s = %+v, %v", r.Name, m.Name(), h, err)
	}
	return h
}

func enqueuePermits(t testing.TB, m *membertest.Member, r lock.PermitRequest) lock.Hold {
	t.Helper()
	h, err := m.Locks.EnqueuePermits(patient(t), r)
	if err != nil {
		t.Fatalf("enqueue for permits of %q: %v", r.Name, err)
	}
	return h
}

// readSemaphore returns the current state of a semaphore.
func readSemaphore(t testing.TB, m *membertest.Member, name string) lock.Semaphore {
	t.Helper()
	s, err := m.Locks.Semaphore(patient(t), name, 0, 1000, lock.Read{Linearizable: true})
	if err != nil {
		t.Fatalf("semaphore %q: %v", name, err)
	}
	return s
}

func TestPermits(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	a, b := members[0], members[1]

	t.Run("acquire and release", func(t *testing.T) {
		s := session(t, a)
		r := permitRequest("p", s, 3)
		r.Owner, r.Reason = "me", "work"
		h := acquirePermits(t, a, r)
		if h.Deadline.IsZero() || h.TTL != time.Minute {
			t.Errorf("hold %+v", h)
		}
		view := readSemaphore(t, b, "p")
		if view.Limit != 4 || view.InUse != 3 || view.Holding != 1 || view.Waiting != 0 || view.Holders[0].Owner != "me" || view.Holders[0].Permits != 3 || view.Holders[0].Token != h.Token || view.Holders[0].State != lock.Held {
			t.Errorf("view %+v", view)
		}
		_, err := b.Locks.AcquirePermits(patient(t), permitRequest("p", session(t, b), 2), 0)
		if e, ok := errors.AsType[*lock.PermitsError](err); !ok || !errors.Is(err, lock.ErrNoPermits) || e.InUse != 3 || e.Limit != 4 || e.Permits != 2 || e.Name != "p" {
			t.Errorf("try: %v", err)
		}
		d, err := b.Locks.ReleasePermits(patient(t), lock.Release{Name: "p", Session: s, Token: h.Token})
		if err != nil || d.Token != h.Token || d.Repeated {
			t.Errorf("release: %+v, %v", d, err)
		}
		for _, again := range []lock.Release{{Name: "p", Session: s}, {Name: "p", Session: s, Token: h.Token}} {
			if d, err := b.Locks.ReleasePermits(patient(t), again); err != nil || !d.Repeated || d.Token != h.Token {
				t.Errorf("release again: %+v, %v", d, err)
			}
		}
		if view := readSemaphore(t, a, "p"); view.InUse != 0 || view.Holding != 0 || view.Limit != 4 {
			t.Errorf("view %+v", view)
		}
	})
	t.Run("invalid requests are rejected", func(t *testing.T) {
		s := session(t, a)
		for _, c := range []struct {
			change func(*lock.PermitRequest)
			want   error
		}{
			{func(r *lock.PermitRequest) { r.Permits = 5 }, lock.ErrTooManyPermits},
			{func(r *lock.PermitRequest) { r.Limit = 5 }, lock.ErrLimitDiffers},
			{func(r *lock.PermitRequest) { r.Limit, r.Name = 0, "unknown" }, lock.ErrNoLimit},
		} {
			r := permitRequest("p", s, 1)
			c.change(&r)
			_, err := a.Locks.AcquirePermits(patient(t), r, forever)
			is(t, fmt.Sprintf("%+v", r), err, c.want)
		}
		for _, change := range []func(*lock.PermitRequest){
			func(r *lock.PermitRequest) { r.Permits = -1 },
			func(r *lock.PermitRequest) { r.Permits = lock.DefaultMaxPermits + 1 },
			func(r *lock.PermitRequest) { r.Limit = -1 },
			func(r *lock.PermitRequest) { r.Compat = lock.CompatAll },
			func(r *lock.PermitRequest) { r.Name = "/p" },
		} {
			r := permitRequest("p", s, 1)
			change(&r)
			if _, err := a.Locks.AcquirePermits(patient(t), r, 0); err == nil {
				t.Errorf("%+v was accepted", r)
			} else if _, ok := errors.AsType[*lease.InputError](err); !ok {
				t.Errorf("%+v: %v", r, err)
			}
		}
		_, err := a.Locks.ReleasePermits(patient(t), lock.Release{Name: "p", Session: s, Token: 7})
		is(t, "release of nothing", err, lock.ErrNotHeld)
		_, err = a.Locks.KeepPermitsAlive(patient(t), "p", s, 0, 0)
		is(t, "keepalive of nothing", err, lock.ErrNotHeld)
	})
	t.Run("waiters get permits in order", func(t *testing.T) {
		s := session(t, a)
		first := acquirePermits(t, a, permitRequest("o", s, 3))
		big := enqueuePermits(t, b, permitRequest("o", session(t, b), 2))
		small := enqueuePermits(t, a, permitRequest("o", session(t, a), 1))
		if big.State != lock.Waiting || big.Position != 1 || small.Position != 2 || big.Permits != 2 {
			t.Errorf("waiting: %+v, %+v", big, small)
		}
		if position, holder, ok := a.Locks.QueuePosition(small.Ticket); !ok || position != 2 || holder.Token != first.Token {
			t.Errorf("position of the last waiter: %d, %+v, %v", position, holder, ok)
		}
		view := readSemaphore(t, a, "o")
		if view.Waiting != 2 || view.Waiters[0].Permits != 2 || view.Waiters[1].Position != 2 || view.Waiters[1].State != lock.Waiting {
			t.Errorf("view %+v", view)
		}
		if h, err := a.Locks.Await(patient(t), small.Ticket, time.Millisecond); err != nil || h.State != lock.Waiting {
			t.Errorf("await: %+v, %v", h, err)
		}
		if _, err := a.Locks.ReleasePermits(patient(t), lock.Release{Name: "o", Session: s}); err != nil {
			t.Fatal(err)
		}
		var tokens []lock.Token
		for _, ticket := range []string{big.Ticket, small.Ticket, big.Ticket} {
			h, err := a.Locks.Await(patient(t), ticket, forever)
			if err != nil || h.State != lock.Held || h.Deadline.IsZero() {
				t.Fatalf("await: %+v, %v", h, err)
			}
			tokens = append(tokens, h.Token)
		}
		if first.Token >= tokens[0] || tokens[0] >= tokens[1] || tokens[2] != tokens[0] {
			t.Errorf("tokens %d, then %d", first.Token, tokens)
		}
		for range 2 {
			if d, err := b.Locks.Leave(patient(t), big.Ticket); err != nil || d.Name != "o" {
				t.Errorf("leave: %+v, %v", d, err)
			}
		}
		if view := readSemaphore(t, a, "o"); view.InUse != 1 {
			t.Errorf("view %+v", view)
		}
	})
	t.Run("it leaves the queue when the wait ends", func(t *testing.T) {
		s := session(t, a)
		acquirePermits(t, a, permitRequest("g", s, 4))
		_, err := a.Locks.AcquirePermits(patient(t), permitRequest("g", 0, 1), 20*time.Millisecond)
		is(t, "a wait that runs out", err, lock.ErrNoPermits)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			_, err := a.Locks.AcquirePermits(ctx, permitRequest("g", s, 1), forever)
			done <- err
		}()
		waitForPermitWaiters(t, a, "g", 1)
		cancel()
		is(t, "a wait that is cancelled", <-done, context.Canceled)
		waitForPermitWaiters(t, a, "g", 0)
	})
	t.Run("a one-shot session ends with its hold", func(t *testing.T) {
		r := permitRequest("one", 0, 2)
		r.RequestID = "x"
		h := acquirePermits(t, a, r)
		if !h.OneShot || h.Session == 0 {
			t.Errorf("hold %+v", h)
		}
		again := acquirePermits(t, b, r)
		if !again.Repeated || again.Token != h.Token {
			t.Errorf("repeated request: %+v", again)
		}
		if k, err := b.Locks.KeepPermitsAlive(patient(t), "one", h.Session, 0, h.Token); err != nil || k.Token != h.Token || k.Deadline.IsZero() {
			t.Errorf("keepalive: %+v, %v", k, err)
		}
		if _, err := b.Locks.ReleasePermits(patient(t), lock.Release{Name: "one", Session: h.Session, RequestID: "x"}); err != nil {
			t.Error(err)
		}
		if _, _, ok := b.Sessions.GetLocal(h.Session); ok {
			t.Error("the one-shot session is still open")
		}
	})
	t.Run("a forced release is reported to the holder", func(t *testing.T) {
		s := session(t, a)
		h := acquirePermits(t, a, permitRequest("f", s, 3))
		other := acquirePermits(t, a, permitRequest("f", s, 1))
		w := enqueuePermits(t, b, permitRequest("f", session(t, b), 2))
		if _, err := b.Locks.ReleasePermits(patient(t), lock.Release{Name: "f", Force: true}); err == nil {
			t.Error("a forced release without a token was accepted")
		}
		d, err := b.Locks.ReleasePermits(patient(t), lock.Release{Name: "f", Force: true, Token: h.Token, Reason: "maintenance"})
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Store.WaitRevision(patient(t), d.Revision); err != nil {
			t.Fatal(err)
		}
		_, err = a.Locks.ReleasePermits(patient(t), lock.Release{Name: "f", Session: s, Token: h.Token})
		wantHoldLost(t, err, h.Token, "forced", "maintenance")
		_, err = a.Locks.KeepPermitsAlive(patient(t), "f", s, 0, h.Token)
		wantHoldLost(t, err, h.Token, "forced", "maintenance")
		_, err = a.Locks.Await(patient(t), h.Ticket, 0)
		wantHoldLost(t, err, h.Token, "forced", "maintenance")
		if k, err := a.Locks.KeepPermitsAlive(patient(t), "f", s, 0, 0); err != nil || k.Token != other.Token {
			t.Errorf("the session's other hold: %+v, %v", k, err)
		}
		if got, err := b.Locks.Await(patient(t), w.Ticket, forever); err != nil || got.State != lock.Held {
			t.Errorf("next holder: %+v, %v", got, err)
		}
	})
	t.Run("a higher limit grants permits", func(t *testing.T) {
		s := session(t, a)
		if set, err := a.Locks.SetLimit(patient(t), "l", 1); err != nil || set.Limit != 1 || set.Revision == 0 {
			t.Errorf("set: %+v, %v", set, err)
		}
		r := permitRequest("l", s, 1)
		r.Limit = 0
		acquirePermits(t, a, r)
		w := enqueuePermits(t, a, r)
		if _, err := b.Locks.SetLimit(patient(t), "l", 2); err != nil {
			t.Fatal(err)
		}
		if h, err := a.Locks.Await(patient(t), w.Ticket, forever); err != nil || h.State != lock.Held {
			t.Errorf("after the limit was raised: %+v, %v", h, err)
		}
		if _, err := b.Locks.SetLimit(patient(t), "l", 0); err == nil {
			t.Error("a limit of 0 was accepted")
		}
	})
	t.Run("the session expires", func(t *testing.T) {
		r := permitRequest("e", 0, 4)
		r.TTL = lease.MinTTL
		h := acquirePermits(t, a, r)
		got, err := b.Locks.AcquirePermits(patient(t), permitRequest("e", 0, 4), forever)
		if err != nil || got.Token <= h.Token || time.Now().Before(h.Deadline) {
			t.Fatalf("next hold: %+v, %v, before the deadline: %v", got, err, time.Now().Before(h.Deadline))
		}
		_, err = b.Locks.ReleasePermits(patient(t), lock.Release{Name: "e", Session: h.Session, Token: h.Token})
		wantHoldLost(t, err, h.Token, "expired", "")
	})
	t.Run("semaphores are not listed as locks", func(t *testing.T) {
		page, err := a.Locks.List(patient(t), "", "", 100, lock.Read{Linearizable: true})
		if err != nil || len(page.Locks) != 0 {
			t.Errorf("locks %+v, %v", page, err)
		}
	})
	t.Run("a repeated release without a token returns the hold's token", func(t *testing.T) {
		first, second := session(t, a), session(t, a)
		acquirePermits(t, a, permitRequest("again", first, 4))
		w := enqueuePermits(t, a, permitRequest("again", second, 1))
		r := lock.Release{Name: "again", Session: first}
		if _, err := a.Locks.ReleasePermits(patient(t), r); err != nil {
			t.Fatal(err)
		}
		h, err := a.Locks.Await(patient(t), w.Ticket, -1)
		if err != nil {
			t.Fatal(err)
		}
		r.Session = second
		for range 2 {
			if d, err := a.Locks.ReleasePermits(patient(t), r); err != nil || d.Token != h.Token {
				t.Errorf("%+v, %v; want token %d", d, err, h.Token)
			}
		}
	})
	t.Run("SessionHolds lists holds and waiters", func(t *testing.T) {
		s := session(t, a)
		h := acquirePermits(t, a, permitRequest("s", s, 3))
		w := enqueuePermits(t, a, permitRequest("s", s, 2))
		names, list, total := a.Locks.SessionHolds(s, 10)
		if total != 2 || len(list) != 2 || names[0] != "s" || names[1] != "s" || list[0].Token != h.Token || list[0].Permits != 3 || list[1].Token != w.Token || list[1].Position != 1 {
			t.Errorf("%d holds and waiters: %+v", total, list)
		}
		if names, list, total := a.Locks.SessionHolds(s, 1); total != 2 || len(names) != 1 || len(list) != 1 {
			t.Errorf("%d holds and waiters, of which %+v are listed; want 1 of 2", total, list)
		}
	})
	t.Run("SessionHolds lists Curator's waiters", func(t *testing.T) {
		s := session(t, a)
		createZooKeeperContender(t, a, s, "/curator/leases/_c_0e3f5a52-7a3e-4c0b-9a55-0c1d2e3f4a5b-lease-")
		createZooKeeperContender(t, a, s, "/curator/locks/_c_0e3f5a52-7a3e-4c0b-9a55-0c1d2e3f4a5c-lock-")
		names, list, total := a.Locks.SessionHolds(s, 10)
		if total != 2 || names[0] != "curator" || names[1] != "curator" || list[0].State != lock.Held || list[1].State != lock.Waiting || list[1].Permits != 1 || list[1].Position != 1 {
			t.Errorf("%d holds and waiters of %q: %+v", total, names, list)
		}
	})
}

// waitForPermitWaiters waits until a semaphore's queue has n waiters.
func waitForPermitWaiters(t testing.TB, m *membertest.Member, name string, n int) {
	t.Helper()
	quorumtest.Eventually(t, "the semaphore's queue", func() bool {
		s, err := m.Locks.Semaphore(t.Context(), name, 0, 1, lock.Read{})
		return err == nil && s.Waiting == n
	})
}

// TestLockAndSemaphoreShareARequestID acquires a lock and a semaphore with the same name and request id.
// Each must get its own session.
func TestLockAndSemaphoreShareARequestID(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	one := lock.Request{Name: "both", RequestID: "r"}
	h, p := acquire(t, m, one), acquirePermits(t, m, lock.PermitRequest{Request: one, Permits: 1, Limit: 4})
	if h.Session == p.Session {
		t.Fatalf("the lock and the semaphore share session %v", h.Session)
	}
	release(t, m, lock.Release{Name: "both", Session: h.Session})
	if again := acquirePermits(t, m, lock.PermitRequest{Request: one, Permits: 1, Limit: 4}); !again.Repeated || again.Token != p.Token {
		t.Errorf("repeated: %+v; want %+v", again, p)
	}
}

// TestDeletedLimitStopsGrants deletes the znode of a limit, as a ZooKeeper client can. Holders keep their
// permits, and waiters get none but keep their order until there is a limit again.
func TestDeletedLimitStopsGrants(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := session(t, m)
	h := acquirePermits(t, m, permitRequest("bare", s, 4))
	first, second := enqueuePermits(t, m, permitRequest("bare", s, 2)), enqueuePermits(t, m, permitRequest("bare", s, 1))
	remove := func(path string) {
		t.Helper()
		membertest.SubmitAsZooKeeper(t, m, s, znode.Op{Kind: znode.OpDelete, Path: path, Version: -1})
	}
	remove("/bare/limit")
	if _, err := m.Locks.ReleasePermits(patient(t), lock.Release{Name: "bare", Session: s, Token: h.Token}); err != nil {
		t.Fatal(err)
	}
	if view := readSemaphore(t, m, "bare"); view.Limit != 0 || view.InUse != 0 || view.Waiting != 2 {
		t.Errorf("without a limit: %+v; want two waiters and no permit in use", view)
	}
	for _, n := range []int{1, 3} {
		r := permitRequest("bare", s, n)
		r.Limit = 0
		if _, err := m.Locks.AcquirePermits(patient(t), r, 0); !errors.Is(err, lock.ErrNoLimit) {
			t.Errorf("acquire %d without a limit = %v; want ErrNoLimit", n, err)
		}
	}
	// Without the directory of the permits, too, the queue looks like a lock's.
	remove("/bare/leases")
	if _, err := m.Locks.Leave(patient(t), first.Ticket); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Locks.SetLimit(patient(t), "bare", 1); err != nil {
		t.Fatal(err)
	}
	got, err := m.Locks.Await(patient(t), second.Ticket, forever)
	if err != nil || got.State != lock.Held || got.Token <= h.Token {
		t.Errorf("with a limit again: %+v, %v", got, err)
	}
	if left := lockNames(t, m); len(left) != 0 {
		t.Errorf("locks %q are left", left)
	}
}

func TestPermitEvents(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	sub := subscribe(t, m, "", nil)
	s := session(t, m)
	r := permitRequest("ev", s, 3)
	r.Owner = "me"
	h := acquirePermits(t, m, r)
	enqueuePermits(t, m, permitRequest("ev", s, 2))
	leaver := enqueuePermits(t, m, permitRequest("ev", s, 1))
	if _, err := m.Locks.Leave(patient(t), leaver.Ticket); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Locks.ReleasePermits(patient(t), lock.Release{Name: "ev", Session: s, Token: h.Token}); err != nil {
		t.Fatal(err)
	}
	view := readSemaphore(t, m, "ev")
	if _, err := m.Locks.ReleasePermits(patient(t), lock.Release{Name: "ev", Force: true, Token: view.Holders[0].Token, Reason: "why"}); err != nil {
		t.Fatal(err)
	}
	// As Curator does: acquire the mutex, create a lease, release the mutex.
	mutex := createZooKeeperContender(t, m, s, "/ev/locks/_c_0e3f5a52-7a3e-4c0b-9a55-0c1d2e3f4a5b-lock-")
	createZooKeeperContender(t, m, s, "/ev/leases/_c_1e3f5a52-7a3e-4c0b-9a55-0c1d2e3f4a5b-lease-")
	waiting := enqueuePermits(t, m, permitRequest("ev", s, 1))
	if waiting.State != lock.Waiting || waiting.Position != 2 {
		t.Errorf("waiter behind a Curator client: %+v", waiting)
	}
	if out, err := m.Store.Do(patient(t), &znode.Request{Session: s, Ops: []znode.Op{{Kind: znode.OpDelete, Path: mutex.Path, Version: -1}}}); err != nil || out.Code != znode.OK {
		t.Fatal(out.Code, err)
	}
	if h, err := m.Locks.Await(patient(t), waiting.Ticket, forever); err != nil || h.State != lock.Held {
		t.Errorf("waiter behind a Curator client: %+v, %v", h, err)
	}
	var got []string
	for _, e := range events(t, sub, 10) {
		got = append(got, fmt.Sprint(e.Name, " ", e.Kind, " ", e.Permits, e.Cause, e.Reason))
	}
	want := []string{
		"ev acquired 3", "ev waiting 2", "ev waiting 1", "ev left 1", "ev released 3", "ev acquired 2", "ev lost 2forcedwhy",
		"ev acquired 1", "ev waiting 1", "ev acquired 1",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
	if !slices.Equal(lockNames(t, m), nil) {
		t.Errorf("locks: %q", lockNames(t, m))
	}
}

// Closing a session with many ephemerals takes several batches.
func TestWaiterLeavesWhenItsSessionIsClosedInSeveralBatches(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	sub := subscribe(t, m, "", nil)
	acquirePermits(t, m, permitRequest("ev", session(t, m), 4))
	s := session(t, m)
	enqueuePermits(t, m, permitRequest("ev", s, 1))
	ops := make([]znode.Op, 500)
	for i := range ops {
		ops[i] = znode.Op{Kind: znode.OpCreate, Path: fmt.Sprint("/other-", i), ACL: znode.OpenACL, Node: znode.Ephemeral}
	}
	membertest.SubmitAsZooKeeper(t, m, s, ops...)
	if _, err := m.Sessions.Close(patient(t), s, znode.Owner{}); err != nil {
		t.Fatal(err)
	}
	if last := events(t, sub, 3)[2]; last.Kind != lock.EventLeft {
		t.Errorf("the last event is %+v; want that the waiter has left", last)
	}
}

func lockNames(t *testing.T, m *membertest.Member) (list []string) {
	t.Helper()
	page, err := m.Locks.List(patient(t), "", "", 100, lock.Read{Linearizable: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, q := range page.Locks {
		list = append(list, q.Name)
	}
	return list
}
