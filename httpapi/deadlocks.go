package httpapi

import (
	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/lock"
)

func (c *call) sendDeadlocks(d lock.Deadlocks) error {
	o := c.beginObject()
	o.objects("deadlocks", len(d.Cycles), func(i int) {
		cycle := &d.Cycles[i]
		o.actors("cycle", cycle.Links)
		o.num("actors", int64(cycle.Actors))
		o.optTime("since", cycle.Since)
	})
	o.num("total", int64(d.Total))
	o.optNum("search_limit", int64(d.Limit)) // 0: the search was complete
	return c.ok(d.Revision)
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
	return respond(c.requestContext(), c, (*api.Service).Blockers, (*call).sendChain)
}

func (c *call) sendChain(chain lock.Chain) error {
	o := c.beginObject()
	o.str("name", chain.Name)
	o.actors("chain", chain.Links)
	o.flag("cycle", chain.Cycle)
	o.optNum("search_limit", int64(chain.Limit)) // 0: the search was complete
	return c.ok(chain.Revision)
}

// actors writes a cycle or chain of waits, in which each actor waits for the next one. An actor is a session
// together with an owner that its requests name: a session with two owners is two actors.
func (o *jsonWriter) actors(name string, list []lock.BlockedActor) {
	o.objects(name, len(list), func(i int) {
		k := &list[i]
		o.optSession("session", k.Session)
		o.optStr("owner", k.Owner)
		o.protocol(k.Protocol)
		o.optLockRef("holds", &k.Holds)
		o.optLockRef("waits", &k.Waits)
	})
}

// optLockRef writes a lock together with an actor's hold or wait for it.
func (o *jsonWriter) optLockRef(name string, s *lock.LockRef) {
	if s.Name == "" {
		return
	}
	o.key(name)
	o.open()
	o.str("name", s.Name)
	o.optNum("token", int64(s.Token))
	o.str("state", string(s.State))
	o.optTime("since", s.Since)
	o.close()
}
