package zkapi

import (
	"strings"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/znode"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/zkapi/jute"
)

// auditWrite adds the outcome of a write to the audit log, if the log records such writes. It runs in the store's apply
// loop.
func (c *conn) auditWrite(q *jute.Request, o *znode.Outcome) {
	if c.server.cfg.Audit == nil {
		return
	}
	switch {
	case o.Code == znode.ErrNoAuth && q.Op == jute.OpMulti:
		c.auditRefusal(&q.Ops[max(o.Failed, 0)])
	case o.Code == znode.ErrNoAuth:
		c.auditRefusal(&q.Operation)
	case o.Code != znode.OK:
	case q.Op == jute.OpCloseSession:
		if c.server.cfg.Audit.Covers(access.CloseSession) {
			c.report(access.Entry{Action: access.CloseSession, Names: []string{lease.FormatID(c.session)}, Revision: o.Revision})
		}
	case q.Op == jute.OpMulti:
		for i := range q.Ops {
			c.auditChange(&q.Ops[i], &o.Results[i], o.Revision)
		}
	case len(o.Results) > 0:
		c.auditChange(&q.Operation, &o.Results[0], o.Revision)
	}
}

// auditChange adds a change of an account or a lock's queue to the audit log.
func (c *conn) auditChange(q *jute.Operation, result *znode.Result, revision int64) {
	path, owner := q.Path, lease.ID(result.Stat.EphemeralOwner)
	isAccount := path == znode.AccountsPath || strings.HasPrefix(path, znode.AccountsPath+"/")
	action := ""
	switch q.Op {
	case jute.OpCheck:
	case jute.OpDelete:
		switch {
		case isAccount:
			action = access.RemoveAccount
		case owner == c.session:
			action = access.Release
		case owner != 0:
			action = access.ForceRelease
		}
	case jute.OpSetData, jute.OpSetACL:
		if isAccount {
			action = access.SetAccount
		}
	default: // all kinds of create
		path = result.Path // with the sequence number
		switch {
		case isAccount:
			action = access.SetAccount
		case owner != 0:
			action = access.Acquire
		}
	}
	if !c.server.cfg.Audit.Covers(action) {
		return
	}
	dir, name := znode.Split(strings.Clone(path)) // otherwise, the entry would keep the request's whole frame in memory
	if isAccount {
		c.report(access.Entry{Action: action, Names: []string{name}, Revision: revision})
		return
	}
	if !znode.IsRecipeName(name) {
		return // the znode is not a holder or waiter of a lock
	}
	e := access.Entry{Action: action, Names: []string{strings.TrimPrefix(dir, "/")}, Token: result.Stat.Czxid, Revision: revision}
	if action == access.ForceRelease {
		e.Session = lease.FormatID(owner)
	}
	c.report(e)
}

// readsConfig reports whether q reads the list of servers, which is always empty. Curator does so on every connection
// and ignores a refusal, so that refusal is no event for the audit log.
func readsConfig(q *jute.Operation) bool {
	return q.Op == jute.OpGetData && q.Path == "/zookeeper/config"
}

// auditRefusal records an operation that was rejected because the client has no right to it.
func (c *conn) auditRefusal(q *jute.Operation) {
	e := access.Entry{Action: q.Op.String(), Result: "not_permitted", Refused: true}
	if name := strings.TrimPrefix(q.Path, "/"); name != "" {
		e.Names = []string{strings.Clone(name)} // the path may be in a buffer that is used again
	}
	c.report(e)
}

// report adds an entry to the audit log. The default result is a success.
func (c *conn) report(e access.Entry) {
	log := c.server.cfg.Audit
	if log == nil {
		return
	}
	e.Protocol, e.Address = "zookeeper", c.nc.RemoteAddr().String()
	if e.Result == "" {
		e.Result = access.Succeeded
	}
	client, p := c.client.Load(), &c.server.cfg.Policy
	if client == nil && p.RequireAccount {
		client = access.Anonymous(p.Anonymous)
	}
	log.Report(client, e)
}
