package barrier_test

import (
	"context"
	"testing"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
	"github.com/lockkeeper/lockkeeper/test/kit/membertest"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

// A member that is behind must not reject a barrier because of a lock that has been released.
func TestLaggingMemberLooksAgainBeforeItRejects(t *testing.T) {
	t.Parallel()
	members := membertest.Start(t, 3)
	leader, behind := membertest.WaitLeader(t, members...), membertest.WaitFollower(t, members...)
	hold, err := leader.Locks.Acquire(patient(t), lock.Request{Name: "deploy"}, 0)
	if err != nil {
		t.Fatal(err)
	}
	quorumtest.Eventually(t, "the lock at the follower", func() bool { return behind.Locks.Len() == 1 })
	resume := membertest.Stall(t, behind)
	if _, err := leader.Locks.Release(patient(t), lock.Release{Name: "deploy", Session: hold.Session}); err != nil {
		t.Fatal(err)
	}
	if _, err := behind.Barriers.Set(membertest.OnWait(patient(t), resume), "deploy", "", ""); err != nil {
		t.Errorf("Set at a member that was behind = %v; want no error", err)
	}

	// Nor does it let a wait pass, or answer a request without doing it.
	closeUnseen := func(name string) context.Context {
		resume()
		resume = membertest.Stall(t, behind)
		if _, err := leader.Barriers.Set(patient(t), name, "", ""); err != nil {
			t.Fatal(err)
		}
		return membertest.OnWait(patient(t), resume)
	}
	_, err = behind.Barriers.Wait(closeUnseen("a"), "a", 0, nil)
	membertest.CheckError(t, "Wait at a member that was behind", err, barrier.ErrClosed)
	if s, err := behind.Barriers.Remove(closeUnseen("b"), "b"); err != nil || s.Repeated {
		t.Errorf("Remove at a member that was behind = %+v, %v; want that it opens the barrier", s, err)
	}
	session := membertest.OpenSession(t, leader)
	ctx := closeUnseen("c")
	entered, err := leader.Barriers.Enter(patient(t), barrier.Entry{Name: "d", ID: "p", Session: session, Count: 1}, 0)
	if err != nil {
		t.Fatal(err)
	}
	late := barrier.Exit{Name: "d", ID: "p", Session: session, Token: entered.Token - 1}
	if p, err := leader.Barriers.Leave(patient(t), late, 0); err != nil || p.Participants != 1 {
		t.Errorf("Leave of an earlier round = %+v, %v; want that the participant stays", p, err)
	}
	if p, err := behind.Barriers.Leave(ctx, barrier.Exit{Name: "d", ID: "p", Session: session}, 0); err != nil || p.Repeated {
		t.Errorf("Leave at a member that was behind = %+v, %v; want that the participant leaves", p, err)
	}
}
