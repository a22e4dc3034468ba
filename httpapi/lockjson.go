package httpapi

import (
	"time"

	"github.com/lockkeeper/lockkeeper/lease"
	"github.com/lockkeeper/lockkeeper/lock"
)

// A holdBody is a holder or waiter as its own client sees it, with the ticket and the session's deadline.
type holdBody struct {
	Name    string     `json:"name"`
	Session string     `json:"session,omitempty"`
	Token   lock.Token `json:"token"`
	State   lock.State `json:"state"`
	Permits int        `json:"permits,omitempty"`
	ttlFields
	deadlineFields
	Position int               `json:"position"`
	Ticket   string            `json:"ticket,omitempty"`
	Owner    string            `json:"owner,omitempty"`
	Reason   string            `json:"reason,omitempty"`
	Metadata map[string]string `json:"metadata,omitempty"`
	sinceFields
	Mode  lock.Mode `json:"mode,omitempty"`
	Count int       `json:"count,omitempty"` // only for a reentrant hold that needs several releases
	waitFields
	OneShot  bool   `json:"one_shot,omitempty"` // the session closes with its last hold
	Repeated bool   `json:"repeated,omitempty"`
	Value    string `json:"value,omitempty"`    // only in an election
	Priority int64  `json:"priority,omitempty"` // only in an election
	Revision int64  `json:"revision"`
}

func (c *call) newHoldBody(h *lock.Hold) holdBody {
	body := holdBody{
		Name: h.Name, Session: sessionText(h.Session), Token: h.Token, State: h.State, Permits: h.Permits,
		ttlFields: c.newTTLFields(h.TTL), deadlineFields: c.newDeadlineFields(h.Deadline),
		Position: h.Position, Ticket: h.Ticket, Owner: h.Owner, Reason: h.Reason, Metadata: h.Metadata,
		sinceFields: sinceFields{timeText(h.Since), h.SinceUnknown}, Mode: h.Mode, waitFields: newWaitFields(&h.Contender),
		OneShot: h.OneShot, Repeated: h.Repeated, Revision: h.Revision,
	}
	if h.Count > 1 {
		body.Count = h.Count
	}
	return body
}

// A releaseBody is the result of a release.
type releaseBody struct {
	Name     string     `json:"name"`
	Token    lock.Token `json:"token,omitempty"`
	State    lock.State `json:"state"`
	Count    int        `json:"count,omitempty"` // only for a reentrant hold that needs more releases
	Repeated bool       `json:"repeated,omitempty"`
	Revision int64      `json:"revision"`
}

func newReleaseBody(r *lock.ReleaseResult) releaseBody {
	body := releaseBody{Name: r.Name, Token: r.Token, State: lock.Released, Repeated: r.Repeated, Revision: r.Revision}
	if r.Count > 0 {
		body.State, body.Count = lock.Held, r.Count
	}
	return body
}

// A sinceFields has the start of a hold.
type sinceFields struct {
	Since        string `json:"since,omitempty"`
	SinceUnknown bool   `json:"since_unknown,omitempty"` // the hold may have begun later
}

// A waitFields has a waiter's position in the queue, and its expected wait. It is empty for a holder.
type waitFields struct {
	Ahead        int    `json:"ahead,omitempty"`
	ExpectedWait string `json:"expected_wait,omitempty"`
}

func newWaitFields(c *lock.Contender) waitFields {
	if c.State != lock.Waiting || c.Position == 0 {
		return waitFields{}
	}
	return waitFields{Ahead: c.Position, ExpectedWait: expectedWaitText(c.ExpectedWait)}
}

// expectedWaitText returns an estimate such as "1m2s", or "" if there is none.
func expectedWaitText(d time.Duration) string {
	if d <= 0 {
		return ""
	}
	return d.String()
}

// reservationEnds has the known ends of the reservations in a response, by session. It may be nil.
type reservationEnds map[lease.ID]time.Time

// findReservationEnds asks the leader when the reservations in n queues end, if there are any. Without an answer, the
// response has no ends.
func (c *call) findReservationEnds(n int, queue func(i int) *lock.Queue) reservationEnds {
	var sessions []lease.ID
	for i := range n {
		contenders := queue(i).Contenders
		for j := range contenders {
			if contenders[j].Reservation {
				sessions = append(sessions, contenders[j].Session)
			}
		}
	}
	if len(sessions) == 0 {
		return nil
	}
	asked := time.Now()
	found, _ := c.api.cfg.Sessions.Liveness(c.r.Context(), sessions) // it has its own time limit
	ends := make(reservationEnds, len(found))
	for id, l := range found {
		ends[id] = asked.Add(l.ExpiresIn)
	}
	return ends
}

// A contenderBody is a holder or waiter as every client sees it.
type contenderBody struct {
	Token    lock.Token        `json:"token"`
	Session  string            `json:"session,omitempty"`
	State    lock.State        `json:"state,omitempty"`
	Permits  int               `json:"permits,omitempty"`
	Position int               `json:"position"`
	Owner    string            `json:"owner,omitempty"`
	Reason   string            `json:"reason,omitempty"`
	Metadata map[string]string `json:"metadata,omitempty"`
	Protocol string            `json:"protocol,omitempty"`
	Enqueued string            `json:"enqueued,omitempty"`
	sinceFields
	Mode          lock.Mode `json:"mode,omitempty"`
	DelayedUntil  string    `json:"rests_until,omitempty"`
	Reservation   bool      `json:"reservation,omitempty"`
	ReservedUntil string    `json:"reserved_until,omitempty"`
	Znode         string    `json:"znode,omitempty"`
	waitFields
	Value    string `json:"value,omitempty"`
	Priority int64  `json:"priority,omitempty"` // only in an election
}

func newContenderBody(c *lock.Contender, ends reservationEnds) *contenderBody {
	body := &contenderBody{
		Token: c.Token, Session: sessionText(c.Session), State: c.State, Permits: c.Permits, Position: c.Position,
		Owner: c.Owner, Reason: c.Reason, Metadata: c.Metadata, Protocol: c.Protocol,
		Enqueued: timeText(c.Enqueued), sinceFields: sinceFields{timeText(c.Since), c.SinceUnknown}, Mode: c.Mode,
		DelayedUntil: timeText(c.DelayedUntil), Reservation: c.Reservation, Znode: c.Znode, waitFields: newWaitFields(c),
	}
	if c.Reservation {
		body.ReservedUntil = timeText(ends[c.Session])
	}
	if c.Session != 0 && c.Protocol != "zookeeper" { // a ZooKeeper client's value is any data, of up to a megabyte
		body.Value = c.Value
	}
	return body
}

// optionalContender is newContenderBody for a contender that may be absent. It returns nil if c has no token.
func optionalContender(c *lock.Contender, ends reservationEnds) *contenderBody {
	if c.Token == 0 {
		return nil
	}
	return newContenderBody(c, ends)
}

func newContenderBodies(list []lock.Contender, ends reservationEnds) []*contenderBody {
	return bodiesOf(list, func(c *lock.Contender) *contenderBody { return newContenderBody(c, ends) })
}

// A lockFields describes a lock without its waiters.
type lockFields struct {
	Name       string           `json:"name"`
	State      lock.State       `json:"state"` // "free", "held", or "resting" during the lock-delay
	Holder     *contenderBody   `json:"holder,omitempty"`
	Holders    []*contenderBody `json:"holders,omitempty"` // only if several readers hold the lock
	Contenders int              `json:"contenders"`        // the number of all holders and waiters
	Waiting    int              `json:"waiting"`

	// Readers is present if Holder is a reader, even if it is 0, so that a client can recognize a member that omits it.
	Readers *int `json:"readers,omitempty"`
}

func newLockFields(q *lock.Queue, ends reservationEnds) lockFields {
	fields := lockFields{Name: q.Name, State: "free", Contenders: q.Total, Waiting: q.Total - q.Holding}
	holders := newContenderBodies(q.Contenders[:listedHolders(q)], ends)
	if len(holders) > 0 {
		fields.State, fields.Holder = holders[0].State, holders[0]
	}
	if len(holders) > 1 {
		fields.Holders = holders
	}
	if len(holders) > 0 && holders[0].Mode == lock.ModeRead {
		fields.Readers = new(q.Readers)
	}
	return fields
}

// listedHolders returns the number of holders in q.Contenders, which may have only some of them.
func listedHolders(q *lock.Queue) int { return min(q.Holding, len(q.Contenders)) }

// A semaphoreFields describes a semaphore without its holders and waiters.
type semaphoreFields struct {
	Name    string `json:"name"`
	Limit   int    `json:"limit"`
	InUse   int    `json:"in_use"`
	Holding int    `json:"holding"`
	Waiting int    `json:"waiting"`
}

func newSemaphoreFields(s *lock.Semaphore) semaphoreFields {
	return semaphoreFields{Name: s.Name, Limit: s.Limit, InUse: s.InUse, Holding: s.Holding, Waiting: s.Waiting}
}
