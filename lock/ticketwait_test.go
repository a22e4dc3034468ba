package lock_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// An acquire waits at a member that is then cut off. The client gets the lock elsewhere, with a ticket that no enqueue has
// returned. When the first member withdraws the acquire at last, the hold must stay.
func TestLateWithdrawalLeavesTheHoldOfATicket(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader, first := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	holder, own := session(t, leader), session(t, leader)
	ctx, giveUp := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer giveUp()
	var tickets []string
	for i, r := range []lock.Request{{Session: own, RequestID: "q", Attempt: 1}, {Session: own}, {TTL: longTTL}} {
		announced := make(chan string, 1)
		r.Name, r.OnWait = fmt.Sprint("n", i), func(ticket string) { announced <- ticket }
		acquire(t, leader, lock.Request{Name: r.Name, Session: holder})
		wg.Go(func() { _, _ = first.Locks.Acquire(ctx, r, forever) })
		tickets = append(tickets, membertest.Receive(t, "the waiter's ticket", announced))

		permits := lock.PermitRequest{Request: r, Limit: 1}
		permits.Name = fmt.Sprint("s", i)
		acquirePermits(t, leader, lock.PermitRequest{Request: lock.Request{Name: permits.Name, Session: holder}, Limit: 1})
		wg.Go(func() { _, _ = first.Locks.AcquirePermits(ctx, permits, forever) })
		waiter := lock.TicketSession(membertest.Receive(t, "the ticket for permits", announced))
		place, err := leader.Locks.KeepPermitsAlive(patient(t), permits.Name, waiter, 0, 0)
		is(t, "a keepalive", err, nil)
		tickets = append(tickets, place.Ticket)
	}
	membertest.Isolate(first)
	for _, ticket := range tickets {
		h, err := leader.Locks.Await(patient(t), ticket, 0)
		if err != nil || h.State != lock.Waiting {
			t.Fatalf("Await = %+v, %v; want a waiter", h, err)
		}
	}
	_, err := leader.Sessions.Close(patient(t), holder, znode.Owner{})
	is(t, "close the holder's session", err, nil)
	checkHeld := func(when string) {
		for _, ticket := range tickets {
			if h, err := leader.Locks.Await(patient(t), ticket, forever); err != nil || h.State != lock.Held {
				t.Errorf("%s the withdrawal: Await of %s = %+v, %v; want the hold", when, lock.TicketName(ticket), h, err)
			}
		}
	}
	checkHeld("before")
	giveUp()
	wg.Wait()
	membertest.Heal(first)
	quorumtest.Eventually(t, "the first member has caught up", func() bool { return first.Store.Barrier(patient(t)) == nil })
	first.Locks.Finish(patient(t))
	is(t, "catch up", leader.Store.Barrier(patient(t)), nil)
	checkHeld("after")
}

func TestWaitWritesOnlyForATicketThatNoEnqueueHasReturned(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	s := session(t, m)
	hold := acquire(t, m, lock.Request{Name: "a"})
	ctx, giveUp := context.WithCancel(t.Context())
	announced, done := make(chan string, 1), make(chan error, 1)
	go func() {
		_, err := m.Locks.Acquire(ctx, lock.Request{Name: "a", Session: s, OnWait: func(ticket string) { announced <- ticket }}, forever)
		done <- err
	}()
	tickets := []string{membertest.Receive(t, "the waiter's ticket", announced), enqueue(t, m, lock.Request{Name: "a", Session: s}).Ticket}
	tickets = append(tickets, hold.Ticket)
	for i, writes := range []int32{1, 0, 1} {
		var h lock.Hold
		for range 3 {
			var err error
			h, err = m.Locks.Await(patient(t), tickets[i], 0)
			is(t, "a wait", err, nil)
		}
		m.Store.View(func(tree *znode.Tree, _ int64) {
			if n, ok := tree.Get(h.Znode); !ok || n.Stat().Version != writes {
				t.Errorf("ticket %d: three waits have not written the znode %d times", i, writes)
			}
		})
	}
	giveUp()
	is(t, "the acquire", <-done, context.Canceled)
}
