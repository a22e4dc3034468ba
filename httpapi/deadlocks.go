package httpapi

import (
	"github.com/lockkeeper/lockkeeper/httpapi/service"
	"github.com/lockkeeper/lockkeeper/lock"
)

func (c *call) sendDeadlocks(d lock.Deadlocks) error {
	type deadlock struct {
		Cycle  []actorBody `json:"cycle"`
		Actors int         `json:"actors"`
		Since  string      `json:"since,omitempty"`
	}
	list := make([]deadlock, len(d.Cycles))
	for i, cycle := range d.Cycles {
		list[i] = deadlock{Cycle: bodiesOf(cycle.Links, newActorBody), Actors: cycle.Actors, Since: timeText(cycle.Since)}
	}
	return c.sendJSON(struct {
		Deadlocks   []deadlock `json:"deadlocks"`
		Total       int        `json:"total"`
		SearchLimit int        `json:"search_limit,omitempty"` // 0: the search was complete
		Revision    int64      `json:"revision"`
	}{list, d.Total, d.Limit, d.Revision}, d.Revision)
}

// getBlockers sends the chain of actors that a session or a ticket waits for. If the request names neither, or the
// session does not wait, the chain begins with the lock's holder.
func (c *call) getBlockers() error {
	q, consistency, err := c.readParams("session", "ticket")
	if err != nil {
		return err
	}
	c.in.Read, c.in.Ticket = consistency, q.Get("ticket")
	if c.in.Session, err = sessionParam(q, "session"); err != nil {
		return err
	}
	if c.in.Session != 0 && c.in.Ticket != "" {
		return badInput("ticket", "cannot be combined with session", "give only one of them; a ticket is enough")
	}
	return respond(c.requestContext(), c, (*service.Service).Blockers, (*call).sendChain)
}

func (c *call) sendChain(chain lock.Chain) error {
	return c.sendJSON(struct {
		Name        string      `json:"name"`
		Chain       []actorBody `json:"chain"`
		Cycle       bool        `json:"cycle"`
		SearchLimit int         `json:"search_limit,omitempty"` // 0: the search was complete
		Revision    int64       `json:"revision"`
	}{chain.Name, bodiesOf(chain.Links, newActorBody), chain.Cycle, chain.Limit, chain.Revision}, chain.Revision)
}

// An actorBody is an actor in a cycle or chain of waits, in which each actor waits for the next one. An actor is a session
// together with an owner that its requests name: a session with two owners is two actors.
type actorBody struct {
	Session  string       `json:"session,omitempty"`
	Owner    string       `json:"owner,omitempty"`
	Protocol string       `json:"protocol,omitempty"`
	Holds    *lockRefBody `json:"holds,omitempty"`
	Waits    *lockRefBody `json:"waits,omitempty"`
}

func newActorBody(a *lock.BlockedActor) actorBody {
	return actorBody{
		Session: sessionText(a.Session), Owner: a.Owner, Protocol: a.Protocol,
		Holds: optionalLockRef(&a.Holds), Waits: optionalLockRef(&a.Waits),
	}
}

// A lockRefBody is a lock together with an actor's hold or wait for it.
type lockRefBody struct {
	Name  string     `json:"name"`
	Token lock.Token `json:"token,omitempty"`
	State lock.State `json:"state"`
	sinceFields
}

// optionalLockRef returns nil if ref names no lock.
func optionalLockRef(ref *lock.LockRef) *lockRefBody {
	if ref.Name == "" {
		return nil
	}
	return &lockRefBody{Name: ref.Name, Token: ref.Token, State: ref.State, sinceFields: sinceFields{timeText(ref.Since), ref.SinceUnknown}}
}
