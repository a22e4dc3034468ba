// Package service has the operations that clients can request, except those that only one protocol offers. The REST API
// and the stream API are codecs: they convert what a client sends into a [Request], call [Do] with a method of
// [Service], and send the result. So both accept the same requests, and a check or a limit needs to be written only
// once.
//
// Programs may not import this package, because its exported names change freely.
package service

import (
	"context"
	"errors"
	"log/slog"

	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/internal/access/share"
	"github.com/lockkeeper/lockkeeper/internal/access/usage"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// PriorityDivisor reserves one in so many slots for requests in progress for priority requests, such as releases.
// Otherwise too many acquires could keep out the releases for which they wait.
const PriorityDivisor = 8

// A Service carries out operations. Each operation is a method that gets a Request and returns a result. Call it
// with [Do].
type Service struct {
	Services
	Accounts *access.Accounts // may be nil only if no client has limited rights
	Limits   Limits
	Shares   share.Limits     // how much each account uses of the limits of the REST API and the stream API
	Audit    *access.AuditLog // nil: off; the REST API and the stream API record their requests in it
	Usage    *usage.Table     // counts the requests of each account; may be nil
	Log      *slog.Logger
}

// An Operation is a method of [Service].
type Operation[T any] func(s *Service, ctx context.Context, r *Request) (T, error)

// Do checks a request and carries out an operation.
func Do[T any](ctx context.Context, s *Service, op Operation[T], r *Request) (result T, err error) {
	if err := s.check(ctx, r); err != nil {
		return result, err
	}
	result, err = op(s, withRoute(ctx, r), r)
	s.hideCycle(ctx, err)
	return result, err
}

// check returns an error if a request exceeds a limit or the client's rights.
func (s *Service) check(ctx context.Context, r *Request) error {
	if err := s.Limits.check(r); err != nil {
		return err
	}
	return s.authorize(ctx, r)
}

// hideCycle applies hideNames to the cycle in err, if it reports a deadlock.
func (s *Service) hideCycle(ctx context.Context, err error) {
	if e, ok := errors.AsType[*lock.DeadlockError](err); ok {
		s.hideNames(ctx, e.Cycle)
	}
}

// requireSession returns an error if a request has no session.
func requireSession(r *Request) error {
	if r.Session == 0 {
		return BadInput("session", "is missing", "give the session that acquire returned")
	}
	return nil
}

// checkNewSession returns an error if a request has a session and also fields for a new one. object is what the new
// session would be for, such as "hold".
func checkNewSession(r *Request, object string) error {
	if r.Session != 0 && (r.TTL != 0 || r.Labels != nil) {
		return BadInput("session", "cannot be combined with ttl or labels, which are for a new session", "leave out session to open a new one for this "+object+", or leave out ttl and labels")
	}
	return nil
}

// noteForcedRelease sets r.Released if d is the result of a forced release or of one by another client, for the audit log.
// If that is off, it writes to s.Log, so that operators can find out later who took a lock from its holder, and why.
func (s *Service) noteForcedRelease(r *Request, d *lock.ReleaseResult) {
	if d.Repeated || !r.Force && d.From.Token == 0 {
		return
	}
	r.Released = FormerHolder{d.From.Owner, lease.FormatID(d.From.Session)}
	if s.Audit == nil {
		s.Log.Info("released by force",
			"name", d.Name, "token", int64(d.Token), "holder", d.From.Owner, "session", r.Released.Session, "reason", r.Reason, "remote", r.RemoteAddr)
	}
}
