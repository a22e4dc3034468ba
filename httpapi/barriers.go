package httpapi

import (
	"errors"
	"net/http"

	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/lock/barrier"
)

type barrierFields struct {
	Name  string `json:"name"`
	State string `json:"state"`
	Owner string `json:"owner,omitempty"`
	Since string `json:"since,omitempty"`
}

func (c *call) sendBarrier(s barrier.State) error {
	fields := barrierFields{Name: s.Name, State: barrierState(!s.Closed), Owner: s.Owner, Since: timeText(s.Since)}
	return c.sendJSON(struct {
		barrierFields
		Repeated bool  `json:"repeated,omitempty"`
		Revision int64 `json:"revision"`
	}{fields, s.Repeated, s.Revision}, s.Revision)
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

// A participantBody is a participant of a double barrier as its own client sees it.
type participantBody struct {
	Name         string     `json:"name"`
	ID           string     `json:"id"`
	State        string     `json:"state"`
	Session      string     `json:"session,omitempty"`
	Token        lock.Token `json:"token,omitempty"`
	Count        int        `json:"count,omitempty"`
	Participants int        `json:"participants"`
	*ttlFields
	deadlineFields
	OneShot  bool  `json:"one_shot,omitempty"`
	Repeated bool  `json:"repeated,omitempty"`
	Revision int64 `json:"revision"`
}

func (c *call) sendParticipant(p *barrier.ParticipantState, status int, state string) error {
	body := participantBody{
		Name: p.Name, ID: p.ID, State: state, Session: sessionText(p.Session), Token: p.Token, Count: p.Count, Participants: p.Participants,
		deadlineFields: c.newDeadlineFields(p.Deadline), OneShot: p.OneShot, Repeated: p.Repeated, Revision: p.Revision,
	}
	if p.TTL > 0 {
		body.ttlFields = new(c.newTTLFields(p.TTL))
	}
	return c.reply(status, body, p.Revision)
}

type doubleBarrierFields struct {
	Name  string `json:"name"`
	State string `json:"state"`
	Count int    `json:"count,omitempty"`
	Total int    `json:"total"`
}

// A listedParticipant is a participant of a double barrier as every client sees it.
type listedParticipant struct {
	ID       string `json:"id"`
	Session  string `json:"session,omitempty"`
	Count    int    `json:"count,omitempty"`
	Owner    string `json:"owner,omitempty"`
	Protocol string `json:"protocol,omitempty"`
	Since    string `json:"since,omitempty"`
}

func (c *call) sendDoubleBarrier(g barrier.DoubleBarrierState) error {
	fields := doubleBarrierFields{Name: g.Name, State: barrierState(g.Open), Count: g.Count, Total: g.Total}
	participants := bodiesOf(g.Participants, func(p *barrier.Participant) listedParticipant {
		return listedParticipant{
			ID: p.ID, Session: sessionText(p.Session), Count: p.Count, Owner: p.Owner,
			Protocol: p.Protocol, Since: timeText(p.Since),
		}
	})
	return c.sendJSON(struct {
		doubleBarrierFields
		Participants []listedParticipant `json:"participants"`
		Revision     int64               `json:"revision"`
	}{fields, participants, g.Revision}, g.Revision)
}

// addBarrierError adds the data of barrier errors.
func (b *problemBody) addBarrierError(err error) {
	if e, ok := errors.AsType[*barrier.ClosedError](err); ok {
		b.Name, b.Owner, b.Since, b.Revision = &e.Name, e.Owner, timeText(e.Since), e.Revision
		if e.Count > 0 { // a double barrier
			b.Count, b.Participants = &e.Count, &e.Participants
		}
	}
	if e, ok := errors.AsType[*barrier.CountError](err); ok {
		b.Name, b.Count = &e.Name, &e.Others
	}
}
