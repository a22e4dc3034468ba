package httpapi

import (
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

func (c *call) keepSessionAlive() error {
	id, err := c.sessionID()
	if err != nil {
		return err
	}
	if err := c.readInput(fields("generation", "ttl")); err != nil {
		return err
	}
	ctx := c.requestContext()
	if err := c.api.service.AuthorizeSession(ctx, id); err != nil {
		return err
	}
	if c.in.TTL != 0 {
		if err := c.api.cfg.Sessions.RaiseTTL(ctx, lease.Attachment{ID: id, Generation: c.in.Generation}, c.in.TTL); err != nil {
			return err
		}
	}
	result, err := c.api.cfg.Sessions.KeepAlive(ctx, id, c.in.Generation)
	if err != nil {
		return err
	}
	return c.sendSession(result)
}

func (c *call) sendSession(result lease.KeepAliveResult) error {
	return c.sendJSON(struct {
		sessionFields
		deadlineFields
		Revision int64 `json:"revision"`
	}{c.newSessionFields(&result.Session), c.newDeadlineFields(result.Deadline), result.Revision}, result.Revision)
}

func (c *call) getSession() error {
	id, err := c.sessionID()
	if err != nil {
		return err
	}
	_, consistency, err := c.readParams()
	if err != nil {
		return err
	}
	ctx := c.requestContext()
	if err := c.api.service.AuthorizeSession(ctx, id); err != nil {
		return err
	}
	s, revision, err := c.api.cfg.Sessions.Get(ctx, id, consistency)
	if err != nil {
		return err
	}
	found, unknown := c.api.cfg.Sessions.Liveness(ctx, []lease.ID{id})
	return c.sendJSON(struct {
		sessionFields
		livenessFields
		Revision int64 `json:"revision"`
	}{c.newSessionFields(&s), newLivenessFields(&s, found, unknown), revision}, revision)
}

// getSessionHolds sends the locks and permits that a session holds or waits for, except those whose names the client may
// not read.
func (c *call) getSessionHolds() error {
	id, err := c.sessionID()
	if err != nil {
		return err
	}
	_, consistency, limit, err := c.pageParams()
	if err != nil {
		return err
	}
	ctx := c.requestContext()
	if err := c.api.service.AuthorizeSession(ctx, id); err != nil {
		return err
	}
	_, revision, err := c.api.cfg.Sessions.Get(ctx, id, consistency)
	if err != nil {
		return err
	}
	// A session can have any number of holds, so reading them needs a read slot. Take it only now: the calls above may
	// wait for the quorum, and must not keep the slot meanwhile.
	if c.readSlotDone, err = c.api.acquireReadSlot(ctx, maxShortPage+1, new(lock.Read)); err != nil {
		return err
	}
	names, list, total := c.api.cfg.Locks.SessionHolds(id, limit)
	type entry struct {
		Name string    `json:"name"`
		Kind lock.Kind `json:"kind"`
		*contenderBody
	}
	holds := make([]entry, 0, len(names))
	for i, name := range names {
		if !c.mayRead(name) {
			continue
		}
		hold := entry{Name: name, Kind: lock.KindLock, contenderBody: newContenderBody(&list[i], nil)}
		hold.Value = "" // this list has no values
		if hold.Permits > 0 {
			hold.Kind = lock.KindSemaphore
		}
		holds = append(holds, hold)
	}
	return c.sendJSON(struct {
		Session  string  `json:"session,omitempty"`
		Holds    []entry `json:"holds"`
		Total    int     `json:"total"`
		Revision int64   `json:"revision"`
	}{sessionText(id), holds, total - len(names) + len(holds), revision}, revision)
}

func (c *call) listSessions() error {
	q, consistency, limit, err := c.pageParams("after")
	if err != nil {
		return err
	}
	after, err := sessionParam(q, "after")
	if err != nil {
		return err
	}
	// For a long list, this waits for the consistency and then resets it, so that List does not wait again.
	ctx, err := c.longReadContext(limit, &consistency)
	if err != nil {
		return err
	}
	page, next, revision, err := c.api.cfg.Sessions.List(ctx, after, limit, consistency)
	if err != nil {
		return err
	}
	ids := make([]lease.ID, len(page))
	for i := range page {
		ids[i] = page[i].ID
	}
	found, unknown := c.api.cfg.Sessions.Liveness(ctx, ids)
	type entry struct {
		sessionFields
		livenessFields
	}
	sessions := bodiesOf(page, func(s *lease.Session) entry {
		return entry{c.newSessionFields(s), newLivenessFields(s, found, unknown)}
	})
	return c.sendJSON(struct {
		Sessions []entry `json:"sessions"`
		pageEnd
	}{sessions, pageEnd{Next: sessionText(next), Revision: revision}}, revision)
}

func (c *call) closeSession() error {
	id, err := c.sessionID()
	if err != nil {
		return err
	}
	if err := c.noFields(); err != nil {
		return err
	}
	ctx, force := c.requestContext(), false
	switch strings.ToLower(c.r.Header.Get(ForceCloseHeader)) {
	case "true":
		force = true
	case "", "false":
	default:
		return badInput(ForceCloseHeader, "is not a boolean", "send true or false")
	}
	c.in.Force = force || c.isOthersSession(id) // only for the audit log
	// Check first, because the request to close also counts as a keepalive.
	if err := c.api.service.AuthorizeSession(ctx, id); err != nil {
		return err
	}
	var revision int64
	if force {
		revision, err = c.api.cfg.Sessions.ForceClose(ctx, id)
	} else {
		// With the zero Owner, Close does not check which connection the session is attached to.
		revision, err = c.api.cfg.Sessions.Close(ctx, id, znode.Owner{})
	}
	if err != nil {
		return err
	}
	return c.sendJSON(stateBody{Session: sessionText(id), State: "closed", Revision: revision}, revision)
}

// noFields returns an error if the request has any fields, in its query or body.
func (c *call) noFields() error { return c.readInput(0) }

// ForceCloseHeader, with the value "true", makes the holds of a session that a request closes count as lost.
const ForceCloseHeader = "Lockkeeper-Force-Close"
