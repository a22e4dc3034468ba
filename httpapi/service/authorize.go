package service

import (
	"context"
	"errors"
	"slices"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// authorize returns an error if the client's role does not allow a request. The protocols have checked already that the
// client has the role r.Needs for some name. For changes, the leader checks the rights again, in the order of the log.
func (s *Service) authorize(ctx context.Context, r *Request) error {
	client := access.ClientOf(ctx)
	if client == nil {
		return nil
	}
	needs := access.RequiredRole(r.Needs)
	if r.Force {
		needs = max(needs, znode.Operator)
	}
	// Every client that may read a queue can construct the tickets of its waiters, and a request with a ticket is also a
	// keepalive. So a ticket needs the right to its session.
	ids := make([]lease.ID, 0, 2)
	if r.Session != 0 {
		ids = append(ids, r.Session)
	}
	if needs > znode.Viewer && r.Ticket != "" {
		if id := lock.TicketSession(r.Ticket); id != 0 {
			ids = append(ids, id)
		}
	}
	var own lease.ID // a session of the client's account
	for _, id := range ids {
		switch session, open, err := s.findSession(ctx, id); {
		case err != nil:
			return err
		case !open: // the operation reports how the hold has ended
		case mayUse(client, &session):
			if session.Account != "" {
				own = id
			}
		case needs > znode.Viewer:
			needs = max(needs, znode.Operator)
		default:
			if err := s.Accounts.CheckAny(client, znode.Operator); err != nil {
				return err
			}
		}
	}
	names := namesOf(r)
	for _, name := range names {
		err := s.Accounts.Check(client, needs, name)
		// A client may renew and release its own holds, even after its account has lost the right to the name.
		if err != nil && (!r.RenewsOrReleases || needs > znode.User || !s.Accounts.IsContender(own, name)) {
			return err
		}
	}
	if len(names) == 0 {
		return s.Accounts.CheckAny(client, needs)
	}
	return nil
}

// AuthorizeSession returns an error if the client may not use a session: one that another account or a
// ZooKeeper client has opened. Operators may use every session.
func (s *Service) AuthorizeSession(ctx context.Context, id lease.ID) error {
	client := access.ClientOf(ctx)
	if client == nil {
		return nil
	}
	session, open, err := s.findSession(ctx, id)
	if !open || mayUse(client, &session) { // the operation reports how a session has ended
		return err
	}
	return s.Accounts.CheckAny(client, znode.Operator)
}

// mayUse reports whether a client may use a session without being an operator.
func mayUse(client *access.Client, session *lease.Session) bool {
	return client.MayUse(session.Account) && !session.FromZooKeeper
}

// findSession returns a session. open is false if it has ended, or with an error.
func (s *Service) findSession(ctx context.Context, id lease.ID) (session lease.Session, open bool, err error) {
	if session, _, open = s.Sessions.GetLocal(id); open {
		return session, true, nil
	}
	// It may have been opened at another member just now.
	session, _, err = s.Sessions.Get(ctx, id, lock.Read{Linearizable: true})
	if _, ended := errors.AsType[*lease.LostError](err); ended {
		return session, false, nil
	}
	return session, err == nil, err
}

// namesOf returns all names of locks and other objects in a request.
func namesOf(r *Request) []string {
	names := slices.Clip(r.Names)
	for _, name := range []string{r.Name, r.Lock, lock.TicketName(r.Ticket)} {
		if name != "" {
			names = append(names, name)
		}
	}
	return names
}

// Events opens a subscription to the events of the names that the client may read. See [Subscribe].
func (s *Service) Events(ctx context.Context, prefix string, after *lock.EventID) (Subscription, error) {
	source, err := s.Subscribe(prefix, after)
	client := access.ClientOf(ctx)
	if err != nil || client == nil {
		return source, err
	}
	return &filtered{source, s, client}, nil
}

// A filtered subscription leaves out the events of the names that the client may not read.
type filtered struct {
	Subscription
	service *Service
	client  *access.Client
}

func (f *filtered) Next(ctx context.Context) (lock.Event, error) {
	for {
		e, err := f.Subscription.Next(ctx)
		if err == nil && !f.service.Accounts.Allows(f.client, znode.Viewer, e.Name) {
			continue
		}
		f.service.hideDeadlock(f.client, &e)
		return e, err
	}
}

// hideDeadlock removes the Reason of a deadlock event, unless the client may read every name. That text names all
// locks of the cycle.
func (s *Service) hideDeadlock(client *access.Client, e *lock.Event) {
	if e.Kind == lock.EventDeadlock && !s.Accounts.Allows(client, znode.Viewer, access.AllNames) {
		e.Reason = ""
	}
}

// hiddenName stands for the names of locks that a client may not read, in the chains and cycles of waits that it sees.
const hiddenName = "(not permitted)"

// hideNames replaces each lock name that the client may not read, in a chain or cycle of waits.
func (s *Service) hideNames(ctx context.Context, links []lock.BlockedActor) {
	client := access.ClientOf(ctx)
	for i := range links {
		for _, ref := range []*lock.LockRef{&links[i].Holds, &links[i].Waits} {
			if ref.Name != "" && !s.Accounts.Allows(client, znode.Viewer, ref.Name) {
				ref.Name = hiddenName
			}
		}
	}
}
