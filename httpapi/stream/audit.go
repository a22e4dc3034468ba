package stream

import (
	"github.com/lockkeeper/lockkeeper/httpapi/wire"
	"github.com/lockkeeper/lockkeeper/internal/access"
	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// audit adds a request and its answer to the audit log, if the log records the action or the client lacked the right.
func (s *stream) audit(j *job) {
	log, q, answer := s.server.cfg.Service.Audit, &j.request, &j.answer
	if log == nil || q.Kind == wire.REST { // the REST API writes the entries of its requests
		return
	}
	action := handlers[q.Kind].Action
	if action == access.Release && (q.Force || j.in.Released.Session != "") {
		action = access.ForceRelease
	}
	refused := answer.Kind == wire.Error && answer.Code == wire.CodeNotPermitted
	if !refused && !log.Covers(action) {
		return
	}
	if action == "" {
		action = handlers[q.Kind].name
	}
	e := access.Entry{
		Protocol: apiName, Address: s.remoteAddr, Action: action, Names: q.Names, Reason: q.Reason,
		Holder: j.in.Released.Owner, Session: j.in.Released.Session, Result: access.Succeeded, Revision: answer.Revision, Refused: refused,
	}
	switch {
	case answer.Kind == wire.Error:
		e.Result = answer.Code
	case answer.State == wire.Waits:
		e.Result = access.StillWaiting
	}
	if len(q.Names) == 0 { // a request for several locks has no single token
		e.Names, e.Token = auditName(q), answer.Token
	}
	log.Report(s.client, e)
}

func auditName(q *wire.Frame) []string {
	name := q.Name
	switch {
	case q.Ticket != "":
		name = lock.TicketName(q.Ticket)
	case name == "" && q.Session != 0:
		name = lease.FormatID(lease.ID(q.Session))
	}
	if name == "" {
		return nil
	}
	return []string{name}
}
