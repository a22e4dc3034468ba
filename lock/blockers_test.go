package lock_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// chain returns the result of Blockers as text.
func chain(t *testing.T, m *membertest.Member, name string, id lease.ID, ticket string) string {
	t.Helper()
	c, err := m.Locks.Blockers(patient(t), name, id, ticket, lock.Read{Linearizable: true})
	if err != nil {
		t.Fatal(err)
	}
	text := ""
	for _, a := range c.Links {
		text += fmt.Sprintf("[%s holds %s waits %s]", a.Owner, a.Holds.Name, a.Waits.Name)
	}
	if c.Cycle {
		text += " cycle"
	}
	return text
}

// TestBlockersReturnsTheChain follows chains through several locks, to their end and around a cycle.
func TestBlockersReturnsTheChain(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.Deadlocks = lock.DeadlockReport })
	a, b, c := session(t, m), session(t, m), session(t, m)
	acquire(t, m, lock.Request{Name: "y", Session: a, Owner: "ann"})
	acquire(t, m, lock.Request{Name: "x", Session: b, Owner: "bob"})
	enqueue(t, m, lock.Request{Name: "y", Session: b, Owner: "bob"})
	ticket := enqueue(t, m, lock.Request{Name: "x", Session: c, Owner: "cid"}).Ticket
	for _, tt := range []struct {
		name   string
		id     lease.ID
		ticket string
		want   string
	}{
		{"x", c, "", "[cid holds  waits x][bob holds x waits y][ann holds y waits ]"},
		{"x", 0, ticket, "[cid holds  waits x][bob holds x waits y][ann holds y waits ]"},
		{"x", 0, "", "[bob holds x waits y][ann holds y waits ]"},
		{"y", c, "", "[ann holds y waits ]"}, // c does not wait for y
		{"free", c, "", ""},
	} {
		if got := chain(t, m, tt.name, tt.id, tt.ticket); got != tt.want {
			t.Errorf("Blockers(%q, %v, %q) = %s; want %s", tt.name, tt.id, tt.ticket, got, tt.want)
		}
	}
	enqueue(t, m, lock.Request{Name: "x", Session: a, Owner: "ann"})
	if got, want := chain(t, m, "x", c, ""), "[cid holds  waits x][bob holds x waits y][ann holds y waits x][bob holds x waits ] cycle"; got != want {
		t.Errorf("chain with a cycle: %s; want %s", got, want)
	}
	if _, err := m.Locks.Blockers(patient(t), "y", 0, ticket, lock.Read{}); !errors.As(err, new(*lease.InputError)) {
		t.Errorf("ticket of another lock: %v", err)
	}
	if _, err := m.Locks.Leave(patient(t), ticket); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Locks.Blockers(patient(t), "x", 0, ticket, lock.Read{}); !errors.Is(err, lock.ErrNoTicket) {
		t.Errorf("ticket of a contender that has left: %v", err)
	}
}

// TestBlockersStartsWithTheWaiterOfAReader checks the chain of a session that reads, and also waits to write.
func TestBlockersStartsWithTheWaiterOfAReader(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t, func(c *membertest.Config) { c.Lock.Deadlocks = lock.DeadlockReport })
	for _, tt := range []struct{ writer, want string }{
		{"bob", "[bob holds  waits %[1]s][bob holds %[1]s waits ] cycle"},
		{"bea", "[bea holds  waits %[1]s][ann holds %[1]s waits ]"},
	} {
		a, b, name := session(t, m), session(t, m), "read-by-"+tt.writer
		acquire(t, m, lock.Request{Name: name, Session: a, Owner: "ann", Mode: lock.ModeRead})
		acquire(t, m, lock.Request{Name: name, Session: b, Owner: "bob", Mode: lock.ModeRead})
		if got, want := chain(t, m, name, b, ""), fmt.Sprintf("[ann holds %s waits ]", name); got != want {
			t.Errorf("chain of a reader that does not wait: %s; want %s", got, want)
		}
		enqueue(t, m, lock.Request{Name: name, Session: b, Owner: tt.writer, Mode: lock.ModeWrite})
		if got, want := chain(t, m, name, b, ""), fmt.Sprintf(tt.want, name); got != want {
			t.Errorf("chain of a reader's session in which %s waits to write: %s; want %s", tt.writer, got, want)
		}
	}
}
