package httpapi

import (
	"context"

	"github.com/lockkeeper/lockkeeper/election"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lock"
)

// sendProclaimed sends the result of a change of the leader's value. The result is a ReleaseResult, but nothing is
// released: the leader keeps leading.
func (c *call) sendProclaimed(d lock.ReleaseResult) error {
	return c.sendJSON(releaseBody{Name: d.Name, Token: d.Token, State: lock.Held, Revision: d.Revision}, d.Revision)
}

func (c *call) sendElection(q lock.Queue) error {
	return c.sendJSON(struct {
		electionFields
		Revision int64 `json:"revision"`
	}{newElectionFields(&q, nil), q.Revision}, q.Revision)
}

// sendTerm is sendHold for elections: it sends a leader's term, which is a hold, or a candidate's place in
// the queue.
func (c *call) sendTerm(h lock.Hold) error {
	c.sentToken = h.Token
	body := c.newHoldBody(&h)
	body.Value, body.Priority = h.Value, h.Priority
	return c.reply(holdStatus(h.State), body, h.Revision)
}

type electionFields struct {
	Name       string           `json:"name"`
	State      election.State   `json:"state"`
	Leader     *contenderBody   `json:"leader,omitempty"`
	Total      int              `json:"total"`
	Candidates []*contenderBody `json:"candidates"`
}

func newElectionFields(q *lock.Queue, ends reservationEnds) electionFields {
	all := bodiesOf(q.Contenders, func(c *lock.Contender) *contenderBody { return newCandidateBody(c, ends) })
	if len(all) > 0 && all[0].State == lock.Held {
		return electionFields{Name: q.Name, State: election.HasLeader, Leader: all[0], Total: q.Total, Candidates: all[1:]}
	}
	return electionFields{Name: q.Name, State: election.NoLeader, Total: q.Total, Candidates: all}
}

// newCandidateBody returns the leader or a waiting candidate as every client sees it.
func newCandidateBody(c *lock.Contender, ends reservationEnds) *contenderBody {
	body := newContenderBody(c, ends)
	body.Value, body.Priority = c.Value, c.Priority
	return body
}

// observe streams the state of an election and its changes, until the client disconnects or the server closes.
// The event "asked" reports a candidate with a higher priority, to which the leader is asked to hand over.
func (c *call) observe() error {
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
	observer, err := c.api.cfg.Elections.Observe(name)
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
		c.writeObservation(string(now.State), &now)
		if now.HandOverCandidate.Token != 0 && now.HandOverCandidate.Token != lastAsked {
			c.writeObservation("asked", &now)
		}
		lastAsked = now.HandOverCandidate.Token
		return nil
	})
}

type observationBody struct {
	Name     string         `json:"name"`
	State    election.State `json:"state"`
	Leader   *contenderBody `json:"leader,omitempty"`
	Asked    *contenderBody `json:"asked,omitempty"` // the candidate to which the leader is asked to hand over
	Revision int64          `json:"revision"`
}

// writeObservation writes the state of an election to c.out, as a server-sent event.
func (c *call) writeObservation(event string, now *election.Observation) {
	body := observationBody{Name: now.Name, State: now.State, Revision: now.Revision}
	if now.State == election.HasLeader {
		body.Leader = newCandidateBody(&now.Leader, nil)
		if now.HandOverCandidate.Token != 0 {
			body.Asked = newCandidateBody(&now.HandOverCandidate, nil)
		}
	}
	c.writeServerEvent(event, body)
}
