package quorum_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestMoveLeader(t *testing.T) {
	t.Parallel()
	members, _ := startVoters(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout)
	defer cancel()
	first := quorumtest.WaitLeader(t, members...)
	changed := first.LeaderChanged()
	for _, to := range members {
		if err := first.MoveLeader(ctx, to.ID()); err != nil {
			t.Fatalf("MoveLeader to %s: %v", to.Name(), err)
		}
		if got := quorumtest.WaitLeader(t, members...); got != to {
			t.Errorf("%s leads; want %s", got.Name(), to.Name())
		}
	}
	leader := quorumtest.WaitLeader(t, members...)
	if err := whenAllAnswer(t, quorum.ErrCannotLead, leader.TransferLeadership); err != nil {
		t.Fatal(err)
	}
	if got := quorumtest.WaitLeader(t, members...); got == leader {
		t.Errorf("%s still leads after TransferLeadership", got.Name())
	}
	if err := leader.TransferLeadership(ctx); err != nil {
		t.Errorf("TransferLeadership of a follower = %v; want nil", err)
	}
	select {
	case <-changed:
	case <-ctx.Done():
		t.Error("LeaderChanged did not report the new leader")
	}
	if err := leader.MoveLeader(ctx, 42); err == nil {
		t.Error("MoveLeader to an unknown member = nil; want an error")
	}
}

// Raft may begin a transfer although its context has ended.
func TestNoTransferBeginsAfterItsContextHasEnded(t *testing.T) {
	t.Parallel()
	members, _ := startVoters(t, 2)
	leader := quorumtest.WaitLeader(t, members...)
	follower := members[1-slices.Index(members, leader)]
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 {
		if err := follower.TransferLeadershipTo(ended, follower.ID()); !errors.Is(err, quorum.ErrDropped) {
			t.Fatalf("TransferLeadershipTo = %v; want ErrDropped", err)
		}
		put(t, follower, "a", "1") // reaches the leader after a request for a transfer
		if !leader.IsLeader() {
			t.Fatal("the leader has changed")
		}
	}
}

func TestTransferLeadershipWithoutOtherVoter(t *testing.T) {
	t.Parallel()
	if err := quorumtest.StartOne(t).TransferLeadership(t.Context()); !errors.Is(err, quorum.ErrNoOtherVoter) {
		t.Errorf("TransferLeadership = %v; want ErrNoOtherVoter", err)
	}
}

// TestTimedTransferLeadershipSkipsDeadMembers transfers leadership while one of the other members is
// down. A transfer to a dead member would block proposals for 600 ms.
func TestTimedTransferLeadershipSkipsDeadMembers(t *testing.T) {
	members := quorumtest.StartThree(t)
	leader := quorumtest.WaitLeader(t, members[:]...)
	var others []*quorum.Member
	for _, m := range members {
		if m != leader {
			others = append(others, m)
		}
	}
	quorumtest.Close(t, others[0])
	start := time.Now()
	if err := leader.TransferLeadership(t.Context()); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); leader.Leader() != others[1].ID() || took > 400*time.Millisecond { // raft tries a transfer to a dead member for 600 ms
		t.Errorf("%x leads after %v; want %x", leader.Leader(), took, others[1].ID())
	}
	quorumtest.Close(t, leader)
	if err := others[1].TransferLeadership(t.Context()); err != nil && !errors.Is(err, quorum.ErrCannotLead) {
		t.Errorf("TransferLeadership without a running voter = %v; want nil or ErrCannotLead", err)
	}
}

func TestCloseTransfersLeadership(t *testing.T) {
	t.Parallel()
	members, _ := startVoters(t, 3)
	leader := quorumtest.WaitLeader(t, members...)
	term := leader.Term()
	var others []*quorum.Member
	for _, m := range members {
		if m != leader {
			others = append(others, m)
		}
	}
	quorumtest.Close(t, leader)
	if next := quorumtest.WaitLeader(t, others...); next.Status().Term > term+1 {
		t.Errorf("term changed from %d to %d; want one leadership transfer", term, next.Status().Term)
	}
	put(t, others[0], "a", "1")
}
