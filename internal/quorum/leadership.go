package quorum

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
)

// ErrNoOtherVoter is returned by [Member.TransferLeadership] if no other voter can read the data.
var ErrNoOtherVoter = errors.New("no other voter in the cluster")

// errNoSuccessor is returned by passLeadership if no candidate may lead.
var errNoSuccessor = fmt.Errorf("%w: no other voter answered", ErrDropped)

// faultyLeaderElections is the number of election timeouts that a vote-out may take, or a hand-over from a slow disk, each step
// of which waits for an fsync.
const faultyLeaderElections = 3

// Leader returns the id of the raft leader that this member knows, which may be outdated; 0: none.
func (m *Member) Leader() uint64 { return m.server.Lead() }

// IsLeader reports whether this member believes that it is the raft leader. It may be wrong: see the
// package comment.
func (m *Member) IsLeader() bool { return m.Leader() == m.ID() }

// Term returns the raft term of the last entry that this member has applied.
func (m *Member) Term() uint64 { return m.server.Term() }

// LeaderChanged returns a channel that is closed when a leader is elected, even if the former leader wins again. The
// channel stays open when the leader is lost without a successor, so callers must also poll Leader.
func (m *Member) LeaderChanged() <-chan struct{} { return m.server.LeaderChanged() }

// MoveLeader transfers leadership to the voter with id to. It waits until this member knows the new
// leader, or ctx ends. Transactions may get ErrDropped meanwhile. MoveLeader works at any member.
func (m *Member) MoveLeader(ctx context.Context, to uint64) error {
	if ctx.Err() != nil && m.Leader() != to { // raft might begin the transfer anyway
		return fmt.Errorf("move leadership to %s: %w", hexID(to), context.Cause(ctx))
	}
	if err := m.server.MoveLeader(ctx, m.server.Lead(), to); err != nil {
		if ctx.Err() != nil {
			err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		return fmt.Errorf("move leadership to %s: %w", hexID(to), err)
	}
	return nil
}

// TransferLeadership transfers leadership to any other voter that answers. It tries each voter once
// and returns when one leads or ctx ends. Raft first brings the new leader up to date and accepts
// no proposals until it leads, so TransferLeadership skips voters that do not answer. On a follower
// it does nothing. If no voter takes over, it returns ErrNoOtherVoter or an error that wraps ErrCannotLead.
func (m *Member) TransferLeadership(ctx context.Context) error {
	if !m.IsLeader() {
		return nil
	}
	others := slices.DeleteFunc(m.Members(), func(info MemberInfo) bool { return !maySucceed(m.ID(), info) })
	if len(others) == 0 {
		return ErrNoOtherVoter
	}
	alive, _ := m.pingAll(ctx, others, 1)
	err := m.passLeadership(m.ID(), slices.Values(alive), func(to MemberInfo) error { return m.tryMoveLeader(ctx, to.ID) })
	if err == nil {
		return nil
	}
	cannot := fmt.Errorf("%w: %d of %d other voters answered", ErrCannotLead, len(alive), len(others))
	if len(alive) == 0 {
		return cannot
	}
	return errors.Join(cannot, err)
}

// TransferLeadershipTo makes the voter with that id the leader. It does nothing if that voter already
// leads. It returns ErrNoMember, ErrCannotLead, or ErrDropped if the transfer did not finish in
// time.
func (m *Member) TransferLeadershipTo(ctx context.Context, id uint64) error {
	to, _, err := m.findMember(id)
	if err != nil {
		return err
	}
	if to.Learner {
		return fmt.Errorf("%w: %s is a learner", ErrCannotLead, to.label())
	}
	if m.Leader() == id {
		return nil
	}
	if alive, _ := m.pingAll(ctx, []MemberInfo{to}, 1); len(alive) == 0 {
		return fmt.Errorf("%w: %s does not answer", ErrCannotLead, to.label())
	}
	return m.tryMoveLeader(ctx, id)
}

// moveLeaderToAny transfers leadership to one of the candidates, preferably to this member.
func (m *Member) moveLeaderToAny(ctx context.Context, candidates []MemberInfo) error {
	if i := slices.IndexFunc(candidates, func(c MemberInfo) bool { return c.Self }); i > 0 {
		candidates[0], candidates[i] = candidates[i], candidates[0]
	}
	return m.passLeadership(m.Leader(), slices.Values(candidates), func(to MemberInfo) error { return m.tryMoveLeader(ctx, to.ID) })
}

// passLeadership picks the successor of leader, for every transfer that names none. The candidates are members that have just
// answered, the best first. It calls transfer for each that may lead, until another member leads, and returns the last error.
func (m *Member) passLeadership(leader uint64, candidates iter.Seq[MemberInfo], transfer func(to MemberInfo) error) error {
	replaced := func() bool { return !slices.Contains([]uint64{leader, 0}, m.Leader()) }
	err := errNoSuccessor
	for to := range candidates {
		if replaced() { // a transfer would depose the new leader
			return nil
		}
		if !maySucceed(leader, to) {
			continue
		}
		if err = transfer(to); err == nil || replaced() {
			return nil
		}
	}
	return err
}

// maySucceed reports whether a member is a voter other than leader.
func maySucceed(leader uint64, info MemberInfo) bool {
	return info.ID != leader && !info.Learner && info.Started
}

// tryMoveLeader calls MoveLeader, but waits no longer than raft tries the transfer: an election timeout.
// It returns ErrDropped if the transfer has failed.
func (m *Member) tryMoveLeader(ctx context.Context, to uint64) error {
	ctx, cancel := context.WithTimeout(ctx, m.cfg.Election+2*m.cfg.Heartbeat)
	defer cancel()
	if err := m.MoveLeader(ctx, to); err != nil && m.Leader() != to {
		return fmt.Errorf("%w: %w", ErrDropped, err)
	}
	return nil
}
