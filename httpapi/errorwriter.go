package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/model/health"
	"github.com/lockkeeper/lockkeeper/internal/quorum"
	"github.com/lockkeeper/lockkeeper/internal/store"
	"github.com/lockkeeper/lockkeeper/internal/text/redact"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// problemURN is the prefix of a problem's type. The code follows it.
const problemURN = "urn:lockkeeper:problem:"

// retryAfter is the value of the Retry-After header, in seconds. A change of the quorum's leader takes about
// as long.
var retryAfter = []string{"1"}

// A problemBody is an RFC 9457 problem. Each kind of error sets only some of the fields after Detail. A pointer marks a
// field that its errors have even if the value is 0 or empty.
type problemBody struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`

	Field     *string  `json:"field,omitempty"`
	Account   string   `json:"account,omitempty"`
	Needs     *string  `json:"needs,omitempty"`
	Voters    *int     `json:"voters,omitempty"`
	Need      *int     `json:"need,omitempty"`
	Answering []string `json:"answering,omitempty"`
	Silent    []string `json:"silent,omitempty"`
	Fix       *string  `json:"fix,omitempty"`

	Name     *string        `json:"name,omitempty"`
	Session  string         `json:"session,omitempty"`
	Token    *lock.Token    `json:"token,omitempty"`
	Holder   *contenderBody `json:"holder,omitempty"`
	Position *int           `json:"position,omitempty"`
	waitFields
	Cycle        []actorBody `json:"cycle,omitzero"`
	Cause        *string     `json:"cause,omitempty"`
	Reason       string      `json:"reason,omitempty"`
	Permits      *int        `json:"permits,omitempty"`
	Limit        *int        `json:"limit,omitempty"`
	InUse        *int        `json:"in_use,omitempty"`
	Waiting      *int        `json:"waiting,omitempty"`
	Owner        string      `json:"owner,omitempty"`
	Since        string      `json:"since,omitempty"`
	Count        *int        `json:"count,omitempty"`
	Participants *int        `json:"participants,omitempty"`
	Version      *int32      `json:"version,omitempty"`
	Highest      *lock.Token `json:"highest,omitempty"`

	Routes   []string `json:"routes,omitempty"`
	Allow    *string  `json:"allow,omitempty"`
	Revision int64    `json:"revision,omitempty"`
}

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
	body := problemBody{Type: problemURN + p.code, Title: p.title, Status: p.status, Code: p.code, Detail: redact.Text(err.Error())}
	body.addError(err)
	if errors.Is(err, health.ErrStalled) { // Config.Revision could block
		body.Revision = c.api.cfg.Health().Revision
	}
	if body.Revision == 0 {
		// A member responds only when its own copy of the data includes the request's result. So this revision is at
		// least that of the data on which the error is based.
		body.Revision = c.api.cfg.Revision()
	}
	switch {
	case errors.Is(err, errUnknownRoute):
		body.Routes = bodiesOf(routes(), func(r *route) string { return r.method + " " + r.pattern })
	case errors.Is(err, errWrongMethod):
		body.Allow = new(c.w.Header().Get("Allow")) // set by gin or collection.find
	}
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
	c.out.Reset()
	_ = c.writeJSON(body) // it has no time.Time
	c.sendBytes(p.status, problemType, body.Revision, c.out.Bytes())
}

// addError adds the data of typed errors, including the revision of an error that has one.
func (b *problemBody) addError(err error) {
	if e, ok := errors.AsType[*lease.InputError](err); ok {
		b.Field = &e.Field
		if e.Fix != "" {
			b.Fix = new(redact.Text(e.Fix))
		}
	}
	if e, ok := errors.AsType[*fixError](err); ok {
		b.Fix = new(redact.Text(e.fix))
	}
	if errors.Is(err, store.ErrRevision) {
		b.Fix = new("check that min_revision is from a response of this cluster; if it is, this member is slow or has no quorum, so ask another")
	}
	if e, ok := errors.AsType[*access.DeniedError](err); ok {
		b.Account, b.Needs, b.Fix = e.Account, new(e.Needs.String()), new(redact.Text(e.Fix()))
	}
	if e, ok := errors.AsType[*access.AuthError](err); ok {
		b.Fix = new(redact.Text(e.Fix))
	}
	if e, ok := errors.AsType[*lock.HeldError](err); ok {
		b.Name, b.Holder, b.Position, b.Revision = &e.Name, optionalContender(&e.Holder, nil), &e.Position, e.Revision
		b.Ahead, b.ExpectedWait = e.Position, expectedWaitText(e.ExpectedWait)
	}
	if e, ok := errors.AsType[*lock.DeadlockError](err); ok {
		b.Name, b.Cycle, b.Revision = &e.Name, bodiesOf(e.Cycle, newActorBody), e.Revision
	}
	if e, ok := errors.AsType[*lock.HoldLostError](err); ok {
		b.Name, b.Token, b.Cause, b.Reason = &e.Name, optionalToken(e.Token), &e.Cause, e.Reason
	} else if e, ok := errors.AsType[*lease.LostError](err); ok {
		b.Session, b.Cause = sessionText(e.ID), new(string(e.Cause))
	}
	if e, ok := errors.AsType[*lock.PermitsError](err); ok {
		b.Name, b.Permits, b.Limit, b.InUse, b.Waiting, b.Revision = &e.Name, &e.Permits, &e.Limit, &e.InUse, &e.Waiting, e.Revision
	}
	if e, ok := errors.AsType[*quorum.QuorumError](err); ok {
		b.Voters, b.Need, b.Answering, b.Silent = &e.Voters, &e.Need, e.Answering, e.Silent
		b.Fix = new("restart the members that do not answer, or add a member before you remove one; to continue anyway, set force")
		if e.Voters == 0 { // the change would remove the last voter
			b.Fix = new("add another member first; to shut the cluster down, stop this member")
		}
	}
	b.addBarrierError(err)
	b.addDataError(err)
	if e, ok := errors.AsType[*lock.StaleTokenError](err); ok {
		b.Name, b.Token, b.Highest = &e.Fence, &e.Token, &e.Highest
	}
}

// optionalToken returns nil if token is 0.
func optionalToken(token lock.Token) *lock.Token {
	if token == 0 {
		return nil
	}
	return &token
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
