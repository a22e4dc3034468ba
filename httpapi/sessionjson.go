package httpapi

import (
	"fmt"
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
)

// A ttlFields has a session's granted TTL.
type ttlFields struct {
	TTL     string `json:"ttl"`
	TTLMS   int64  `json:"ttl_ms"`
	Warning string `json:"warning,omitempty"`
}

func (c *call) newTTLFields(granted time.Duration) ttlFields {
	return ttlFields{TTL: granted.String(), TTLMS: granted.Milliseconds(), Warning: c.ttlWarning}
}

// A deadlineFields has a session's deadline, and how long after the request's arrival that is, rounded down. It is empty if
// the deadline is zero.
type deadlineFields struct {
	Deadline        string `json:"deadline,omitempty"`
	DeadlineAfterMS int64  `json:"deadline_after_ms,omitempty"`
}

// newDeadlineFields describes the deadline at. Clients rely on DeadlineAfterMS. It must come from the monotonic readings of
// the two times: the time of day can jump forward during a wait, and outside Linux so can clock.Boot.
func (c *call) newDeadlineFields(at time.Time) deadlineFields {
	return deadlineFields{Deadline: timeText(at), DeadlineAfterMS: max(0, at.Sub(c.started).Milliseconds())}
}

type sessionFields struct {
	Session string `json:"session,omitempty"`
	ttlFields
	Labels     map[string]string `json:"labels,omitempty"`
	OneShot    bool              `json:"one_shot,omitempty"`
	Account    string            `json:"account,omitempty"`
	Opened     string            `json:"opened,omitempty"`
	Generation int64             `json:"generation,omitempty"`
	Member     string            `json:"member,omitempty"`
}

func (c *call) newSessionFields(s *lease.Session) sessionFields {
	fields := sessionFields{
		Session: sessionText(s.ID), ttlFields: c.newTTLFields(s.TTL), Labels: s.Labels, OneShot: s.OneShot,
		Account: s.Account, Opened: timeText(s.Opened),
	}
	if s.Owner.Generation != 0 { // the session is attached to a connection
		fields.Generation, fields.Member = s.Owner.Generation, fmt.Sprintf("%016x", s.Owner.Member)
	}
	return fields
}

// A livenessFields says where a session's client runs, and whether it is alive.
type livenessFields struct {
	Protocol    string `json:"protocol,omitempty"`
	Address     string `json:"address,omitempty"`
	Client      string `json:"client,omitempty"`
	Unknown     string `json:"keepalive_unknown,omitempty"` // why AgeMS is nil
	SilentMS    *int64 `json:"silent_ms,omitempty"`
	AgeMS       *int64 `json:"keepalive_age_ms,omitempty"`
	ExpiresInMS *int64 `json:"expires_in_ms,omitempty"`
}

// newLivenessFields describes the client of s. found and unknown are the results of [lease.Sessions.Liveness].
func newLivenessFields(s *lease.Session, found map[lease.ID]lease.Liveness, unknown error) livenessFields {
	fields := livenessFields{Protocol: s.Protocol, Address: s.Origin.Address, Client: s.Origin.Client}
	l, ok := found[s.ID]
	switch {
	case unknown != nil:
		fields.Unknown = unknown.Error()
	case !ok:
		fields.Unknown = "the leader does not have this session: it has just opened or ended"
	case l.Inherited:
		fields.Unknown = "the leader has received no keepalive since it took over"
		fields.SilentMS, fields.ExpiresInMS = new(l.Silent.Milliseconds()), new(l.ExpiresIn.Milliseconds())
	default:
		fields.AgeMS, fields.ExpiresInMS = new(l.Silent.Milliseconds()), new(l.ExpiresIn.Milliseconds())
	}
	return fields
}
