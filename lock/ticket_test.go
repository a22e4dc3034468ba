package lock_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestTickets(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	a, b := members[0], members[1]

	t.Run("Await returns when the lock is held", func(t *testing.T) {
		s := session(t, a)
		h := acquire(t, a, lock.Request{Name: "t", Session: s})
		w := enqueue(t, b, lock.Request{Name: "t"})
		if w.State != lock.Waiting || w.Position != 1 || w.Ticket == "" {
			t.Fatalf("enqueued: %+v", w)
		}
		// When the time runs out or the caller leaves, the waiter stays in the queue.
		got, err := b.Locks.Await(patient(t), w.Ticket, 50*time.Millisecond)
		if err != nil || got.State != lock.Waiting || got.Token != w.Token {
			t.Fatalf("Await = %+v, %v", got, err)
		}
		_, err = b.Locks.Await(membertest.Context(t, 50*time.Millisecond), w.Ticket, forever)
		is(t, "Await", err, context.DeadlineExceeded)
		release(t, a, lock.Release{Name: "t", Session: s, Token: h.Token})
		for _, m := range members { // a ticket is valid at every member, any number of times
			got, err := m.Locks.Await(patient(t), w.Ticket, forever)
			if err != nil || got.State != lock.Held || got.Token != w.Token || got.Deadline.Before(time.Now()) {
				t.Fatalf("Await at %s = %+v, %v", m.Name(), got, err)
			}
		}
		d, err := a.Locks.Leave(patient(t), w.Ticket)
		if err != nil || d.Repeated || d.Token != w.Token {
			t.Errorf("Leave = %+v, %v", d, err)
		}
		d, err = a.Locks.Leave(patient(t), w.Ticket)
		if err != nil || !d.Repeated || d.Token != w.Token {
			t.Errorf("Leave again = %+v, %v", d, err)
		}
		_, err = a.Locks.Await(patient(t), w.Ticket, forever)
		is(t, "Await after Leave", err, lock.ErrNoTicket)
		waitForQueueLength(t, a, "t", 0)
	})
	t.Run("Leave ends a wait at another member", func(t *testing.T) {
		s := session(t, a)
		acquire(t, a, lock.Request{Name: "l"})
		w := enqueue(t, a, lock.Request{Name: "l", Session: s})
		waits, waited := make(chan string, 1), make(chan error, 1)
		go func() {
			_, err := a.Locks.AwaitNotify(patient(t), w.Ticket, forever, true, func(ticket string) { waits <- ticket })
			waited <- err
		}()
		membertest.Receive(t, "the start of the wait", waits)
		if _, err := b.Locks.Leave(patient(t), w.Ticket); err != nil {
			t.Fatal(err)
		}
		is(t, "Await after Leave at another member", <-waited, lock.ErrNotHeld)
		waitForQueueLength(t, a, "l", 1)
	})
	t.Run("invalid tickets are rejected", func(t *testing.T) {
		s := session(t, a)
		h := acquire(t, a, lock.Request{Name: "i", Session: s, Reentrant: true})
		parts := strings.Split(h.Ticket, ".")
		change := func(i int, part string) string {
			changed := slices.Clone(parts)
			changed[i] = part
			return strings.Join(changed, ".")
		}
		for _, tt := range []struct{ text, problem string }{
			{"", `"" is not a ticket`},
			{parts[0], `"` + parts[0] + `" is not a ticket`},
			{change(0, "x"), `has "x" in place of its token`},
			{change(0, "0"), `has "0" in place of its token`},
			{change(1, ""), `names the znode "", which is not in a queue`},
			{change(1, "L2EvYg"), `names the znode "/a/b", which is not in a queue`},
			{change(1, parts[1]+"!"), fmt.Sprintf("illegal base64 data at input byte %d", len(parts[1]))},
			{change(2, parts[2][:9]), `has "` + parts[2][:9] + `" in place of its session`},
			{change(3, parts[3][:9]), `has "` + parts[3][:9] + `" in place of its acquire`},
			{h.Ticket + "\n", `has "` + parts[3] + `\n" in place of its acquire`},
			{h.Ticket + ".x", `has "x" in place of its acquire`},
		} {
			_, err := a.Locks.Await(patient(t), tt.text, 0)
			if e, ok := errors.AsType[*lease.InputError](err); !ok || !strings.Contains(e.Problem, tt.problem) {
				t.Errorf("Await(%q): %v; want an InputError with %s", tt.text, err, tt.problem)
			}
			if d, err := a.Locks.Leave(patient(t), tt.text); err == nil {
				t.Errorf("Leave(%q) = %+v; want an error", tt.text, d)
			}
		}
	})
}

func TestAwaitOfPermitsNeedsNoCommitAfterTheGrant(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Store.CheckpointEvery = time.Hour }) // a checkpoint has revisions, too
	holder, r := session(t, m), permitRequest("s", session(t, m), 4)
	acquirePermits(t, m, permitRequest("s", holder, 4))
	r.RequestID = "waiter"
	ticket := enqueuePermits(t, m, r).Ticket
	waits, waited := make(chan struct{}), make(chan error, 1)
	go func() {
		_, err := m.Locks.AwaitNotify(patient(t), ticket, forever, true, func(string) { close(waits) })
		waited <- err
	}()
	select {
	case <-waits:
	case err := <-waited:
		t.Fatalf("AwaitNotify returns %v before the release", err)
	}
	released, err := m.Locks.ReleasePermits(patient(t), lock.Release{Name: "s", Session: holder})
	if err := errors.Join(err, <-waited); err != nil {
		t.Fatal(err)
	}
	if after := readSemaphore(t, m, "s"); after.Revision != released.Revision || after.InUse != 4 {
		t.Errorf("%d permits are in use at revision %d; want 4 at the release's revision, %d", after.InUse, after.Revision, released.Revision)
	}
}
