package quorum_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/test/kit/quorumtest"
)

func TestThreeMembersReplicateWrites(t *testing.T) {
	t.Parallel()
	members := quorumtest.StartThree(t)
	leader := quorumtest.WaitLeader(t, members[:]...)
	for i, m := range members {
		rev := put(t, m, "key", string(rune('a'+i)))
		for _, other := range members {
			if err := other.ReadIndex(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := other.Revision(); got < rev {
				t.Errorf("%s is at revision %d after a read index; want at least %d", other.Name(), got, rev)
			}
		}
	}
	for _, m := range members {
		for _, info := range m.Members() {
			if info.Self != (info.ID == m.ID()) || info.Leader != (info.ID == leader.ID()) || info.Learner || !info.Started ||
				len(info.PeerURLs) != 1 || len(info.ClientURLs) != 1 {
				t.Errorf("%s lists the wrong member info %+v", m.Name(), info)
			}
		}
	}
}

// TestReplaceAMember replaces a dead member in a cluster of three, and tries the changes that must
// be rejected on the way.
func TestReplaceAMember(t *testing.T) {
	t.Parallel()
	three, election := startVoters(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), quorumtest.WaitTimeout)
	defer cancel()
	leader := quorumtest.WaitLeader(t, three...)
	var others []*quorum.Member
	for _, m := range three {
		if m != leader {
			others = append(others, m)
		}
	}
	dead, alive := others[0], others[1]
	deadID := dead.ID()
	if d, err := leader.Ping(ctx, alive.ID(), 3); err != nil || d <= 0 {
		t.Errorf("Ping = %v, %v; want a round trip", d, err)
	}
	quorumtest.Close(t, dead)

	// After this removal, one of the two remaining voters would not answer.
	err := leader.RemoveMember(ctx, alive.ID(), false)
	if e, ok := errors.AsType[*quorum.QuorumError](err); !ok || e.Voters != 2 || e.Need != 2 || len(e.Answering) != 1 || len(e.Silent) != 1 || e.Silent[0] != dead.Name() {
		t.Fatalf("removing a member that the quorum needs = %v; want a QuorumError", err)
	}
	if err := leader.TransferLeadershipTo(ctx, deadID); !errors.Is(err, quorum.ErrCannotLead) {
		t.Errorf("TransferLeadershipTo to a dead member = %v; want ErrCannotLead", err)
	}
	if err := removeWhenAllAnswer(t, alive, deadID); err != nil {
		t.Fatalf("removing the dead member: %v", err)
	}
	if err := alive.RemoveMember(ctx, deadID, false); !errors.Is(err, quorum.ErrNoMember) {
		t.Errorf("removing it again = %v; want ErrNoMember", err)
	}

	// Add a new member before it starts, then start it.
	fresh := quorumtest.Config(t, "fresh")
	fresh.Election = election
	for _, info := range leader.Members() {
		if info.Self { // another one may be the dead member, whose removal this member has not applied yet
			fresh.Join = info.ClientURLs[0]
		}
	}
	id, err := leader.AddMember(ctx, fresh.PeerURL)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := leader.AddMember(ctx, fresh.PeerURL); !errors.Is(err, quorum.ErrMemberExists) {
		t.Errorf("adding it again = %v; want ErrMemberExists", err)
	}
	if _, err := leader.AddMember(ctx, "http://127.0.0.1:1"); !errors.Is(err, quorum.ErrLearnerExists) {
		t.Errorf("adding another = %v; want ErrLearnerExists", err)
	}
	if _, err := leader.AddMember(ctx, "127.0.0.1"); !errors.Is(err, quorum.ErrInvalidAddress) {
		t.Errorf("adding an invalid address = %v; want ErrInvalidAddress", err)
	}
	if err := leader.TransferLeadershipTo(ctx, id); !errors.Is(err, quorum.ErrCannotLead) {
		t.Errorf("TransferLeadershipTo to a learner = %v; want ErrCannotLead", err)
	}
	promote := func(ctx context.Context) error { return leader.PromoteMember(ctx, id, false) }
	if err := whenAllAnswer(t, quorum.ErrLosesQuorum, promote); !errors.Is(err, quorum.ErrLearnerBehind) {
		t.Errorf("promoting a learner that has not started = %v; want ErrLearnerBehind", err)
	}
	if err := leader.PromoteMember(ctx, leader.ID(), false); !errors.Is(err, quorum.ErrNotLearner) {
		t.Errorf("promoting a voter = %v; want ErrNotLearner", err)
	}
	m := quorumtest.Start(t, fresh)
	quorumtest.WaitReady(t, m)
	if m.ID() != id || m.Status().Learner {
		t.Errorf("the new member is %x, %+v; want voter %x", m.ID(), m.Status(), id)
	}

	// Removing the leader transfers leadership first.
	lead := func(ctx context.Context) error { return m.TransferLeadershipTo(ctx, m.ID()) }
	if err := whenAllAnswer(t, quorum.ErrCannotLead, lead); err != nil {
		t.Fatal(err)
	}
	if err := removeWhenAllAnswer(t, leader, m.ID()); err != nil {
		t.Fatalf("removing the leader: %v", err)
	}
	if got := leader.Leader(); got != leader.ID() {
		t.Errorf("%x leads; want the member that received the request, %x", got, leader.ID())
	}
	<-m.Stopped()
	if err := m.Err(); !errors.Is(err, quorum.ErrRemoved) {
		t.Errorf("Err of the removed leader = %v; want ErrRemoved", err)
	}
	put(t, alive, "after", "all")
}

// TestMembershipChangesWithoutAQuorumChangeNothing requests changes from a member that has lost its quorum. Nothing
// can be proposed, so the outcome is known.
func TestMembershipChangesWithoutAQuorumChangeNothing(t *testing.T) {
	t.Parallel()
	members := quorumtest.StartAll(t, quorumtest.Configs(t, 2)...)
	quorumtest.WaitReady(t, members...)
	m, lost := members[0], members[1].ID()
	quorumtest.Close(t, members[1])
	for _, change := range []struct {
		name string
		do   func(ctx context.Context) error
	}{
		{"AddMember", func(ctx context.Context) error {
			_, err := m.AddMember(ctx, "http://127.0.0.1:1")
			return err
		}},
		{"RemoveMember", func(ctx context.Context) error { return m.RemoveMember(ctx, lost, true) }},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		err := change.do(ctx)
		cancel()
		if !errors.Is(err, quorum.ErrDropped) || errors.Is(err, quorum.ErrUnknown) {
			t.Errorf("%s without a quorum = %v; want ErrDropped", change.name, err)
		}
	}
}

func TestErrorsHaveIDsWithLeadingZeros(t *testing.T) {
	t.Parallel()
	err := quorumtest.StartOne(t).RemoveMember(t.Context(), 0xabc, false)
	if !errors.Is(err, quorum.ErrNoMember) || !strings.Contains(err.Error(), "0000000000000abc") {
		t.Errorf("removing an unknown member = %v; want ErrNoMember and the id with 16 digits", err)
	}
}

func TestLastVoterCannotBeRemoved(t *testing.T) {
	t.Parallel()
	m := quorumtest.StartOne(t)
	var e *quorum.QuorumError
	if err := m.RemoveMember(t.Context(), m.ID(), true); !errors.As(err, &e) || e.Voters != 0 || !errors.Is(err, quorum.ErrLosesQuorum) {
		t.Errorf("removing the last voter = %v; want a QuorumError", err)
	}
}
