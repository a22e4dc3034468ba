package lock_test

import (
	"errors"
	"testing"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
)

// A grant gives permits a new token, but their client may know only the waiter's.
func TestWaitersTokenSelectsItsPermits(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	m, other := members[0], members[1]
	ctx, s := membertest.StepContext(t), membertest.OpenSession(t, m)
	var places []lock.Hold // two holds and a waiter, all of one session
	for range 3 {
		h, err := m.Locks.EnqueuePermits(ctx, lock.PermitRequest{Request: lock.Request{Name: "s", Session: s}, Limit: 2})
		if err != nil {
			t.Fatal(err)
		}
		places = append(places, h)
	}
	if _, err := m.Locks.ReleasePermits(ctx, lock.Release{Name: "s", Session: s, Token: places[0].Token}); err != nil {
		t.Fatal(err)
	}
	waiter := lock.Release{Name: "s", Session: s, Token: places[2].Token}
	if _, err := m.Locks.Await(ctx, places[2].Ticket, membertest.WaitForever); err != nil {
		t.Fatal(err)
	}
	granted, err := m.Locks.KeepPermitsAlive(ctx, "s", s, 0, waiter.Token)
	if err != nil || granted.State != lock.Held || granted.Token <= waiter.Token {
		t.Fatalf("keepalive with the waiter's token = %+v, %v; want its permits", granted, err)
	}
	if r, err := other.Locks.ReleasePermits(ctx, waiter); err != nil || r.Token != granted.Token || r.Repeated {
		t.Errorf("release = %+v, %v; want the token %d", r, err, granted.Token)
	}
	if r, err := m.Locks.ReleasePermits(ctx, waiter); err != nil || !r.Repeated {
		t.Errorf("repeated release = %+v, %v", r, err)
	}
	state, err := m.Locks.Semaphore(ctx, "s", 0, 10, lock.Read{Linearizable: true})
	if err != nil || len(state.Holders) != 1 || state.Holders[0].Token != places[1].Token {
		t.Errorf("the semaphore is %+v, %v; want only the second hold", state, err)
	}
}

func TestForgottenWaitersTokenReportsThatPermitsAreHeld(t *testing.T) {
	t.Parallel()
	m := membertest.StartOne(t)
	ctx, s := membertest.StepContext(t), membertest.OpenSession(t, m)
	var places []lock.Hold // a hold and a waiter
	for range 2 {
		h, err := m.Locks.EnqueuePermits(ctx, lock.PermitRequest{Request: lock.Request{Name: "s", Session: s}, Limit: 1})
		if err != nil {
			t.Fatal(err)
		}
		places = append(places, h)
	}
	if _, err := m.Locks.Leave(ctx, places[0].Ticket); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Locks.Await(ctx, places[1].Ticket, membertest.WaitForever); err != nil {
		t.Fatal(err)
	}
	m.Restart()
	waiter := lock.Release{Name: "s", Session: s, Token: places[1].Token}
	_, err := m.Locks.ReleasePermits(ctx, waiter)
	membertest.CheckError(t, "release", err, lock.ErrUnknownToken)
	membertest.CheckError(t, "release", err, lock.ErrNotHeld)
	_, err = m.Locks.KeepPermitsAlive(ctx, "s", s, 0, waiter.Token)
	membertest.CheckError(t, "keepalive", err, lock.ErrUnknownToken)

	if r, err := m.Locks.Leave(ctx, places[1].Ticket); err != nil || r.Repeated {
		t.Fatalf("release with the ticket = %+v, %v", r, err)
	}
	if _, err := m.Locks.ReleasePermits(ctx, waiter); !errors.Is(err, lock.ErrNotHeld) || errors.Is(err, lock.ErrUnknownToken) {
		t.Errorf("release without permits = %v; want only ErrNotHeld", err)
	}
}
