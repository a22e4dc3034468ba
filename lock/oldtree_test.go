package lock_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/data"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

func TestLaggingMemberAnswersNothingFromItsOldTree(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader, behind := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	listed := func(ctx context.Context, h lock.Hold, read store.Read) error {
		q, err := behind.Locks.Queue(ctx, h.Name, 1, read)
		if err == nil && q.Total == 0 {
			return errors.New("the lock is free")
		}
		return err
	}
	for name, call := range map[string]func(context.Context, lock.Hold) error{
		"a linearizable read": func(ctx context.Context, h lock.Hold) error { return listed(ctx, h, store.Read{Linearizable: true}) },
		"a read at a revision": func(ctx context.Context, h lock.Hold) error {
			return listed(ctx, h, store.Read{MinRevision: h.Revision})
		},
		"a wait with a ticket": func(ctx context.Context, h lock.Hold) error {
			_, err := behind.Locks.Await(ctx, h.Ticket, 0)
			return err
		},
		"an attach": func(ctx context.Context, h lock.Hold) error {
			_, err := leader.Sessions.Attach(t.Context(), h.Session, 1, 0, znode.Origin{})
			if err == nil {
				_, err = behind.Sessions.Attach(ctx, h.Session, 2, 0, znode.Origin{})
			}
			return err
		},
		"a write of a value": func(ctx context.Context, _ lock.Hold) error {
			v, err := leader.Data.Put(t.Context(), "value", nil, data.AnyVersion, data.Guard{})
			if err == nil {
				_, err = behind.Data.Put(ctx, "value", nil, v.Version, data.Guard{})
			}
			return err
		},
		"a release": func(ctx context.Context, h lock.Hold) error {
			_, err := behind.Locks.Release(ctx, lock.Release{Name: h.Name, Session: h.Session})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			session := membertest.OpenSession(t, leader)
			resume := membertest.Stall(t, behind)
			h := enqueue(t, leader, lock.Request{Name: name, Session: session})
			if err := call(membertest.OnWait(membertest.StepContext(t), resume), h); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestLaggingMemberDoesNotReportAGrantedTicketAsWaiting(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader, behind := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	holder := acquire(t, leader, lock.Request{Name: "a", TTL: lease.MaxTTL})
	waiter := enqueue(t, behind, lock.Request{Name: "a", TTL: lease.MaxTTL})
	resume := membertest.Stall(t, behind)
	release(t, leader, lock.Release{Name: "a", Session: holder.Session})
	h, err := behind.Locks.Await(membertest.OnWait(membertest.StepContext(t), resume), waiter.Ticket, 0)
	if err != nil || h.State != lock.Held {
		t.Errorf("the ticket has the state %v and the error %v; want it to be held", h.State, err)
	}
}

func TestLeaderDecidesWhetherAReleaseClosesAOneShotSession(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader, behind := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	// releaseUnaware releases h at a member whose tree lacks the change. It reports whether the session is still open.
	releaseUnaware := func(t *testing.T, h lock.Hold, change func()) bool {
		if err := behind.Store.Sync(membertest.StepContext(t)); err != nil {
			t.Fatal(err)
		}
		resume := membertest.Stall(t, behind)
		change()
		ctx, answered := membertest.StepContext(t), make(chan struct{})
		begun, err := behind.Locks.BeginRelease(ctx, &lock.Release{Name: h.Name, Session: h.Session}, func() { close(answered) })
		if err != nil {
			t.Fatal(err)
		}
		resume()
		behind.Locks.Flush()
		membertest.Receive(t, "the answer to the release", answered)
		if _, err := begun.Finish(ctx); err != nil {
			t.Fatal(err)
		}
		_, _, open := behind.Sessions.GetLocal(h.Session)
		return open
	}
	t.Run("a hold that the member does not know stays", func(t *testing.T) {
		h := acquire(t, leader, lock.Request{Name: "a", TTL: lease.MaxTTL})
		open := releaseUnaware(t, h, func() { acquire(t, leader, lock.Request{Name: "b", Session: h.Session}) })
		if a, b := queue(t, behind, "a").Total, queue(t, behind, "b").Total; !open || a != 0 || b != 1 {
			t.Errorf("the session is open: %t; a has %d holders, and b has %d; want only the hold of b", open, a, b)
		}
	})
	t.Run("a hold that only the member still shows keeps no session open", func(t *testing.T) {
		h := acquire(t, leader, lock.Request{Name: "c", TTL: lease.MaxTTL})
		acquire(t, leader, lock.Request{Name: "d", Session: h.Session})
		if releaseUnaware(t, h, func() { release(t, leader, lock.Release{Name: "d", Session: h.Session}) }) {
			t.Error("the session outlives its last hold")
		}
	})
}

func TestLeaderRejectsALateRequestOfAnEarlierConnection(t *testing.T) {
	t.Parallel()
	m, ctx := membertest.StartOne(t), membertest.StepContext(t)
	for name, call := range map[string]func(lock.Hold) error{
		"acquire": func(h lock.Hold) error {
			_, err := m.Locks.Acquire(ctx, lock.Request{Name: "other", Session: h.Session, Generation: 1}, 0)
			return err
		},
		"release": func(h lock.Hold) error {
			_, err := m.Locks.Release(ctx, lock.Release{Name: h.Name, Session: h.Session, Generation: 1})
			return err
		},
		"downgrade": func(h lock.Hold) error {
			_, err := m.Locks.Downgrade(ctx, h.Name, h.Session, 1, h.Token)
			return err
		},
	} {
		s, err := m.Sessions.Open(ctx, lease.Options{TTL: lease.MaxTTL, Owner: znode.Owner{Member: 1, Generation: 1}})
		if err != nil {
			t.Fatal(err)
		}
		h := acquire(t, m, lock.Request{Name: name, Session: s.Session.ID, Mode: lock.ModeWrite})
		membertest.MoveUnseen(t, m, h.Session, 2)
		membertest.CheckError(t, name, call(h), znode.ErrSessionMoved)
	}
}

func TestWaiterThatCannotLeaveIsNotRefused(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	acquire(t, m, lock.Request{Name: "a", TTL: lease.MaxTTL})
	waiter := lock.Request{Name: "a", Session: membertest.OpenSession(t, m), OnWait: func(string) { m.Store.Close() }}
	_, err := m.Locks.Acquire(membertest.StepContext(t), waiter, time.Millisecond)
	membertest.CheckError(t, "Acquire", err, store.ErrUncertain)
}
