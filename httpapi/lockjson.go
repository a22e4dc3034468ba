package httpapi

import (
	"time"

	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// beginLocks is beginObject for a response that describes n locks. If some are reserved, it asks the leader when their
// reservations end. Without an answer, the response has no ends.
func (c *call) beginLocks(n int, queue func(i int) *lock.Queue) *jsonWriter {
	o := c.beginObject()
	var sessions []lease.ID
	for i := range n {
		contenders := queue(i).Contenders
		for j := range contenders {
			if contenders[j].Reservation {
				sessions = append(sessions, contenders[j].Session)
			}
		}
	}
	if len(sessions) == 0 {
		return o
	}
	asked := time.Now()
	found, _ := api.Liveness(c.r.Context(), c.api.service, sessions) // it has its own time limit
	o.reservedUntil = make(map[lease.ID]time.Time, len(found))
	for id, l := range found {
		o.reservedUntil[id] = asked.Add(l.ExpiresIn)
	}
	return o
}

// holdFields writes a holder or waiter as its own client sees it, with the ticket and the
// session's deadline.
func (o *jsonWriter) holdFields(h *lock.Hold) {
	o.str("name", h.Name)
	o.optSession("session", h.Session)
	o.num("token", int64(h.Token))
	o.str("state", string(h.State))
	o.optNum("permits", int64(h.Permits))
	o.ttl(h.TTL)
	o.deadline(h.Deadline)
	o.num("position", int64(h.Position))
	o.optStr("ticket", h.Ticket)
	o.optStr("owner", h.Owner)
	o.optStr("reason", h.Reason)
	o.optMap("metadata", h.Metadata)
	o.optTime("since", h.Since)
	o.optStr("mode", string(h.Mode))
	if h.Count > 1 { // a reentrant hold that needs several releases
		o.num("count", int64(h.Count))
	}
	o.waitFields(&h.Contender)
	o.optFlag("one_shot", h.OneShot) // the session closes with this hold
	o.optFlag("repeated", h.Repeated)
}

func (o *jsonWriter) releaseFields(d *lock.ReleaseResult) {
	o.str("name", d.Name)
	o.optNum("token", int64(d.Token))
	if d.Count > 0 { // a reentrant hold that needs more releases
		o.str("state", string(lock.Held))
		o.num("count", int64(d.Count))
	} else {
		o.str("state", string(lock.Released))
	}
	o.optFlag("repeated", d.Repeated)
}

// contender writes a holder or waiter as every client sees it, as a JSON object.
func (o *jsonWriter) contender(c *lock.Contender) {
	o.open()
	o.contenderFields(c)
	if c.Session != 0 && c.Protocol != "zookeeper" { // a ZooKeeper client's value is any data, of up to a megabyte
		o.optStr("value", c.Value)
	}
	o.close()
}

func (o *jsonWriter) optContender(name string, c *lock.Contender) {
	if c.Token != 0 {
		o.key(name)
		o.contender(c)
	}
}

func (o *jsonWriter) contenderFields(c *lock.Contender) {
	o.num("token", int64(c.Token))
	o.optSession("session", c.Session)
	o.optStr("state", string(c.State))
	o.optNum("permits", int64(c.Permits))
	o.num("position", int64(c.Position))
	o.optStr("owner", c.Owner)
	o.optStr("reason", c.Reason)
	o.optMap("metadata", c.Metadata)
	o.protocol(c.Protocol)
	o.optTime("enqueued", c.Enqueued)
	o.optTime("since", c.Since)
	o.optStr("mode", string(c.Mode))
	o.optTime("rests_until", c.DelayedUntil)
	if c.Reservation {
		o.flag("reservation", true)
		o.optTime("reserved_until", o.reservedUntil[c.Session])
	}
	o.optStr("znode", c.Znode)
	o.waitFields(c)
}

// lockFields writes a lock's name, state and holders, the number of all holders and waiters, and that of the
// waiters. It returns the waiters.
func (o *jsonWriter) lockFields(q *lock.Queue) (waiters []lock.Contender) {
	o.str("name", q.Name)
	holders := min(q.Holding, len(q.Contenders)) // the response may list only some of them
	if holders > 0 {
		o.str("state", string(q.Contenders[0].State)) // "held", or "resting" during the lock-delay
		o.key("holder")
		o.contender(&q.Contenders[0])
	} else {
		o.str("state", "free")
	}
	if holders > 1 { // several readers
		o.contenders("holders", q.Contenders[:holders])
	}
	o.num("contenders", int64(q.Total))
	o.num("waiting", int64(q.Total-q.Holding))
	return q.Contenders[holders:]
}

func (o *jsonWriter) contenders(key string, list []lock.Contender) {
	o.array(key, len(list), func(i int) { o.contender(&list[i]) })
}

// waitFields writes a waiter's position in the queue, and its expected wait. It writes nothing for a holder.
func (o *jsonWriter) waitFields(c *lock.Contender) {
	if c.State != lock.Waiting || c.Position == 0 {
		return
	}
	o.num("ahead", int64(c.Position))
	o.optExpectedWait(c.ExpectedWait)
}

func (o *jsonWriter) optExpectedWait(d time.Duration) {
	if d > 0 {
		o.duration("expected_wait", d)
	}
}
