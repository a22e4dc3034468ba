package lock_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestReentrantHoldCountsAcquires(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s, other := session(t, m), session(t, m)
	request := func(id string) lock.Request {
		return lock.Request{Name: "again", Session: s, Owner: "thread-1", Reentrant: true, RequestID: id}
	}
	acquireAgain := func(r lock.Request, count int, repeated bool) lock.Hold {
		t.Helper()
		h, err := m.Locks.Acquire(patient(t), r, 0)
		if err != nil || h.Count != count || h.Repeated != repeated || h.State != lock.Held {
			t.Fatalf("acquire %q = %+v, %v; want count %d, repeated %v", r.RequestID, h, err, count, repeated)
		}
		return h
	}
	first := acquireAgain(request("1"), 1, false)
	if h := acquireAgain(request("2"), 2, false); h.Token != first.Token {
		t.Errorf("token %d; want %d", h.Token, first.Token)
	}
	acquireAgain(request("2"), 2, true)
	acquireAgain(request(""), 3, false)

	r := request("3")
	r.Owner = "thread-2"
	if _, err := m.Locks.Acquire(patient(t), r, 0); !errors.Is(err, lock.ErrHeld) {
		t.Errorf("another owner of the session: %v", err)
	}
	r = request("4")
	r.Session = other
	if _, err := m.Locks.Acquire(patient(t), r, 0); !errors.Is(err, lock.ErrHeld) {
		t.Errorf("another session: %v", err)
	}
	r = request("5")
	r.Mode = lock.ModeRead
	if _, err := m.Locks.Acquire(patient(t), r, 0); !errors.As(err, new(*lease.InputError)) {
		t.Errorf("in another mode: %v", err)
	}
	r.Session = 0
	if _, err := m.Locks.Acquire(patient(t), r, 0); !errors.As(err, new(*lease.InputError)) {
		t.Errorf("without a session: %v", err)
	}

	releaseOnce := func(id string, count int, repeated bool) {
		t.Helper()
		d, err := m.Locks.Release(patient(t), lock.Release{Name: "again", Session: s, RequestID: id})
		if err != nil || d.Count != count || d.Repeated != repeated || d.Token != first.Token {
			t.Errorf("release %q = %+v, %v; want count %d, repeated %v", id, d, err, count, repeated)
		}
	}
	releaseOnce("2", 2, false)
	releaseOnce("1", 1, false)
	releaseOnce("", 0, false)
	waitForQueueLength(t, m, "again", 0)
	releaseOnce("", 0, true)
}

// TestConcurrentReentrantAcquires has callers with one owner acquire and release the lock at several
// members at once.
func TestConcurrentReentrantAcquires(t *testing.T) {
	t.Parallel()
	c := membertest.Start(t, 3)
	s := session(t, c[0])
	var wg sync.WaitGroup
	for i := range 9 {
		wg.Go(func() {
			m := c[i%3]
			r := lock.Request{Name: "at-once", Session: s, Owner: "me", Reentrant: true, RequestID: fmt.Sprint(i)}
			if h, err := m.Locks.Acquire(patient(t), r, forever); err != nil || h.State != lock.Held {
				t.Errorf("acquire %d: %+v, %v", i, h, err)
			}
		})
	}
	wg.Wait()
	q := queue(t, c[1], "at-once")
	if q.Total != 1 {
		t.Fatalf("%d contenders", q.Total)
	}
	for i := range 9 {
		wg.Go(func() {
			if _, err := c[(i+1)%3].Locks.Release(patient(t), lock.Release{Name: "at-once", Session: s, RequestID: fmt.Sprint(i)}); err != nil {
				t.Errorf("release %d: %v", i, err)
			}
		})
	}
	wg.Wait()
	waitForQueueLength(t, c[2], "at-once", 0)
}

// TestReentrantRequestsShareOneWaiter checks that requests of one owner share one waiter, and that each
// withdraws only its own entry.
func TestReentrantRequestsShareOneWaiter(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	h := acquire(t, m, lock.Request{Name: "w"})
	s := session(t, m)
	request := func(id string) lock.Request {
		return lock.Request{Name: "w", Session: s, Owner: "me", Reentrant: true, RequestID: id}
	}
	got := make(chan error, 1)
	go func() {
		_, err := m.Locks.Acquire(patient(t), request("stays"), forever)
		got <- err
	}()
	waitForQueueLength(t, m, "w", 2)
	if _, err := m.Locks.Acquire(patient(t), request("goes"), 50*time.Millisecond); !errors.Is(err, lock.ErrHeld) {
		t.Errorf("acquire whose wait ran out: %v", err)
	}
	if _, err := m.Locks.Acquire(patient(t), request("tries"), 0); !errors.Is(err, lock.ErrHeld) {
		t.Errorf("acquire without a wait: %v", err)
	}
	waitForQueueLength(t, m, "w", 2)
	release(t, m, lock.Release{Name: "w", Session: h.Session})
	if err := <-got; err != nil {
		t.Fatal(err)
	}
	if d := release(t, m, lock.Release{Name: "w", Session: s}); d.Count != 0 {
		t.Errorf("release of the shared hold: %+v; want count 0", d)
	}
	waitForQueueLength(t, m, "w", 0)
}

// TestLeaveReleasesOneReentrantAcquire checks that a ticket releases only its own acquire, also if Leave is
// repeated.
func TestLeaveReleasesOneReentrantAcquire(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := session(t, m)
	request := lock.Request{Name: "t", Session: s, Owner: "me", Reentrant: true}
	first, second := enqueue(t, m, request), enqueue(t, m, request)
	for i, tt := range []struct {
		ticket   string
		count    int
		repeated bool
	}{{first.Ticket, 1, false}, {first.Ticket, 1, true}, {second.Ticket, 0, false}, {second.Ticket, 0, true}} {
		d, err := m.Locks.Leave(patient(t), tt.ticket)
		if err != nil || d.Count != tt.count || d.Repeated != tt.repeated || d.Token != first.Token {
			t.Errorf("Leave number %d = %+v, %v; want count %d, repeated %v", i+1, d, err, tt.count, tt.repeated)
		}
	}
	waitForQueueLength(t, m, "t", 0)
}

// TestTicketOfAReentrantHoldReleasesOneAcquire checks that the tickets of KeepAlive and Downgrade release the
// last acquire, once. A ticket without an entry, as earlier versions returned it, still releases one acquire
// each time.
func TestTicketOfAReentrantHoldReleasesOneAcquire(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	for _, tt := range []struct {
		name   string
		ticket func(name string, s lease.ID) (lock.Hold, error)
		counts []int // after each Leave
	}{
		{"KeepAlive", func(name string, s lease.ID) (lock.Hold, error) {
			return m.Locks.KeepAlive(patient(t), name, s, 0, 0)
		}, []int{2, 2, 2}},
		{"Downgrade", func(name string, s lease.ID) (lock.Hold, error) {
			return m.Locks.Downgrade(patient(t), name, s, 0, 0)
		}, []int{2, 2, 2}},
		{"repeated Downgrade", func(name string, s lease.ID) (lock.Hold, error) {
			if _, err := m.Locks.Downgrade(patient(t), name, s, 0, 0); err != nil {
				return lock.Hold{}, err
			}
			return m.Locks.Downgrade(patient(t), name, s, 0, 0)
		}, []int{2, 2, 2}},
		{"earlier version", func(name string, s lease.ID) (lock.Hold, error) {
			h, err := m.Locks.KeepAlive(patient(t), name, s, 0, 0)
			h.Ticket = strings.Join(strings.Split(h.Ticket, ".")[:3], ".")
			return h, err
		}, []int{2, 1, 0}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := session(t, m)
			for i := range 3 {
				acquire(t, m, lock.Request{Name: tt.name, Session: s, Owner: "me", Reentrant: true, Mode: lock.ModeWrite, RequestID: fmt.Sprint(i)})
			}
			h, err := tt.ticket(tt.name, s)
			if err != nil || h.Count != 3 {
				t.Fatalf("hold = %+v, %v; want count 3", h, err)
			}
			for i, count := range tt.counts {
				d, err := m.Locks.Leave(patient(t), h.Ticket)
				if err != nil || d.Count != count || d.Repeated != (i > 0 && count == 2) {
					t.Errorf("Leave number %d = %+v, %v; want count %d", i+1, d, err, count)
				}
			}
			if tt.counts[2] == 0 {
				return
			}
			if d := release(t, m, lock.Release{Name: tt.name, Session: s, RequestID: "1"}); d.Repeated || d.Count != 1 {
				t.Errorf("release of the second acquire: %+v; want count 1", d)
			}
		})
	}
}

func TestOldTicketDoesNotFindTheNextReentrantHold(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := session(t, m)
	request := lock.Request{Name: "t", Session: s, Owner: "me", Reentrant: true}
	first := acquire(t, m, request)
	kept, err := m.Locks.KeepAlive(patient(t), "t", s, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	release(t, m, lock.Release{Name: "t", Session: s})
	second := acquire(t, m, request)
	for _, ticket := range []string{first.Ticket, kept.Ticket} {
		_, err := m.Locks.Await(patient(t), ticket, 0)
		is(t, "Await with the ticket of the released hold", err, lock.ErrNoTicket)
		if d, err := m.Locks.Leave(patient(t), ticket); err != nil || !d.Repeated || d.Token != first.Token {
			t.Errorf("Leave with the ticket of the released hold: %+v, %v", d, err)
		}
	}
	if h, err := m.Locks.Await(patient(t), second.Ticket, 0); err != nil || h.State != lock.Held || h.Token != second.Token {
		t.Errorf("Await with the ticket of the next hold: %+v, %v", h, err)
	}
}
