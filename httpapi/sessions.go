package httpapi

import (
	"errors"
	"fmt"
	"strings"

	"github.com/lockkeeper/lockkeeper/api"
	"github.com/lockkeeper/lockkeeper/internal/forcedclose"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/znode"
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
	if err := api.AuthorizeSession(ctx, c.api.service, id); err != nil {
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
	o := c.beginObject()
	o.sessionFields(&result.Session)
	o.deadline(result.Deadline)
	return c.ok(result.Revision)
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
	if err := api.AuthorizeSession(ctx, c.api.service, id); err != nil {
		return err
	}
	s, revision, err := c.api.cfg.Sessions.Get(ctx, id, consistency)
	if err != nil {
		return err
	}
	found, unknown := api.Liveness(ctx, c.api.service, []lease.ID{id})
	o := c.beginObject()
	o.sessionFields(&s)
	o.livenessFields(&s, found, unknown)
	return c.ok(revision)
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
	if err := api.AuthorizeSession(ctx, c.api.service, id); err != nil {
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
	readable := 0
	for i, name := range names {
		if c.mayRead(name) {
			names[readable], list[readable] = name, list[i]
			readable++
		}
	}
	o := c.beginObject()
	o.optSession("session", id)
	o.objects("holds", readable, func(i int) {
		o.str("name", names[i])
		if list[i].Permits > 0 {
			o.str("kind", "semaphore")
		} else {
			o.str("kind", "lock")
		}
		o.contenderFields(&list[i])
	})
	o.num("total", int64(total-len(names)+readable))
	return c.ok(revision)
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
	found, unknown := api.Liveness(ctx, c.api.service, ids)
	o := c.beginObject()
	o.objects("sessions", len(page), func(i int) {
		o.sessionFields(&page[i])
		o.livenessFields(&page[i], found, unknown)
	})
	o.optSession("next", next)
	return c.ok(revision)
}

func (c *call) closeSession() error {
	id, err := c.sessionID()
	if err != nil {
		return err
	}
	if err := c.noFields(); err != nil {
		return err
	}
	ctx := c.requestContext()
	switch strings.ToLower(c.r.Header.Get(forcedclose.Header)) {
	case "true":
		ctx = forcedclose.Mark(ctx)
	case "", "false":
	default:
		return badInput(forcedclose.Header, "is not a boolean", "send true or false")
	}
	c.in.Force = forcedclose.IsMarked(ctx) || c.isOthersSession(id)      // only for the audit log
	if err := api.AuthorizeSession(ctx, c.api.service, id); err != nil { // check first, because the request to close also counts as a keepalive
		return err
	}
	// With the zero Owner, Close does not check which connection the session is attached to.
	revision, err := c.api.cfg.Sessions.Close(ctx, id, znode.Owner{})
	if err != nil {
		return err
	}
	o := c.beginObject()
	o.optSession("session", id)
	o.str("state", "closed")
	return c.ok(revision)
}

// noFields returns an error if the request has any fields, in its query or body.
func (c *call) noFields() error { return c.readInput(0) }

func (o *jsonWriter) sessionFields(s *lease.Session) {
	o.optSession("session", s.ID)
	o.ttl(s.TTL)
	o.optMap("labels", s.Labels)
	o.optFlag("one_shot", s.OneShot)
	o.optStr("account", s.Account)
	o.optTime("opened", s.Opened)
	if s.Owner.Generation != 0 { // the session is attached to a connection
		o.num("generation", s.Owner.Generation)
		o.str("member", fmt.Sprintf("%016x", s.Owner.Member))
	}
}

// livenessFields writes where a session's client runs, and whether it is alive. found and unknown are the results of
// [api.Liveness].
func (o *jsonWriter) livenessFields(s *lease.Session, found map[lease.ID]lease.Liveness, unknown error) {
	o.optStr("protocol", s.Protocol)
	o.optStr("address", s.Origin.Address)
	o.optStr("client", s.Origin.Client)
	l, ok := found[s.ID]
	switch {
	case errors.Is(unknown, api.ErrNotServed):
		return
	case unknown != nil:
		o.str("keepalive_unknown", unknown.Error())
		return
	case !ok:
		o.str("keepalive_unknown", "the leader does not have this session: it has just opened or ended")
		return
	case l.Inherited:
		o.str("keepalive_unknown", "the leader has received no keepalive since it took over")
		o.num("silent_ms", l.Silent.Milliseconds())
	default:
		o.num("keepalive_age_ms", l.Silent.Milliseconds())
	}
	o.num("expires_in_ms", l.ExpiresIn.Milliseconds())
}
