package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/lockkeeper/lockkeeper/access"
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/behind"
	"github.com/lockkeeper/lockkeeper/internal/redact"
	"github.com/lockkeeper/lockkeeper/internal/stall"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
	"github.com/lockkeeper/lockkeeper/quorum"
	"github.com/lockkeeper/lockkeeper/store"
)

// problemURN is the prefix of a problem's type. The code follows it.
const problemURN = "urn:lockkeeper:problem:"

// retryAfter is the value of the Retry-After header, in seconds. A change of the quorum's leader takes about
// as long.
var retryAfter = []string{"1"}

// writeError sends err as an RFC 9457 problem.
func (c *call) writeError(err error) {
	if c.ctx != nil {
		err = shutdownError(c.ctx, err)
		if errors.Is(err, store.ErrClosed) && errors.Is(context.Cause(c.ctx), store.ErrClosed) && c.api.shutdown.Err() == nil {
			err = errWaitEnded
		}
	}
	p := problemOf(err)
	if errors.Is(err, context.Canceled) {
		if c.r.Context().Err() != nil {
			c.sentStatus = statusClientGone // the client is gone, so there is no response
			return
		}
		p = problemOf(context.DeadlineExceeded) // the client is still there, but the outcome is unknown
	}
	if p.code == wire.CodeInternal && !errors.Is(err, errInternal) {
		c.api.log.Error("internal error", "route", c.route.pattern, "err", err)
		err = errInternal // the original text may contain internal details
	}
	o := c.beginObject()
	o.str("type", problemURN+p.code)
	o.str("title", p.title)
	o.num("status", int64(p.status))
	o.str("code", p.code)
	o.str("detail", redact.Text(err.Error()))
	revision := o.errorFields(err)
	if errors.Is(err, stall.ErrStalled) { // Config.Revision could block
		revision = c.api.cfg.Health().Revision
	}
	if revision == 0 {
		// A member responds only when its own copy of the data includes the request's result. So this revision is at
		// least that of the data on which the error is based.
		revision = c.api.cfg.Revision()
	}
	switch {
	case errors.Is(err, errUnknownRoute):
		o.listRoutes()
	case errors.Is(err, errWrongMethod):
		o.str("allow", c.w.Header().Get("Allow")) // set by gin or collection.find
	}
	o.optNum("revision", revision)
	o.close()
	if p.retry {
		c.w.Header()["Retry-After"] = retryAfter
	}
	if _, crowded := errors.AsType[*crowdError](err); crowded {
		c.api.cfg.Connections.CountRefusal()
		c.w.Header()["Connection"] = closeConnection
	}
	if p.status == http.StatusUnauthorized {
		c.w.Header().Set("WWW-Authenticate", "Bearer")
	}
	if p.status == http.StatusUpgradeRequired {
		// RFC 9110, section 15.5.22: the response must name the protocol.
		c.w.Header().Set("Upgrade", "websocket")
		c.w.Header().Add("Connection", "Upgrade")
	}
	c.errorCode = p.code
	c.send(p.status, problemType, revision)
}

// errorFields writes the additional data of typed errors. It returns the revision of an error that has one,
// else 0.
func (o *jsonWriter) errorFields(err error) (revision int64) {
	if e, ok := errors.AsType[*lease.InputError](err); ok {
		o.str("field", e.Field)
		o.optStr("fix", redact.Text(e.Fix))
	}
	if e, ok := errors.AsType[*fixError](err); ok {
		o.str("fix", redact.Text(e.fix))
	}
	if errors.Is(err, behind.ErrRevision) {
		o.str("fix", "check that min_revision is from a response of this cluster; if it is, this member is slow or has no quorum, so ask another")
	}
	if e, ok := errors.AsType[*access.DeniedError](err); ok {
		o.optStr("account", e.Account)
		o.str("needs", e.Needs.String())
		o.str("fix", redact.Text(e.Fix()))
	}
	if e, ok := errors.AsType[*access.AuthError](err); ok {
		o.str("fix", redact.Text(e.Fix))
	}
	if e, ok := errors.AsType[*lock.HeldError](err); ok {
		o.str("name", e.Name)
		o.optContender("holder", &e.Holder)
		o.num("position", int64(e.Position))
		o.optNum("ahead", int64(e.Position))
		o.optExpectedWait(e.ExpectedWait)
		revision = e.Revision
	}
	if e, ok := errors.AsType[*lock.DeadlockError](err); ok {
		o.str("name", e.Name)
		o.actors("cycle", e.Cycle)
		revision = e.Revision
	}
	if e, ok := errors.AsType[*lock.HoldLostError](err); ok {
		o.str("name", e.Name)
		o.optNum("token", int64(e.Token))
		o.str("cause", e.Cause)
		o.optStr("reason", e.Reason)
	} else if e, ok := errors.AsType[*lease.LostError](err); ok {
		o.optSession("session", e.ID)
		o.str("cause", string(e.Cause))
	}
	if e, ok := errors.AsType[*lock.PermitsError](err); ok {
		o.str("name", e.Name)
		o.num("permits", int64(e.Permits))
		o.num("limit", int64(e.Limit))
		o.num("in_use", int64(e.InUse))
		o.num("waiting", int64(e.Waiting))
		revision = e.Revision
	}
	if e, ok := errors.AsType[*quorum.QuorumError](err); ok {
		o.num("voters", int64(e.Voters))
		o.num("need", int64(e.Need))
		o.optStrings("answering", e.Answering)
		o.optStrings("silent", e.Silent)
		fix := "restart the members that do not answer, or add a member before you remove one; to continue anyway, set force"
		if e.Voters == 0 { // the change would remove the last voter
			fix = "add another member first; to shut the cluster down, stop this member"
		}
		o.str("fix", fix)
	}
	if at := max(o.barrierErrorFields(err), o.dataErrorFields(err)); at != 0 {
		revision = at
	}
	if e, ok := errors.AsType[*lock.StaleTokenError](err); ok {
		o.str("name", e.Fence)
		o.num("token", int64(e.Token))
		o.num("highest", int64(e.Highest))
	}
	return revision
}

func (o *jsonWriter) listRoutes() {
	list := routes()
	o.array("routes", len(list), func(i int) { o.b = appendString(o.b, list[i].method+" "+list[i].pattern) })
}

// shutdownError returns [store.ErrClosed] if err was caused by the server's shutdown, which cancels ctx.
// Otherwise it returns err. A [store.ErrUncertain] with this cause is replaced, too: if the request has joined a
// queue, the service removes its waiter later, unless the client repeats the request at another member first.
func shutdownError(ctx context.Context, err error) error {
	if context.Cause(ctx) != store.ErrClosed { //nolint:errorlint // contextUntilShutdown sets exactly this cause
		return err
	}
	for _, cancelled := range []error{context.Canceled, context.DeadlineExceeded, store.ErrClosed} {
		if errors.Is(err, cancelled) {
			return store.ErrClosed
		}
	}
	return err
}
