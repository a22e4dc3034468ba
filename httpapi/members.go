package httpapi

import (
	"context"

	"github.com/lockkeeper/lockkeeper/lock"
)

// Members lists and changes the members of the cluster. Add adds a learner, Promote gives it a vote, and Lead makes
// a member the leader. idOrName is a member's id in hexadecimal, or its name. Every change needs
// the current quorum; force only skips the check that the cluster still has a quorum after the change. Changes go
// through the quorum and return the new membership. The methods are safe for concurrent use and return when ctx ends.
type Members interface {
	List(ctx context.Context, consistency lock.Read) (Membership, error)
	Add(ctx context.Context, peer string) (Membership, error)
	Promote(ctx context.Context, idOrName string, force bool) (Membership, error)
	Remove(ctx context.Context, idOrName string, force bool) (Membership, error)
	Lead(ctx context.Context, idOrName string) (Membership, error)
}

// A Membership lists the members of the cluster, as one member knows them.
type Membership struct {
	Member   string   `json:"member,omitempty"` // id of the member that the request changed
	Voters   int      `json:"voters"`           // number of members with a vote
	Quorum   int      `json:"quorum"`           // number of voters that must be running
	Members  []Member `json:"members"`
	Revision int64    `json:"revision"` // last revision that this member has applied
}

func (c *call) listMembers() error {
	_, consistency, err := c.readParams()
	if err != nil {
		return err
	}
	return c.sendMembers(func(ctx context.Context, m Members) (Membership, error) { return m.List(ctx, consistency) })
}

func (c *call) addMember() error {
	if err := c.readInput(fields("peer")); err != nil {
		return err
	}
	peer := c.in.peer
	if peer == "" {
		return badInput("peer", "is missing", "give the new member's --peer-listen or --advertise-peer address")
	}
	return c.sendMembers(func(ctx context.Context, m Members) (Membership, error) { return m.Add(ctx, peer) })
}

func (c *call) promoteMember() error {
	if err := c.readInput(fields("force")); err != nil {
		return err
	}
	return c.sendMembers(func(ctx context.Context, m Members) (Membership, error) { return m.Promote(ctx, c.param, c.in.Force) })
}

func (c *call) removeMember() error {
	if err := c.readInput(fields("force")); err != nil {
		return err
	}
	return c.sendMembers(func(ctx context.Context, m Members) (Membership, error) { return m.Remove(ctx, c.param, c.in.Force) })
}

func (c *call) moveLeader() error {
	if err := c.noFields(); err != nil {
		return err
	}
	return c.sendMembers(func(ctx context.Context, m Members) (Membership, error) { return m.Lead(ctx, c.param) })
}

func (c *call) sendMembers(do func(context.Context, Members) (Membership, error)) error {
	if c.api.cfg.Members == nil {
		return errUnknownRoute
	}
	list, err := do(c.requestContext(), c.api.cfg.Members)
	if err != nil {
		return err
	}
	if list.Members == nil {
		list.Members = []Member{}
	}
	return c.sendJSON(list, list.Revision)
}
