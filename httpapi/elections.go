package httpapi

import (
	"context"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/znode"
)

// sendProclaimed sends the result of a change of the leader's value. The result is a ReleaseResult, but nothing is
// released: the leader keeps leading.
func (c *call) sendProclaimed(d lock.ReleaseResult) error {
	o := c.beginObject()
	o.str("name", d.Name)
	o.optNum("token", int64(d.Token))
	o.str("state", string(lock.Held))
	return c.ok(d.Revision)
}

func (c *call) sendElection(q lock.Queue) error {
	c.beginObject().electionFields(&q)
	return c.ok(q.Revision)
}

// sendTerm is sendHold for elections: it sends a leader's term, which is a hold, or a candidate's place in
// the queue.
func (c *call) sendTerm(h lock.Hold) error {
	c.sentToken = h.Token
	o := c.beginObject()
	o.holdFields(&h)
	o.candidacyFields(&h.Contender)
	return c.reply(holdStatus(h.State), h.Revision)
}

func (o *jsonWriter) electionFields(q *lock.Queue) {
	o.str("name", q.Name)
	waiters := q.Contenders
	if len(waiters) > 0 && waiters[0].State == lock.Held {
		o.str("state", string(election.HasLeader))
		o.key("leader")
		o.candidate(&waiters[0])
		waiters = waiters[1:]
	} else {
		o.str("state", string(election.NoLeader))
	}
	o.num("total", int64(q.Total))
	o.array("candidates", len(waiters), func(i int) { o.candidate(&waiters[i]) })
}

// candidate writes the leader or a waiting candidate as every client sees it, as a JSON object.
func (o *jsonWriter) candidate(c *lock.Contender) {
	o.open()
	o.contenderFields(c)
	o.candidacyFields(c)
	o.close()
}

func (o *jsonWriter) candidacyFields(c *lock.Contender) {
	o.optStr("value", c.Value)
	o.optNum("priority", c.Priority)
}

// observe streams the state of an election and its changes, until the client disconnects or the server closes.
// The event "asked" reports a candidate with a higher priority, to which the leader is asked to hand over.
func (c *call) observe() error {
	e := c.api.cfg.Elections
	if e == nil {
		return errUnknownRoute
	}
	name, err := c.name()
	if err != nil {
		return err
	}
	if _, err := c.query(); err != nil {
		return err
	}
	checkRight := func() error {
		return c.api.cfg.Accounts.Check(access.ClientOf(c.r.Context()), znode.Viewer, name)
	}
	if err := checkRight(); err != nil {
		return err
	}
	if err := c.takeStreamSlot(); err != nil {
		return err
	}
	observer, err := e.Observe(name)
	if err != nil {
		return err
	}
	defer observer.Close()
	c.beginEventStream()
	lastAsked := lock.Token(0) // token of the previous observation's HandOverCandidate; 0: none
	return c.sendEvents(func(ctx context.Context) error {
		now, err := observer.Next(ctx)
		if err != nil {
			return err
		}
		if err := checkRight(); err != nil { // the account may have lost the right
			return err
		}
		c.out.observation(string(now.State), &now)
		if now.HandOverCandidate.Token != 0 && now.HandOverCandidate.Token != lastAsked {
			c.out.observation("asked", &now)
		}
		lastAsked = now.HandOverCandidate.Token
		return nil
	})
}

// observation writes the state of an election as a server-sent event.
func (o *jsonWriter) observation(event string, now *election.Observation) {
	o.serverEvent(event, func() {
		o.str("name", now.Name)
		o.str("state", string(now.State))
		if now.State == election.HasLeader {
			o.key("leader")
			o.candidate(&now.Leader)
			if now.HandOverCandidate.Token != 0 {
				o.key("asked")
				o.candidate(&now.HandOverCandidate)
			}
		}
		o.num("revision", now.Revision)
	})
}
