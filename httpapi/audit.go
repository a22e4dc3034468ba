package httpapi

import (
	"net/http"
	"strings"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// audit adds the call to the audit log, if the log records its action or the status is 401 or 403.
func (c *call) audit() {
	log, action := c.api.cfg.Audit, c.route.action
	if log == nil {
		return
	}
	switch {
	case !c.in.Force && c.in.Released.Session == "":
	case action == access.Release:
		action = access.ForceRelease
	case action == access.CloseSession:
		action = access.ForceCloseSession
	}
	refused := c.sentStatus == http.StatusUnauthorized || c.sentStatus == http.StatusForbidden
	if !refused && !log.Covers(action) {
		return
	}
	if action == "" {
		action = strings.TrimSpace(c.route.method + " " + c.route.pattern)
	}
	in := &c.in
	e := access.Entry{
		Protocol: apiName, Address: c.r.RemoteAddr, Action: action, Names: in.Names, Reason: in.Reason,
		Holder: in.Released.Owner, Session: in.Released.Session, Result: c.auditResult(), Revision: c.sentRevision, Refused: refused,
	}
	if len(in.Names) == 0 { // a request for several locks has no single token
		e.Names, e.Token = c.auditName(), int64(c.sentToken)
	}
	log.Report(access.ClientOf(c.r.Context()), e)
}

// auditName returns the object that the path names, or a new member's address.
func (c *call) auditName() []string {
	name := c.param
	switch {
	case c.route.variable == "{ticket}":
		name = lock.TicketName(name)
	case name == "":
		name = c.in.peer
	}
	if name == "" {
		return nil
	}
	return []string{name}
}

func (c *call) auditResult() string {
	switch {
	case c.errorCode != "":
		return c.errorCode
	case c.sentStatus == http.StatusAccepted:
		return access.StillWaiting
	case c.sentStatus == statusClientGone:
		return wire.CodeUncertain
	case c.truncated:
		return "incomplete"
	}
	return access.Succeeded
}

// isOthersSession reports whether the audit log treats a session as another client's. It does if the session is attached
// to a connection or belongs to another account, or if the request came through the admin socket. REST clients without
// an account cannot be told apart. The result does not decide whether the client may use the session: the leader
// checks that.
func (c *call) isOthersSession(id lease.ID) bool {
	if c.api.cfg.Audit == nil {
		return false
	}
	s, _, ok := c.api.cfg.Sessions.GetLocal(id)
	client := access.ClientOf(c.r.Context())
	return ok && (s.Owner.Generation != 0 || client != nil && (client.Proof == access.LocalSocket || !client.MayUse(s.Account)))
}
