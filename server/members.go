package server

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/lockkeeper/lockkeeper/httpapi"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// A members implements [httpapi.Members].
type members struct{ *member }

// List returns the members of the cluster. It first waits until this member's data is as recent as fresh requires.
func (m members) List(ctx context.Context, fresh lock.Read) (httpapi.Membership, error) {
	if err := m.store.WaitFresh(ctx, fresh); err != nil {
		return httpapi.Membership{}, err
	}
	return m.membership(0), nil
}

// Add adds a member as a learner, by its peer URL.
func (m members) Add(ctx context.Context, peer string) (httpapi.Membership, error) {
	if err := m.store.CheckQuorum(ctx); err != nil {
		return httpapi.Membership{}, err
	}
	id, err := m.quorum.AddMember(ctx, peer)
	if errors.Is(err, quorum.ErrInvalidAddress) {
		err = &lease.InputError{Field: "peer", Problem: err.Error(), Fix: "give the new member's --advertise-peer or --peer-listen, such as m4.example.com:2380"}
	}
	if err != nil {
		return httpapi.Membership{}, err
	}
	return m.membership(id), nil
}

// Promote makes a learner a voter.
func (m members) Promote(ctx context.Context, nameOrID string, force bool) (httpapi.Membership, error) {
	return m.change(ctx, nameOrID, func(id uint64) error { return m.quorum.PromoteMember(ctx, id, force) })
}

// Remove removes a member from the cluster.
func (m members) Remove(ctx context.Context, nameOrID string, force bool) (httpapi.Membership, error) {
	return m.change(ctx, nameOrID, func(id uint64) error { return m.quorum.RemoveMember(ctx, id, force) })
}

// Lead transfers leadership to a member.
func (m members) Lead(ctx context.Context, nameOrID string) (httpapi.Membership, error) {
	return m.change(ctx, nameOrID, func(id uint64) error { return m.quorum.TransferLeadershipTo(ctx, id) })
}

// change calls do with the id of a member, and returns the membership after that.
func (m members) change(ctx context.Context, nameOrID string, do func(id uint64) error) (httpapi.Membership, error) {
	id, err := m.find(ctx, nameOrID)
	if err == nil {
		err = do(id)
	}
	if err != nil {
		return httpapi.Membership{}, err
	}
	return m.membership(id), nil
}

// find returns the id of the member with the given name or id. It first gets a read index from the quorum, so
// that the list of members is current.
func (m members) find(ctx context.Context, nameOrID string) (uint64, error) {
	if err := m.store.CheckQuorum(ctx); err != nil {
		return 0, err
	}
	var named []uint64
	for _, info := range m.quorum.Members() {
		if hex(info.ID) == nameOrID {
			return info.ID, nil
		}
		if info.Name == nameOrID && nameOrID != "" {
			named = append(named, info.ID)
		}
	}
	switch len(named) {
	case 1:
		return named[0], nil
	case 0:
		return 0, quorum.ErrNoMember
	}
	return 0, &lease.InputError{Field: "id", Problem: "is the name of several members", Fix: "give the member's id instead"}
}

// membership returns the members of the cluster. id is the member that was changed; 0: none.
func (m *member) membership(id uint64) httpapi.Membership {
	list := httpapi.Membership{Members: m.memberList(), Revision: m.store.Revision()}
	if id != 0 {
		list.Member = hex(id)
	}
	for _, e := range list.Members {
		if !e.Learner {
			list.Voters++
		}
	}
	list.Quorum = list.Voters/2 + 1
	return list
}

// memberList returns the members of the cluster. Those that are online have published their version and
// their addresses for clients: see [member.registration].
func (m *member) memberList() []httpapi.Member {
	registrations := m.store.Registrations()
	var list []httpapi.Member
	for _, info := range m.quorum.Members() {
		r, online := registrations[info.ID]
		entry := httpapi.Member{
			Name: cmp.Or(info.Name, r.Name), ID: hex(info.ID), Version: r.Version, Online: online,
			Leader: info.Leader, Learner: info.Learner, Addresses: map[string]string{},
		}
		for listener, urls := range map[string][]string{"http": r.HTTP, "zookeeper": r.ZooKeeper, "client": info.ClientURLs, "peer": info.PeerURLs} {
			if len(urls) > 0 {
				entry.Addresses[listener] = urls[0]
			}
		}
		list = append(list, entry)
	}
	slices.SortFunc(list, func(a, b httpapi.Member) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return list
}
