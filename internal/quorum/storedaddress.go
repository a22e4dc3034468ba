package quorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// The cluster stores each member's peer address, and the other members dial only that one. A member that starts at another
// address would still look healthy, because it dials them. So only the only voter may change its address.

// storeAddress stores the configured peer address, if the stored one differs and this member is the only voter. The list of
// members must be current: see [Member.ReadIndex].
func (m *Member) storeAddress(ctx context.Context) error {
	self, configured := m.server.Cluster().Member(m.server.MemberID()), m.cfg.peerAdvertise.String()
	if self == nil || slices.Contains(self.PeerURLs, configured) || !m.onlyVoter() {
		return nil
	}
	stored := self.PeerURLs[0]
	self.PeerURLs = []string{configured}                      // self is a copy
	ctx, cancel := context.WithTimeout(ctx, 2*m.cfg.Election) // raft may drop the change: see awaitEarlierChanges
	defer cancel()
	_, err := m.server.UpdateMember(ctx, *self)
	switch {
	case errors.Is(err, membership.ErrPeerURLexists): // the member must become ready, so that an operator can remove the learner
		m.log.Warn("cannot store the new peer address, because a learner has it; remove the learner, and restart this member",
			"stored", stored, "configured", configured)
	case err != nil:
		return fmt.Errorf("store the peer address: %w", err)
	default:
		m.log.Info("stored the new peer address", "before", stored, "now", configured)
	}
	return nil
}

// checkAddress returns when the member whose log this is may start raft at the configured peer address, and saves that address in
// rec. If the address has changed and there are other voters, it blocks until the stored address leads to this process, or ctx ends.
func (r *resolvedConfig) checkAddress(ctx context.Context, rec *foundingRecord, log logSummary, members []*membership.Member) error {
	configured := r.peerAdvertise.String()
	if rec.PeerAddress == configured || log.member == 0 {
		return nil
	}
	// The database lacks a member that has just joined or founded its cluster. The cluster then has the address of that start.
	self := &membership.Member{ID: log.member}
	self.PeerURLs = []string{cmp.Or(rec.PeerAddress, configured)}
	otherVoters := !log.alone
	if i := slices.IndexFunc(members, func(m *membership.Member) bool { return m.ID == log.member }); i >= 0 {
		self = members[i]
		otherVoters = slices.ContainsFunc(members, func(m *membership.Member) bool { return m != self && !m.IsLearner })
	}
	switch {
	case slices.Contains(self.PeerURLs, configured), !otherVoters:
	case rec.PeerAddress == "":
		// An earlier version may have run with these settings, and an upgrade must stop no member. The member can be healthy
		// although it cannot reach itself, for example if its own name resolves to 127.0.1.1.
		r.Logger.Warn("the other members know this member at another peer address; if they cannot reach it there, replace the member",
			"stored", self.PeerURLs[0], "configured", configured)
	default:
		if err := r.awaitStoredAddress(ctx, self); err != nil {
			return fmt.Errorf("wait until the stored peer address leads to this member: %w", err)
		}
	}
	rec.PeerAddress = configured
	if err := rec.save(); err != nil { // a full disk must not stop a member that has passed; the next start checks again
		r.Logger.Warn("cannot record the peer address of this start", "err", err)
	}
	return nil
}
