package barrier_test

import (
	"context"
	"testing"

	"github.com/lockkeeper/lockkeeper/internal/testkit/membertest"
	"github.com/lockkeeper/lockkeeper/internal/testkit/quorumtest"
	"github.com/lockkeeper/lockkeeper/lock"
)

// A waitContext calls onWait when a call begins to wait. By then, Set has read its member's tree.
type waitContext struct {
	context.Context
	onWait func()
}

func (c waitContext) Done() <-chan struct{} {
	c.onWait()
	return c.Context.Done()
}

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
	if _, err := behind.Barriers.Set(waitContext{patient(t), resume}, "deploy", "", ""); err != nil {
		t.Errorf("Set at a member that was behind = %v; want no error", err)
	}
}
