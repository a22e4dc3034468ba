package httpapi

import (
	"errors"
	"net/http"

	"github.com/lockkeeper/lockkeeper/barrier"
)

func (c *call) sendBarrier(s barrier.State) error {
	o := c.beginObject()
	o.str("name", s.Name)
	o.str("state", barrierState(!s.Closed))
	o.optStr("owner", s.Owner)
	o.optTime("since", s.Since)
	o.optFlag("repeated", s.Repeated)
	return c.ok(s.Revision)
}

func barrierState(open bool) string {
	if open {
		return "open"
	}
	return "closed"
}

func (c *call) sendEntered(p barrier.ParticipantState) error {
	return c.sendParticipant(&p, http.StatusOK, "entered")
}

func (c *call) sendLeft(p barrier.ParticipantState) error {
	status := http.StatusOK
	if p.Participants > 0 {
		status = http.StatusAccepted // other participants have not left yet
	}
	return c.sendParticipant(&p, status, "left")
}

func (c *call) sendParticipant(p *barrier.ParticipantState, status int, state string) error {
	o := c.beginObject()
	o.str("name", p.Name)
	o.str("id", p.ID)
	o.str("state", state)
	o.optSession("session", p.Session)
	o.optNum("token", int64(p.Token))
	o.optNum("count", int64(p.Count))
	o.num("participants", int64(p.Participants))
	if p.TTL > 0 {
		o.ttl(p.TTL)
	}
	o.deadline(p.Deadline)
	o.optFlag("one_shot", p.OneShot)
	o.optFlag("repeated", p.Repeated)
	return c.reply(status, p.Revision)
}

func (c *call) sendDoubleBarrier(g barrier.DoubleBarrierState) error {
	o := c.beginObject()
	o.str("name", g.Name)
	o.str("state", barrierState(g.Open))
	o.optNum("count", int64(g.Count))
	o.num("total", int64(g.Total))
	o.objects("participants", len(g.Participants), func(i int) {
		p := &g.Participants[i]
		o.str("id", p.ID)
		o.optSession("session", p.Session)
		o.optNum("count", int64(p.Count))
		o.optStr("owner", p.Owner)
		o.protocol(p.Protocol)
		o.optTime("since", p.Since)
	})
	return c.ok(g.Revision)
}

// barrierErrorFields writes the additional data of barrier errors. It returns the revision of an error that
// has one, else 0.
func (o *jsonWriter) barrierErrorFields(err error) (revision int64) {
	if e, ok := errors.AsType[*barrier.ClosedError](err); ok {
		o.str("name", e.Name)
		o.optStr("owner", e.Owner)
		o.optTime("since", e.Since)
		if e.Count > 0 { // a double barrier
			o.num("count", int64(e.Count))
			o.num("participants", int64(e.Participants))
		}
		return e.Revision
	}
	if e, ok := errors.AsType[*barrier.CountError](err); ok {
		o.str("name", e.Name)
		o.num("count", int64(e.Others))
	}
	return 0
}
